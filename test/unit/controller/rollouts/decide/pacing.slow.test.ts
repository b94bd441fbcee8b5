/** The limits on rollouts for a secret that many workloads share. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eventType } from '../../../../../src/shared/kube/events/reasons.ts';
import { AT_SCALE } from '../../../../support/brief.ts';
import type { WorkloadSpec } from '../../../../support/rollouts/model-workload.ts';
import { API, RolloutWorld } from '../../../../support/rollouts/rollout-world.ts';

const SHARED = 'shared/ca';

/** Adds workloads of one pod each, spread evenly over the given number of namespaces. */
function addSharing(
  world: RolloutWorld,
  count: number,
  namespaces: number,
  spec: Partial<WorkloadSpec> = {},
) {
  return Array.from({ length: count }, (_, at) => {
    const place = { namespace: `team-${at % namespaces}`, name: `web-${world.workloads.length}` };
    return world.add({ ...place, replicas: 1, secrets: [SHARED], ...spec });
  });
}

async function changed(world: RolloutWorld, value: string): Promise<void> {
  await world.advanceSeconds(40);
  world.kv.put(SHARED, value);
}

const servingNew = (world: RolloutWorld) =>
  world.workloads.filter((one) => one.serving().includes('new'));

test(
  '300 workloads roll five at a time, once each, through several takeovers',
  AT_SCALE,
  async () => {
    const world = new RolloutWorld();
    addSharing(world, 300, 30);
    await changed(world, 'new');
    let most = 0;
    for (let second = 1; servingNew(world).length < 300; second += 1) {
      assert.ok(second < 900);
      if (second % 97 === 0) world.newLeader();
      await world.advanceSeconds(1);
      most = Math.max(most, world.patches.length - servingNew(world).length);
    }
    assert.deepEqual([most, world.patches.length], [5, 300]);
    assert.deepEqual(
      world.notices.filter(({ reason }) => eventType(reason) === 'Warning'),
      [],
    );
  },
);

for (const kind of ['Deployment', 'DaemonSet']) {
  test(
    `a bad version halts after a few of 60 ${kind}s, also for a new leader, until there is a good one`,
    AT_SCALE,
    async () => {
      const world = new RolloutWorld(5);
      addSharing(world, 60, 20, { kind });
      await changed(world, 'bad');
      await world.advanceSeconds(700);
      world.newLeader();
      await world.advanceSeconds(100);
      assert.equal(world.patches.length, 5);
      assert.equal(world.conditions().filter((one) => one === 'outdated halted').length, 55);
      const stuck = world.patches.splice(0);
      world.kv.put(SHARED, 'new');
      await world.advanceSeconds(200);
      assert.deepEqual(world.patches.slice(0, 5).sort(), stuck.sort());
      assert.equal(servingNew(world).length, 60);
    },
  );
}

test(
  'a new leader starts no rollout before it has seen the workloads that took a bad version back',
  AT_SCALE,
  async () => {
    const world = new RolloutWorld(5);
    addSharing(world, 50, 50);
    await changed(world, 'bad');
    await world.advanceSeconds(30);
    for (const workload of world.workloads) if (workload.history.length > 0) workload.undo();
    await world.advanceSeconds(60);
    // The new leader comes to those workloads last.
    for (const [namespace, text] of [...world.records].reverse()) {
      world.records.delete(namespace);
      world.records.set(namespace, text);
    }
    world.newLeader();
    await world.advanceSeconds(60);
    assert.equal(world.patches.length, 5);
  },
);

test('in one namespace, a bad version stops after three workloads', AT_SCALE, async () => {
  const world = new RolloutWorld(5);
  addSharing(world, 20, 1);
  await changed(world, 'bad');
  await world.advanceSeconds(1_300);
  assert.equal(world.patches.length, 3);
});

for (const [what, spec] of [
  ['never become ready', { readyAfterMs: Infinity }],
  ['take hours', { replicas: 20, readyAfterMs: 500_000 }],
] as const) {
  test(`a tenant whose workloads ${what} does not delay other tenants`, async () => {
    const world = new RolloutWorld(5);
    addSharing(world, 10, 1, { ...spec, namespace: 'slow' });
    addSharing(world, 20, 2);
    await changed(world, 'new');
    await world.advanceSeconds(100);
    assert.equal(servingNew(world).length, 20);
  });
}

test('slow rollouts of several tenants stop counting against the limit after ten minutes', async () => {
  const world = new RolloutWorld(5);
  addSharing(world, 5, 5, { replicas: 5, readyAfterMs: 500_000 });
  addSharing(world, 1, 1, { namespace: 'late' });
  await changed(world, 'new');
  await world.advanceSeconds(590);
  assert.equal(world.conditions().at(-1), 'waiting turn');
  await world.advanceSeconds(30);
  assert.equal(world.conditions().at(-1), 'current');
});

test('workloads that were broken before do not halt a good version', async () => {
  const world = new RolloutWorld(5);
  world.kv.put('shared/broken', 'bad');
  for (const { pods } of addSharing(world, 6, 6, { secrets: [SHARED, 'shared/broken'] })) {
    for (const pod of pods) pod.state = 'crashing';
  }
  addSharing(world, 10, 5);
  await changed(world, 'new');
  await world.advanceSeconds(100);
  assert.equal(servingNew(world).length, 10);
});

test(
  "neither a workload's own secret nor its certificate spreads a halted version",
  AT_SCALE,
  async () => {
    const world = new RolloutWorld(5);
    addSharing(world, 10, 10);
    world.add({ secrets: [SHARED, API] });
    world.add({ name: 'tls', secrets: [SHARED], report: { replaceAfterSeconds: 2_400 } });
    await changed(world, 'bad');
    await world.advanceSeconds(100);
    world.kv.put(API);
    await world.advanceSeconds(2_300);
    assert.deepEqual(world.patches.slice(5), []);
  },
);

test('a tenant that writes the annotation into its own templates takes no place from the others', async () => {
  const world = new RolloutWorld(5);
  const forgers = addSharing(world, 6, 2, { readyAfterMs: Infinity });
  const others = addSharing(world, 5, 1, { namespace: 'other' });
  await changed(world, 'new');
  const { createdAt } = world.kv.read(SHARED);
  const line = `secret/${SHARED} version 2 of ${new Date(createdAt).toISOString()}`;
  for (const forger of forgers) forger.setVersionsAnnotation(line);
  await world.advanceSeconds(60);
  assert.deepEqual(servingNew(world), others);
});

test('a bad version stays halted when the workloads that it broke are rolled back', async () => {
  const world = new RolloutWorld(5);
  addSharing(world, 10, 10);
  await changed(world, 'bad');
  await world.advanceSeconds(30);
  for (const workload of world.workloads) if (workload.history.length > 0) workload.undo();
  await world.advanceSeconds(60);
  assert.equal(world.patches.length, 5);
});
