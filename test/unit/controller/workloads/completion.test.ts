/** A rollout is complete only when the workload has all of its new pods, and they are ready. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { API, aRunningWorkload } from '../../../support/rollouts/rollout-world.ts';

/** A rollout whose old pods are gone and whose new pods are ready, except for the last one, which does not exist yet. */
async function beforeLastPod(kind: string, replicas: number) {
  const { world, web, kv, advanceSeconds } = await aRunningWorkload({ kind, replicas }, 5);
  const old = new Set(web.pods);
  kv.put(API, 'second');
  do {
    web.isRefused = web.pods.filter((pod) => !old.has(pod)).length === replicas - 1;
    await advanceSeconds(1);
  } while (!web.isRefused || world.patches.length === 0);
  web.pods = web.pods.filter((pod) => !old.has(pod));
  await advanceSeconds(30);
  const completions = () => world.notices.filter(({ reason }) => reason === 'VaultRolloutComplete');
  return { world, web, kv, advanceSeconds, completions };
}

for (const kind of ['Deployment', 'StatefulSet', 'DaemonSet']) {
  for (const replicas of [1, 3]) {
    test(`the rollout of a ${kind} of ${replicas} is complete once, when its last pod is ready`, async () => {
      const { web, advanceSeconds, completions } = await beforeLastPod(kind, replicas);
      web.isRefused = false;
      while (web.serving().length < replicas) {
        assert.equal(completions().length, 0);
        await advanceSeconds(1);
      }
      await advanceSeconds(30);
      assert.equal(completions().length, 1);
    });
  }
}

test('a rollout whose last pod is never created is stuck', async () => {
  const { world, advanceSeconds } = await beforeLastPod('StatefulSet', 3);
  assert.deepEqual(world.conditions(), ['rolling rolling']);
  await advanceSeconds(600);
  assert.deepEqual(world.conditions(), ['stuck no-new-pod']);
});

test('a rollout is complete when the workload is scaled down to the new pods that it has', async () => {
  const { web, advanceSeconds, completions } = await beforeLastPod('StatefulSet', 3);
  web.spec = { ...web.spec, replicas: 2 };
  await advanceSeconds(10);
  assert.equal(completions().length, 1);
});
