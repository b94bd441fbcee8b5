import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Delivery, summarise } from '../../../bench/rig/ledger.ts';

const delivery = (known: Partial<Delivery>) => Object.assign(new Delivery(), known);

test('each pod’s times count from its own status to its own first push, and from there to its end', () => {
  const first = delivery({ startSent: 100, startTaken: 105, pushes: [120], endTaken: 170 });
  const second = delivery({ startSent: 130, startTaken: 150, pushes: [145], endTaken: 155 });
  assert.deepEqual(summarise([first, second], 0), {
    lost: 0,
    duplicates: 0,
    fromSent: [20, 15],
    fromTaken: [15, -5],
    slowestEnd: 50,
    lastPushAt: 145,
    totalMs: 45,
  });
});

test('a second push to a pod and a push to no pod are unneeded; neither counts as delivered', () => {
  const summary = summarise([delivery({ pushes: [1, 2] }), delivery({})], 1);
  assert.partialDeepStrictEqual(summary, { lost: 1, duplicates: 2 });
});

test('a second push is no duplicate if the test rig has not reported the end within 30 s', () => {
  const duplicates = (known: Partial<Delivery>) => summarise([delivery(known)], 0).duplicates;
  assert.equal(duplicates({ pushes: [0, 31_000], endTaken: 1_000 }), 1);
  assert.equal(duplicates({ pushes: [0, 29_000] }), 1);
  assert.equal(duplicates({ pushes: [0, 31_000], endTaken: 32_000 }), 0);
});
