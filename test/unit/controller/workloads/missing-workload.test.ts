/** Pods can exist without their workload for a while, which is no reason for a warning. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { messageFor } from '../../../support/messages.ts';
import { API, aRunningWorkload, RolloutWorld } from '../../../support/rollouts/rollout-world.ts';

for (const interval of [60, 900]) {
  test(`a restore of the pods, then their ReplicaSet, then the Deployment causes no warning, at an interval of ${interval} s`, async () => {
    const world = new RolloutWorld(interval);
    const web = Object.assign(world.add(), { hasOrphans: true, isMissing: true });
    for (const restored of [{}, { hasOrphans: false }, { isMissing: false }]) {
      Object.assign(web, restored);
      await world.advanceSeconds(240);
      assert.doesNotMatch(world.conditions().join(), /no-workload/);
    }
    await world.advanceSeconds(interval);
    assert.deepEqual([world.events(), world.conditions()], [[], ['current']]);
    world.kv.put(API, 'second');
    await world.advanceSeconds(interval + 60);
    assert.deepEqual(web.serving(), ['second', 'second', 'second']);
  });
}

for (const [what, kind, change] of [
  ['a Deployment that is deleted before its pods', 'Deployment', { isMissing: true }],
  ['a StatefulSet that is deleted without its pods', 'StatefulSet', { hasOrphans: true }],
] as const) {
  test(`${what} is reported only after ten minutes, however old the pods are`, async () => {
    const { world, web, advanceSeconds } = await aRunningWorkload({ kind, replicas: 1 });
    world.skippedMs += 3_600_000;
    Object.assign(web, change);
    world.newLeader();
    await advanceSeconds(590);
    assert.deepEqual(world.events(), []);
    await advanceSeconds(320);
    assert.match(
      world.events().join(),
      messageFor('VaultSecretNotFollowed', 'no-workload', 'VaultSecretNotFollowed'),
    );
  });
}

test('a pod that no workload has made is reported at once', async () => {
  const { world } = await aRunningWorkload({ kind: 'Pod', replicas: 1 });
  assert.match(
    world.events().join(),
    messageFor('VaultSecretNotFollowed', 'no-workload', 'VaultSecretNotFollowed'),
  );
});
