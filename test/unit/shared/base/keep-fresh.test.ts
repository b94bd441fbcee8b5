import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { renewalDelay } from '../../../../src/shared/base/backoff.ts';
import { type FreshDeps, followFile, keepFresh } from '../../../../src/shared/base/keep-fresh.ts';
import { virtualClock } from '../../../support/virtual-clock.ts';

const HOUR = 3_600_000;

/**
 * Records the times of loading in `loads`. `outcomes` has the lifetime of each result, or undefined for a
 * failure.
 */
function rig(outcomes: readonly (number | undefined)[], but: Partial<FreshDeps<number>> = {}) {
  const clock = virtualClock();
  const loads: number[] = [];
  const failures: number[] = [];
  const cancel = keepFresh<number>({
    async load() {
      const outcome = outcomes[Math.min(loads.push(clock.now()), outcomes.length) - 1];
      if (outcome === undefined) throw new Error('not now');
      return outcome;
    },
    onLoaded: renewalDelay,
    onFailed: (_, retryInMs) => void failures.push(retryInMs),
    backoff: { baseMs: 1_000, capMs: 60_000 },
    clock,
    random: () => 1,
    ...but,
  });
  return { clock, loads, failures, cancel };
}

test('S33 a value is renewed at half its lifetime, and failures are retried with backoff', async () => {
  const { clock, loads, failures } = rig([HOUR, undefined, undefined, undefined, HOUR]);
  await clock.advanceAsync(HOUR + 10_000);
  assert.deepEqual(failures, [1_000, 2_000, 4_000]);
  const renewed = 0.5 * HOUR + 7_000;
  assert.deepEqual(loads, [0, 1_800_000, 1_801_000, 1_803_000, renewed, renewed + 0.5 * HOUR]);
});

test('S33 lasting failures are retried at most once a minute', async () => {
  const { clock, loads } = rig([undefined]);
  await clock.advanceAsync(24 * HOUR);
  assert.ok(loads.length > 1_000 && loads.length < 24 * 60 + 10, `${loads.length} loads`);
});

for (const lifeMs of [0, -5, 1, 2_000]) {
  test(`S33 a lifetime of ${lifeMs} ms does not cause a tight loop`, async () => {
    const { clock, loads } = rig([lifeMs]);
    await clock.advanceAsync(60_000);
    assert.equal(loads.length, 13);
  });
}

test('S33 a renewal follows after half of the lifetime, and never within 5 s', async () => {
  await fc.assert(
    fc.property(fc.double({ min: -1e15, max: 1e15, noNaN: true }), (lifeMs) => {
      const delay = renewalDelay(lifeMs);
      assert.ok(delay >= 5_000);
      assert.ok(delay <= Math.max(5_000, lifeMs / 2));
    }),
  );
});

test('S33 a loaded value that cannot be used counts as a failure', async () => {
  const { clock, failures } = rig([HOUR], {
    onLoaded() {
      throw new Error('of no use');
    },
  });
  await clock.advanceAsync(7_000);
  assert.deepEqual(failures, [1_000, 2_000, 4_000, 8_000]);
});

test('after its end nothing is loaded or reported', async () => {
  const first = rig([HOUR]);
  await first.clock.advanceAsync(0);
  first.cancel();
  await first.clock.advanceAsync(HOUR);
  assert.deepEqual(first.loads, [0]);
  assert.equal(first.clock.nextWake(), undefined);

  const told: number[] = [];
  const second = rig([HOUR, undefined], { onLoaded: (value) => told.push(value) });
  second.cancel();
  await second.clock.advanceAsync(HOUR);
  assert.deepEqual([second.loads.length, told, second.failures], [1, [], []]);
});

/** Follows a file with the content of `state.content`. An Error is thrown when the file is read. */
function following(first: string | Error) {
  const clock = virtualClock();
  const state = { content: first, reads: 0 };
  const told: string[] = [];
  const read = async (path: string) => {
    assert.equal(path, '/the/file');
    state.reads += 1;
    if (state.content instanceof Error) throw state.content;
    return state.content;
  };
  const listener = {
    changed(text: string) {
      if (text === 'unfit') throw new Error('that is unfit');
      told.push(text);
    },
    failed: (error: unknown) => void told.push(String(error)),
  };
  const file = followFile('/the/file', { read, clock, random: () => 0.5 }, listener);
  return { clock, state, told, file };
}

test('a file is reported at once, and again when its text has changed', async () => {
  const { clock, state, told } = following('one');
  await clock.advanceAsync(0);
  assert.deepEqual(told, ['one']);
  await clock.advanceAsync(10_000);
  assert.equal(state.reads, 6);
  state.content = 'two';
  await clock.advanceAsync(2_000);
  assert.deepEqual(told, ['one', 'two']);
});

test('a failure is reported once, and the text after it again', async () => {
  const { clock, state, told } = following('one');
  for (const content of [new Error('gone'), new Error('gone'), new Error('denied'), 'one']) {
    await clock.advanceAsync(2_000);
    state.content = content;
  }
  await clock.advanceAsync(2_000);
  assert.deepEqual(told, ['one', 'Error: gone', 'Error: denied', 'one']);
});

test('a failure that comes back is reported again', async () => {
  const { clock, state, told } = following(new Error('gone'));
  for (const content of ['one', new Error('gone')]) {
    await clock.advanceAsync(2_000);
    state.content = content;
  }
  await clock.advanceAsync(2_000);
  assert.deepEqual(told, ['Error: gone', 'one', 'Error: gone']);
});

test('look() reads the file at once, and never leaves a second timer', async () => {
  const { clock, state, told, file } = following('one');
  await clock.advanceAsync(1_000);
  state.content = 'two';
  file.look();
  file.look();
  await clock.advanceAsync(0);
  assert.deepEqual([told, state.reads], [['one', 'two'], 3]);
  await clock.advanceAsync(2_000);
  assert.equal(state.reads, 4);
});

test('a text that the listener rejects is a failure, reported once', async () => {
  const { clock, state, told } = following('unfit');
  await clock.advanceAsync(20_000);
  assert.deepEqual(told, ['Error: that is unfit']);
  state.content = 'one';
  await clock.advanceAsync(2_000);
  assert.deepEqual(told, ['Error: that is unfit', 'one']);
});

test('after stop() a file is neither read nor reported', async () => {
  const { clock, state, told, file } = following('one');
  file.stop();
  file.look();
  await clock.advanceAsync(10_000);
  assert.deepEqual([told, state.reads, clock.nextWake()], [[], 1, undefined]);
});
