import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { forEachInSlices, readInSlices } from '../../../../src/shared/base/time-slices.ts';
import { chargeForReadings } from '../../../support/busy-clock.ts';
import { virtualClock } from '../../../support/virtual-clock.ts';

const ITEMS = Array.from({ length: 500 }, (_, at) => at);

test('timers fire while a stream that never waits is read', async () => {
  const clock = virtualClock();
  const longestStallMs = chargeForReadings(clock, 1);
  const read = Readable.from(readInSlices(clock, Readable.from(ITEMS))).toArray();
  await clock.advanceAsync(1);
  assert.deepEqual(await read, ITEMS);
  assert.ok(longestStallMs() < 50);
});

test('no further slice starts once the signal has aborted', async () => {
  const [clock, stop, done] = [virtualClock(), new AbortController(), new Set()];
  chargeForReadings(clock, 1);
  const work = forEachInSlices(clock, ITEMS, (item) => done.add(item), stop.signal);
  stop.abort();
  await assert.rejects(work, { name: 'AbortError' });
  assert.equal(done.size, 20);
});
