/** When a new version starts a rollout, and when it does not. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { messageFor } from '../../../support/messages.ts';
import { API, aRunningWorkload, RolloutWorld } from '../../../support/rollouts/rollout-world.ts';

const three = (value: string) => [value, value, value];

test('a workload whose secrets do not change is never patched, not even by a new leader', async () => {
  const { world, advanceSeconds } = await aRunningWorkload();
  world.newLeader();
  await advanceSeconds(600);
  assert.deepEqual([world.patches, world.events(), world.conditions()], [[], [], ['current']]);
});

for (const kind of ['Deployment', 'StatefulSet', 'DaemonSet']) {
  test(`a new version reaches all pods of a ${kind} in one rollout, with an Event that names it`, async () => {
    const { world, web, kv, advanceSeconds } = await aRunningWorkload({ kind });
    kv.put(API, 'second');
    await advanceSeconds(600);
    assert.deepEqual([web.serving(), world.patches], [three('second'), ['shop/web']]);
    const events = world.events();
    assert.deepEqual(
      events.map((event) => event.split(' ', 2).join(' ')),
      [`${kind}/web VaultRolloutStarted`, `${kind}/web VaultRolloutComplete`],
    );
    assert.match(events[0] ?? '', /secret\/apps\/shop\/api .*version 2\b/);
    assert.deepEqual(await world.samples(), [
      'rollouts_started_total{cause="version"} 1',
      'rollout_workloads{state="current"} 1',
    ]);
  });
}

for (const interval of [5, 60]) {
  test(`the rollout starts within an interval of ${interval} s, whenever the write comes`, async () => {
    for (let offset = 0.01; offset < interval; offset += interval / 13) {
      const { world, kv, advanceSeconds } = await aRunningWorkload({}, interval);
      await advanceSeconds(offset);
      kv.put(API);
      await advanceSeconds(interval);
      assert.equal(world.patches.length, 1, `after ${offset} s`);
    }
  });
}

test('several writes in a row make one rollout, also to several secrets', async () => {
  const { world, web, kv, advanceSeconds } = await aRunningWorkload({
    secrets: [API, 'shared/db'],
  });
  for (let write = 1; write <= 20; write += 1) {
    for (const name of web.spec.secrets) kv.put(name, `${write}`);
    await advanceSeconds(8);
  }
  assert.deepEqual(world.conditions(), ['waiting more-writes']);
  await advanceSeconds(300);
  assert.deepEqual([web.serving(), world.patches.length], [three('20,20'), 1]);
});

test('a secret that is written all the time rolls once in ten minutes', async () => {
  const { world, kv, advanceSeconds } = await aRunningWorkload();
  for (let second = 0; second < 2_100; second += 1) {
    kv.put(API);
    await advanceSeconds(1);
  }
  assert.equal(world.patches.length, 3);
});

test('a new version each minute rolls the workload about 20 times, and then six times an hour', async () => {
  const { world, kv, advanceSeconds } = await aRunningWorkload();
  const patchesOfHour = async () => {
    for (let minute = 0; minute < 60; minute += 1) {
      kv.put(API);
      await advanceSeconds(60);
    }
    return world.patches.splice(0).length;
  };
  assert.deepEqual([await patchesOfHour(), await patchesOfHour()], [25, 6]);
  assert.match(world.events().join(), /VaultRolloutBlocked .* kubectl rollout restart /);
});

test('a version that the new pods have read anyway needs no second rollout', async () => {
  const spec = { readsAfterMs: 20_000, readyAfterMs: 60_000 };
  const { world, web, kv, advanceSeconds } = await aRunningWorkload(spec, 5);
  kv.put(API, 'second');
  await advanceSeconds(6);
  kv.put(API, 'third');
  await advanceSeconds(300);
  assert.deepEqual([web.serving(), world.patches.length], [three('third'), 1]);
});

test('a version that comes after the first new pod has read gets a second rollout', async () => {
  const { world, web, kv, advanceSeconds } = await aRunningWorkload({ readyAfterMs: 60_000 }, 5);
  kv.put(API, 'second');
  await advanceSeconds(20);
  kv.put(API, 'third');
  await advanceSeconds(300);
  assert.deepEqual([web.serving(), world.patches.length], [three('third'), 2]);
});

test('a pod with a version that the leader has not seen yet is not treated as outdated', async () => {
  const { world, kv, advanceSeconds } = await aRunningWorkload();
  kv.put(API, 'second');
  world.add({ name: 'new' });
  await advanceSeconds(300);
  assert.deepEqual(world.patches, ['shop/web']);
});

test('version 1 of a secret that was recreated, and an older one from a snapshot, both roll', async () => {
  const { web, kv, advanceSeconds } = await aRunningWorkload();
  const restored = kv.read(API);
  kv.latest.delete(API);
  kv.put(API, 'recreated');
  await advanceSeconds(100);
  assert.deepEqual(web.serving(), three('recreated'));
  kv.latest.set(API, restored);
  await advanceSeconds(100);
  assert.deepEqual(web.serving(), three('first'));
});

for (const how of ['delete', 'metadata delete']) {
  test(`after kv ${how}, nothing starts, not even for another secret, and there is a warning`, async () => {
    const { world, web, kv, advanceSeconds } = await aRunningWorkload({
      secrets: [API, 'shared/db'],
    });
    if (how === 'delete') kv.delete(API);
    else kv.latest.delete(API);
    await advanceSeconds(100);
    assert.match(world.events().join('\n'), /^Deployment\/web VaultSecretDeleted .*shop\/api\b.*$/);
    kv.put('shared/db', 'second');
    await advanceSeconds(100);
    assert.match(
      world.events().join(),
      messageFor(
        'VaultRolloutBlocked',
        'needs-deleted',
        'VaultRolloutBlocked',
        'secret/shared/db',
        'version 2',
      ),
    );
    assert.deepEqual(world.patches, []);
    kv.put(API, 'back');
    await advanceSeconds(100);
    assert.deepEqual([web.serving(), world.conditions()], [three('back,second'), ['current']]);
  });
}

test('an optional secret rolls when it appears, and holds up nothing when it is deleted', async () => {
  const { world, web, kv, advanceSeconds } = await aRunningWorkload({
    secrets: [API, 'shared/flag?'],
  });
  assert.deepEqual(world.conditions(), ['current']);
  kv.put('shared/flag', 'on');
  await advanceSeconds(100);
  assert.deepEqual(web.serving(), three('first,on'));
  kv.delete('shared/flag');
  kv.put(API, 'second');
  await advanceSeconds(200);
  assert.deepEqual([web.serving(), world.conditions()], [three('second,missing'), ['current']]);
});

test('a certificate rolls at two thirds of its life, each time', async () => {
  const world = new RolloutWorld();
  world.add({ secrets: [], report: { replaceAfterSeconds: 2_400 } });
  await world.advanceSeconds(2_399);
  assert.equal(world.patches.length, 0);
  await world.advanceSeconds(16);
  assert.match(
    world.events().join(),
    messageFor('VaultRolloutStarted', 'with a held-back version', 'VaultRolloutStarted'),
  );
  await world.advanceSeconds(2_380);
  assert.equal(world.patches.length, 1);
  await world.advanceSeconds(60);
  assert.equal((await world.samples())[0], 'rollouts_started_total{cause="certificate"} 2');
});

test('a pod cannot keep its workload rolling by reporting a short life', async () => {
  const { world, advanceSeconds } = await aRunningWorkload({ report: { replaceAfterSeconds: 0 } });
  await advanceSeconds(3_000);
  assert.equal(world.patches.length, 1);
});

test('nothing rolls while Vault is down, not even for a certificate, and the rollouts start when it is back', async () => {
  const { world, kv, advanceSeconds } = await aRunningWorkload({
    report: { replaceAfterSeconds: 2_400 },
  });
  kv.isDown = true;
  await advanceSeconds(2_500);
  assert.deepEqual([world.patches, world.conditions()], [[], ['waiting vault-away']]);
  assert.deepEqual(world.log.lines, [
    'warn: cannot ask Vault for new versions of secrets: Vault is sealed',
  ]);
  kv.isDown = false;
  await advanceSeconds(6);
  assert.equal(world.patches.length, 1);
});

test('pods that always read another version than the leader are replaced once', async () => {
  const held = [{ mount: 'secret/', name: API, version: 7, createdAt: 1, isOptional: false }];
  const { world, advanceSeconds } = await aRunningWorkload({ report: { versions: held } });
  world.newLeader();
  await advanceSeconds(1_500);
  assert.deepEqual([world.patches.length, world.conditions()], [1, ['outdated read-again']]);
});

test('500 paths are each read once a minute, and Vault never gets more than 10 requests in a second', async () => {
  const world = new RolloutWorld();
  for (let at = 0; at < 100; at += 1) {
    const secrets = Array.from({ length: 10 }, (_, one) => `shared/${(at * 10 + one) % 500}`);
    world.add({ namespace: `team-${at % 7}`, name: `web-${at}`, replicas: 1, secrets });
  }
  await world.advanceSeconds(120);
  const from = world.kv.requests.length;
  world.kv.put('shared/499');
  await world.advanceSeconds(59);
  const paths = world.kv.requests.slice(from).filter(({ path }) => path.includes('metadata'));
  assert.equal(new Set(paths.map(({ path }) => path)).size, 500);
  assert.ok(paths.length <= 501, `${paths.length}`);
  const seconds = Map.groupBy(world.kv.requests, ({ at }) => Math.floor(at / 1_000));
  assert.equal(Math.max(...[...seconds.values()].map(({ length }) => length)), 10);
  assert.equal(world.patches.length, 2);
});
