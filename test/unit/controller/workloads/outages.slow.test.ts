/** The metric behind the alert KubernetesVaultRolloutOutage. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  API,
  aRunningWorkload,
  type RolloutWorld,
} from '../../../support/rollouts/rollout-world.ts';

const LONE = { kind: 'StatefulSet', replicas: 1, maxUnavailable: 1 };
const SECRET = `secret/${API}`;
const ROLLBACK = `vault kv rollback -version=1 ${SECRET}`;

/** The values of the labels `secret`, `reason` and `command`. */
async function outages(world: RolloutWorld): Promise<(string | undefined)[][]> {
  const samples = (await world.samples()).filter((one) => one.startsWith('rollout_outages'));
  return samples.map((one) =>
    ['secret', 'reason', 'command'].map((label) => new RegExp(`${label}="(.*?)"`).exec(one)?.[1]),
  );
}

async function assertLasts(world: RolloutWorld, labels: readonly string[]): Promise<void> {
  assert.deepEqual(await outages(world), [labels]);
  world.skippedMs += 2 * 3_600_000;
  await world.advanceSeconds(30);
  assert.deepEqual(await outages(world), [labels], 'two hours later');
  world.newLeader();
  await world.advanceSeconds(30);
  assert.deepEqual(await outages(world), [labels], 'under a new leader');
}

async function assertNone(world: RolloutWorld, seconds: number): Promise<void> {
  for (let passed = 0; passed < seconds; passed += 5) {
    await world.advanceSeconds(5);
    assert.deepEqual(await outages(world), [], `after ${passed} s`);
  }
}

for (const kind of ['StatefulSet', 'DaemonSet', 'Deployment']) {
  for (const [value, seconds] of Object.entries({
    bad: 30,
    unusable: 30,
    late: 120,
    silent: 100,
  })) {
    test(`the value "${value}" in the only pod of a ${kind} is an outage`, async () => {
      const { world, kv } = await aRunningWorkload({ ...LONE, kind }, 5);
      kv.put(API, value);
      await world.advanceSeconds(seconds);
      await assertLasts(world, [SECRET, 'wrong-value', ROLLBACK]);
    });
  }

  test(`a pod that its ${kind} can't recreate is an outage, until that is scaled to zero`, async () => {
    const { world, web, kv } = await aRunningWorkload({ ...LONE, kind }, 5);
    web.isRefused = true;
    kv.put(API, 'second');
    await world.advanceSeconds(220);
    const command = `kubectl describe ${kind.toLowerCase()}/web -n shop`;
    await assertLasts(world, [SECRET, 'no-new-pod', command]);
    web.scale(0);
    await world.advanceSeconds(10);
    await assertNone(world, 5);
  });

  test(`a slow restart of a ${kind} with a good value is no outage, nor is a broken release after it`, async () => {
    const { world, web, kv } = await aRunningWorkload({ ...LONE, kind, readyAfterMs: 300_000 }, 5);
    // The model's first pod is ready at once.
    web.evict();
    await assertNone(world, 350);
    kv.put(API, 'second');
    await assertNone(world, 350);
    assert.deepEqual(web.serving(), ['second']);
    web.deploy('broken');
    await assertNone(world, 350);
    kv.put(API, 'third');
    await assertNone(world, 350);
    assert.deepEqual(web.serving(), []);
  });
}

for (const remedy of ['a correction', 'an undo']) {
  test(`after ${remedy}, the command deletes the pod that a StatefulSet keeps`, async () => {
    const { world, web, kv } = await aRunningWorkload(LONE, 5);
    kv.put(API, 'bad');
    await world.advanceSeconds(60);
    if (remedy === 'an undo') web.undo();
    else kv.put(API, 'first');
    await world.advanceSeconds(30);
    await assertLasts(world, [SECRET, 'pod-to-delete', 'kubectl delete pod web-2 -n shop']);
    if (remedy === 'an undo') return;
    web.delete(web.pods[0] ?? assert.fail());
    await assertNone(world, 30);
    assert.deepEqual(web.serving(), ['first']);
  });
}

test("a lease's rollout with Recreate is an outage if the new pod gets no lease", async () => {
  const spec = { strategy: { type: 'Recreate' } };
  const { world, kv } = await aRunningWorkload({ replicas: 1, leaseSeconds: 3_600, spec }, 5);
  kv.isDatabaseDown = true;
  await world.advanceSeconds(3_800);
  await assertLasts(world, ['a lease', 'pod-not-running', 'kubectl describe pod web-2 -n shop']);
});

test('an outage names a real Secret', async () => {
  const { world, web } = await aRunningWorkload({ ...LONE, replicas: 0, realSecret: 'db' }, 5);
  world.secrets.write('shop/db', 'first');
  web.scale(1);
  await world.advanceSeconds(100);
  world.secrets.write('shop/db', 'bad');
  await world.advanceSeconds(60);
  await assertLasts(world, [
    'the Secret shop/db',
    'pod-unready',
    'kubectl describe pod web-2 -n shop',
  ]);
});

test("a team's own restart that fails is no outage, even soon after a rollout", async () => {
  const { world, web, kv } = await aRunningWorkload(LONE, 5);
  kv.put(API, 'second');
  await world.advanceSeconds(60);
  web.hasBrokenConfig = true;
  web.restart();
  await assertNone(world, 60);
  assert.deepEqual(web.serving(), []);
});

test('a wrong value is no outage while an old pod serves', async () => {
  const { world, kv } = await aRunningWorkload({ replicas: 1 }, 5);
  kv.put(API, 'bad');
  await assertNone(world, 60);
});

test("an outage doesn't repeat another team's path from the annotation", async () => {
  const { world, web } = await aRunningWorkload(LONE, 5);
  web.hasBrokenConfig = true;
  web.setVersionsAnnotation(
    'secret/apps/bank/key version 2 of now\nSecret bank/key changed at noon',
    true,
  );
  await world.advanceSeconds(30);
  assert.equal((await outages(world))[0]?.[0], 'a secret');
});

test('only 50 outages are named', async () => {
  const { world, kv } = await aRunningWorkload({ replicas: 0 }, 5);
  const teams = Array.from({ length: 53 }, (_, at) => `team-${at}`);
  for (const namespace of teams)
    world.add({ ...LONE, namespace, secrets: [`apps/${namespace}/a`] });
  await world.advanceSeconds(30);
  for (const namespace of teams) kv.put(`apps/${namespace}/a`, 'bad');
  await world.advanceSeconds(60);
  assert.equal((await outages(world)).length, 51);
});
