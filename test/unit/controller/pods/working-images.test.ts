import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { PodEvent } from '../../../../src/shared/kube/pod-facts.ts';
import {
  CANNOT_PULL,
  DECLARED,
  exited,
  injectedFacts,
} from '../../../support/kube/injected-pod.ts';
import { aPodStore } from '../../../support/leader.ts';

function pod(uid: string, init: object, metadata = {}): PodEvent {
  return { kind: 'pod', facts: injectedFacts(init, { metadata: { uid, ...metadata } }) };
}

const CRASHES = pod('crashes', exited(1));
const WORKS = pod('works', exited(0), { namespace: 'billing' });

/** What the readers of the watch get about each pod, in order. */
function passedOn(...events: PodEvent[]): string[] {
  const pods = aPodStore();
  return events
    .flatMap((event) => pods.take(event))
    .flatMap((event) => (event.kind === 'pod' ? event.facts : []))
    .map(({ uid, ourContainer }) => `${uid}: ${ourContainer?.imageFault ?? 'no fault'}`);
}

test('an image that works in another pod is not blamed, whichever pod comes first', () => {
  assert.deepEqual(passedOn(WORKS, CRASHES), ['works: no fault', 'crashes: no fault']);
  assert.deepEqual(passedOn(CRASHES, WORKS), [
    'crashes: run',
    'works: no fault',
    'crashes: no fault',
  ]);
});

test("a pod's own container proves nothing about the image", () => {
  assert.equal(passedOn(pod('own', exited(0), DECLARED), CRASHES).at(-1), 'crashes: run');
});

test('another pod says nothing about a pull, or about the CPU of this node', () => {
  assert.equal(passedOn(WORKS, pod('new', CANNOT_PULL)).at(-1), 'new: pull');
  assert.equal(passedOn(WORKS, pod('arm', exited(255))).at(-1), 'arm: unfit');
});

test('a list corrects the pods that it includes, and revives none that has gone', () => {
  const list = (...pods: PodEvent[]) =>
    passedOn(CRASHES, { kind: 'sync-started' }, ...pods, { kind: 'sync-finished' });
  assert.equal(list(CRASHES, WORKS).at(-1), 'crashes: no fault');
  assert.deepEqual(list(WORKS), ['crashes: run', 'works: no fault']);
});
