import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Core, type Driver, drive, type Wake, wakeTimer } from '../../../src/base/driver.ts';
import { virtualClock } from '../../support/virtual-clock.ts';

type Input = Wake | { readonly kind: 'say'; readonly word: string };

/** Answers each input with two actions, and needs a wake `everyMs` after the last input. */
function aCore(everyMs: number): Core<Input, string> & { readonly heard: string[] } {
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
const random = () => 0.5;

test('an input that comes during an action waits until all actions are performed', () => {
  const done: string[] = [];
  const driver: Driver<Input> = drive({
    core: aCore(1_000),
    clock: virtualClock(),
    random,
    perform(action) {
      done.push(action);
      if (action === 'a/1') driver.feed(say('b'));
    },
  });
  driver.feed(say('a'));
  assert.deepEqual(done, ['a/1', 'a/2', 'b/1', 'b/2']);
});

test('a driver wakes its core in time, and not after it was stopped', () => {
  const clock = virtualClock();
  const core = aCore(300);
  const driver = drive({ core, clock, random, perform: () => {} });
  driver.feed(say('a'));
  clock.advance(700);
  driver.stop();
  driver.feed(say('b'));
  clock.advance(10_000);
  assert.deepEqual(core.heard, ['0 a', '300 wake', '600 wake']);
});

test('an action that stops the driver is the last one', () => {
  const done: string[] = [];
  const driver: Driver<Input> = drive({
    core: aCore(300),
    clock: virtualClock(),
    random,
    perform(action) {
      done.push(action);
      driver.feed(say('b'));
      driver.stop();
    },
  });
  driver.feed(say('a'));
  assert.deepEqual(done, ['a/1']);
});

test('an action that throws does not block the next input', () => {
  const done: string[] = [];
  const driver = drive({
    core: aCore(300),
    clock: virtualClock(),
    random,
    perform(action) {
      if (action === 'a/1') throw new Error('not this one');
      done.push(action);
    },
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

test('a wake timer wakes once, when its time has come', () => {
  const { clock, wakes, timer } = rig();
  timer.set(100);
  clock.advance(99);
  assert.deepEqual(wakes, []);
  clock.advance(1_000);
  assert.deepEqual(wakes, [100]);
});

test('a wake timer that is set to an earlier time wakes then, and not at the later one', () => {
  const { clock, wakes, timer } = rig();
  timer.set(100);
  timer.set(40);
  clock.advance(1_000);
  assert.deepEqual(wakes, [40]);
});

for (const { to, at } of [
  { to: 'a later time', at: 500 },
  { to: 'no time', at: undefined },
]) {
  test(`a wake timer that is set to ${to} keeps the wake that it has`, () => {
    const { clock, wakes, timer } = rig();
    timer.set(100);
    timer.set(at);
    assert.equal(clock.nextWake(), 100);
    clock.advance(1_000);
    assert.deepEqual(wakes, [100]);
  });
}

test('a wake timer that has woken can be set again, from within the wake too', () => {
  const clock = virtualClock();
  const wakes: number[] = [];
  const timer = wakeTimer(clock, () => {
    wakes.push(clock.now());
    timer.set(clock.now() + 100);
  });
  timer.set(0);
  clock.advance(250);
  assert.deepEqual(wakes, [0, 100, 200]);
});

test('a wake timer that is stopped does not wake any more, even if it is set afterwards', () => {
  const { clock, wakes, timer } = rig();
  timer.set(100);
  timer.stop();
  timer.set(200);
  assert.equal(clock.nextWake(), undefined);
  clock.advance(1_000);
  assert.deepEqual(wakes, []);
});
