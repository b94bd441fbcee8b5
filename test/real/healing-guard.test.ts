/** What the guard leaves of the controllers' right to delete pods, on kube-apiserver. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { examineHealing } from '../../src/cli/doctor/cluster/healing.ts';
import { decodeWatchedPod } from '../../src/controller/pods/watched-pod.ts';
import { budgetsOf, exceededQuotasOf } from '../../src/controller/workloads/act/limits.ts';
import { deletePod, isGuarded } from '../../src/controller/workloads/act/pods-api.ts';
import { isReplaceable } from '../../src/controller/workloads/decide/disruption/candidates.ts';
import { systemClock } from '../../src/shared/base/clock.ts';
import type { ControllerSettings } from '../../src/shared/config/settings.ts';
import { findCredentials } from '../../src/shared/kube/api/credentials.ts';
import { createKubeClient } from '../../src/shared/kube/api/kube-client.ts';
import { decodeOurContainer } from '../../src/shared/kube/our-container.ts';
import { PolicyProbe } from '../../src/shared/kube/policy-probe.ts';
import { annotationsAskingFor } from '../../src/shared/wire/annotations.ts';
import { encodeToken } from '../../src/shared/wire/termination.ts';
import { helmOn, isAllowed, prepareForChart } from '../support/chart/chart-cluster.ts';
import { CHART } from '../support/chart/helm.ts';
import { type KubeObject, RELEASE } from '../support/chart/rendered-chart.ts';
import { inShort } from '../support/doctor/findings.ts';
import { APP, agentPod, ENV, podAskingFor, withApp } from '../support/inject/pods.ts';
import { shared } from '../support/installation/shared.ts';
import { settingsWith } from '../support/leader.ts';
import { startControlPlane } from '../support/real/control-plane.ts';
import { until } from '../support/until.ts';

const ACCOUNT = 'kv-kubernetes-vault';
const PODS = '/api/v1/namespaces/default/pods';
const REFUSED = /the controllers of kubernetes-vault may change only/;
const PROBING = { kubernetes: { serviceNamespace: RELEASE.namespace } };
const { signal } = new AbortController();

const kube = await shared(startControlPlane());
await prepareForChart(kube);

let made = 0;
async function create(pod: KubeObject, owner = 'apps/v1 ReplicaSet', namespace = 'default') {
  const [apiVersion, kind] = owner.split(' ');
  const ownerReferences = kind
    ? [{ apiVersion, kind, name: 'web', uid: 'o', controller: true }]
    : [];
  const names = { name: `pod-${made++}`, namespace, labels: { app: 'web' }, ownerReferences };
  const object = { ...pod, metadata: { ...pod.metadata, ...names } };
  return await kube.request<KubeObject>('POST', `/api/v1/namespaces/${namespace}/pods`, object);
}

const keyRef = (name: string) =>
  withApp({ env: [{ name: 'A', valueFrom: { secretKeyRef: { name, key: 'a' } } }] });
const volume = (source: object, volumeMounts = [{ name: 'v', mountPath: '/v' }]) => ({
  volumes: [{ name: 'v', ...source }],
  ...withApp({ volumeMounts }),
});
const DEFINES_DB = { 'as-secret': 'db/ = secret/shop/db' };
const ASKING = podAskingFor({ env: ENV });
const ON_NODE = podAskingFor({ env: ENV }, { nodeName: 'node-1' });

// These pods come before the chart, so the admission policy misses them.
const missed = await Promise.all([
  ...annotationsAskingFor('login', 'secrets').map((key) =>
    create({ ...ASKING, metadata: { annotations: { [key]: 'web' } } }),
  ),
  create(podAskingFor({}, keyRef('from-vault.db'))),
  create(podAskingFor({}, withApp({ envFrom: [{ secretRef: { name: 'from-vault.db' } }] }))),
  create(podAskingFor({}, volume({ secret: { secretName: 'from-vault.db' } }))),
  create(
    podAskingFor({}, volume({ projected: { sources: [{ secret: { name: 'from-vault.db' } }] } })),
  ),
  create(podAskingFor(DEFINES_DB, keyRef('db'))),
  create(ON_NODE),
  ...['apps/v1 StatefulSet', 'apps/v1 DaemonSet', 'batch/v1 Job'].map((kind) =>
    create(ASKING, kind),
  ),
]);
const kept = await create(ON_NODE);
const workingJob = await create(ASKING, 'batch/v1 Job');
await kube.request('PUT', `${PODS}/${workingJob.metadata.name}/status`, {
  ...workingJob,
  status: { phase: 'Running' },
});
const others = {
  plain: await create(podAskingFor({})),
  'a real Secret': await create(podAskingFor({}, keyRef('db'))),
  'a Secret that it defines and never names': await create(
    podAskingFor(DEFINES_DB, keyRef('mail')),
  ),
  'a volume that it never mounts': await create(
    podAskingFor({}, volume({ secret: { secretName: 'from-vault.db' } }, [])),
  ),
  'blank lists': await create(podAskingFor({ env: ' \n', secrets: '' })),
  'left to the Injector': await create(agentPod()),
  'its own init container': await create(podAskingFor({ approle: 'web', 'init-container': 'own' })),
  bare: await create(ASKING, 'none'),
  "an operator's": await create(ASKING, 'example.com/v1 Database'),
  'in kube-system': await create(ASKING, 'apps/v1 DaemonSet', 'kube-system'),
  'a Job at work': workingJob,
};

const helm = helmOn(kube);
await helm.install('injection', '--set=healing.enabled=true', '--set=watchNamespace=*');
const token = await kube.serviceAccountToken(RELEASE.namespace, ACCOUNT);
const controller = createKubeClient(
  findCredentials(kube.laptop({ token }), systemClock),
  systemClock,
);
await until('the guard is enforced', () => isGuarded(controller, kept.metadata));

function replicaOf(pod: KubeObject) {
  const eligibility = { authorization: undefined, allowLoopback: false };
  const replica = decodeWatchedPod(pod, eligibility, settingsWith({ healing: true }))?.replica;
  assert.ok(replica && isReplaceable(replica));
  return replica;
}

/** Deletes a pod with the controllers' token, as a thief would. */
function steal({ metadata: { namespace, name, uid } }: KubeObject, options: object = {}) {
  const body = { contentType: 'application/json', value: { preconditions: { uid }, ...options } };
  const path = `/api/v1/namespaces/${namespace}/pods/${name}`;
  return controller.json({ name: 'delete', method: 'DELETE', path, body });
}

