import { hash } from 'node:crypto';
import type { Backoff } from '../base/backoff.ts';
import type { TokenClaim } from './claim.ts';

const HOUR_MS = 3_600_000;

/** From 0 to 1, and the same in every controller. */
function phaseOf(uid: string): number {
  return hash('sha256', uid, 'buffer').readUInt32BE() / 2 ** 32;
}

/**
 * How long after `renewedAt` (wall clock) the next renewal is due. A pod has three fixed times in each TTL. A clock
 * that is wrong only shifts them.
 */
export function podTokenRenewalDelay(uid: string, ttlMs: number, renewedAt: number): number {
  const interval = Math.max(500, ttlMs / 3);
  const delay = interval - ((renewedAt - phaseOf(uid) * interval) % interval);
  // That renewal was this one, a little early.
  return delay < interval / 10 ? delay + interval : delay;
}

/** When a leader first looks at a token: soon enough to make up for a missed renewal, but not at all tokens at once. */
export function firstLookDelay({ uid, ttlMs }: TokenClaim): number {
  return phaseOf(uid) * Math.min(ttlMs / 10, HOUR_MS);
}

export function retryBackoff({ ttlMs }: TokenClaim): Backoff {
  return { baseMs: 500, capMs: Math.min(Math.max(500, ttlMs / 20), 300_000) };
}

/** Runs a job for each item that is added, in order, and only a few at once. */
export class WorkerPool<T> {
  readonly #waiting = new Set<T>();
  readonly #job: (item: T) => Promise<void>;
  #free = 8;

  constructor(job: (item: T) => Promise<void>) {
    this.#job = job;
  }

  add(item: T): void {
    this.#waiting.add(item);
    if (this.#free > 0) void this.#work();
  }

  async #work(): Promise<void> {
    this.#free -= 1;
    for (const item of this.#waiting) {
      this.#waiting.delete(item);
      await this.#job(item);
    }
    this.#free += 1;
  }
}
