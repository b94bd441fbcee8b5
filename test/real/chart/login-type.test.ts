/** `injection.login.mount` requires `injection.login.type`, which decides how long a pod's token lasts. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { helmOn, prepareForChart } from '../../support/chart/chart-cluster.ts';
import { CHART, helmSucceeds } from '../../support/chart/helm.ts';
import { type KubeObject, VALUES_FILES } from '../../support/chart/rendered-chart.ts';
import { shared } from '../../support/installation/shared.ts';
import { startControlPlane } from '../../support/real/control-plane.ts';

const plane = await shared(startControlPlane());
await prepareForChart(plane);
const helm = helmOn(plane);

const POLICIES = '/apis/admissionregistration.k8s.io/v1/mutatingadmissionpolicies';
const WITHOUT_LOGIN = [CHART, '--values', VALUES_FILES.get('injection') ?? ''];
const UNTYPED = [...WITHOUT_LOGIN, '--set=injection.login.mount=accounts'];
const REFUSAL = /injection\.login\.type: is required .*`vault auth list`.* accounts\//;

async function installedLogin(): Promise<object> {
  const { items } = await plane.request<KubeObject>('GET', POLICIES);
  const login = items[0].spec.variables.find(({ name }: KubeObject) => name === 'login');
  return JSON.parse(login.expression);
}

test('a mount without a type is refused without a cluster too, as under Argo CD', async () => {
  const rendering = helmSucceeds('template', 'kv', ...UNTYPED, '--kube-version=1.37.0');
  await assert.rejects(rendering, REFUSAL);
});

test('a mount without a type is refused in an installation and in an upgrade', async () => {
  await assert.rejects(helm.run('install', ...UNTYPED), REFUSAL);
  await helm.run('install', ...WITHOUT_LOGIN);
  await assert.rejects(helm.run('upgrade', ...UNTYPED), REFUSAL);
  assert.deepEqual(await installedLogin(), {});

  await helm.run('upgrade', ...UNTYPED, '--set=injection.login.type=jwt');
  assert.deepEqual(await installedLogin(), { mount: 'accounts', type: 'jwt', audience: '' });
});
