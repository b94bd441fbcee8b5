import { inBackground } from './background.ts';
import { type Cancel, pause, type Timing } from './clock.ts';

/** The wait doubles from `baseMs` after each failure, up to `capMs`. */
export interface Backoff {
  readonly baseMs: number;
  readonly capMs: number;
}

/**
 * Milliseconds to wait after the `attempt`-th failure (1 for the first). `random` (0 to 1) adds
 * jitter to the upper half, so that clients that failed together do not retry together.
 */
export function backoffDelay(backoff: Backoff, attempt: number, random: number): number {
  const full = Math.min(backoff.capMs, backoff.baseMs * 2 ** Math.min(attempt - 1, 30));
  return full / 2 + (full / 2) * random;
}

/** The minimum interval between renewals, however short a lifetime is. */
const SHORTEST_RENEWAL_MS = 5_000;

/** Renew after half of the remaining lifetime. */
export function renewalDelay(lifeMs: number): number {
  return Math.max(SHORTEST_RENEWAL_MS, lifeMs / 2);
}

export interface FreshParts<T> extends Timing {
  readonly load: () => Promise<T>;
  /** Returns in how many ms to load again. An exception counts as a failure. */
  readonly onLoaded: (value: T) => number;
  /** The value from before stays in use. */
  readonly onFailed: (error: unknown, retryInMs: number) => void;
  readonly backoff: Backoff;
}

/**
 * Loads a value now, reloads it when it is due, and retries after failures with backoff. Returns a
 * function that stops it.
 */
export function keepFresh<T>(parts: FreshParts<T>): Cancel {
  const { load, onLoaded, onFailed, backoff, clock, random } = parts;
  const running = inBackground(async (signal) => {
    let failures = 0;
    while (!signal.aborted) {
      let waitMs: number;
      try {
        const value = await load();
        if (signal.aborted) return;
        waitMs = onLoaded(value);
        failures = 0;
      } catch (error) {
        if (signal.aborted) return;
        failures += 1;
        waitMs = backoffDelay(backoff, failures, random());
        onFailed(error, waitMs);
      }
      await pause(clock, waitMs, signal);
    }
  });
  return () => running[Symbol.dispose]();
}
