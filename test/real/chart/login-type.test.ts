/** Only a first installation requires `injection.login.type`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { helmOn, prepareForChart } from '../../support/chart/chart-cluster.ts';
import { CHART, helmSucceeds } from '../../support/chart/helm.ts';
import { type KubeObject, RELEASE, VALUES_FILES } from '../../support/chart/rendered-chart.ts';
import { shared } from '../../support/installation/shared.ts';
import { startControlPlane } from '../../support/real/control-plane.ts';

const plane = await shared(startControlPlane());
await prepareForChart(plane);
const helm = helmOn(plane);

const POLICIES = '/apis/admissionregistration.k8s.io/v1/mutatingadmissionpolicies';
const values = ['--values', VALUES_FILES.get('injection') ?? ''];
const UNTYPED = [CHART, ...values, '--set=injection.login.mount=accounts'];
const typed = (type: string) => [...UNTYPED, `--set=injection.login.type=${type}`];
const NOTE = /injection\.login\.type is not set/;

async function installedType(): Promise<string> {
  const { items } = await plane.request<KubeObject>('GET', POLICIES);
  const login = items[0].spec.variables.find(({ name }: KubeObject) => name === 'login');
  return JSON.parse(login.expression).type;
}

test('a first installation requires the type, and says how to find it', async () => {
  const message = /injection\.login\.type: is required .*`vault auth list`.* accounts\//;
  await assert.rejects(helm.run('install', ...UNTYPED), message);
  await assert.rejects(helm.run('upgrade', '--install', ...UNTYPED), message);
});

test("Argo CD's rendering, which always looks like a first installation, keeps the lifetime", async () => {
  const kinds = ['Mutating', 'Validating'].map(
    (kind) => `--api-versions=admissionregistration.k8s.io/v1/${kind}AdmissionPolicy`,
  );
  const render = (args: readonly string[]) => helmSucceeds('template', 'kv', ...args, ...kinds);
  assert.equal(await render(UNTYPED), await render(typed('kubernetes')));
});

test('an existing installation keeps the lifetime in an upgrade, a rollback and a takeover', async () => {
  assert.doesNotMatch(await helm.run('install', ...typed('kubernetes')), NOTE);
  assert.match(await helm.run('upgrade', '--install', ...UNTYPED), NOTE);
  assert.equal(await installedType(), 'kubernetes');

  assert.doesNotMatch(await helm.run('upgrade', ...typed('jwt')), NOTE);
  assert.equal(await installedType(), 'jwt');
  await helm.run('rollback', '2');
  assert.equal(await installedType(), 'kubernetes');

  const history = `/api/v1/namespaces/${RELEASE.namespace}/secrets?labelSelector=owner=helm`;
  await plane.request('DELETE', history);
  assert.match(await helm.run('upgrade', '--install', ...UNTYPED), /REVISION: 1\b/);
  assert.equal(await installedType(), 'kubernetes');
});
