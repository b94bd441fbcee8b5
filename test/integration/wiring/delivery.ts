import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeFailure, InitError } from '../../../src/shared/wire/termination.ts';
import type { KubeObject } from '../../support/chart/rendered-chart.ts';
import { idle } from '../../support/installation/image.ts';
import type { PodWish } from '../../support/installation/installation.ts';
import { exchanging } from '../../support/installation/receiver.ts';
import { aPod, type PodBuilder } from '../../support/kube/pods.ts';
import {
  create,
  home,
  list,
  MERGE,
  OLD_KUBELET,
  plane,
  pushedPod,
  untilEvent,
  vault,
  vaultProxy,
} from './cluster.ts';
import { advanceSeconds, advanceUntil, localLeader, stallSeconds } from './local-controller.ts';

function lastMint(): KubeObject {
  return JSON.parse(vaultProxy.callsTo(/\/secret-id$/).at(-1)?.body || '{}');
}

test('a delivery shows in the log, an Event, the metrics and the status', async () => {
  await using leader = await localLeader(home);
  const { pod, push } = await pushedPod({ name: 'web' });
  assert.partialDeepStrictEqual(push, { vaultAddr: home.vaultAddr, ttl: 60 });
  assert.deepEqual(lastMint(), {});

  const { source } = await untilEvent('web', 'VaultSecretDelivered');
  assert.deepEqual(source, { component: 'kubernetes-vault', host: 'kv-0' });
  assert.equal(
    leader.log.filter((line) => line.includes(pod.uid) && line.includes('"msg":"delivered')).length,
    1,
  );
  assert.equal(await leader.metric('server_secret_pushes_total', { approle: 'web' }), 1);
  assert.equal(await leader.metric('authorization_unrestricted'), 0);
  assert.deepEqual(
    (await leader.status()).deliveries.map(({ name }) => name),
    ['web'],
  );
  assert.partialDeepStrictEqual((await leader.status()).otherPods?.pods, [{ name: 'web' }]);
});

for (const bindToPodIP of ['secret-id', 'token']) {
  test(`a secret_id gets its metadata and TTL, with the ${bindToPodIP} bound to the pod's address`, async () => {
    const minting = { bindToPodIP, wrappingTTL: '90s', secretIdMetadata: ['namespace', 'pod'] };
    await using _leader = await localLeader(home, { vault: minting });
    const { pod, push } = await pushedPod({ name: 'web' });
    const { metadata, cidr_list, token_bound_cidrs = '' } = lastMint();
    assert.equal(push.ttl, 90);
    assert.deepEqual(JSON.parse(metadata), { kv_namespace: 'shop', kv_pod: 'web' });
    assert.equal(String(cidr_list), `${pod.ip}/32`);
    assert.equal(String(token_bound_cidrs), bindToPodIP === 'token' ? `${pod.ip}/32` : '');
  });
}

test('a pod is served only if it matches each field of a rule', async () => {
  const rule = { approles: ['web'], namespaces: ['shop'], serviceAccounts: ['default'] };
  const rules = [rule, { ...rule, serviceAccounts: ['agent'], hostNetwork: true }];
  await using leader = await localLeader(home, { authorization: { rules } });
  const refused: PodWish[] = [
    { name: 'role', role: 'admin' },
    { name: 'namespace', namespace: 'billing' },
    { name: 'account', but: (pod) => pod.withServiceAccount('other') },
    { name: 'network', but: (pod) => pod.hostNetwork() },
  ];
  for (const wish of refused) await home.pod({ ...wish, image: idle });
  await pushedPod();
  await pushedPod({ but: (pod) => pod.withServiceAccount('agent').hostNetwork() });
  for (const { name = '' } of refused) await untilEvent(name, 'VaultSecretFailed', /authorization/);
  assert.equal((await leader.status()).waiting.count, 4);
});

test('a refused pod counts as one failure, although each new term reports it', async () => {
  await using leader = await localLeader(home);
  const pod = await home.pod({ role: 'unlisted', image: idle });
  const warnings = () =>
    leader.log.filter((line) => line.includes(pod.uid) && line.includes('authorization')).length;
  await advanceUntil('the pod is refused', () => warnings() === 1);
  stallSeconds(5);
  await advanceUntil('the next term has refused it too', () => warnings() === 2);
  const counts = async () => (await leader.status()).failures.map(({ count }) => count);
  assert.deepEqual(await counts(), [1]);

  await home.pod({ role: 'unlisted', image: idle });
  await advanceSeconds(1);
  assert.deepEqual(await counts(), [2]);
});

test('a pod that failed before the controller started is shown with its cause, and causes no alert or Event', async () => {
  const job = aPod({ name: 'job', namespace: 'shop' }).annotated('web').withInitRunning();
  await create(job.withInitEnded(1, 'secret-missing: no secret/shop/gone').failed().build());
  await using leader = await localLeader(home);
  const group = await advanceUntil(
    'the pod is listed',
    async () => (await leader.status()).failed?.groups[0],
  );
  assert.partialDeepStrictEqual(group, { reason: 'secret-missing', pods: [{ name: 'job' }] });
  assert.equal((await leader.status()).waiting.count, 0);
  assert.equal(
    await leader.metric('init_container_failures_total', { reason: 'secret-missing' }),
    0,
  );
  assert.deepEqual(await list('/api/v1/events?fieldSelector=involvedObject.name=job'), []);
});