async function doctorSays(): Promise<string> {
  const settings = {
    healing: { enabled: true },
    kubernetes: { watch: { kind: 'one', name: 'default' } },
  };
  const command = { pod: undefined, pre: false, roles: [], as: undefined, output: 'json' } as const;
  const deps = { settings: settings as ControllerSettings, command, inPod: true };
  return (await examineHealing(controller, deps)).map(inShort).join('\n');
}

test('the controllers can delete a missed pod, in whichever way it asks for secrets', async () => {
  for (const pod of missed) {
    assert.ok(await isGuarded(controller, pod.metadata));
    await deletePod(controller, replicaOf(pod), signal);
  }
  const { items } = await kube.request<KubeObject>('GET', PODS);
  const left = items.filter(({ metadata }: KubeObject) => !metadata.deletionTimestamp);
  assert.equal(left.length, Object.keys(others).length);
  const terminating = items.find(({ metadata }: KubeObject) => metadata.deletionTimestamp);
  assert.ok(await isGuarded(controller, terminating.metadata));
  await assert.rejects(steal(terminating, { gracePeriodSeconds: 0 }), REFUSED);
});

test('they can delete no other pod', async () => {
  const served = await until('the admission policy is in effect', async () => {
    const pod = await create(podAskingFor({ approle: 'web', env: ENV }));
    return pod.spec.initContainers && pod;
  });
  for (const [name, pod] of Object.entries({ ...others, served }))
    await assert.rejects(steal(pod), REFUSED, name);
});

