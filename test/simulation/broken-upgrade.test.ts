/** An upgrade gives new pods an init container that can't work. No running pod is stopped for it, and a correction repairs all. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { listRevisions } from '../../src/controller/status/collect/revisions.ts';
import { RetryableKubeError } from '../../src/shared/kube/api/kube-error.ts';
import { ANNOTATION } from '../../src/shared/wire/annotations.ts';
import { messageFor } from '../support/messages.ts';
import type { WorkloadSpec } from '../support/rollouts/model-workload.ts';
import { API, RolloutWorld } from '../support/rollouts/rollout-world.ts';
import { LIFE, ofExpiring, PAUSED, RECREATE } from './expiry/leased-workload.ts';

const MISSING = { image: 'registry.test/init:2' };
const MISTYPED = { address: 'https://valut.test' };
const STOPS_FIRST = [{}, { kind: 'DaemonSet' }, { kind: 'Deployment', maxUnavailable: 1 }];

/** By default, a StatefulSet of one. */
async function anApp(spec: Partial<WorkloadSpec> = {}, heals = true, rewrite?: () => string) {
  const world = new RolloutWorld(60, { heals });
  const { installation } = world;
  if (rewrite) installation.rewrite = (image) => image.replace('registry.test', rewrite());
  installation.images.add(installation.inject().image);
  const web = world.add({ kind: 'StatefulSet', replicas: 1, ...spec });
  await world.advanceSeconds(100);
  let made = 0;
  /** Nothing replaces such a pod. */
  const runPod = async (namespace = 'shop') => {
    await world.advanceSeconds(2);
    const pod = world.add({ kind: 'Pod', namespace, name: `job${made++}`, replicas: 1 });
    await world.advanceSeconds(2);
    return pod;
  };
  const write = async (value: string, seconds = 180) => {
    world.kv.put(API, value);
    await world.advanceSeconds(seconds);
  };
  return { world, installation, web, runPod, write };
}

test('a rollout that stops a pod first waits while a new pod cannot pull, and goes on after the rollback', async () => {
  for (const spec of STOPS_FIRST) {
    for (const heals of [true, false]) {
      const { world, installation, web, runPod, write } = await anApp(spec, heals);
      installation.upgrade(MISSING);
      await runPod();
      await write('good', 700);
      assert.deepEqual(
        [web.serving(), world.conditions()[0]],
        [['first'], 'outdated no-init-image'],
      );
      assert.match(world.events().join('\n'), /describe pod job0-1 -n shop/);
      assert.doesNotMatch((await world.samples()).join(), /app_outdated/);
      installation.rollBack();
      await world.advanceSeconds(120);
      assert.deepEqual(web.serving(), ['good']);
    }
  }
});

test('it also goes on once the image is pushed, or another one is installed', async () => {
  for (const image of [MISSING.image, 'registry.test/init:3']) {
    const { world, installation, web, runPod, write } = await anApp();
    installation.upgrade(MISSING);
    await runPod();
    await write('good');
    installation.images.add(image);
    installation.upgrade({ image });
    await world.advanceSeconds(120);
    assert.deepEqual(web.serving(), ['good']);
  }
});

test('a new leader waits too, even before it has heard from the policy', async () => {
  const { world, installation, web, runPod, write } = await anApp();
  installation.upgrade(MISSING);
  await runPod();
  await write('good');
  world.probeError = new RetryableKubeError('unreachable', '', 'timed out');
  world.newLeader();
  await world.advanceSeconds(180);
  assert.deepEqual(web.serving(), ['first']);
});

test('a stuck pod that is removed still counts for ten minutes', async () => {
  const { world, installation, web, runPod, write } = await anApp();
  installation.upgrade(MISSING);
  const pod = await runPod();
  world.workloads.splice(world.workloads.indexOf(pod), 1);
  await write('good', 580);
  assert.deepEqual(web.serving(), ['first']);
  await world.advanceSeconds(120);
  assert.equal(world.patches.length, 1);
});

