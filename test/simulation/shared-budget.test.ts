/** Workloads that share a PodDisruptionBudget lose no more pods together than it allows. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { WorkloadSpec } from '../support/rollouts/model-workload.ts';
import { API, RolloutWorld } from '../support/rollouts/rollout-world.ts';
import { LIFE, ON_DELETE } from './expiry/leased-workload.ts';

async function twoSets(first: Partial<WorkloadSpec> = {}, second = first) {
  const world = new RolloutWorld(60, { heals: true });
  const sets = [first, second].map((spec, at) =>
    world.add({ kind: 'StatefulSet', name: `db${at}`, leaseSeconds: LIFE, ...spec }),
  );
  world.sharedBudget = 1;
  await world.advanceSeconds(100);
  const mostDownWithin = async (seconds: number, each = (_second: number) => {}) => {
    let most = 0;
    for (let second = 0; second < seconds; second += 1) {
      each(second);
      await world.advanceSeconds(1);
      most = Math.max(most, world.podsDown());
    }
    return most;
  };
  const allHaveLeases = () =>
    sets.every(
      ({ pods }) => pods.length === 3 && pods.every(({ name }) => world.kv.hasLease(name)),
    );
  return { world, sets, mostDownWithin, allHaveLeases };
}

for (const [what, first, second] of [
  ['two rollouts', {}, {}],
  ['a rollout and deletions', {}, ON_DELETE],
  ['deletions and a rollout', ON_DELETE, {}],
  ['deletions', ON_DELETE, ON_DELETE],
] as const) {
  test(`after Vault has lost their leases, ${what} stop one pod at a time`, async () => {
    const { world, mostDownWithin, allHaveLeases } = await twoSets(first, second);
    world.kv.leases.clear();
    assert.deepEqual([await mostDownWithin(600), allHaveLeases()], [1, true]);
  });
}

test('a new value reaches one workload after the other, without a warning', async () => {
  const { world, sets, mostDownWithin } = await twoSets();
  world.kv.put(API, 'second');
  assert.equal(await mostDownWithin(300), 1);
  assert.deepEqual(new Set(sets.flatMap((one) => one.serving())), new Set(['second']));
  const reasons = new Set(world.notices.map(({ reason }) => reason));
  assert.deepEqual(reasons, new Set(['VaultRolloutStarted', 'VaultRolloutComplete']));
});

test('a rollout keeps its share across any change of leader', async () => {
  for (let changeAfter = 0; changeAfter < 24; changeAfter += 1) {
    const { world, mostDownWithin, allHaveLeases } = await twoSets();
    world.kv.leases.clear();
    while (world.patches.length === 0) await world.advanceSeconds(1);
    const most = await mostDownWithin(400, (second) => {
      if (second === changeAfter) world.newLeader();
    });
    assert.deepEqual([most, allHaveLeases()], [1, true], `after ${changeAfter} seconds`);
  }
});

test('a budget with room for both lets them roll out together', async () => {
  const { world, mostDownWithin } = await twoSets();
  world.sharedBudget = 2;
  world.kv.put(API, 'second');
  assert.equal(await mostDownWithin(300), 2);
});

test("a stuck rollout doesn't keep the other workload from replacing its leases in time", async () => {
  const { world, sets } = await twoSets({ secrets: ['apps/shop/own'] }, {});
  const [, other = assert.fail()] = sets;
  world.kv.put('apps/shop/own', 'bad');
  for (let second = 0; second < 1.5 * LIFE; second += 10) {
    await world.advanceSeconds(10);
    const ready = other.pods.filter(({ state }) => state === 'ready');
    assert.ok(ready.length >= 2 && ready.every(({ name }) => world.kv.hasLease(name)));
  }
});

test('a wrong value stops at the first workload, and its correction keeps to the budget too', async () => {
  const { world, sets, mostDownWithin } = await twoSets();
  world.kv.put(API, 'bad');
  assert.equal(await mostDownWithin(900), 1);
  assert.equal(world.conditions()[1], 'waiting shared-budget');
  world.kv.put(API, 'good');
  assert.equal(await mostDownWithin(400), 1);
  assert.deepEqual(
    sets.flatMap((one) => one.serving()),
    Array(6).fill('good'),
  );
});

test('a stuck rollout holds up no other while the budget has room', async () => {
  const { world, sets, mostDownWithin } = await twoSets({ secrets: ['apps/shop/own'] }, {});
  world.sharedBudget = 2;
  world.kv.put('apps/shop/own', 'bad');
  await world.advanceSeconds(300);
  world.kv.put(API, 'second');
  assert.deepEqual([await mostDownWithin(300), sets[1]?.serving()], [2, Array(3).fill('second')]);
});
