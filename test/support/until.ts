import { setTimeout as sleep } from 'node:timers/promises';

/** A machine under load is slow. A condition that is met ends the wait at once. */
const DEADLINE_MS = 30_000;
/** Between two checks. Slow conditions are checked less often. */
const FIRST_PAUSE_MS = 5;
const MAX_PAUSE_MS = 100;

/**
 * Waits for a condition in real time: calls `probe` until it returns something other than undefined, null or
 * false, and returns that.
 * @throws Error after `withinMs` milliseconds, with `what` and the last error of `probe`
 */
export async function until<T>(
  what: string,
  probe: () => T | Promise<T>,
  withinMs = DEADLINE_MS,
): Promise<NonNullable<Exclude<T, false>>> {
  const deadline = performance.now() + withinMs;
  let lastError: unknown;
  for (let pause = FIRST_PAUSE_MS; ; pause = Math.min(1.5 * pause, MAX_PAUSE_MS)) {
    try {
      const found = await probe();
      if (found !== undefined && found !== null && found !== false) {
        return found as NonNullable<Exclude<T, false>>;
      }
    } catch (error) {
      lastError = error;
    }
    if (performance.now() > deadline) {
      throw new Error(`${what}: not within ${withinMs} ms`, { cause: lastError });
    }
    await sleep(pause);
  }
}

/**
 * Waits for a promise with a time limit.
 * @throws its error, or an Error with `what` after `withinMs` milliseconds
 */
export async function within<T>(
  what: string,
  promise: Promise<T>,
  withinMs = DEADLINE_MS,
): Promise<T> {
  const late = new AbortController();
  const deadline = sleep(withinMs, undefined, { signal: late.signal }).then(() => {
    throw new Error(`${what}: not within ${withinMs} ms`);
  });
  deadline.catch(() => undefined);
  try {
    return await Promise.race([promise, deadline]);
  } finally {
    late.abort();
  }
}
