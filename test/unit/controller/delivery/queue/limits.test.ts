import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import {
  FairSemaphore,
  PodMintLimit,
} from '../../../../../src/controller/delivery/queue/limits.ts';

function takeAllBy(semaphore: FairSemaphore, namespace: string): number {
  let taken = 0;
  for (; semaphore.canAcquire(namespace); taken += 1) semaphore.acquire(namespace);
  return taken;
}

test('S17 one busy namespace gets three quarters of the slots, two get three sevenths each', () => {
  const alone = new FairSemaphore(1_000);
  assert.equal(takeAllBy(alone, 'a'), 750);

  const shared = new FairSemaphore(700);
  while (shared.canAcquire('a') || shared.canAcquire('b')) {
    if (shared.canAcquire('a')) shared.acquire('a');
    if (shared.canAcquire('b')) shared.acquire('b');
  }
  assert.ok(Math.abs(shared.held - 600) <= 2, `${shared.held} of 700 are held`);
});

test('S17 with four slots or more, another namespace always finds a free one', async () => {
  await fc.assert(
    fc.property(fc.integer({ min: 4, max: 2_000 }), (limit) => {
      const semaphore = new FairSemaphore(limit);
      takeAllBy(semaphore, 'greedy');
      assert.ok(semaphore.canAcquire('newcomer'));
    }),
  );
});

test('S17 the limit is never exceeded, and released slots can be acquired again', async () => {
  const namespaces = ['a', 'b', 'c', 'd', 'e'];
  const anyMove = fc.tuple(fc.boolean(), fc.constantFrom(...namespaces));
  await fc.assert(
    fc.property(fc.integer({ min: 1, max: 40 }), fc.array(anyMove), (limit, moves) => {
      const semaphore = new FairSemaphore(limit);
      const held: string[] = [];
      for (const [isTake, namespace] of moves) {
        if (isTake && semaphore.canAcquire(namespace)) {
          semaphore.acquire(namespace);
          held.push(namespace);
        }
        if (!isTake && held.includes(namespace)) {
          semaphore.release(namespace);
          held.splice(held.indexOf(namespace), 1);
        }
        assert.equal(semaphore.held, held.length);
        assert.ok(semaphore.held <= limit);
      }
      for (const namespace of held) semaphore.release(namespace);
      assert.equal(semaphore.held, 0);
    }),
  );
});

test('S17 releasing a slot that is not held throws an error', () => {
  const semaphore = new FairSemaphore(2);
  semaphore.acquire('a');
  assert.throws(() => semaphore.release('b'), RangeError);
});

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;

test('S11 a pod gets at most six mints within any minute, and thirty within any hour', async () => {
  const anyPauses = fc.array(fc.integer({ min: 0, max: 200_000 }), { maxLength: 120 });
  await fc.assert(
    fc.property(anyPauses, (pauses) => {
      const limit = new PodMintLimit();
      const mints: number[] = [];
      let now = 5_000;
      for (const pause of pauses) {
        now += pause;
        now = limit.mayMintAt('pod', now);
        limit.record('pod', now);
        mints.push(now);
      }
      for (const [index, time] of mints.entries()) {
        const [seventh, thirtyFirst] = [mints[index + 6], mints[index + 30]];
        assert.ok(seventh === undefined || seventh - time >= MINUTE);
        assert.ok(thirtyFirst === undefined || thirtyFirst - time >= HOUR);
      }
    }),
  );
});

test('S11 a pod with few mints does not wait', () => {
  const limit = new PodMintLimit();
  for (let n = 0; n < 5; n += 1) limit.record('pod', 1_000);
  assert.equal(limit.mayMintAt('pod', 1_001), 1_001);
  limit.record('pod', 1_001);
  assert.equal(limit.mayMintAt('pod', 1_002), 1_000 + MINUTE);
  assert.equal(limit.mayMintAt('other', 1_002), 1_002);
});

test('S15 a failed mint does not count', () => {
  const limit = new PodMintLimit();
  for (let n = 0; n < 100; n += 1) {
    limit.record('pod', n);
    limit.undoRecord('pod', n);
  }
  assert.equal(limit.mayMintAt('pod', 100), 100);
});

test('S3 the mint limit forgets pods without a mint in the last hour, and deleted pods', () => {
  const limit = new PodMintLimit();
  for (let n = 0; n < 1_000; n += 1) limit.record(`pod-${n}`, n);
  limit.record('late', HOUR + 2_000);
  assert.equal(limit.size, 1);
  limit.forget('late');
  assert.equal(limit.size, 0);
});