test("neither another namespace's pod nor one from before a working pod holds a rollout up", async () => {
  const { world, installation, web, runPod, write } = await anApp({}, false);
  // With an answer, the leader would also see that new pods get another image.
  world.probeError = new RetryableKubeError('unreachable', '', 'timed out');
  installation.rewrite = () => 'private.test/init:1';
  await runPod();
  installation.rewrite = (image) => image;
  await runPod();
  installation.rewrite = () => 'private.test/init:1';
  await runPod('other');
  installation.rewrite = (image) => image;
  await write('good');
  assert.deepEqual(web.serving(), ['good']);
});

test('a workload that needs no init container is not held up', async () => {
  const world = new RolloutWorld();
  world.secrets.write('shop/api', 'first');
  const web = world.add({ kind: 'StatefulSet', replicas: 1, secrets: [], realSecret: 'api' });
  await world.advanceSeconds(100);
  world.installation.upgrade({ ...MISSING, ...MISTYPED });
  world.add({ kind: 'Pod', name: 'job', replicas: 1 });
  world.secrets.write('shop/api', 'good');
  await world.advanceSeconds(180);
  assert.deepEqual(web.serving(), ['good']);
});

test('a pod whose lease is running out is kept, and its warning names the stuck pod', async () => {
  const spec = { kind: 'Deployment', replicas: 2, leaseSeconds: LIFE, ...PAUSED };
  const { world, installation, web, runPod } = await anApp(spec);
  installation.upgrade(MISSING);
  await runPod();
  await world.advanceSeconds(LIFE - 200);
  assert.deepEqual(world.deleted, []);
  assert.match(String(world.problemOf(web)?.remedy), ofExpiring('no-init-image'));
  installation.rollBack();
  await world.advanceSeconds(90);
  assert.equal(world.deleted.length, 2);
});

test('after the rollback, each stuck pod is replaced once, within a minute and a half', async () => {
  const kinds = [
    ...STOPS_FIRST,
    { kind: 'Deployment', replicas: 20 },
    { kind: 'Deployment', ...RECREATE },
  ];
  for (const fault of [MISSING, MISTYPED]) {
    for (const spec of kinds) {
      const { world, installation, web } = await anApp(spec);
      installation.upgrade(fault);
      for (const pod of [...web.pods]) web.delete(pod);
      await world.advanceSeconds(900);
      assert.deepEqual([web.serving(), world.deleted], [[], []]);
      installation.rollBack();
      await world.advanceSeconds(90);
      assert.equal(web.serving().length, web.spec.replicas);
      assert.match(world.events().join('\n'), messageFor('VaultPodReplaced', 'obsolete'));
      await world.advanceSeconds(900);
      assert.equal(world.deleted.length, web.spec.replicas);
    }
  }
});

test('a correction that is wrong too costs one replacement, and the next one still repairs the pod', async () => {
  const { world, installation, web } = await anApp();
  installation.leadersAddress = undefined;
  installation.upgrade(MISSING);
  web.evict();
  for (const [count, settings] of [{}, { image: 'registry.test/init:3' }, MISTYPED].entries()) {
    installation.upgrade(settings);
    await world.advanceSeconds(900);
    assert.equal(world.deleted.length, count);
  }
  installation.rollBack();
  await world.advanceSeconds(60);
  assert.deepEqual(web.serving(), ['first']);
});

test('a wrong address that is corrected before its pod fails is noticed, although the leader has asked before', async () => {
  const { world, installation, web } = await anApp();
  for (const fault of [MISSING, MISTYPED]) {
    installation.upgrade(fault);
    web.evict();
    await world.advanceSeconds(20);
    installation.rollBack();
    await world.advanceSeconds(120);
    assert.deepEqual(web.serving(), ['first']);
  }
});