test('they can delete a served pod if it asks for rollouts, has a secret that expires, and comes back', async () => {
  const served = async (annotations: object, secretTtlSeconds?: number, owner?: string) => {
    const pod = await create(podAskingFor({ approle: 'web', env: ENV, ...annotations }), owner);
    const message = encodeToken({ accessor: 'a', ttlSeconds: 60, secretTtlSeconds });
    const init = { name: 'kubernetes-vault', state: { terminated: { exitCode: 0, message } } };
    const status = { phase: 'Running', initContainerStatuses: [init] };
    return await kube.request<KubeObject>('PUT', `${PODS}/${pod.metadata.name}/status`, {
      ...pod,
      status,
    });
  };
  const rollouts = { 'on-change': 'rollout' };
  await steal(await served(rollouts, 60));
  await assert.rejects(steal(await served(rollouts)), REFUSED);
  await assert.rejects(steal(await served({ renew: 'false' }, 60)), REFUSED);
  for (const owner of ['none', 'batch/v1 Job', 'example.com/v1 Database'])
    await assert.rejects(steal(await served(rollouts, 60, owner)), REFUSED, owner);
});

test("they can delete a pod with only KV secrets only if it is a StatefulSet's, comes from a rollout, and is not ready", async () => {
  const member = async (annotations: object, ready: string, owner = 'apps/v1 StatefulSet') => {
    const pod = await create(podAskingFor({ approle: 'web', env: ENV, ...annotations }), owner);
    const status = { phase: 'Running', conditions: [{ type: 'Ready', status: ready }] };
    const path = `${PODS}/${pod.metadata.name}/status`;
    return await kube.request<KubeObject>('PUT', path, { ...pod, status });
  };
  const rolledOut = { 'on-change': 'rollout', versions: 'secret/shop/db version 2' };
  await steal(await member(rolledOut, 'False'));
  await assert.rejects(steal(await member(rolledOut, 'True')), REFUSED);
  for (const [key, value] of Object.entries(rolledOut))
    await assert.rejects(steal(await member({ [key]: value }, 'False')), REFUSED, key);
  for (const owner of ['apps/v1 ReplicaSet', 'apps/v1 DaemonSet', 'example.com/v1 StatefulSet'])
    await assert.rejects(steal(await member(rolledOut, 'False', owner)), REFUSED, owner);
});

test('they can delete a pod that waits for the injected container, and none whose app has run', async () => {
  const notPulled = { name: 'kubernetes-vault', state: { waiting: { reason: 'ErrImagePull' } } };
  const stuck = async (
    more: object = {},
    owner?: string,
    pod = podAskingFor({ approle: 'web' }),
  ) => {
    const created = await create(pod, owner);
    const status = { phase: 'Pending', initContainerStatuses: [notPulled], ...more };
    const path = `${PODS}/${created.metadata.name}/status`;
    return await kube.request<KubeObject>('PUT', path, { ...created, status });
  };
  const probe = new PolicyProbe({
    client: controller,
    clock: systemClock,
    variables: {},
    settings: PROBING,
  });
  const injection =
    (await probe.injectionFor('default')) ?? assert.fail('the policy has not answered');
  const declaring = podAskingFor(
    { approle: 'web', 'init-container': 'kubernetes-vault' },
    { initContainers: [{ name: 'kubernetes-vault', image: injection.image }] },
  );
  for (const owner of ['apps/v1 ReplicaSet', 'apps/v1 StatefulSet', 'batch/v1 Job']) {
    const pod = await stuck({}, owner);
    const expected = { ...injection, isInjected: true, blocksApp: true, imageFault: 'pull' };
    assert.partialDeepStrictEqual(decodeOurContainer(pod), expected);
    await steal(pod);
  }

  const app = (state: object) => ({ containerStatuses: [{ name: APP.name, ...state }] });
  const ended = { terminated: { exitCode: 0 } };
  const denied = {
    running: await stuck({ phase: 'Running' }),
    served: await stuck({ initContainerStatuses: [{ ...notPulled, ready: true, state: ended }] }),
    'without a status': await stuck({ initContainerStatuses: [] }),
    'whose app runs': await stuck(app({ state: { running: {} } })),
    'whose app has ended': await stuck(app({ state: ended })),
    'after a reboot': await stuck(app({ state: { waiting: {} }, lastState: ended })),
    bare: await stuck({}, 'none'),
    "an operator's": await stuck({}, 'example.com/v1 Database'),
    declaring: await stuck({}, undefined, declaring),
  };
  for (const [name, pod] of Object.entries(denied)) await assert.rejects(steal(pod), REFUSED, name);
  assert.equal(decodeOurContainer(denied.declaring)?.isInjected, false);
});

