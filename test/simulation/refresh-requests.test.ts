/** The annotation vault-refresh-at, on pods with rollouts. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { API, aRunningWorkload, type RolloutWorld } from '../support/rollouts/rollout-world.ts';

const HOUR = 3_600;

function readsOf({ kv }: RolloutWorld, folder: string) {
  return kv.requests.filter(({ path }) => path.startsWith(`secret/metadata/apps/${folder}/`));
}

function addTenant(world: RolloutWorld, namespace: string, paths: number) {
  const secrets = Array.from({ length: paths }, (_, at) => `apps/${namespace}/s${at}`);
  return world.add({ namespace, replicas: 1, secrets });
}

test('a request starts a due rollout within 15 s, once the writes have stopped', async () => {
  const { world, web, kv, advanceSeconds } = await aRunningWorkload({}, HOUR);
  kv.put(API, 'second');
  for (let second = 0; second < 8; second += 1) {
    web.setRefreshAt(String(second));
    await advanceSeconds(1);
  }
  assert.deepEqual(world.patches, []);
  await advanceSeconds(5);
  assert.deepEqual(world.patches, ['shop/web']);
  assert.match(world.log.lines.join(), /info: vault-refresh-at has changed/);
});

test('a request costs one read, which neither a relist nor a new leader repeats', async () => {
  const { world, web, kv, advanceSeconds } = await aRunningWorkload({}, HOUR);
  const readsAfter = async (step: () => void) => {
    kv.requests.length = 0;
    step();
    await advanceSeconds(30);
    return readsOf(world, 'shop').length;
  };
  assert.equal(await readsAfter(() => web.setRefreshAt('1')), 1);
  assert.equal(await readsAfter(() => world.relist()), 0);
  // This is the new leader's first regular poll.
  assert.equal(await readsAfter(() => world.newLeader()), 1);
  assert.equal(await readsAfter(() => Object.assign(web.addPod(), { refreshAt: 'template' })), 0);
  assert.equal(await readsAfter(() => web.setRefreshAt(undefined)), 0);
  assert.deepEqual(world.patches, []);
});

test('a request that no leader has heard is served by the next one', async () => {
  const { world, web, kv, advanceSeconds } = await aRunningWorkload({}, HOUR);
  world.killLeader();
  kv.put(API, 'second');
  web.setRefreshAt('1');
  await advanceSeconds(2);
  world.newLeader();
  await advanceSeconds(13);
  assert.deepEqual(world.patches, ['shop/web']);
});

test('a pod that fails on a wrong value, and so reports no secrets, can ask for the right one', async () => {
  const { world, web, kv, advanceSeconds } = await aRunningWorkload({ replicas: 1 }, HOUR);
  kv.put(API, 'unusable');
  web.setRefreshAt('1');
  await advanceSeconds(60);
  kv.put(API, 'third');
  web.setRefreshAt('2', web.pods.slice(1));
  await advanceSeconds(15);
  assert.equal(world.patches.length, 2);
});

test("a flood gets 30 reads and then one in 5 s, and doesn't delay another namespace's request", async () => {
  const { world, web, kv, advanceSeconds } = await aRunningWorkload({}, HOUR);
  const floods = ['a', 'b', 'c', 'd', 'e', 'f'].map((name) => addTenant(world, name, 20));
  await advanceSeconds(60);
  kv.requests.length = 0;
  for (let second = 0; second < 300; second += 1) {
    for (const flood of floods) flood.setRefreshAt(String(second));
    if (second === 3) {
      kv.put(API, 'second');
      web.setRefreshAt('1');
    }
    if (second === 3 + 15) assert.deepEqual(world.patches, ['shop/web']);
    await advanceSeconds(1);
  }
  const reads = readsOf(world, 'a').length;
  assert.ok(reads > 80 && reads <= 30 + 300 / 5, `${reads} reads`);
});

test('while the regular polls are behind, a request is in time, and takes none of their turns', async () => {
  const { world, web, kv, advanceSeconds } = await aRunningWorkload({}, 20);
  for (let at = 0; at < 300; at += 1) addTenant(world, `busy-${at}`, 1);
  await advanceSeconds(80);
  kv.requests.length = 0;
  kv.put(API, 'second');
  web.setRefreshAt('1');
  await advanceSeconds(15);
  assert.deepEqual(world.patches, ['shop/web']);
  assert.ok(kv.requests.filter(({ path }) => path.includes('/busy-')).length >= 15 * 9 - 1);
});
