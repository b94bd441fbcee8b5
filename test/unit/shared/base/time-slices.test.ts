import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { forEachInSlices, readInSlices } from '../../../../src/shared/base/time-slices.ts';
import { chargeForReadings } from '../../../support/busy-clock.ts';
import { virtualClock } from '../../../support/virtual-clock.ts';

const ITEMS = Array.from({ length: 500 }, (_, at) => at);

test('the event loop turns after each slice of a stream that never waits', async () => {
  const clock = virtualClock();
  let [inThisTurn, most] = [0, 0];
  const reset = () => {
    inThisTurn = 0;
  };
  for await (const _ of readInSlices(clock, Readable.from(ITEMS))) {
    clock.advance(1);
    inThisTurn += 1;
    most = Math.max(most, inThisTurn);
    setImmediate(reset);
  }
  assert.equal(most, 20);
});

test('no further slice starts once the signal has aborted', async () => {
  const [clock, stop, done] = [virtualClock(), new AbortController(), new Set()];
  chargeForReadings(clock, 1);
  const work = forEachInSlices(clock, ITEMS, (item) => done.add(item), stop.signal);
  stop.abort();
  await assert.rejects(work, { name: 'AbortError' });
  assert.equal(done.size, 20);
});