test('healing can list the quotas, even without rollouts', async () => {
  assert.deepEqual(await exceededQuotasOf(controller, replicaOf(kept), signal), []);
});

test('they can neither force a deletion, nor evict, nor delete a whole collection', async () => {
  for (const gracePeriodSeconds of [0, 1])
    await assert.rejects(steal(kept, { gracePeriodSeconds }), REFUSED);
  for (const right of [
    { verb: 'create', resource: 'pods', subresource: 'eviction' },
    { verb: 'deletecollection', resource: 'pods' },
  ]) {
    assert.equal(await isAllowed(kube, ACCOUNT, { ...right, namespace: 'default' }), false);
  }
});

test('a pod that has changed since the watch reported it is not deleted', async () => {
  const stale = { ...kept, metadata: { ...kept.metadata, resourceVersion: '1' } };
  await assert.rejects(deletePod(controller, replicaOf(stale), signal), { kind: 'conflict' });
});

test('a budget whose status has not been computed yet allows no disruption', async () => {
  const spec = { minAvailable: 0, selector: { matchLabels: { app: 'web' } } };
  const path = '/apis/policy/v1/namespaces/default/poddisruptionbudgets';
  await kube.request('POST', path, { metadata: { name: 'web' }, spec });
  assert.partialDeepStrictEqual(await budgetsOf(controller, replicaOf(kept), signal), [
    { name: 'web', disruptionsAllowed: 0 },
  ]);
});

test('the doctor notices a missing guard without deleting a pod, and an upgrade restores the guard', async () => {
  assert.match(await doctorSays(), /^ok/);
  const bindings = '/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicybindings';
  await kube.request(
    'DELETE',
    `${bindings}?labelSelector=app.kubernetes.io/component=healing-guard`,
  );
  await until('the doctor fails', async () => /^failed.*any pod/.test(await doctorSays()));
  assert.equal(await isGuarded(controller, kept.metadata), false);
  const after = await kube.request<KubeObject>('GET', `${PODS}/${kept.metadata.name}`);
  assert.equal(after.metadata.deletionTimestamp, undefined);

  await helm.run('upgrade', CHART, '--reuse-values');
  await until('the guard is back', () => isGuarded(controller, kept.metadata));
});

test('one value takes the right away', async () => {
  await helm.run('upgrade', CHART, '--reuse-values', '--set=healing.enabled=false');
  const right = { verb: 'delete', resource: 'pods', namespace: 'default' };
  await until('the right is gone', async () => !(await isAllowed(kube, ACCOUNT, right)));
  const deletion = await isGuarded(controller, kept.metadata).catch((error) => error);
  assert.equal(deletion.missingRule, '{apiGroups: [""], resources: [pods], verbs: [delete]}');
});
