import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CLUSTER_LEASE } from '../../src/controller/raft/cluster/cluster-lease.ts';
import { systemClock, systemRandom } from '../../src/shared/base/clock.ts';
import { createKubeClient, type KubeClient } from '../../src/shared/kube/api/kube-client.ts';
import { isKubeError, type KubeError } from '../../src/shared/kube/api/kube-error.ts';
import { type KubeLease, LEADER_LEASE } from '../../src/shared/kube/leader-lease.ts';
import { createLeaseApi, type LeaseSight } from '../../src/shared/kube/lease-api.ts';
import { followPeers } from '../../src/shared/kube/peers.ts';
import { until } from '../support/until.ts';
import { type KubeFixture, LEASES, SLICES, slice } from './kube-fixture.ts';

const { signal } = new AbortController();

/** Our own clients against the API server. */
export function ourClients(on: KubeFixture): void {
  const client = (): KubeClient & Disposable => {
    const { url, ca, headers } = on.endpoint();
    const tls = ca === undefined ? {} : { ca };
    const access = { server: new URL(url), tls, headers, token: undefined };
    const credentials = { access: async () => access, refused: () => {} };
    const made = createKubeClient(credentials, systemClock);
    return { ...made, [Symbol.dispose]: () => made.close() };
  };
  const timing = { clock: systemClock, random: systemRandom };
  const leases = (kube: KubeClient, name: string) =>
    createLeaseApi(LEADER_LEASE, kube, { namespace: 'default', name }, timing);

  test('S40 an election can create, take, renew, release and lose a Lease', async () => {
    using kube = client();
    const api = leases(kube, 'ours');
    assert.equal(await api.read(signal), undefined);
    const holds = { durationSeconds: 5, peer: 'h:1', transitions: 0, isAcquired: true } as const;
    const made = await api.create({ ...holds, holder: 'one', isTakenByProbe: false }, signal);
    const { uid, version } = made;
    const first = { uid, version, holder: 'one', transitions: 0, peer: 'h:1', claim: undefined };
    assert.deepEqual(made, { ...first, isTakenByProbe: false });
    assert.deepEqual(await api.read(signal), made);
    assert.equal(await failure(api.create({ holder: 'two' }, signal)), 'conflict');

    const claim = 'c/2/7';
    const taken = await api.update(
      made,
      { ...holds, holder: 'two', transitions: 1, isTakenByProbe: true, claim },
      signal,
    );
    assert.deepEqual([taken.holder, taken.transitions, taken.isTakenByProbe], ['two', 1, true]);
    assert.deepEqual(taken.claim, claim);
    assert.equal(await failure(api.update(made, { holder: 'one' }, signal)), 'conflict');
    const renewed = await api.update(taken, { isTakenByProbe: false }, signal);
    assert.deepEqual(renewed, { ...taken, version: renewed.version, isTakenByProbe: false });
    assert.ok(BigInt(renewed.version) > BigInt(taken.version));
    const released = await api.update(renewed, { holder: null, claim: null }, signal);
    assert.deepEqual([released.holder, released.claim], [undefined, undefined]);

    await on.ask('DELETE', `${LEASES}/ours`);
    assert.equal(await failure(api.update(released, { holder: 'two' }, signal)), 'notFound');
    assert.equal(await api.read(signal), undefined);
  });

  test('S46 the Lease of a Raft cluster starts, is suspected, ends and starts again', async () => {
    using kube = client();
    const place = { namespace: 'default', name: 'ours-cluster' };
    const api = createLeaseApi(CLUSTER_LEASE, kube, place, timing);
    const cluster = { id: 'c-1', epoch: 1 };
    const starts = { suspectedBy: null, isNew: true } as const;
    const made = await api.create({ ...starts, cluster, holder: 'one' }, signal);
    const { uid, version } = made;
    assert.deepEqual(made, { uid, version, cluster, holder: 'one', suspectedBy: undefined });
    const suspected = await api.update(made, { suspectedBy: 'two' }, signal);
    assert.deepEqual(suspected, { ...made, version: suspected.version, suspectedBy: 'two' });
    assert.equal(await failure(api.update(made, { suspectedBy: 'three' }, signal)), 'conflict');
    const ended = await api.update(suspected, { holder: null, suspectedBy: null }, signal);
    assert.deepEqual(
      [ended.cluster, ended.holder, ended.suspectedBy],
      [cluster, undefined, undefined],
    );
    const next = { id: 'c-1', epoch: 2 };
    const again = await api.update(ended, { ...starts, cluster: next, holder: 'two' }, signal);
    assert.deepEqual([again.cluster, again.holder], [next, 'two']);
  });

  test('S42 a Lease is followed from before its creation until after its deletion', async () => {
    using kube = client();
    const api = leases(kube, 'sighted');
    const sights: LeaseSight<KubeLease>[] = [];
    using _following = api.follow(
      (sight) => void sights.push(sight),
      (error) => assert.fail(error?.message ?? 'recovered'),
    );
    await until('it is seen that there is none', () => sights.length > 0);
    const made = await api.create({ holder: 'one' }, signal);
    const renewed = await api.update(made, {}, signal);
    await on.ask('DELETE', `${LEASES}/sighted`);
    await until('it is seen to be gone', () => sights.length > 3);
    const seen: (KubeLease | undefined)[] = sights.map(({ lease }) => lease);
    assert.deepEqual(seen, [undefined, made, renewed, undefined]);
    const versions = sights.map(({ version }) => Number(version));
    assert.deepEqual(
      versions,
      versions.toSorted((a, b) => a - b),
    );
  });

  test('S46 peers are found and followed by the EndpointSlices of their Service', async () => {
    using kube = client();
    const told: string[] = [];
    const fail = (_: unknown, message: string) => assert.fail(message);
    using _following = followPeers(
      kube,
      { namespace: 'default', service: 'ours' },
      timing,
      (peers) => void told.push(peers.map(({ ip, podName }) => `${podName}@${ip}`).join()),
      { debug: fail, info: fail, warn: fail, error: fail },
    );
    await until('it is seen that there are none', () => told.length > 0);
    await on.ask('POST', SLICES, slice('ours-1', 'ours', { ready: false }));
    await until('it is seen that there is one', () => told.length > 1);
    await on.ask('DELETE', `${SLICES}/ours-1`);
    await until('it is seen that there are none again', () => told.length > 2);
    assert.deepEqual(told, ['', 'p@192.0.2.7', '']);
  });
}

async function failure(promise: Promise<unknown>): Promise<KubeError['kind']> {
  const error = await promise.then(
    () => assert.fail('it succeeded'),
    (reason: unknown) => reason,
  );
  assert.ok(isKubeError(error), String(error));
  return error.kind;
}