test('nothing is deleted without an answer from the policy, or in an exempt workload', async () => {
  const exempt = { metadata: { annotations: { [ANNOTATION.keepPods]: 'true' } } };
  for (const isExempt of [false, true]) {
    const { world, installation, web } = await anApp(isExempt ? exempt : {});
    installation.upgrade(MISSING);
    web.evict();
    await world.advanceSeconds(60);
    installation.rollBack();
    if (!isExempt) world.probeError = new RetryableKubeError('unreachable', '', 'timed out');
    await world.advanceSeconds(900);
    assert.deepEqual(world.deleted, []);
  }
});

test('an ordinary upgrade replaces no pod that fails for another reason', async () => {
  const { world, installation, web } = await anApp({ leaseSeconds: LIFE });
  world.kv.isDatabaseDown = true;
  web.evict();
  await world.advanceSeconds(60);
  installation.images.add(MISSING.image);
  installation.upgrade(MISSING);
  await world.advanceSeconds(900);
  assert.deepEqual(world.deleted, []);
});

test('a webhook that changes every image causes no loop, and hides no stuck pod', async () => {
  const { world, installation, web, runPod, write } = await anApp({}, true, () => 'mirror.test');
  installation.upgrade(MISSING);
  await runPod();
  const other = world.add({ namespace: 'other', replicas: 1 });
  await world.advanceSeconds(60);
  await write('good', 900);
  assert.deepEqual([web.serving(), world.deleted.length], [['first'], 1]);
  installation.rollBack();
  await world.advanceSeconds(180);
  assert.deepEqual([web.serving(), other.serving()], [['good'], ['good']]);
});

test('if a rollout was the first to try the image, its alert names that, and the status advises no undo', async () => {
  const { world, installation, write } = await anApp();
  installation.upgrade(MISSING);
  await write('good', 300);
  const outage = (await world.samples()).find((one) => one.startsWith('rollout_outages'));
  assert.match(String(outage), /reason="init-image",command="kubectl describe pod web-2 -n shop"/);
  const [web] = listRevisions(world.followed(), () => true).workloads;
  assert.deepEqual([web?.revisions.length, web?.lastGood], [2, null]);
});

test('no rollout starts while new pods get a mistyped address, and the advice is to roll the chart back', async () => {
  for (const spec of [...STOPS_FIRST, { kind: 'Deployment' }]) {
    const { world, installation, web, write } = await anApp(spec);
    installation.upgrade(MISTYPED);
    await write('good', 700);
    assert.deepEqual([world.patches, world.conditions()], [[], ['outdated other-address']]);
    assert.match(world.events().join('\n'), messageFor('VaultRolloutBlocked', 'other-address'));
    assert.deepEqual(await world.appAlerts(), []);
    world.probeError = new RetryableKubeError('unreachable', '', 'timed out');
    await world.advanceSeconds(180);
    assert.deepEqual(world.patches, []);
    world.probeError = undefined;
    installation.rollBack();
    await world.advanceSeconds(120);
    assert.deepEqual(web.serving(), ['good']);
  }
});

test('a correct new address is rolled out by a leader of the new release, or by one that knows no address', async () => {
  const address = 'https://new.test';
  for (const leadersAddress of [address, undefined]) {
    const { world, installation, web, write } = await anApp();
    installation.upgrade({ address });
    installation.vaultAddress = address;
    await write('good');
    installation.leadersAddress = leadersAddress;
    world.newLeader();
    await world.advanceSeconds(120);
    assert.deepEqual(web.serving(), ['good']);
  }
});

test('a pod whose lease is running out is kept while new pods get a mistyped address', async () => {
  const spec = { kind: 'Deployment', replicas: 2, leaseSeconds: LIFE, ...PAUSED };
  const { world, installation, web } = await anApp(spec);
  installation.upgrade(MISTYPED);
  await world.advanceSeconds(LIFE - 200);
  assert.deepEqual(world.deleted, []);
  assert.match(String(world.problemOf(web)?.remedy), ofExpiring('other-address'));
  installation.rollBack();
  await world.advanceSeconds(90);
  assert.equal(world.deleted.length, 2);
});
