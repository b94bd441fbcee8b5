import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { every, systemClock } from '../../../../src/shared/base/clock.ts';
import { drive, type PureCore, type Wake, wakeTimer } from '../../../../src/shared/base/driver.ts';
import { TokenBucket } from '../../../../src/shared/base/token-bucket.ts';
import { virtualClock } from '../../../support/virtual-clock.ts';

test('S42 a repeated call runs at its interval, until it is disposed of', () => {
  const clock = virtualClock();
  const calls: number[] = [];
  const repeated = every(clock, 15_000, () => void calls.push(clock.now()));
  clock.advance(40_000);
  assert.deepEqual(calls, [15_000, 30_000]);
  repeated[Symbol.dispose]();
  clock.advance(60_000);
  assert.equal(calls.length, 2);
});

test('a repeated call can dispose of its own timer', () => {
  const clock = virtualClock();
  let calls = 0;
  const repeated = every(clock, 1_000, () => {
    calls += 1;
    repeated[Symbol.dispose]();
  });
  clock.advance(5_000);
  assert.equal(calls, 1);
});

test("S33 a call that is due in a year does not come when Node's longest timer fires", (t) => {
  const yearMs = 365 * 24 * 3_600_000;
  let now = 0;
  let calls = 0;
  const timers: { readonly fire: () => void; readonly ms: number }[] = [];
  t.mock.method(process, 'uptime', () => now / 1_000);
  t.mock.method(globalThis, 'setTimeout', (fire: () => void, ms: number) => {
    assert.ok(ms < 2 ** 31);
    timers.push({ fire, ms });
  });
  systemClock.callAt(yearMs, () => {
    calls += 1;
  });
  for (let timer = timers.shift(); timer !== undefined; timer = timers.shift()) {
    assert.equal(calls, 0);
    // Timers fire a little early.
    now += timer.ms * 0.999;
    if (yearMs - now < 1) now = yearMs;
    timer.fire();
  }
  assert.deepEqual([now, calls], [yearMs, 1]);
});

type Input = Wake | { readonly kind: 'say'; readonly word: string };

/** Answers each input with two actions, and needs a wake `everyMs` after the last input. */
function aCore(everyMs: number): PureCore<Input, string> & { readonly heard: string[] } {
  let last = 0;
  const heard: string[] = [];
  return {
    heard,
    step(input, now) {
      last = now;
      const name = input.kind === 'say' ? input.word : input.kind;
      heard.push(`${now} ${name}`);
      return [`${name}/1`, `${name}/2`];
    },
    nextWake: () => last + everyMs,
  };
}

const say = (word: string): Input => ({ kind: 'say', word });

/** A driver that records its actions, after `react` has seen each of them. */
function driving(react: (action: string) => void = () => {}) {
  const [core, clock] = [aCore(300), virtualClock()];
  const done: string[] = [];
  const perform = (action: string) => {
    react(action);
    done.push(action);
  };
  return { core, clock, done, driver: drive({ core, clock, random: () => 0.5, perform }) };
}

test('an input that comes during an action waits until all actions are performed', () => {
  const { driver, done } = driving((action) => {
    if (action === 'a/1') driver.feed(say('b'));
  });
  driver.feed(say('a'));
  assert.deepEqual(done, ['a/1', 'a/2', 'b/1', 'b/2']);
});

test('a driver wakes its core in time, and not after it was stopped', () => {
  const { driver, clock, core } = driving();
  driver.feed(say('a'));
  clock.advance(700);
  driver.stop();
  driver.feed(say('b'));
  clock.advance(10_000);
  assert.deepEqual(core.heard, ['0 a', '300 wake', '600 wake']);
});

test('an action that stops the driver is the last one', () => {
  const { driver, done } = driving(() => {
    driver.feed(say('b'));
    driver.stop();
  });
  driver.feed(say('a'));
  assert.deepEqual(done, ['a/1']);
});

test('an action that throws does not block the next input', () => {
  const { driver, done } = driving((action) => {
    if (action === 'a/1') throw new Error('not this one');
  });
  assert.throws(() => driver.feed(say('a')), /not this one/);
  driver.feed(say('b'));
  assert.deepEqual(done, ['b/1', 'b/2']);
});

/** A timer that records the times of its wakes. */
function rig() {
  const clock = virtualClock();
  const wakes: number[] = [];
  const timer = wakeTimer(clock, () => void wakes.push(clock.now()));
  return { clock, wakes, timer };
}

for (const [what, second, at] of [
  ['an earlier time', 40, 40],
  ['a later time', 500, 100],
  ['no time', undefined, 100],
] as const) {
  test(`a wake timer that is set to 100 and then to ${what} wakes once, at ${at}`, () => {
    const { clock, wakes, timer } = rig();
    timer.set(100);
    timer.set(second);
    clock.advance(1_000);
    assert.deepEqual(wakes, [at]);
  });
}

test('a wake timer that is stopped does not wake any more, even if it is set afterwards', () => {
  const { clock, wakes, timer } = rig();
  timer.set(100);
  timer.stop();
  timer.set(200);
  assert.equal(clock.nextWake(), undefined);
  clock.advance(1_000);
  assert.deepEqual(wakes, []);
});

test('S14 a token bucket allows its burst at once, then its rate', () => {
  const rate = new TokenBucket(50, 3);
  for (let n = 0; n < 3; n += 1) {
    assert.equal(rate.allowsAt(1_000), 1_000);
    rate.take(1_000);
  }
  assert.equal(rate.allowsAt(1_000), 1_020);
  rate.take(1_020);
  assert.equal(rate.allowsAt(1_020), 1_040);
});

test('S14 unused tokens are saved, up to the burst', () => {
  const rate = new TokenBucket(50, 3);
  rate.take(0);
  for (let n = 0; n < 3; n += 1) rate.take(3_600_000);
  assert.equal(rate.allowsAt(3_600_000), 3_600_020);
});

test('S14 no caller can take more than the burst and the rate', async () => {
  const anyPauses = fc.array(fc.double({ min: 0, max: 500, noNaN: true }), { maxLength: 200 });
  await fc.assert(
    fc.property(anyPauses, fc.integer({ min: 1, max: 20 }), (pauses, burst) => {
      const rate = new TokenBucket(50, burst);
      const start = 1_000;
      let [now, taken] = [start, 0];
      for (const pause of pauses) {
        now += pause;
        const at = rate.allowsAt(now);
        assert.ok(at >= now && at <= now + 20.001);
        if (at > now) continue;
        rate.take(now);
        taken += 1;
      }
      assert.ok(taken <= burst + (now - start) / 20 + 0.001);
    }),
  );
});
