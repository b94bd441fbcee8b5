/** No retired value returns, and no good one is blamed: the rules of src/controller/workloads/decide/pins.ts, beside tools and faulty nodes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { messageFor } from '../support/messages.ts';
import { API, aRunningWorkload } from '../support/rollouts/rollout-world.ts';

/** A workload with one pod, into whose secret these values have been written, one after another. */
async function after(values: readonly string[], kind = 'Deployment') {
  const running = await aRunningWorkload({ kind, replicas: 1 }, 5);
  const { world, web, kv, advanceSeconds } = running;
  for (const value of values) {
    kv.put(API, value);
    await advanceSeconds(40);
  }
  return {
    ...running,
    state: () => [...web.pods.map(({ init }) => init?.values), ...world.conditions()],
  };
}

test('a tool that removes the annotation right after an undo leaves the last good version', async () => {
  const { web, advanceSeconds, state } = await after(['second', 'bad']);
  web.undo();
  web.sync();
  await advanceSeconds(60);
  assert.deepEqual(state(), ['second', 'outdated held-back']);
});

test('under Flux, an undo lasts even if the template in Git has never run by itself', async () => {
  const { web, kv, advanceSeconds, state } = await after(['second']);
  web.isSyncedByFlux = true;
  for (const step of [
    () => web.deploy('next'),
    () => kv.put(API, 'bad'),
    () => web.undo(),
    () => web.sync(),
  ]) {
    step();
    await advanceSeconds(40);
  }
  assert.deepEqual(state(), ['second', 'outdated held-back']);
});

for (const written of [[], ['second']]) {
  test(`under Flux, an undo to a revision that a restart has made lasts, after ${written.length} rollouts`, async () => {
    const { web, kv, advanceSeconds, state } = await after(written);
    web.isSyncedByFlux = true;
    const take = async (...steps: readonly (() => unknown)[]) => {
      for (const step of steps) {
        step();
        await advanceSeconds(40);
      }
    };
    // The new release is restarted before it has had a pod, so the leader knows no revision without the annotation.
    web.deploy('next');
    await take(() => web.restart());
    const restarted = web.template;
    await take(
      () => kv.put(API, 'bad'),
      () => web.restart(),
      () => web.setTemplate(restarted),
      () => web.sync(),
    );
    assert.deepEqual(state(), [written[0] ?? 'first', 'outdated held-back']);
    assert.deepEqual(web.template, restarted);
  });
}

test('under Flux, an annotation that is too long to keep is left to kubectl', async () => {
  const { world, web, advanceSeconds } = await after([]);
  web.isSyncedByFlux = true;
  web.setTemplate({ ...web.template, restartedAt: 'x'.repeat(5_000) });
  await advanceSeconds(40);
  assert.deepEqual(world.conditions(), ['current']);
  assert.ok(!world.requests.includes('patch a Deployment'));
});

test('under Flux, the way back from a release leads through Git', async () => {
  const { world, web, kv, advanceSeconds } = await after([]);
  web.isSyncedByFlux = true;
  web.deploy('broken');
  await advanceSeconds(30);
  kv.put(API, 'second');
  await advanceSeconds(30);
  assert.match(world.events().join(), /--field-manager=flux-client-side-apply\b.*\bGit\b/);
});

test('a version that has worked after a restart stays when the restart is removed', async () => {
  const { web, kv, advanceSeconds, state } = await after([]);
  kv.revoked.add('early');
  for (const step of [
    () => kv.put(API, 'early'),
    () => web.undo(),
    () => kv.revoked.clear(),
    () => web.restart(),
    () => web.sync(),
  ]) {
    step();
    await advanceSeconds(40);
  }
  assert.deepEqual(state(), ['early', 'current']);
});

test('an undo of a version that works keeps it, and an Event says how to get the earlier value', async () => {
  const { world, web, advanceSeconds, state } = await after(['second']);
  web.undo();
  await advanceSeconds(3);
  world.newLeader();
  await advanceSeconds(30);
  assert.deepEqual([...state(), world.patches.length], ['second', 'current', 1]);
  assert.match(world.events().join('\n'), /VaultVersionKept .*version 2 .*kv rollback -version=1 /);
});

