/** test/simulation/broken-upgrade.test.ts has the pods that can't pull. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeReplica } from '../../../../src/controller/pods/replica.ts';
import {
  CANNOT_PULL,
  DECLARED,
  exited,
  INJECTED,
  injectedFacts,
  injectedPod,
} from '../../../support/kube/injected-pod.ts';
import { aPodStore } from '../../../support/leader.ts';
import { virtualClock } from '../../../support/virtual-clock.ts';

const RUNNING = decodeReplica(injectedFacts(exited(0)), injectedPod(exited(0)));

function afterSeeing(...pod: Parameters<typeof injectedPod>) {
  const clock = virtualClock();
  const pods = aPodStore(clock);
  pods.take({ kind: 'pod', facts: injectedFacts(...pod) });
  const find = (declaredInitImage?: string) =>
    pods.initImages.findFailedPod(RUNNING, declaredInitImage, { injectionAfter: () => undefined });
  return { clock, find };
}

test("a Job's pod that has ended with a crash of the image counts for ten minutes", () => {
  const { clock, find } = afterSeeing(exited(255), { status: { phase: 'Failed' } });
  assert.equal(find(), 'web-1');
  clock.advance(600_000);
  assert.equal(find(), false);
});

test('a pod that declares the init container counts only for workloads that declare the same image', () => {
  const { find } = afterSeeing(CANNOT_PULL, { metadata: DECLARED });
  assert.deepEqual([find(INJECTED.image), find('other'), find()], ['web-1', false, false]);
});
