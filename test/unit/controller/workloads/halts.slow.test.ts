/** What keeps a wrong shared value halted, and what must still get through. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ModelWorkload, WorkloadSpec } from '../../../support/rollouts/model-workload.ts';
import { API, RolloutWorld } from '../../../support/rollouts/rollout-world.ts';

const SHARED = 'shared/ca';
const RESTART = 'kubectl rollout restart deployment/web -n shop';

const hasValue = ({ pods }: ModelWorkload, value: string): boolean =>
  pods.some(({ init }) => init?.values.split(',').includes(value));

/** The value has broken the workloads in `failed`, and has not reached `web`, which also has a secret of its own. */
async function halted(value: string, spec: Partial<WorkloadSpec> = {}, heals = true) {
  const world = new RolloutWorld(5, { heals });
  // An app that crashes late must do so before all the others have had their turn.
  const usual = { replicas: 1, secrets: [SHARED], readyAfterMs: value === 'late' ? 90_000 : 5_000 };
  for (let team = 0; team < 12; team += 1)
    world.add({ ...usual, namespace: `team-${team}`, name: `app-${team}`, ...spec });
  const web = world.add({ replicas: 1, secrets: [SHARED, API] });
  await world.advanceSeconds(40);
  world.kv.put(SHARED, value);
  await world.advanceSeconds(value === 'late' ? 300 : 30);
  const failed = world.workloads.filter((one) => hasValue(one, value));
  const others = world.workloads.filter((one) => !failed.includes(one));
  assert.ok(others.includes(web));
  const reached = (): number => others.filter(({ history }) => history.length > 0).length;
  return { world, web, failed, others, reached };
}

for (const value of ['bad', 'late']) {
  const kind = value === 'bad' ? 'Deployment' : 'DaemonSet';
  test(`"${value}" stays halted while the pods of ${kind}s are replaced for their leases, under changing leaders`, async () => {
    const { world, failed, reached } = await halted(value, { kind, leaseSeconds: 3_600 });
    const before = failed.flatMap(({ pods }) => pods);
    world.skippedMs += 2_000_000;
    for (let round = 0; round < 15; round += 1) {
      await world.advanceSeconds(110);
      if (round % 3 === 0) world.newLeader();
    }
    assert.ok(failed.flatMap(({ pods }) => pods).some((pod) => !before.includes(pod)));
    assert.equal(reached(), 0);
  });

  test(`"${value}" stays halted when all failed pods are replaced at once, hours later`, async () => {
    const { world, failed, reached } = await halted(value);
    world.skippedMs += 2 * 3_600_000;
    for (const workload of failed) workload.evict(workload.pods.at(-1));
    await world.advanceSeconds(95);
    world.newLeader();
    await world.advanceSeconds(200);
    assert.equal(reached(), 0);
  });

  test(`further versions with "${value}" reach only the workloads that have failed, and a correction reaches all`, async () => {
    const { world, failed, reached } = await halted(value);
    for (const writes of [2, 3]) {
      world.kv.put(SHARED, value);
      await world.advanceSeconds(20);
      world.newLeader();
      await world.advanceSeconds(650);
      assert.deepEqual([reached(), failed[0]?.history.length], [0, writes]);
    }
    world.kv.put(SHARED, 'good');
    await world.advanceSeconds(value === 'bad' ? 40 : 620);
    assert.ok(world.workloads.every((one) => hasValue(one, 'good')));
  });
}

test('in a single namespace too, a further version reaches only the workloads that have failed', async () => {
  const { world, failed, reached } = await halted('bad', { namespace: 'shop', kind: 'DaemonSet' });
  world.kv.put(SHARED, 'bad');
  await world.advanceSeconds(700);
  assert.deepEqual([failed.length, reached()], [3, 0]);
});

test("a correction waits for at most ten minutes for workloads that don't recover", async () => {
  const { world, failed, others, reached } = await halted('bad', { kind: 'StatefulSet' }, false);
  world.kv.put(SHARED, 'good');
  await world.advanceSeconds(20);
  assert.ok(failed.every(({ history }) => history.length === 2));
  assert.equal(world.conditions().at(-1), 'waiting trial');
  await world.advanceSeconds(300);
  world.newLeader();
  await world.advanceSeconds(300);
  assert.equal(reached(), others.length);
});

test("a correction doesn't wait for workloads that can't try it", async () => {
  const { world, failed, others, reached } = await halted('bad');
  for (const one of failed) one.spec = { ...one.spec, spec: { paused: true } };
  await world.advanceSeconds(10);
  world.kv.put(SHARED, 'good');
  await world.advanceSeconds(40);
  assert.equal(reached(), others.length);
});

test("a team's own change waits, and its Event and the metric give a command that goes ahead", async () => {
  const { world, web, reached } = await halted('bad');
  world.events();
  world.kv.put(API, 'mine');
  await world.advanceSeconds(60);
  assert.equal(reached(), 0);
  assert.ok(world.events().some((one) => one.includes(API) && one.endsWith(RESTART)));
  const held = async () =>
    (await world.samples()).filter((one) => /^rollout_held.*"shop"/.test(one));
  assert.deepEqual(await held(), [
    `rollout_held_workloads{app_namespace="shop",workload="deployment/web",secret="secret/${SHARED}",command="${RESTART}"} 1`,
  ]);
  web.restart();
  await world.advanceSeconds(20);
  assert.deepEqual([hasValue(web, 'mine'), await held()], [true, []]);
});

test('a workload that has failed with the halted value still gets another secret, which may be its other half', async () => {
  const { world, failed, reached } = await halted('bad', { secrets: [SHARED, 'shared/key'] });
  world.kv.put('shared/key', 'half');
  await world.advanceSeconds(60);
  assert.ok(failed.every((one) => hasValue(one, 'half')));
  assert.equal(reached(), 0);
});

test('a workload that is down is not held, but one whose pod is only starting is', async () => {
  const { world, web, reached } = await halted('bad');
  web.spec = { ...web.spec, readyAfterMs: 200_000 };
  web.evict();
  await world.advanceSeconds(220);
  assert.equal(reached(), 0);
  (web.pods[0] ?? assert.fail()).state = 'crashing';
  await world.advanceSeconds(10);
  assert.deepEqual([reached(), web.history.length], [1, 1]);
});

for (const how of ['deleted', 'scaled to zero']) {
  test(`workloads that are ${how} stop counting`, async () => {
    const { world, failed, reached } = await halted('bad');
    for (const workload of failed) {
      workload.scale(0);
      workload.isMissing = how === 'deleted';
    }
    await world.advanceSeconds(30);
    assert.equal(reached(), 5);
  });
}

test('a halt ends when the failed workloads work with the same version', async () => {
  const { world, failed, others, reached } = await halted('bad');
  world.kv.revoked.add('early');
  world.kv.put(SHARED, 'early');
  await world.advanceSeconds(60);
  assert.equal(reached(), 0);
  world.kv.revoked.clear();
  for (const workload of failed) workload.evict(workload.pods.at(-1));
  await world.advanceSeconds(60);
  assert.equal(reached(), others.length);
});
