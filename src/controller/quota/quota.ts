import { type Clock, pause } from '../../shared/base/clock.ts';
import { GLOBAL, type LoggedRequest, type RequestLog, WINDOW_MS } from './request-log.ts';

/** After a refusal, checks leave the next window to the requests that are about to be repeated. */
const CHECK_PAUSE_MS = 1.5 * WINDOW_MS;
/** Once the rate is known, checks are sent while all requests together use less than this share of the rate. */
const CHECK_SHARES = { secrets: 0.45, tokens: 0.25 };
export type CheckKind = keyof typeof CHECK_SHARES;
/** Each kind of check gets this much in any case, so that it never starves. */
const RESERVED = { share: 0.02, maxGapMs: 10_000 };
/** The quotas of two tenants can look like one on their parent folder, so its other paths keep this many a second. */
const MIN_NEIGHBOR_CHECKS = 9;

/** Refusals that outlast two windows are a block. Without one, a refusal costs less than pacing would. */
const MIN_BLOCK_MS = 2 * WINDOW_MS;
/** Another client's burst seldom lasts this long, and such a block is too costly to risk again. */
const LONG_BLOCK_MS = 10_000;
/** A burst exceeds the usual rate by more than this factor, because any second can span two rounds of checks. */
const BURST_FACTOR = 2;
/** If Vault refuses after fewer requests, other clients at the same address have probably used up the quota. */
const MIN_PACED_RATE = 5;
/**
 * The measured second can span two of Vault's windows, so only half of its rate is certainly safe. The pace grows from
 * there so slowly that a second block measures the rate to within the margin that `steady` leaves.
 */
const PACE = { initial: 0.5, steady: 0.9, growthPerSecond: 1.06 };
/** Requests in each second that are left for the reserved checks and the controller's own token. */
const SPARE_REQUESTS = 2;
/** Timers that are this late don't lower the pace. */
const CATCH_UP_MS = 50;

/** Only exceeding a rate shows that it has been raised. A backlog risks that after waiting for this many blocks' time. */
const RETEST = { afterBlocks: 4, maxMs: 300_000 };
/** Checks risk it only when the quota is forgotten, so their refusals take a hundredth of the time. */
const FORGET = { afterBlocks: 100, maxMs: 3_600_000 };

/** What one unbroken series of refusals shows about a quota, and the pace that stays within it. */
export class Quota {
  /** The longest prefix that the refused paths share. */
  prefix: string;
  readonly firstRefusedAt: number;
  lastRefusedAt: number;
  /** Shared with the earlier series at the same prefix, or frequent refusals would put off the reserved checks. */
  checkedAt: Record<CheckKind, number>;
  readonly #clock: Clock;
  readonly #log: RequestLog;
  /** The requests of the second before the first refusal. Some get their answers later. */
  readonly #measured: readonly LoggedRequest[];
  /** The rates before that second, for each prefix that the quota may turn out to have. */
  readonly #usualRates: ReadonlyMap<string, number>;
  readonly #refusedMounts = new Set<string | undefined>();
  readonly #refusedPaths = new Set<string | undefined>();
  #lastTurn: Promise<unknown> = Promise.resolve();
  #nextTurnAt = 0;
  /** For how long requests have been waiting for their turns, in total. */
  #backlogMs = 0;

  constructor(prefix: string, refused: LoggedRequest, log: RequestLog, clock: Clock) {
    const now = clock.now();
    this.prefix = prefix;
    this.firstRefusedAt = now;
    this.lastRefusedAt = now;
    this.#clock = clock;
    this.#log = log;
    const since = refused.sentAt - WINDOW_MS;
    this.#measured = log.sentAfter(since);
    this.#usualRates = new Map(refused.prefixes.map((one) => [one, log.usualRate(since, one)]));
    this.checkedAt = { secrets: now, tokens: now };
  }

