/** No pod is stopped while Vault doesn't have a version that its path names with `?version=`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { messageFor } from '../support/messages.ts';
import type { WorkloadSpec } from '../support/rollouts/model-workload.ts';
import { API, RolloutWorld } from '../support/rollouts/rollout-world.ts';
import { LIFE, ON_DELETE } from './expiry/leased-workload.ts';

const KEY = 'apps/shop/key';

async function anApp(spec: Partial<WorkloadSpec> = {}) {
  const world = new RolloutWorld(60, { heals: true });
  const { kv } = world;
  for (const value of ['one', 'two']) kv.put(KEY, value);
  const web = world.add({ secrets: [API, `${KEY}?version=1`], ...spec });
  await world.advanceSeconds(100);
  const named = kv.readNumber(KEY, 1);
  return { world, web, kv, named, stops: () => world.patches.length + world.deleted.length };
}

type App = Awaited<ReturnType<typeof anApp>>;

const LEASED = { leaseSeconds: LIFE };
const CAUSES: Record<string, readonly [Partial<WorkloadSpec>, (app: App) => unknown]> = {
  'a changed secret': [{}, ({ kv }) => kv.put(API)],
  'an expiring lease': [LEASED, ({ world }) => Object.assign(world, { skippedMs: LIFE * 950 })],
  'a revoked lease': [LEASED, ({ kv }) => kv.leases.clear()],
  'a revoked lease under OnDelete': [{ ...LEASED, ...ON_DELETE }, ({ kv }) => kv.leases.clear()],
  'a missed pod': [{}, ({ web }) => web.miss(web.pods[0] ?? assert.fail(), 'running')],
};

for (const [name, [spec, cause]] of Object.entries(CAUSES)) {
  test(`${name} stops no pod until the named version is back, even if no regular poll has shown its loss`, async () => {
    for (const leader of ['polls', 'is late', 'is new and late']) {
      const app = await anApp({ kind: 'StatefulSet', ...spec });
      const { world, named, stops } = app;
      world.mayCheck = (path) => leader === 'polls' || !path.endsWith(KEY);
      named.isDeleted = true;
      cause(app);
      if (leader === 'is new and late') world.newLeader();
      await world.advanceSeconds(150);
      assert.equal(stops(), 0, leader);
      assert.match(world.events().join('\n'), /VaultVersionLost /);
      [named.isDeleted, world.mayCheck] = [false, () => true];
      await world.advanceSeconds(150);
      assert.notEqual(stops(), 0, leader);
    }
  });
}

test('a failed pod is not deleted for a correction if its named version is lost in the meantime', async () => {
  const { world, kv, named } = await anApp({ kind: 'StatefulSet', replicas: 1 });
  kv.put(API, 'bad');
  await world.advanceSeconds(180);
  kv.put(API, 'good');
  // This delays the deletion, but not the rollout before it.
  world.intercept = () => {
    world.hasPolicy = world.patches.length < 2;
  };
  await world.advanceSeconds(120);
  named.isDeleted = true;
  [world.intercept, world.hasPolicy] = [() => {}, true];
  await world.advanceSeconds(120);
  assert.deepEqual([world.patches.length, world.deleted], [2, []]);
  named.isDeleted = false;
  await world.advanceSeconds(120);
  assert.equal(world.deleted.length, 1);
});

test('later versions change nothing, and a release that names one of them ends the warning', async () => {
  const { world, web, kv, named, stops } = await anApp();
  kv.put(KEY, 'three');
  kv.delete(KEY);
  await world.advanceSeconds(100);
  assert.deepEqual([stops(), world.events(), world.conditions()], [0, [], ['current']]);
  named.isDeleted = true;
  await world.advanceSeconds(70);
  assert.match(world.events().join(), messageFor('VaultVersionLost', 'named-version-lost', KEY));
  web.spec = { ...web.spec, secrets: [API, `${KEY}?version=2`] };
  web.deploy('corrected');
  await world.advanceSeconds(60);
  assert.deepEqual([web.serving()[0], world.conditions()], ['first,two', ['current']]);
});

test('an optional version blocks nothing', async () => {
  const { world, web, kv, named } = await anApp({ secrets: [API, `${KEY}?version=1?`] });
  named.isDeleted = true;
  kv.put(API);
  await world.advanceSeconds(150);
  assert.deepEqual([web.serving()[0], world.conditions()], ['good,missing', ['current']]);
});

test("the leader never asks Vault about a version in another namespace's folder", async () => {
  const { kv } = await anApp({ namespace: 'other' });
  assert.ok(!kv.requests.some(({ path }) => path.endsWith(KEY)));
});
