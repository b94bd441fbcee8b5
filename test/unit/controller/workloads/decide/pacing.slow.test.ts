/** The limits on rollouts for a secret that many workloads share. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eventType } from '../../../../../src/shared/kube/events/reasons.ts';
import { AT_SCALE } from '../../../../support/brief.ts';
import type { ModelWorkload, WorkloadSpec } from '../../../../support/rollouts/model-workload.ts';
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

const GAP = { terminatingMs: 4_000, goneMs: 3_000 };
const STOPS_FIRST = { kind: 'StatefulSet', gap: GAP, readsAfterMs: 4_000, readyAfterMs: 8_000 };

/** Runs until all workloads serve the new value, and returns the most that were without a ready pod at once. */
async function mostDown(world: RolloutWorld, eachSecond = () => {}): Promise<number> {
  let most = 0;
  for (let second = 0; servingNew(world).length < world.workloads.length; second += 1) {
    assert.ok(second < 600);
    eachSecond();
    await world.advanceSeconds(1);
    most = Math.max(most, world.workloads.filter((one) => one.serving().length === 0).length);
  }
  return most;
}

for (const spec of [
  { kind: 'StatefulSet' },
  { kind: 'DaemonSet' },
  { kind: 'Deployment', maxUnavailable: 1 },
]) {
  test(`a ${spec.kind} keeps its place between its old and its new pod`, async () => {
    for (const [value, namespaces, limit] of [
      ['new', 14, 5],
      ['new', 1, 3],
      ['bad', 14, 5],
      ['bad', 1, 3],
    ] as const) {
      const world = new RolloutWorld(5);
      addSharing(world, 14, namespaces, { ...STOPS_FIRST, ...spec });
      await changed(world, value);
      if (value === 'new') assert.equal(await mostDown(world), limit);
      else await world.advanceSeconds(100);
      assert.equal(world.patches.length, value === 'new' ? 14 : limit);
    }
  });
}

for (const [phase, seconds] of [
  ['are terminating', 2],
  ['are gone', 5],
  ['have successors without secrets', 8],
] as const) {
  test(`a leader that takes over while the old pods ${phase} keeps their places`, async () => {
    const world = new RolloutWorld(5);
    // The new leader needs seconds to fetch these workloads, each with an unready pod, before it comes to the others.
    world.kv.put('shared/other', 'new');
    const others = addSharing(world, 30, 30, { secrets: ['shared/other'], replicas: 2 });
    for (const one of others) one.failProbes(600, one.pods.slice(1));
    for (let at = 0; at < 10; at += 1)
      addSharing(world, 1, 1, { ...STOPS_FIRST, namespace: `shop-${at}` });
    await changed(world, 'new');
    let sincePatch = 0;
    const takeOver = () =>
      world.patches.length > 0 && ++sincePatch === seconds && world.newLeader();
    assert.equal(await mostDown(world, takeOver), 5);
  });
}

test('unready pods of other apps hold up a new leader only until it has fetched their workloads, which it does first', async () => {
  const world = new RolloutWorld(5);
  addSharing(world, 200, 10, { secrets: ['shared/other'] });
  const unready = addSharing(world, 6, 6, { secrets: ['shared/other'] });
  addSharing(world, 1, 1);
  await world.advanceSeconds(40);
  for (const one of unready) one.failProbes(600);
  world.killLeader();
  await changed(world, 'new');
  await world.advanceSeconds(30);
  world.newLeader();
  await world.advanceSeconds(8);
  assert.equal(world.patches.length, 1);
});

test('a limit that has grown also holds between the old and the new pods', async () => {
  const world = new RolloutWorld(5, { settings: { maxConcurrent: 8 } });
  addSharing(world, 40, 40, STOPS_FIRST);
  await changed(world, 'new');
  assert.equal(await mostDown(world), 8);
});

for (const [what, act] of [
  ['scaled to zero', (one: ModelWorkload) => one.scale(0)],
  ['deleted', (one: ModelWorkload) => Object.assign(one, { isMissing: true })],
] as const) {
  test(`a workload without pods gives up its place when it is ${what}`, async () => {
    const world = new RolloutWorld(5);
    const first = addSharing(world, 3, 1, STOPS_FIRST);
    addSharing(world, 1, 1, STOPS_FIRST);
    for (const one of first) one.isRefused = true;
    await changed(world, 'new');
    await world.advanceSeconds(60);
    assert.equal(world.patches.length, 3);
    first.forEach(act);
    await world.advanceSeconds(10);
    assert.equal(world.patches.length, 4);
  });
}

test('a rollout that gets no new pod is stuck after ten minutes, and then holds up only its own namespace', async () => {
  const world = new RolloutWorld(5);
  for (const one of addSharing(world, 8, 2, STOPS_FIRST)) one.isRefused = true;
  await changed(world, 'new');
  await world.advanceSeconds(590);
  assert.equal(world.patches.length, 5);
  await world.advanceSeconds(100);
  assert.equal(world.patches.length, 6);
});

test('a failing release takes no place, even if no leader has recorded the end of the rollout before it', async () => {
  for (const [kind, isRecordLost] of [
    ['Deployment', false],
    ['StatefulSet', true],
  ] as const) {
    const world = new RolloutWorld(5);
    const web = world.add({ kind, replicas: 1, secrets: [SHARED] });
    await changed(world, 'new');
    while (world.patches.length === 0) await world.advanceSeconds(1);
    world.killLeader();
    await world.advanceSeconds(600);
    web.deploy('broken');
    if (isRecordLost) world.records.clear();
    await world.advanceSeconds(30);
    world.newLeader();
    await world.advanceSeconds(30);
    assert.deepEqual(world.conditions(), ['current'], kind);
  }
});
