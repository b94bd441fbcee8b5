/** Each workload has its own turn, so trouble with the API server reaches only the workloads that it concerns. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { KubeRequest } from '../../src/shared/kube/api/kube-client.ts';
import { RetryableKubeError } from '../../src/shared/kube/api/kube-error.ts';
import { messageFor } from '../support/messages.ts';
import { API, RolloutWorld } from '../support/rollouts/rollout-world.ts';
import { aLeasedWorkload, LIFE, ON_DELETE, PAUSED } from './expiry/leased-workload.ts';

const HOUR_MS = 3_600_000;
const BANK = 'apps/bank/api';

/** By the name that the leader gives a request. */
for (const slow of ['get a', 'patch a', 'ConfigMap']) {
  test(`while "${slow}" hangs in one namespace, another's secret rolls out`, async () => {
    const world = new RolloutWorld();
    world.add();
    const other = world.add({ namespace: 'bank', secrets: [BANK] });
    await world.advanceSeconds(100);
    let hanging = 0;
    world.latencyMs = ({ name, path }) =>
      name.includes(slow) && path.includes('/shop/') && ++hanging ? HOUR_MS : 0;
    world.kv.put(API, 'second');
    await world.advanceSeconds(100);
    world.kv.put(BANK, 'second');
    await world.advanceSeconds(200);
    assert.deepEqual([hanging, other.serving()], [1, ['second', 'second', 'second']]);
  });
}

test("while a deletion hangs, another workload's pods are replaced", async () => {
  const world = new RolloutWorld(60, { heals: true });
  const spec = { kind: 'StatefulSet', leaseSeconds: LIFE, ...ON_DELETE };
  world.add(spec);
  const other = world.add({ ...spec, namespace: 'bank', secrets: [BANK] });
  await world.advanceSeconds(100);
  world.latencyMs = ({ method, path }) =>
    method === 'DELETE' && path.includes('/shop/') ? HOUR_MS : 0;
  world.kv.leases.clear();
  await world.advanceSeconds(400);
  assert.deepEqual(
    other.pods.map(({ name }) => world.kv.hasLease(name)),
    [true, true, true],
  );
  assert.equal(world.deleted.length, 3);
});

test('rollouts that are slow to start keep their places, so a wrong value reaches no more workloads', async () => {
  const world = new RolloutWorld();
  for (let team = 0; team < 30; team += 1)
    world.add({ namespace: `team-${team}`, secrets: ['shared/key'] });
  await world.advanceSeconds(100);
  world.latencyMs = ({ method }) => (method === 'PATCH' ? 4_000 : 0);
  world.kv.put('shared/key', 'bad');
  await world.advanceSeconds(300);
  assert.equal(world.patches.length, 5);
});

function failing(isAffected: (request: KubeRequest) => boolean) {
  return (request: KubeRequest) => {
    if (isAffected(request)) throw new RetryableKubeError('unreachable', request.name, 'timed out');
  };
}

for (const [what, isAffected] of [
  ['fetch its workload', ({ name }: KubeRequest) => name.startsWith('get a')],
  ['list the records', ({ path }: KubeRequest) => path === '/api/v1/configmaps'],
] as const) {
  test(`a new leader that can't ${what} doesn't guess, and then says that an expiring pod is not checked`, async () => {
    const { world, web } = await aLeasedWorkload(PAUSED);
    web.budget = 0;
    await world.advanceSeconds(LIFE - 100 - 400);
    world.podNotices.length = 0;
    world.intercept = failing(isAffected);
    world.newLeader();
    await world.advanceSeconds(25);
    assert.deepEqual(world.podNotices, []);
    await world.advanceSeconds(25);
    const messages = world.podNotices.map(({ message }) => message);
    assert.equal(messages.length, 2);
    for (const one of messages) assert.match(one, messageFor('VaultSecretStale', 'not checked'));
  });
}

test('a revoked lease does not count as current while the leader cannot check its workload', async () => {
  const { world, web } = await aLeasedWorkload(PAUSED);
  web.budget = 0;
  world.kv.leases.clear();
  await world.advanceSeconds(200);
  assert.equal(world.problemOf(web)?.obstacle?.reason, 'budget');
  world.intercept = failing(({ name }) => name.startsWith('get a'));
  await world.advanceSeconds(120);
  const { isRevoked, obstacle } = world.problemOf(web) ?? {};
  assert.deepEqual([isRevoked, obstacle?.reason], [true, 'not-checked']);
  assert.ok(world.podNotices.every(({ reason }) => reason === 'VaultSecretStale'));
});

test('records that are slow to write and keep changing leave time for rollouts and deletions', async () => {
  const world = new RolloutWorld(60, { heals: true });
  world.add({ kind: 'StatefulSet', name: 'db', leaseSeconds: LIFE, secrets: [], ...ON_DELETE });
  const web = world.add();
  const others = Array.from({ length: 100 }, (_, at) =>
    world.add({ name: `app${at}`, replicas: 1, secrets: ['apps/shop/other'] }),
  );
  await world.advanceSeconds(100);
  world.latencyMs = ({ name }) => (name.includes('ConfigMap') ? 1_500 : 0);
  world.kv.put(API, 'second');
  world.kv.leases.clear();
  for (let second = 0; second < 200; second += 1) {
    others[second % others.length]?.deploy(`release ${second}`);
    await world.advanceSeconds(1);
  }
  assert.deepEqual([world.deleted.length, web.serving()], [3, ['second', 'second', 'second']]);
});

/** Work takes time on this clock, so the leader pauses after each slice of it. */
function withSlowWork(world: RolloutWorld): void {
  const { now, callAt } = world.clock;
  let workedMs = 0;
  const { wallClock } = world.clock;
  world.clock.now = () => now() + workedMs;
  world.clock.callAt = (at, wake) => callAt(Math.max(at - workedMs, now() + 1), wake);
  world.clock.wallClock = () => {
    workedMs += 7;
    return wallClock();
  };
}

test('a term can end at any moment of a start, even between two slices of work', async () => {
  for (let afterMs = 0; afterMs < 8; afterMs += 1) {
    const world = new RolloutWorld();
    for (let team = 0; team < 10; team += 1)
      world.add({ namespace: `team-${team}`, replicas: 1, secrets: ['shared/key'] });
    await world.advanceSeconds(100);
    withSlowWork(world);
    world.latencyMs = ({ query }) => {
      if (query?.['dryRun'] === undefined) return 0;
      world.clock.callAt(world.clock.now() + afterMs, world.killLeader);
      return 5_000;
    };
    world.kv.put('shared/key', 'second');
    await world.advanceSeconds(100);
    assert.deepEqual([world.followed(), world.patches], [[], []]);
  }
});
