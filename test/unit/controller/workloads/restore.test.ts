/** A pod keeps its place while Velero fills its volumes. e2e/long/restore has the real Velero. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isBeingRestored } from '../../../../src/shared/wire/volume-restore.ts';
import { adviceFor } from '../../../support/messages.ts';
import { API, RolloutWorld } from '../../../support/rollouts/rollout-world.ts';

const CAUSES: Record<string, (world: RolloutWorld) => void> = {
  'a changed secret': ({ kv }) => kv.put(API, 'second'),
  'a revoked lease': ({ kv }) => kv.leases.clear(),
};

for (const kind of ['Deployment', 'StatefulSet']) {
  for (const [cause, happen] of Object.entries(CAUSES)) {
    test(`${cause} rolls a ${kind} out only after the restore`, async () => {
      const world = new RolloutWorld(60, { heals: true });
      const web = world.add({ kind, replicas: 1, leaseSeconds: 86_400 });
      web.scale(2);
      const restored = web.addPod();
      restored.state = 'restoring';
      await world.advanceSeconds(100);
      assert.deepEqual([world.conditions(), world.events()], [['current'], []]);

      happen(world);
      await world.advanceSeconds(800);
      assert.deepEqual([world.patches, world.deleted], [[], []]);
      assert.deepEqual(world.conditions(), ['outdated restoring']);
      const blocked = adviceFor('VaultRolloutBlocked', 'restoring', restored.name);
      assert.match(world.events().join(), blocked);

      restored.state = 'starting';
      await world.advanceSeconds(200);
      assert.deepEqual(world.conditions(), ['current']);
    });
  }
}

// The policy puts our container before Velero's if the backup's pod didn't have it.
test('a pod that loses its lease during the restore is replaced only afterwards', async () => {
  const world = new RolloutWorld(60, { heals: true });
  const web = world.add({ replicas: 2, leaseSeconds: 3_600, spec: { paused: true } });
  await world.advanceSeconds(100);
  for (const pod of web.pods) pod.state = 'restoring';
  world.kv.leases.clear();
  await world.advanceSeconds(800);
  assert.equal(world.deleted.length, 0);

  for (const pod of web.pods) pod.state = 'starting';
  await world.advanceSeconds(800);
  assert.equal(world.deleted.length, 2);
});

test("a restore lasts from the pod's creation until its helper has succeeded once", () => {
  const helper = { name: 'restore-wait', image: '', imageID: '', ready: false, restartCount: 0 };
  const spec = { initContainers: [{ name: helper.name }] };
  const withHelper = (status: object) =>
    isBeingRestored(spec, { initContainerStatuses: [{ ...helper, ...status }] });
  assert.ok(isBeingRestored(spec, {}));
  assert.ok(withHelper({ state: { terminated: { exitCode: 1 } } }));
  assert.ok(!withHelper({ state: { terminated: { exitCode: 0 } } }));
  assert.ok(!withHelper({ state: { running: {} }, lastState: { terminated: { exitCode: 0 } } }));
});
