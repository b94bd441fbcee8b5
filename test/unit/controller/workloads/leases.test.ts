/** Rollouts of pods that hold a lease, such as a database user. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { messageFor } from '../../../support/messages.ts';
import { aRunningWorkload, RolloutWorld } from '../../../support/rollouts/rollout-world.ts';

const CREDS = 'database/creds/web';
const HOUR = 3_600;
const leasing = (leaseSeconds: number) => ({ secrets: [], leaseSeconds });

test('pods are replaced after two thirds of their lease, once each time, whoever leads', async () => {
  const { world, web, advanceSeconds } = await aRunningWorkload(leasing(1.5 * HOUR));
  await advanceSeconds(HOUR - 110);
  assert.deepEqual([world.patches, world.events()], [[], []]);
  while (world.patches.length === 0) await advanceSeconds(1);
  await advanceSeconds(7);
  world.newLeader();
  await advanceSeconds(60);
  assert.deepEqual([world.patches.length, world.conditions()], [1, ['current']]);
  assert.ok(web.pods.every(({ createdAt }) => createdAt > world.clock.wallClock() - 70_000));
  assert.match(world.events().join(), messageFor('VaultRolloutStarted', 'lease', CREDS));
  await advanceSeconds(HOUR);
  assert.deepEqual(await world.samples(), [
    'rollouts_started_total{cause="lease"} 1',
    'rollout_workloads{state="current"} 1',
  ]);
});

test("without keep-alive, the token's own end counts", async () => {
  const world = new RolloutWorld();
  world.keepsTokensAlive = false;
  world.add(leasing(24 * HOUR));
  await world.advanceSeconds((2 * HOUR) / 3 - 10);
  assert.equal(world.patches.length, 0);
  await world.advanceSeconds(30);
  assert.equal(world.patches.length, 1);
});

test('a pod whose token is gone is replaced at once, and only once', async () => {
  const { world, advanceSeconds } = await aRunningWorkload(leasing(24 * HOUR));
  world.lostTokens.add('shop/web-2');
  await advanceSeconds(20);
  assert.match(world.events().join(), messageFor('VaultRolloutStarted', 'lost lease', CREDS));
  await advanceSeconds(1_000);
  assert.deepEqual([world.patches.length, world.conditions()], [1, ['current']]);
});

test('a lease that is too short gets a warning from the start, and no rollouts', async () => {
  const { world, advanceSeconds } = await aRunningWorkload(leasing(600));
  assert.match(world.events().join(), messageFor('VaultSecretNotFollowed', 'short-lease', CREDS));
  await advanceSeconds(1_000);
  assert.deepEqual(world.patches, []);
});

for (const [problem, condition, spoil] of [
  ['paused', 'outdated paused', { spec: { ...leasing(HOUR), spec: { paused: true } } }],
  ['over its quota', 'stuck no-new-pod', { isOverQuota: true }],
] as const) {
  test(`a workload that is ${problem} is reported while its shortest lease has nine minutes left`, async () => {
    const { world, web, advanceSeconds } = await aRunningWorkload(leasing(HOUR));
    Object.assign(web, spoil, { spec: { ...web.spec, ...('spec' in spoil && spoil.spec) } });
    await advanceSeconds(HOUR - 100 - 9 * 60);
    assert.deepEqual(world.conditions(), [condition]);
    assert.match(world.events().join(), /VaultRollout(Blocked|Stuck)/);
  });
}

test("a lease doesn't wait for other workloads, but never brings a version that is held back", async () => {
  const world = new RolloutWorld();
  const web = world.add({ ...leasing(HOUR), secrets: ['apps/shop/api'] });
  for (let at = 0; at < 8; at += 1)
    world.add({ ...leasing(HOUR), name: `slow-${at}`, readyAfterMs: 200_000 });
  await world.advanceSeconds(100);
  world.kv.put('apps/shop/api', 'bad');
  await world.advanceSeconds(200);
  web.undo();
  await world.advanceSeconds((2 * HOUR) / 3 - 280);
  assert.equal(world.patches.length, 1 + 8);
});
