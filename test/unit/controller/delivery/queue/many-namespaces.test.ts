import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FairSemaphore } from '../../../../../src/controller/delivery/queue/limits.ts';
import { aPod, manyPods } from '../../../../support/delivery/pods.ts';
import { Rig } from '../../../../support/delivery/rig.ts';

test('giving out a turn does not go through all the namespaces that wait', async (t) => {
  const rig = new Rig();
  await rig.lists(...manyPods(1_000, (at) => aPod().named(`web-${at}`).inNamespace(`team-${at}`)));
  await rig.leads();
  const { mock } = t.mock.method(FairSemaphore.prototype, 'canAcquire');
  await rig.ends('mint', rig.tokenFor(rig.first('mint')));
  assert.equal(rig.open('mint').length, 32);
  assert.ok(mock.callCount() < 200, `${mock.callCount()} calls`);
});
