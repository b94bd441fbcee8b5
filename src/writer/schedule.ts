/** Decides when each entry is refreshed, so that failing entries neither delay the others nor flood Vault. */
import { setMaxListeners } from 'node:events';
import { refreshDelayMs } from '../pod/credential/renewal.ts';
import { RETRY_BACKOFF } from '../pod/secrets/refresh/refresher.ts';
import { backoffDelay } from '../shared/base/backoff.ts';
import { pause } from '../shared/base/clock.ts';
import { concurrencyLimit, type InTurn } from '../shared/base/concurrency-limit.ts';
import { TokenBucket } from '../shared/base/token-bucket.ts';
import type { WriterDeps } from './deps.ts';
import type { Outcome } from './entry-keeper.ts';

/** Each running refresh takes a connection to Vault and one to the API server. */
export const MAX_RUNNING = 32;
/** A namespace whose requests hang holds only this many of those. */
export const MAX_RUNNING_IN_LANE = 4;
/** A start, a new token or `vault-refresh-at` makes all entries due at once, which could exceed a quota in Vault. */
const REFRESHES_PER_SECOND = 50;
const RETRIES_PER_SECOND = 5;
const BURST = 20;
/** Regular refreshes start in small batches, because each wake-up of the process costs CPU time. */
const BATCHES_PER_INTERVAL = 200;
/** A secret that is overdue in Vault, such as a static role's password, is read no more often than this. */
const MIN_DELAY_MS = 5_000;
/** However many entries are denied, they cause one check of the token in this time. */
export const TOKEN_CHECK_MS = 10_000;

/** The queue of the entries that have the same namespaces. */
interface Lane {
  readonly inTurn: InTurn;
  /** Aborts with the schedule's signal, which would get slow with listeners for thousands of entries. */
  readonly signal: AbortSignal;
}

export function retryBudget(perSecond: number): TokenBucket {
  return new TokenBucket(perSecond, BURST);
}

type ScheduleDeps = Omit<WriterDeps, 'environment'>;

export class Schedule {
  readonly #deps: ScheduleDeps;
  readonly #entryCount: () => number;
  readonly #signal: AbortSignal;
  readonly #lanes = new Map<string, Lane>();
  readonly #inTurn = concurrencyLimit(MAX_RUNNING);
  readonly #perSecond: number;
  readonly #refreshes: TokenBucket;
  readonly #retries = retryBudget(RETRIES_PER_SECOND);
  #tokenCheckAt = -Infinity;

  /** @param signal once it aborts, no further refresh starts */
  constructor(
    deps: ScheduleDeps,
    entryCount: () => number,
    signal: AbortSignal,
    perSecond: number = REFRESHES_PER_SECOND,
  ) {
    this.#perSecond = perSecond;
    this.#refreshes = new TokenBucket(perSecond, BURST);
    this.#deps = deps;
    this.#entryCount = entryCount;
    this.#signal = signal;
  }

  laneOf(namespaces: readonly string[]): Lane {
    return this.#lanes.getOrInsertComputed(namespaces.join(), () => this.#newLane());
  }

  /** Runs a refresh when the limits for all entries allow it. The caller must have waited in a lane. */
  inTurn<T>(work: () => Promise<T>, signal: AbortSignal): Promise<T> {
    return this.#inTurn(() => this.#paced(work, signal));
  }

  /**
   * Returns the time of an entry's next refresh, which is never later than one interval after its last.
   * @param retries the budget that the entry shares with others
   */
  nextAt({ startedAt, dueAt, failures }: Outcome, retries = this.#retries): number {
    const { clock, random, settings } = this.#deps;
    const jittered = startedAt + refreshDelayMs(this.#deps);
    const regularAt = jittered - (jittered % (settings.refreshMs / BATCHES_PER_INTERVAL));
    if (failures === 0) return Math.min(regularAt, Math.max(dueAt, startedAt + MIN_DELAY_MS));

    const now = clock.now();
    const latestAt = dueAt > now ? Math.min(regularAt, dueAt) : regularAt;
    const backoffAt = now + backoffDelay(RETRY_BACKOFF, failures, random());
    // A single failure, such as a conflict, doesn't wait behind entries that keep failing.
    if (failures === 1) return Math.min(latestAt, backoffAt);
    const retryAt = Math.max(backoffAt, retries.allowsAt(now));
    if (retryAt < latestAt) retries.take(now);
    return Math.min(latestAt, retryAt);
  }

  /** Returns whether it is the caller's turn to check the token after a denial. */
  claimTokenCheck(): boolean {
    const { clock, settings } = this.#deps;
    if (clock.now() < this.#tokenCheckAt) return false;
    this.#tokenCheckAt = clock.now() + Math.min(TOKEN_CHECK_MS, settings.refreshMs);
    return true;
  }

  #newLane(): Lane {
    const signal = AbortSignal.any([this.#signal]);
    setMaxListeners(0, signal);
    const inLane = concurrencyLimit(MAX_RUNNING_IN_LANE);
    return {
      signal,
      inTurn: (work) => inLane(() => this.inTurn(work, signal)),
    };
  }

  async #paced<T>(work: () => Promise<T>, signal: AbortSignal): Promise<T> {
    const { clock, settings } = this.#deps;
    const now = clock.now();
    const waitMs = this.#refreshes.allowsAt(now) - now;
    // All entries must fit into half an interval, or the limit would delay regular refreshes.
    const neededPerSecond = (2_000 * this.#entryCount()) / settings.refreshMs;
    this.#refreshes.take(now, Math.min(1, this.#perSecond / neededPerSecond));
    if (waitMs > 0) await pause(clock, waitMs, signal);
    signal.throwIfAborted();
    return await work();
  }
}