  /** How many requests Vault admitted in the second before it refused one. */
  get rate(): number {
    return this.#measured.filter(
      ({ prefixes, outcome }) => outcome !== 'refused' && prefixes.includes(this.prefix),
    ).length;
  }

  /**
   * Whether `rate` is the quota's. If the controller sent no more than Vault had been admitting all along, another
   * client at its address has used up the quota, and the controller's own requests measure nothing.
   */
  get isRateKnown(): boolean {
    const { rate } = this;
    if (this.#blockMs >= LONG_BLOCK_MS) return rate > this.#usualRate;
    return rate >= MIN_PACED_RATE && rate > BURST_FACTOR * this.#usualRate;
  }

  get blocks(): boolean {
    return this.#blockMs >= MIN_BLOCK_MS;
  }

  get needsPacing(): boolean {
    return this.blocks && this.rate >= MIN_PACED_RATE && this.isRateKnown;
  }

  get forgetAt(): number {
    const costMs = this.needsPacing ? this.#blockMs : WINDOW_MS;
    return this.lastRefusedAt + Math.min(FORGET.afterBlocks * costMs, FORGET.maxMs);
  }

  get #usualRate(): number {
    return this.#usualRates.get(this.prefix) ?? 0;
  }

  get #blockMs(): number {
    return Math.max(WINDOW_MS, this.lastRefusedAt - this.firstRefusedAt);
  }

  refused({ prefixes }: LoggedRequest): void {
    this.lastRefusedAt = this.#clock.now();
    this.#refusedMounts.add(prefixes[1]);
    this.#refusedPaths.add(prefixes.at(-1));
  }

  /** Whether an admitted request shows that the refusals are over. Another mount may be exempt, or have its own quota. */
  isReopenedBy({ prefixes: [, mount], sentAt }: LoggedRequest): boolean {
    return sentAt > this.firstRefusedAt && this.#refusedMounts.has(mount);
  }

  /** @param isRefusing whether the series is still going on */
  hasRoomFor(kind: CheckKind, path: string, isRefusing: boolean): boolean {
    const now = this.#clock.now();
    const isPaused = now < this.lastRefusedAt + CHECK_PAUSE_MS;
    if (!isPaused && !this.isRateKnown) {
      // While Vault admits nothing, single checks find out when that ends, at growing intervals.
      const isClosed = isRefusing && (this.rate === 0 || this.#blockMs >= LONG_BLOCK_MS);
      const probeGapMs = Math.min(2 * this.#blockMs, RESERVED.maxGapMs);
      return !isClosed || now >= this.checkedAt[kind] + probeGapMs;
    }
    const { rate } = this;
    const gapMs = Math.min(WINDOW_MS / (RESERVED.share * rate), RESERVED.maxGapMs);
    if (now >= this.checkedAt[kind] + gapMs) return true;
    const fits = (limit: number) => this.#lastSecond().length + 1 <= limit;
    const limit = CHECK_SHARES[kind] * rate;
    const isCovered = this.prefix === GLOBAL || this.#refusedPaths.has(path);
    if (!isCovered) return fits(Math.max(limit, MIN_NEIGHBOR_CHECKS));
    return !isRefusing && !isPaused && fits(limit);
  }

  /** Resolves when the next request may be sent, in the order of the calls, with whether it had to wait. */
  turn(): Promise<boolean> {
    const turn = this.#lastTurn.then(() => this.#waitForRoom());
    this.#lastTurn = turn;
    return turn;
  }

  async #waitForRoom(): Promise<boolean> {
    const now = this.#clock.now();
    const growth = (ms: number) => PACE.growthPerSecond ** Math.max(0, ms / 1_000);
    const retestAfterMs = Math.min(RETEST.afterBlocks * this.#blockMs, RETEST.maxMs);
    const rate = this.rate * growth(this.#backlogMs - retestAfterMs);
    const share = Math.min(PACE.initial * growth(this.#backlogMs), PACE.steady);
    // An even pace is not enough if a burst of checks has just used part of this second.
    const oldest = this.#lastSecond().at(SPARE_REQUESTS - Math.floor(rate));
    const at = Math.max(this.#nextTurnAt, oldest ? oldest.sentAt + WINDOW_MS : now - CATCH_UP_MS);
    this.#nextTurnAt = at + WINDOW_MS / (share * rate);
    if (at <= now) return false;
    await pause(this.#clock, at - now);
    this.#backlogMs += this.#clock.now() - now;
    return true;
  }

  #lastSecond(): LoggedRequest[] {
    return this.#log.sentAfter(this.#clock.now() - WINDOW_MS, this.prefix);
  }
}
