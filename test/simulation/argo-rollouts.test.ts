/** An Argo Rollout gets a changed secret through its steps. A pause is not stuck, and an abort is an undo. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { refusalError } from '../../src/shared/kube/api/kube-error.ts';
import { messageFor } from '../support/messages.ts';
import { ModelRollout } from '../support/rollouts/model-rollout.ts';
import type { WorkloadSpec } from '../support/rollouts/model-workload.ts';
import { API, RolloutWorld } from '../support/rollouts/rollout-world.ts';

const three = (value: string) => [value, value, value];
const PAST_DEADLINE = 700;

function addRollout(world: RolloutWorld, spec: Partial<WorkloadSpec> = {}): ModelRollout {
  const rollout = world.add({ kind: 'Rollout', ...spec });
  assert.ok(rollout instanceof ModelRollout);
  return rollout;
}

async function running(spec: Partial<WorkloadSpec> = {}) {
  const world = new RolloutWorld(5);
  const web = addRollout(world, spec);
  await world.advanceSeconds(100);
  return { world, web, kv: world.kv, advanceSeconds: world.advanceSeconds };
}

async function canaryWith(value: string, atPause?: ModelRollout['atPause']) {
  const all = await running();
  if (atPause) all.web.atPause = atPause;
  all.kv.put(API, value);
  await all.advanceSeconds(90);
  return all;
}

const reasonsOf = (world: RolloutWorld) => world.notices.map(({ reason }) => reason);
const STRATEGIES = {
  canary: { canary: 1, stable: 2 },
  'canary that has replaced all pods': { canary: 3, stable: 0 },
  'blue-green update': { canary: 3, stable: 3 },
};

for (const name of ['canary', 'blue-green update'] as const) {
  test(`a paused ${name} is not stuck, and completes when it is promoted`, async () => {
    const { world, web, advanceSeconds } = await canaryWith('second', STRATEGIES[name]);
    assert.deepEqual(world.conditions(), ['rolling rolling']);
    await advanceSeconds(PAST_DEADLINE);
    assert.deepEqual(world.conditions(), ['waiting promotion']);
    web.promote();
    await advanceSeconds(60);
    assert.deepEqual([web.serving(), world.conditions()], [three('second'), ['current']]);
    assert.deepEqual(reasonsOf(world), ['VaultRolloutStarted', 'VaultRolloutComplete']);
    assert.equal(world.notices[0]?.pod.kind, 'Rollout');
  });
}

for (const [name, atPause] of Object.entries(STRATEGIES)) {
  test(`the abort of a ${name} holds the version back, until there is a newer one`, async () => {
    const { world, web, kv, advanceSeconds } = await canaryWith('second', atPause);
    web.abort();
    await advanceSeconds(60);
    assert.match(world.events().at(-1) ?? '', messageFor('VaultRolloutBlocked', 'aborted'));
    for (const disturb of [() => {}, () => world.newLeader(), () => web.reboot()]) {
      disturb();
      await advanceSeconds(PAST_DEADLINE);
      assert.deepEqual(
        [web.serving(), world.conditions(), world.patches.length],
        [three('first'), ['outdated aborted'], 1],
      );
    }
    kv.put(API, 'third');
    await advanceSeconds(60);
    web.promote();
    await advanceSeconds(60);
    assert.deepEqual([web.serving(), world.conditions()], [three('third'), ['current']]);
  });
}

test('a retry after an abort delivers the version', async () => {
  const { world, web, advanceSeconds } = await canaryWith('second');
  for (const step of [() => web.abort(), () => web.retry(), () => web.promote()]) {
    step();
    await advanceSeconds(60);
  }
  assert.deepEqual([web.serving(), world.conditions()], [three('second'), ['current']]);
  assert.equal(world.patches.length, 1);
});

test('an undo after an abort still holds the version back, although it adds defaults to the template', async () => {
  const { world, web, advanceSeconds } = await canaryWith('second');
  web.abort();
  await advanceSeconds(60);
  web.undo();
  await advanceSeconds(PAST_DEADLINE);
  assert.deepEqual(
    [web.serving(), world.conditions(), world.patches.length],
    [three('first'), ['outdated held-back'], 1],
  );
});

test('a pause is stuck if the certificate of the old pods is running out', async () => {
  const { world, advanceSeconds } = await running({ report: { replaceAfterSeconds: 3_600 } });
  world.skippedMs = 3_600_000;
  await advanceSeconds(PAST_DEADLINE);
  assert.deepEqual(world.conditions(), ['stuck unpromoted']);
  assert.match(world.events().at(-1) ?? '', messageFor('VaultRolloutStuck', 'unpromoted'));
});

test('old pods that outlast their promotion, as with scaleDownDelaySeconds, are no reason for a warning', async () => {
  const { world, web, advanceSeconds } = await running({ report: { replaceAfterSeconds: 3_600 } });
  world.skippedMs = 3_600_000;
  await advanceSeconds(60);
  web.status = { stableRS: web.hashOf(web.template), phase: 'Healthy' };
  await advanceSeconds(PAST_DEADLINE);
  assert.deepEqual(world.conditions(), ['waiting promotion']);
});

test('a canary that crashes is stuck, and the Event advises an abort', async () => {
  const { world } = await canaryWith('bad');
  assert.match(world.events().at(-1) ?? '', /Stuck .* kubectl argo rollouts abort web -n shop$/);
});

for (const canary of [1, 0]) {
  test(`a new version does not start an aborted release again, which had ${canary} pods`, async () => {
    const { world, web, kv, advanceSeconds } = await running();
    web.atPause = { canary, stable: 3 };
    web.deploy('second');
    await advanceSeconds(60);
    web.abort();
    await advanceSeconds(60);
    assert.deepEqual(world.events(), []);
    kv.put(API, 'second');
    await advanceSeconds(PAST_DEADLINE);
    assert.deepEqual([world.conditions(), world.patches], [['outdated failing-release'], []]);
    web.undo();
    await advanceSeconds(60);
    web.promote();
    await advanceSeconds(60);
    assert.deepEqual([web.serving(), web.template.release], [three('second'), 'first']);
  });
}

test('a release that Argo has rejected is not taken for the stable one', async () => {
  const { world, web, kv, advanceSeconds } = await running();
  web.status = { currentPodHash: web.hashOf(web.template), conditions: [{ type: 'InvalidSpec' }] };
  web.isOverQuota = true;
  web.deploy('second');
  world.newLeader();
  await advanceSeconds(60);
  [web.status, web.isOverQuota] = [{}, false];
  await advanceSeconds(60);
  web.abort();
  kv.put(API, 'second');
  await advanceSeconds(60);
  assert.deepEqual(world.patches, []);
});

test('a status that lags behind a change of the replicas changes nothing', async () => {
  const { world, web, advanceSeconds } = await canaryWith('second');
  web.abort();
  await advanceSeconds(PAST_DEADLINE);
  web.status = { observedGeneration: '0' };
  await advanceSeconds(30);
  assert.deepEqual(world.conditions(), ['outdated aborted']);
});

test('without progress, a Rollout is stuck if Argo says so, or has not seen the patch', async () => {
  for (const status of [{ phase: 'Degraded' }, { observedGeneration: '1' }]) {
    const { world, web, kv, advanceSeconds } = await running();
    Object.assign(web, { status, isOverQuota: true });
    kv.put(API, 'second');
    await advanceSeconds(PAST_DEADLINE);
    assert.deepEqual(world.conditions(), ['stuck no-new-pod']);
  }
});

test('spec.paused blocks a rollout, but keeps the versions of one that has begun', async () => {
  const { world, web, kv, advanceSeconds } = await canaryWith('second');
  web.spec = { ...web.spec, spec: { paused: true } };
  await advanceSeconds(30);
  web.reboot();
  await advanceSeconds(30);
  assert.deepEqual(web.serving().sort(), [...three('first'), 'second']);
  web.promote();
  await advanceSeconds(60);
  kv.put(API, 'third');
  await advanceSeconds(60);
  assert.match(world.events().at(-1) ?? '', /Blocked .* kubectl argo rollouts promote web -n shop/);
});

test('paused canaries hold up the other workloads of their namespace for ten minutes at most', async () => {
  const world = new RolloutWorld(5);
  for (const name of ['a', 'b', 'c', 'd']) addRollout(world, { name });
  await world.advanceSeconds(100);
  world.kv.put(API, 'second');
  await world.advanceSeconds(300);
  assert.equal(world.patches.length, 3);
  await world.advanceSeconds(400);
  assert.equal(world.patches.length, 4);
});

test('a version that is aborted in three namespaces starts no more rollouts', async () => {
  const world = new RolloutWorld(5);
  const all = ['a', 'b', 'c', 'd', 'e', 'f'].map((namespace) =>
    addRollout(world, { namespace, secrets: ['shared/key'] }),
  );
  await world.advanceSeconds(100);
  world.kv.put('shared/key', 'second');
  await world.advanceSeconds(60);
  for (const one of all.slice(0, 3)) one.abort();
  await world.advanceSeconds(PAST_DEADLINE);
  assert.deepEqual([world.patches.length, world.conditions().at(-1)], [5, 'outdated halted']);
});

test('a Rollout with workloadRef is told that it is not supported', async () => {
  const { world, kv, advanceSeconds } = await running({
    spec: { workloadRef: {}, template: undefined },
  });
  assert.match(world.events().join(), messageFor('VaultSecretNotFollowed', 'workload-ref'));
  kv.put(API, 'second');
  await advanceSeconds(60);
  assert.deepEqual([world.conditions(), world.patches], [['outdated workload-ref'], []]);
});

test('without the right to Rollouts, the Event says how to get it', async () => {
  const world = new RolloutWorld(5);
  const message = 'rollouts.argoproj.io "web" is forbidden: User "us" cannot get resource';
  world.intercept = ({ name, path }) => {
    if (path.includes('argoproj.io')) throw refusalError(name, { code: 403, status: { message } });
  };
  addRollout(world);
  await world.advanceSeconds(30);
  assert.match(
    world.events().join(),
    messageFor('VaultSecretNotFollowed', 'refused, Argo Rollout'),
  );
});
