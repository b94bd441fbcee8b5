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
const MIN_RENEWAL_MS = 5_000;

/** Renew after half of the remaining lifetime. */
export function renewalDelay(lifeMs: number): number {
  return Math.max(MIN_RENEWAL_MS, lifeMs / 2);
}
