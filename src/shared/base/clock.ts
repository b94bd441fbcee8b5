/** Returns a number from 0 (inclusive) to 1 (exclusive). Tests use a seeded one. */
export type Random = () => number;

/** For jitter, not for secrets. */
export const systemRandom: Random = Math.random;

/** Safe to call again, or after the timer has fired. */
export type Cancel = () => void;

/** All code takes time from here, so that tests can use a virtual clock. */
export interface Clock {
  /** Monotonic, in milliseconds. */
  now(): number;
  /** Milliseconds since the Unix epoch. For display only: it may jump. */
  wallClock(): number;
  /** Calls `wake` once, when `now()` has reached `at` or soon after. */
  callAt(at: number, wake: () => void): Cancel;
}

/** What code needs to wait with jitter. */
export interface Timing {
  readonly clock: Clock;
  readonly random: Random;
}

const MAX_TIMER_MS = 2 ** 31 - 1;

/** As `performance.now()`, which would load nine more of Node's modules in every pod. */
const uptimeMs = (): number => process.uptime() * 1_000;

export const systemClock: Clock = {
  now: uptimeMs,
  wallClock: () => Date.now(),
  callAt(at, wake) {
    let timer: NodeJS.Timeout;
    // Node's timers can fire up to a millisecond early, and have a longest time. Node also rounds a delay down,
    // so without `ceil`, nearly every timer would wake the process twice.
    const wait = () => {
      const delay = Math.min(Math.max(0, Math.ceil(at - uptimeMs())), MAX_TIMER_MS);
      timer = setTimeout(() => (uptimeMs() < at ? wait() : wake()), delay);
    };
    wait();
    return () => clearTimeout(timer);
  },
};

/**
 * Resolves when `ms` milliseconds have passed on `clock`.
 * @throws the signal's reason, as soon as it aborts
 */
export function pause(clock: Clock, ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    if (signal?.aborted) return reject(signal.reason);
    const abort = () => {
      cancel();
      reject(signal?.reason);
    };
    const cancel = clock.callAt(clock.now() + ms, () => {
      signal?.removeEventListener('abort', abort);
      resolve();
    });
    signal?.addEventListener('abort', abort, { once: true });
  });
}

/** Calls `run` every `ms` milliseconds, until it is disposed of. */
export function every(clock: Clock, ms: number, run: () => void): Disposable {
  let cancel: Cancel = () => {};
  const wait = () => {
    cancel = clock.callAt(clock.now() + ms, () => {
      // The next timer is set first, so that `run` can dispose of it.
      wait();
      run();
    });
  };
  wait();
  return { [Symbol.dispose]: () => cancel() };
}

/** A clock whose timers all end with `stop`. An AbortSignal gets slow with a listener for each of thousands. */
export function stoppable(clock: Clock): Clock & { readonly stop: Cancel } {
  let timers: Set<Cancel> | undefined = new Set();
  return {
    now: () => clock.now(),
    wallClock: () => clock.wallClock(),
    callAt(at, wake) {
      if (timers === undefined) return () => {};
      const cancel = clock.callAt(at, () => {
        timers?.delete(cancel);
        wake();
      });
      timers.add(cancel);
      return () => {
        if (timers?.delete(cancel)) cancel();
      };
    },
    stop() {
      for (const cancel of timers ?? []) cancel();
      timers = undefined;
    },
  };
}