for (const watchNamespace of ['shop', ['team-*', 'shop']]) {
  test(`only the selected pods of ${String(watchNamespace)} are seen`, async () => {
    const kubernetes = { watchNamespace, podSelector: 'vault=yes' };
    await using leader = await localLeader(home, { kubernetes, authorization: undefined });
    const but = (pod: PodBuilder) => pod.labelled({ vault: 'yes' });
    await home.pod({ image: idle });
    await home.pod({ image: idle, namespace: 'billing', but });
    await pushedPod({ but });
    assert.equal((await leader.status()).waiting.count, 0);
    assert.equal(await leader.metric('authorization_unrestricted'), 1);
  });
}

test("a pod that doesn't listen is measured, and its Event ends with the doctor's command", async () => {
  await using leader = await localLeader(home);
  await home.pod({ name: 'deaf', image: idle });
  await untilEvent('deaf', 'VaultSecretFailed', /kubernetes-vault doctor pod shop\/deaf$/);
  assert.equal(await leader.metric('pods_waiting', { reason: 'not-listening' }), 1);
});

test('a listed namespace gets its role, and another is told how to get one', async () => {
  await vault.request('POST', 'sys/auth/groups', { type: 'approle' });
  const roles = {
    mount: 'groups',
    policy: 'of-team',
    namespaces: ['shop'],
    managedBy: 'terraform',
  };
  await using leader = await localLeader(home, { namespaceRoles: { ...roles, reversePort: 0 } });
  const but = (pod: PodBuilder) => pod.withNamespaceRole();
  assert.equal((await pushedPod({ but })).push.appRoleMount, 'groups');
  const { data } = await vault.request<KubeObject>('GET', 'auth/groups/role/shop');
  assert.deepEqual(data.token_policies, ['of-team']);
  assert.equal(leader.log.filter((line) => line.includes('"msg":"created')).length, 1);

  await home.pod({ name: 'unlisted', namespace: 'billing', image: idle, but });
  const remedy = /--output terraform/;
  await untilEvent('unlisted', 'VaultSecretFailed', remedy);
  assert.match(leader.log.join(''), remedy);
  assert.match((await leader.status()).waiting.groups[0]?.remedy ?? '', remedy);
});

test("a group's namespace gets the group's role, although it isn't listed", async () => {
  await vault.request('POST', 'sys/auth/assigned', { type: 'approle' });
  await vault.request('POST', 'auth/assigned/role/group_previews', { token_period: '1h' });
  const groups = [{ name: 'previews', namespaces: ['sh*'], folder: 'kv/previews' }];
  const namespaceRoles = { mount: 'assigned', namespaces: ['billing'], groups, reversePort: 0 };
  await using _leader = await localLeader(home, { namespaceRoles });
  const { push } = await pushedPod({ but: (pod) => pod.withAssignedRole('group_previews') });
  assert.equal(push.role, 'group_previews');
});

test("a denied pod is told if the path is another service account's", async () => {
  const paths = { read: ['kv/private/ledger'], write: [] };
  const grants = [{ namespaces: ['shop'], serviceAccounts: ['ledger'], ...paths }];
  await using _leader = await localLeader(home, {
    namespaceRoles: { mount: 'teams', grants, reversePort: 0 },
  });
  const denial = { text: 'denied', grant: { namespace: 'shop', ...paths } };
  const failure = encodeFailure(new InitError('secret-denied', denial));
  const pod = aPod({ namespace: 'shop', name: 'neighbour' }).annotated('shop').withNamespaceRole();
  await create(pod.withInitEnded(1, failure).build());
  await untilEvent('neighbour', 'VaultSecretFailed', /only to other service accounts/);
});

test("the controllers' own namespace gets no role", async () => {
  const namespaceRoles = { mount: 'teams', reversePort: 0 };
  await using leader = await localLeader(home, {
    namespaceRoles,
    kubernetes: { serviceNamespace: 'billing' },
  });
  await home.pod({
    name: 'own',
    namespace: 'billing',
    image: idle,
    but: (pod) => pod.withNamespaceRole(),
  });
  await untilEvent('own', 'VaultSecretFailed');
  assert.equal((await leader.status()).waiting.count, 1);
  assert.equal(vaultProxy.callsTo(/teams\/role\/billing/).length, 0);
});

test("a pod with variables is told its kubelet's version, and is reported if it starts on an old one", async () => {
  await using _leader = await localLeader(home);
  const { image, pushes } = exchanging();
  const pod = await home.createPod({ name: 'web', image });
  const env = [{ name: 'KEY', valueFrom: { fileKeyRef: { volumeName: 'kubernetes-vault' } } }];
  const spec = { containers: [{ name: 'app', env }] };
  await plane.request('PATCH', '/api/v1/namespaces/shop/pods/web', { spec }, MERGE);
  await pod.start();
  await untilEvent('web', 'VaultSecretFailed', /1\.33/);
  assert.deepEqual(
    pushes.map(({ kubeletVersion }) => kubeletVersion),
    [OLD_KUBELET],
  );
});
