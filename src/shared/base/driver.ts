import type { Cancel, Clock, Timing } from './clock.ts';

/** A pure state machine. It never awaits, reads a clock, draws a number or logs: its runner does. */
export interface PureCore<Input, Action> {
  /**
   * Takes one input, and returns what to do, in order.
   * @param now ms on a monotonic clock, never less than before
   * @param random a fresh number from 0 to 1, for jitter
   */
  step(input: Input, now: number, random: number): readonly Action[];
  /** When (ms, monotonic) to send `wake` if nothing happens before. Undefined: not needed. */
  nextWake(): number | undefined;
}

/** The time from `nextWake` has come. It may come early. */
export interface Wake {
  readonly kind: 'wake';
}

interface DriverDeps<Input, Action> extends Timing {
  readonly core: PureCore<Input | Wake, Action>;
  readonly perform: (action: Action) => void;
}

/** Runs a core: gives it inputs, has its actions performed, and wakes it in time. */
export interface Driver<Input> {
  /** An input that comes while actions are performed waits until they are done. */
  feed(input: Input | Wake): void;
  /** Ends everything: later inputs have no effect, and the remaining actions are not performed. */
  stop(): void;
}

export function drive<Input, Action>(deps: DriverDeps<Input, Action>): Driver<Input> {
  const { core, clock, random, perform } = deps;
  const waiting: (Input | Wake)[] = [];
  let isStopped = false;
  const timer = wakeTimer(clock, () => feed({ kind: 'wake' }));
  const step = (input: Input | Wake) => {
    for (const action of core.step(input, clock.now(), random())) {
      if (isStopped) return;
      perform(action);
    }
    timer.set(core.nextWake());
  };
  const feed = (input: Input | Wake) => {
    if (isStopped) return;
    waiting.push(input);
    if (waiting.length > 1) return;
    try {
      for (const next of waiting) if (!isStopped) step(next);
    } finally {
      waiting.length = 0;
    }
  };
  return {
    feed,
    stop() {
      isStopped = true;
      timer.stop();
    },
  };
}

export interface WakeTimer {
  /** Sets the next wake-up. It may come early. Undefined changes nothing. */
  set(at: number | undefined): void;
  /** Cancels the timer for good. */
  stop(): void;
}

/**
 * A timer for what a driver cannot run. An earlier wake-up stays as it is, to avoid setting the timer
 * again at each step: a wake-up that comes too early only sets the next one.
 */
export function wakeTimer(clock: Clock, wake: () => void): WakeTimer {
  let timer: { readonly at: number; readonly cancel: Cancel } | undefined;
  let isStopped = false;
  return {
    set(at) {
      if (at === undefined || isStopped) return;
      if (timer !== undefined) {
        if (timer.at <= at) return;
        timer.cancel();
      }
      const ring = () => {
        timer = undefined;
        wake();
      };
      timer = { at, cancel: clock.callAt(at, ring) };
    },
    stop() {
      isStopped = true;
      timer?.cancel();
    },
  };
}
