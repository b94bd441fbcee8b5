import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeLease, LEADER_LEASE } from '../../../../src/shared/kube/leader-lease.ts';
import { createLeaseApi } from '../../../../src/shared/kube/lease-api.ts';
import { KINDS } from '../../../embedded/api-server/kinds.ts';
import type { Fault } from '../../../embedded/faults.ts';
import {
  answer,
  DROP,
  HANG,
  inMemoryKube,
  refusal,
  throttled,
} from '../../../support/kube/in-memory-kube.ts';

const { signal } = new AbortController();
const LEASE = { kind: KINDS.leases, namespace: 'default', name: 'kv' };
const HELD = { holder: 'one', transitions: 3, peer: 'h:1', isTakenByProbe: true, claim: 'c/2/7' };
const FREE = { holder: undefined, peer: undefined, isTakenByProbe: false, claim: undefined };
const RULE = /403 no .*a Role in namespace default with .*leases.*get, list, watch, create, patch/;

function start() {
  const kube = inMemoryKube();
  const api = createLeaseApi(LEADER_LEASE, kube.client, LEASE, kube);
  const holders: string[] = [];
  const errors: string[] = [];
  const follow = () =>
    api.follow(
      ({ lease }) => holders.push(lease === undefined ? 'none' : (lease.holder ?? 'free')),
      (error) => errors.push(error?.message ?? 'recovered'),
    );
  return { ...kube, api, holders, errors, follow };
}

test('S40 a Lease is stored as other versions and client-go read it, and an update keeps omitted fields', async () => {
  const { api, server, clock } = start();
  const created = await api.create({ ...HELD, durationSeconds: 5, isAcquired: true }, signal);
  clock.advance(1_234);
  const renewed = await api.update(created, {}, signal);
  const { metadata, spec } = server.get(LEASE);
  assert.deepEqual(renewed, { ...HELD, uid: metadata.uid, version: metadata.resourceVersion });
  assert.deepEqual(metadata.labels, { 'app.kubernetes.io/managed-by': 'kubernetes-vault' });
  assert.deepEqual(metadata.annotations, {
    'lease.boostport.com/peer': 'h:1',
    'lease.boostport.com/taken-by-probe': 'true',
    'lease.boostport.com/raft-term': 'c/2/7',
  });
  assert.deepEqual(spec, {
    holderIdentity: 'one',
    leaseTransitions: 3,
    leaseDurationSeconds: 5,
    acquireTime: '2026-01-01T00:00:00.000000Z',
    renewTime: '2026-01-01T00:00:01.234000Z',
  });
  const release = { holder: null, peer: null, isTakenByProbe: false, claim: null };
  assert.partialDeepStrictEqual(await api.update(renewed, release, signal), FREE);
  assert.partialDeepStrictEqual(server.get(LEASE), { spec: { holderIdentity: '' } });
});

test('S40 a write succeeds only on the Lease that was read', async () => {
  const { api, server } = start();
  const first = await api.create({ isTakenByProbe: false }, signal);
  assert.deepEqual(server.get(LEASE).metadata.annotations ?? {}, {});
  await assert.rejects(api.update({ ...first, uid: 'another' }, {}, signal), { kind: 'rejected' });
  assert.deepEqual(await api.update(first, HELD, signal), await api.read(signal));
  await assert.rejects(api.create({}, signal), { kind: 'conflict' });
  await assert.rejects(api.update(first, {}, signal), { kind: 'conflict' });
  server.delete(LEASE, {});
  await assert.rejects(api.update(first, {}, signal), { kind: 'notFound' });
  assert.equal(await api.read(signal), undefined);
});

test('S43 a request takes 1.25 s at most, ends with its signal, and names missing rights', async () => {
  const { api, faults, requests } = start();
  faults.order({ fault: refusal(403) });
  for (const ask of [
    (until: AbortSignal) => api.read(until),
    (until: AbortSignal) => api.create({}, until),
    (until: AbortSignal) => api.update({ uid: 'u1', version: '1' }, {}, until),
  ]) {
    await assert.rejects(ask(signal), RULE);
    assert.equal(requests.at(-1)?.deadlineMs, 1_250);
    await assert.rejects(ask(AbortSignal.abort(new Error('over'))), /over/);
  }
});

test('S7 after two slow writes, the next ones get 2.5 s, until one is fast again', async () => {
  const { api, faults, advanceMs, requests } = start();
  let lease = await api.create(HELD, signal);
  const outcomes: string[] = [];
  for (const ms of [1_500, 1_500, 1_500, 1_900, 5, 1_500]) {
    faults.order({ method: 'PATCH', fault: { kind: 'delay', ms }, times: 1 });
    const write = api.update(lease, {}, signal).then(
      () => 'written',
      ({ kind }) => kind,
    );
    await advanceMs(2_500);
    outcomes.push(`${await write} ${requests.at(-1)?.deadlineMs}`);
    // Reads are fast all the time.
    lease = (await api.read(signal)) ?? assert.fail();
  }
  const [late, written] = ['unreachable 1250', 'written 2500'];
  assert.deepEqual(outcomes, [late, late, written, written, written, late]);
});

