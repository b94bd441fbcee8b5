import { hash } from 'node:crypto';
import type { Backoff } from '../../shared/base/backoff.ts';
import { type Clock, pause } from '../../shared/base/clock.ts';
import type { TokenClaim } from '../pods/token-claim.ts';

const HOUR_MS = 3_600_000;

/** From 0 to 1, and the same in every controller. */
function phaseOf(uid: string): number {
  return hash('sha256', uid, 'buffer').readUInt32BE() / 2 ** 32;
}

/**
 * How long after `renewedAt` (wall clock) the next renewal is due. A pod has three fixed times in each TTL. A clock
 * that is wrong only shifts them.
 */
export function renewalDelay(uid: string, ttlMs: number, renewedAt: number): number {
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

/** How long the result of an attempt is shared, also if it is a failure. */
const SHARE_MS = 5_000;

/**
 * Lets many callers share few attempts. A caller gets the result of an attempt that began at `since` or later, and
 * waits for the next one if the last one began too early.
 */
export function sharedAttempts<T>(
  clock: Clock,
  attempt: () => Promise<T>,
): (since: number) => Promise<T> {
  let last: { readonly at: number; readonly result: Promise<T> } | undefined;
  return async (since) => {
    if (last && last.at < since) await pause(clock, last.at + SHARE_MS - clock.now());
    if (!last || clock.now() >= last.at + SHARE_MS) last = { at: clock.now(), result: attempt() };
    return await last.result;
  };
}

/** No token is checked more often than this. */
const REST_MS = 60_000;
/** The pace follows the number of tokens, so that a round takes no longer than this. */
const ROUND_SECONDS = 300;
/** The upper limit is what a large cluster costs Vault. Its round takes longer instead. */
const CHECKS_A_SECOND = { least: 2, most: 20 };

/** Decides whose turn it is to be checked. */
export class CheckRound<T> {
  /** With the time of the last turn, the earliest first. */
  readonly #items = new Map<T, number>();

  add(item: T, now: number): void {
    this.#items.delete(item);
    this.#items.set(item, now);
  }

  remove(item: T): void {
    this.#items.delete(item);
  }

  /** When `take` is worth calling again. An item that is added meanwhile is not due before then. */
  nextAt(now: number): number {
    const [earliest = now] = this.#items.values();
    return Math.max(now + 1_000, earliest + REST_MS);
  }

  /** The items to check in this second. They go to the end of the round. */
  take(now: number, mayCheck: () => boolean): T[] {
    const { least, most } = CHECKS_A_SECOND;
    const pace = Math.min(Math.max(least, Math.ceil(this.#items.size / ROUND_SECONDS)), most);
    const due: T[] = [];
    for (const [item, lastAt] of this.#items) {
      if (due.length === pace || lastAt + REST_MS > now || !mayCheck()) break;
      due.push(item);
    }
    for (const item of due) this.add(item, now);
    return due;
  }
}

/** Runs a job for each item that is added, in order, and only a few at once. */
export class WorkerPool<T> {
  readonly #waiting = new Set<T>();
  readonly #job: (item: T) => Promise<void>;
  #free = 8;

  constructor(job: (item: T) => Promise<void>) {
    this.#job = job;
  }

  /** Whether items wait for a free worker. */
  get isBehind(): boolean {
    return this.#waiting.size > 0;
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