for (const [written, atZero, expected] of [
  [[], 'second', 'second'],
  [['bad'], undefined, 'first'],
  [['bad'], 'third', 'third'],
] as const) {
  test(`a workload that was scaled to zero starts with "${expected}"`, async () => {
    const { world, web, kv, advanceSeconds } = await after(written);
    if (written.length > 0) web.undo();
    await advanceSeconds(10);
    web.scale(0);
    await advanceSeconds(3);
    world.newLeader();
    if (atZero) kv.put(API, atZero);
    else
      for (const _ of [1, 2]) await advanceSeconds(20).then(() => (world.skippedMs += 7_200_000));
    await advanceSeconds(20);
    web.scale(1);
    await advanceSeconds(4);
    assert.equal(web.pods[0]?.init?.values, expected);
  });
}

test('a workload that is only between two pods keeps its way back', async () => {
  const { web, kv, advanceSeconds, state } = await after([], 'DaemonSet');
  web.isOverQuota = true;
  for (const step of [
    () => kv.put(API, 'bad'),
    () => (web.isOverQuota = false),
    () => web.undo(),
  ]) {
    step();
    await advanceSeconds(40);
  }
  assert.deepEqual(state(), ['first', 'outdated held-back']);
});

test('a pod without a node says nothing about the secret, which rolls out again after an undo', async () => {
  const { world, web, kv, advanceSeconds, state } = await after([]);
  web.hasNoNode = true;
  kv.put(API, 'second');
  await advanceSeconds(650);
  assert.deepEqual(world.conditions(), ['stuck pod-not-running']);
  assert.doesNotMatch(world.events().join(), /rollback|undo/);
  web.hasNoNode = false;
  web.undo();
  await advanceSeconds(60);
  assert.deepEqual(state(), ['second', 'current']);
});

test('the rollout of a DaemonSet ends although one node is dead', async () => {
  const { world, web, kv, advanceSeconds } = await aRunningWorkload({ kind: 'DaemonSet' }, 5);
  kv.put(API, 'second');
  while (web.serving().filter((value) => value === 'second').length < 2) await advanceSeconds(1);
  Object.assign(web.pods.at(-1) ?? {}, { state: 'pending' });
  await advanceSeconds(700);
  assert.deepEqual([web.serving(), world.conditions()], [['second', 'second'], ['current']]);
});

test('once Vault has lost the earlier version, nothing promises or advises it', async () => {
  const { world, web, kv, advanceSeconds } = await after(['bad']);
  world.events();
  kv.destroyEarlier(API);
  await advanceSeconds(10);
  web.undo();
  await advanceSeconds(10);
  const events = world.events().join('\n');
  assert.match(events, /VaultVersionLost .*version 1\b.* web-1\b/);
  assert.match(events, /VaultRolloutStuck /);
  assert.doesNotMatch(events, messageFor('VaultRolloutBlocked', 'held-back, kept'));
  assert.doesNotMatch(events, /rollback|rollout undo/);
  web.evict();
  await advanceSeconds(20);
  assert.match(
    world.events().join(),
    messageFor('VaultRolloutStuck', 'pod-unready, new secret', /version 2\b/),
  );
});

test('after a wrong version is deleted, the advice restores the good one', async () => {
  const { world, kv, advanceSeconds } = await after(['bad']);
  kv.delete(API);
  await advanceSeconds(10);
  assert.match(world.events().join('\n'), /VaultSecretDeleted .*vault kv rollback -version=1 /);
});

test('while a rollout is stuck, a deleted record is back within one interval, and a pod that missed it is named', async () => {
  const { world, web, advanceSeconds } = await after(['bad']);
  const record = world.records.get('shop');
  world.records.clear();
  await advanceSeconds(5);
  assert.equal(world.records.get('shop')?.replace(/.*/, ''), record?.replace(/.*/, ''));
  web.evict();
  for (let second = 0; second < 3; second += 1)
    await advanceSeconds(1).then(() => world.records.clear());
  await advanceSeconds(20);
  assert.match(world.events().join('\n'), /VaultRolloutStuck .* kubectl delete pod web-3 /);
  web.evict(web.pods.at(-1));
  await advanceSeconds(20);
  assert.deepEqual(web.serving(), ['first']);
});