test('S7 a Lease is seen although each list takes 1.5 s', async () => {
  const { faults, advanceMs, follow, holders } = start();
  faults.order({ fault: { kind: 'delay', ms: 1_500 } });
  follow();
  await advanceMs(4_500);
  assert.deepEqual(holders, ['none']);
});

test('an answer without a UID or a comparable version is malformed', async () => {
  const { api, faults } = start();
  const versions = [undefined, 'abc', '07'].map((resourceVersion) => ({
    uid: 'u',
    resourceVersion,
  }));
  for (const metadata of [7, { resourceVersion: '1' }, ...versions]) {
    faults.order({ fault: answer({ metadata }), times: 1 });
    await assert.rejects(api.read(signal), { kind: 'malformed', request: 'get the Lease' });
  }
});

test('empty values in a Lease count as missing', () => {
  const names = ['peer', 'taken-by-probe', 'raft-term'];
  const annotations = Object.fromEntries(names.map((one) => [`lease.boostport.com/${one}`, '']));
  for (const spec of [undefined, {}, { holderIdentity: '' }]) {
    const lease = decodeLease({ metadata: { uid: 'u', resourceVersion: '4', annotations }, spec });
    assert.deepEqual(lease, { ...FREE, uid: 'u', version: '4', transitions: 0 });
  }
});

test('S42 a follower sees each change of its Lease, until it is disposed of', async () => {
  const { api, server, clock, advanceMs, follow, holders, errors } = start();
  const follower = follow();
  await api.update(await api.create(HELD, signal), { holder: null }, signal);
  server.create(KINDS.leases, 'default', { metadata: { name: 'another' } });
  server.delete(LEASE, {});
  await advanceMs(0);
  void api.create(HELD, signal);
  follower[Symbol.dispose]();
  await advanceMs(0);
  assert.deepEqual(holders, ['none', 'one', 'free', 'none']);
  assert.deepEqual([errors, server.watchCount(), clock.nextWake()], [[], 0, undefined]);
});

test('S2 S41 when a watch that has lasted ends, breaks or is silent for 3 s, a list follows at once', async () => {
  const { api, server, advanceMs, pauses, follow, errors } = start();
  follow();
  for (const how of ['closed', 'broken'] as const) {
    await advanceMs(1_000);
    server.endWatches(how);
  }
  await advanceMs(2_000);
  await api.create(HELD, signal);
  await advanceMs(3_000);
  assert.deepEqual([pauses('list the Lease'), errors], [[1_000, 1_000, 5_000], []]);
});

const GROWING = [75, 150, 300, 600, 750, 750];
const listOf = (resourceVersion: string, ...items: object[]) =>
  answer({ metadata: { resourceVersion }, items });
const NO_UID = { metadata: { name: 'kv', resourceVersion: '7' } };

const TROUBLES: readonly (readonly ['list' | 'watch', Fault, RegExp, number[]])[] = [
  ['list', DROP, /ECONNRESET/, GROWING],
  ['list', refusal(403), RULE, GROWING],
  ['list', throttled(60), /429/, [1_000, 1_000]],
  ['list', HANG, /in time/, [1_325, 1_400]],
  ['list', listOf('opaque'), /resource version/, GROWING],
  ['list', listOf('7', { metadata: { uid: 'u', resourceVersion: '7' } }), /name/, GROWING],
  ['watch', refusal(403), RULE, GROWING],
  ['watch', answer(), /ended immediately/, GROWING],
  ['watch', answer({ type: 'ERROR', object: { code: 410 } }), /410/, GROWING],
  ['watch', answer({ type: 'ADDED', object: NO_UID }), /without a UID/, GROWING],
  ['watch', HANG, /nothing heard for 3 s/, [3_075, 3_150]],
];

for (const [verb, fault, says, expected] of TROUBLES) {
  test(`S2 a ${verb} that fails with ${says} is reported once, and retried until a watch lasts`, async () => {
    const { faults, advanceMs, pauses, follow, errors } = start();
    faults.order({ url: verb === 'watch' ? /watch=/ : /./, fault, times: expected.length });
    follow();
    await advanceMs(expected.reduce((sum, ms) => sum + ms) + 999);
    assert.deepEqual([pauses('list the Lease'), errors.length], [expected, 1]);
    assert.match(String(errors), new RegExp(`^${verb} the Lease: .*${says.source}`));
    await advanceMs(1);
    assert.equal(errors[1], 'recovered');
  });
}

test('S48 the note of an unfit leader counts only for its author, whose next write can remove it', async () => {
  const { api, server } = start();
  const annotations = () => server.get(LEASE).metadata.annotations ?? {};
  const noted = await api.create({ holder: 'one', unfit: 'vault' }, signal);
  assert.deepEqual(
    [noted.unfit, annotations()],
    ['vault', { 'lease.boostport.com/unfit': 'vault one' }],
  );
  server.patch(LEASE, { spec: { holderIdentity: 'older' } }, 'merge');
  const taken = (await api.read(signal)) ?? assert.fail();
  assert.equal(taken.unfit, undefined);
  await api.update(taken, { holder: 'one' }, signal);
  assert.deepEqual(annotations(), {});
});
