/** What the guard leaves of the controllers' right to patch workloads, on kube-apiserver. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { systemClock } from '../../src/base/clock.ts';
import { loadSettings } from '../../src/config/load-settings.ts';
import { examineRollouts } from '../../src/doctor/rollouts.ts';
import { findCredentials } from '../../src/kube/api/credentials.ts';
import { createKubeClient, type KubeClient } from '../../src/kube/api/kube-client.ts';
import { ANNOTATION } from '../../src/kube/pod-facts.ts';
import { writeRecord } from '../../src/rollouts/records-api.ts';
import {
  getWorkload,
  isGuarded,
  patchVersionsAnnotation,
} from '../../src/rollouts/workloads-api.ts';
import { helmOn, isAllowed, prepareForChart } from '../support/chart/chart-cluster.ts';
import { type KubeObject, RELEASE } from '../support/chart/rendered-chart.ts';
import { inShort } from '../support/doctor/findings.ts';
import { ourPod, workload } from '../support/inject/pods.ts';
import { shared } from '../support/installation/shared.ts';
import { startControlPlane } from '../support/real/control-plane.ts';
import { createAll } from '../support/real/kube-objects.ts';
import { until } from '../support/until.ts';
import { composed, kubectl } from './manifests/kubectl.ts';

const KINDS = ['Deployment', 'StatefulSet', 'DaemonSet'];
const ACCOUNT = 'kv-kubernetes-vault';
const ON = ['--set=rollouts.enabled=true'];
const PATCH = { verb: 'patch', group: 'apps', resource: 'deployments' };
const { signal } = new AbortController();

const kube = await shared(startControlPlane());
await prepareForChart(kube);
const helm = helmOn(kube);
const ownerOf = (kind: string, name = 'web') => ({ namespace: 'default', kind, name });
const pathOf = (kind: string, name = 'web') =>
  `/apis/apps/v1/namespaces/default/${kind.toLowerCase()}s/${name}`;

function manifestOf(kind: string, name = 'web', onChange = 'rollout'): KubeObject {
  const object = workload(kind, ourPod({ 'on-change': onChange }));
  return { ...object, metadata: { namespace: 'default', name } };
}

const asAdministrator = (object: object, ...args: string[]) =>
  kubectl([...args, '--filename=-'], kube.laptop(), JSON.stringify(object));

for (const kind of KINDS) await asAdministrator(manifestOf(kind), 'apply');
await createAll(kube, [manifestOf('Deployment', 'other', 'restart')]);
await helm.install('token', ...ON, '--set=watchNamespace=default');

async function clientOf(account: string): Promise<KubeClient> {
  const token = await kube.serviceAccountToken(RELEASE.namespace, account);
  return createKubeClient(
    findCredentials(kube.laptop({ token }), '/none', systemClock),
    systemClock,
  );
}

const controller = await clientOf(ACCOUNT);
const guarded = (client = controller) => isGuarded(client, ownerOf('Deployment'), signal);
await until('the guard is enforced', () => guarded());

function patch(path: string, value: object, method: 'PATCH' | 'DELETE' = 'PATCH') {
  const contentType = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json';
  return controller.json({
    name: 'patch',
    method,
    path,
    body: { contentType, value },
    deadlineMs: 30_000,
  });
}

async function setAnnotation(kind: string, text: string, name = 'web') {
  const read = await getWorkload(controller, ownerOf(kind, name), signal);
  return await patchVersionsAnnotation(
    controller,
    ownerOf(kind, name),
    { ...read, versionsAnnotation: text },
    signal,
  );
}

async function doctorSays(enabled = true): Promise<string> {
  const config = `
    vault: { addr: 'https://vault:8200', token: hvs.token }
    kubernetes: { watchNamespace: default, serviceNamespace: kubernetes-vault, service: kv }
    rollouts: { enabled: ${enabled} }`;
  const loaded = loadSettings(config, {}, (path) => readFileSync(path, 'utf8'));
  assert.ok(loaded.ok);
  const command = { pod: undefined, pre: false, roles: [], as: undefined, output: 'json' } as const;
  const deps = { settings: loaded.settings, command, inPod: true };
  return (await examineRollouts(controller, deps)).map(inShort).join();
}

const inTemplate = (template: object) => ({ spec: { template } });
const REFUSED = /^422 the controllers of kubernetes-vault may change only/;

test('the controllers can write the record, but no label', async () => {
  await until('the record is written', () =>
    writeRecord(controller, 'default', 'one', signal).then(() => true),
  );
  await writeRecord(controller, 'default', 'two', signal);
  const path = '/api/v1/namespaces/default/configmaps/kubernetes-vault-versions';
  await assert.rejects(patch(path, { metadata: { labels: { more: 'x' } } }), { detail: REFUSED });
});

for (const kind of KINDS) {
  test(`in a ${kind}, the controllers can set their annotation, and nothing else`, async () => {
    const patched = await setAnnotation(kind, 'one\ntwo');
    assert.partialDeepStrictEqual(patched, {
      versionsAnnotation: 'one\ntwo',
      blockedBy: undefined,
    });
    assert.ok(Math.abs(Date.now() - (patched.patchedAt ?? 0)) < 60_000);
    assert.ok(await isGuarded(controller, ownerOf(kind), signal));
    const owner = { apiVersion: 'v1', kind: 'ConfigMap', name: 'a', uid: 'a' };
    for (const change of [
      inTemplate({ spec: { containers: [{ name: 'web', image: 'other' }] } }),
      inTemplate({ spec: { serviceAccountName: 'other' } }),
      inTemplate({ metadata: { labels: { more: 'x' } } }),
      inTemplate({ metadata: { annotations: { [ANNOTATION.approle]: 'admin' } } }),
      inTemplate({ metadata: { annotations: null } }),
      { spec: { minReadySeconds: 9 } },
      { metadata: { labels: { more: 'x' } } },
      { metadata: { annotations: { more: 'x' } } },
      { metadata: { finalizers: ['example.com/x'] } },
      { metadata: { ownerReferences: [owner] } },
    ]) {
      await assert.rejects(
        patch(pathOf(kind), change),
        { detail: REFUSED },
        JSON.stringify(change),
      );
    }
  });
}

test('they cannot touch a workload that has not asked, nor one that has changed since they read it', async () => {
  await assert.rejects(
    setAnnotation('Deployment', 'one', 'other'),
    /only workloads with vault-on-change/,
  );
  const read = await getWorkload(controller, ownerOf('Deployment'), signal);
  await setAnnotation('Deployment', 'newer');
  await assert.rejects(patchVersionsAnnotation(controller, ownerOf('Deployment'), read, signal), {
    kind: 'conflict',
  });
});

test('kubectl apply keeps the annotation, also on the server, and kubectl replace removes it', async () => {
  const currentAnnotation = async () =>
    (await getWorkload(controller, ownerOf('Deployment'), signal)).versionsAnnotation;
  const manifest = manifestOf('Deployment');
  await setAnnotation('Deployment', 'kept');
  assert.match((await asAdministrator(manifest, 'apply')).stdout, /unchanged/);
  await asAdministrator(manifest, 'apply', '--server-side', '--field-manager=gitops');
  assert.equal(await currentAnnotation(), 'kept');
  await asAdministrator(manifest, 'replace');
  assert.equal(await currentAnnotation(), '');
});

test('the right ends at the watched namespace, and the guard also holds where another role grants more', async () => {
  assert.ok(!(await isAllowed(kube, ACCOUNT, { ...PATCH, namespace: 'shop' })));
  const attempts = [
    () => patch(`${pathOf('Deployment')}/scale`, { spec: { replicas: 0 } }),
    () => patch(`${pathOf('Deployment')}/status`, { status: { replicas: 9 } }),
    () => patch(pathOf('Deployment'), {}, 'DELETE'),
  ];
  for (const attempt of attempts) await assert.rejects(attempt(), { kind: 'forbidden' });
  const account = `--serviceaccount=${RELEASE.namespace}:${ACCOUNT}`;
  await kubectl(
    ['create', 'rolebinding', 'all', '--clusterrole=cluster-admin', account],
    kube.laptop(),
  );
  await until('it may delete', () =>
    isAllowed(kube, ACCOUNT, { ...PATCH, verb: 'delete', namespace: 'default' }),
  );
  for (const attempt of attempts) await assert.rejects(attempt(), { detail: REFUSED });
  await kubectl(['delete', 'rolebinding', 'all'], kube.laptop());
});

test('the doctor proves the guard, and fails without it', async () => {
  assert.match(await doctorSays(), /^skipped rollouts.guard: there is no workload yet/);
  const { metadata, spec } = ourPod({ 'on-change': 'rollout' });
  const owner = {
    apiVersion: 'apps/v1',
    kind: 'DaemonSet',
    name: 'web',
    uid: 'a',
    controller: true,
  };
  const own = { ...metadata, namespace: 'default', ownerReferences: [owner] };
  await kube.request('POST', '/api/v1/namespaces/default/pods', { metadata: own, spec });
  assert.match(await doctorSays(), /^ok .*DaemonSet default\/web, it refuses another .* accepts/);
  assert.equal(await doctorSays(false), '');
  await kubectl(['delete', 'validatingadmissionpolicybindings', '--all'], kube.laptop());
  await until('the guard is gone', async () => !(await guarded()));
  const before = await kube.request('GET', pathOf('DaemonSet'));
  assert.match(await doctorSays(), /^failed .*could change anything/);
  assert.match(
    await doctorSays(false),
    /^warning .*rollouts are off, but .* DaemonSet default\/web/,
  );
  assert.deepEqual(await kube.request('GET', pathOf('DaemonSet')), before);
  await helm.uninstall();
});

test("the kustomize component gives the base's service account the right and the guard", async () => {
  const items = await composed('components/rollouts');
  await asAdministrator({ apiVersion: 'v1', kind: 'List', items }, 'apply');
  const client = await clientOf('kubernetes-vault');
  await until('the guard is enforced', () => guarded(client));
  client.close();
  controller.close();
});
