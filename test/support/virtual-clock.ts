import TinyQueue from 'tinyqueue';
import type { Cancel, Clock } from '../../src/shared/base/clock.ts';

/** A clock that stands still until a test moves it. */
export interface VirtualClock extends Clock {
  /** Advances the time by `ms`, and calls what is due, in the order of its time, then of its request. */
  advance(ms: number): void;
  /** Like `advance`, but lets promises settle after each call, so that async code runs in its own order. */
  advanceAsync(ms: number): Promise<void>;
  /** The time of the next call. Undefined if there is none. */
  nextWake(): number | undefined;
  /** How many calls are still to come. */
  pending(): number;
}

/** The start time of `wallClock()`: a date that no test should depend on. */
export const VIRTUAL_EPOCH = Date.parse('2026-01-01T00:00:00Z');

/** More calls than that without any time in between mean an endless loop. */
const MAX_AT_ONCE = 100_000;

interface Timer {
  readonly at: number;
  readonly order: number;
  readonly wake: () => void;
  isCancelled: boolean;
}

/** A clock that starts at `start` ms (of `now()`), and moves only when a test advances it. */
export function virtualClock(start = 0, settled = promisesSettled): VirtualClock {
  let now = start;
  let wakesAtOnce = 0;
  let order = 0;
  const timers = new TinyQueue<Timer>([], (a, b) => a.at - b.at || a.order - b.order);

  const takeNext = (until: number): Timer | undefined => {
    const due = earliest(timers);
    if (due === undefined || due.at > until) return undefined;
    timers.pop();
    wakesAtOnce = due.at > now ? 0 : wakesAtOnce + 1;
    if (wakesAtOnce > MAX_AT_ONCE) throw new Error(`time stands still at ${now}: something spins`);
    now = Math.max(now, due.at);
    return due;
  };
  return {
    now: () => now,
    wallClock: () => VIRTUAL_EPOCH + Math.round(now - start),
    callAt(at, wake): Cancel {
      const timer = { at, order: order++, wake, isCancelled: false };
      timers.push(timer);
      return () => {
        timer.isCancelled = true;
      };
    },
    advance(ms) {
      const until = now + ms;
      for (let due = takeNext(until); due; due = takeNext(until)) due.wake();
      now = until;
    },
    async advanceAsync(ms) {
      const until = now + ms;
      await promisesSettled();
      for (let due = takeNext(until); due; due = takeNext(until)) {
        due.wake();
        await settled();
      }
      now = until;
    },
    nextWake: () => earliest(timers)?.at,
    pending: () => timers.data.filter(({ isCancelled }) => !isCancelled).length,
  };
}

function earliest(timers: TinyQueue<Timer>): Timer | undefined {
  while (timers.peek()?.isCancelled) timers.pop();
  return timers.peek();
}

/** Resolves when every promise that can settle without time or I/O has: microtasks run before an immediate. */
function promisesSettled(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

/** The same without a turn of the event loop, which is much faster. For code without streams or I/O. */
export function microtasksDone(): Promise<void> {
  // Within a microtask, as after `await`, the next tick follows all microtasks.
  return new Promise((resolve) => process.nextTick(resolve));
}
