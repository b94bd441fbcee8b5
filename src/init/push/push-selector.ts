import { type Backoff, backoffDelay } from '../../base/backoff.ts';
import { type Cancel, pause, type Timing } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import type { Logger } from '../../base/logger.ts';
import type { CallOptions } from '../../vault/client/vault-client.ts';
import type { Push } from '../../wire/push.ts';
import { type Answer, EXCHANGE_BUDGET_MS, type Result } from '../../wire/push-answer.ts';
import type { Target } from './target.ts';

/** How long one lookup of a token may take. */
const LOOK_UP_MS = 3_000;
/** Far more than there are controllers, but below the connection limit, which closes no connection of a candidate. */
const MOST_CANDIDATES = 50;
/** How many tokens are looked up at the same time. */
const SLOTS = 4;
/**
 * A lookup that has run for longer gives its slot to a waiting push. Otherwise junk that names a Vault that
 * never answers could block all slots.
 */
const DISPLACE_AFTER_MS = 250;
/** A standby may not know a new token yet: the delays before each retry. */
const ASK_AGAIN_AFTER_MS: readonly number[] = [100, 300, 600];
/** Between lookups that got no answer. */
const FAILED: Backoff = { baseMs: 200, capMs: 2_000 };

const BUSY = refusal('busy', 'another push is being exchanged');
export const DONE = refusal('done', 'the credential is written');
const TOO_MANY_PUSHES = refusal('busy', 'too many pushes at once');
export const TOKEN_GONE = refusal(
  'token-gone',
  'Vault does not know the wrapping token: it was already used, has expired, or came from another Vault',
);

/** The answer to a push whose token stays unused. */
export function refusal(result: Result, reason: string): Answer {
  return { result, reason, tokenUsed: false };
}

/** A push that waits for its answer, and where to exchange it. */
export interface PendingPush {
  readonly push: Push;
  readonly target: Target;
  /** On the clock: the latest time to answer it. */
  readonly deadlineAt: number;
}

/** The result of looking up a pushed token. */
export type LookUpOutcome =
  | { readonly kind: 'accepted' }
  | { readonly kind: 'refused'; readonly answer: Answer }
  /** Vault does not know the token. */
  | { readonly kind: 'gone' }
  /** Vault did not answer. */
  | { readonly kind: 'failed'; readonly reason: string };

export interface PushSelectorParts extends Timing {
  /** On the clock: no push waits longer for its exchange to begin. */
  readonly until: number;
  readonly log: Logger;
  /** @throws BadPushError */
  readonly targetOf: (push: Push) => Target;
  lookUp(pending: PendingPush, options: CallOptions): Promise<LookUpOutcome>;
}

/** The one push that is being exchanged. Until `finish` is called, all others are answered with `busy`. */
export interface AcceptedPush extends PendingPush {
  /** Answers the push now, while the exchange goes on. */
  answerEarly(answer: Answer): void;
  /** Answers the push. Unless the answer is `exchanged`, its target is released, and another push can be accepted. */
  finish(answer: Answer): void;
}

/** A push whose token is not accepted yet. */
interface Candidate extends PendingPush {
  readonly reply: (answer: Answer) => void;
  readonly dismissal: AbortController;
  readonly cancelDeadline: Cancel;
  /** Set while it waits for a slot. */
  takeSlot?: (() => void) | undefined;
  /** How often Vault did not know the token. */
  unknown: number;
  /** How many lookups got no answer, and why the last one failed. */
  failures: number;
  lastFailure?: string;
}

/**
 * Decides which push is exchanged. Several tokens are looked up in parallel, but only one accepted token is
 * exchanged at a time, and none after the first success.
 */
export class PushSelector {
  readonly #parts: PushSelectorParts;
  /** In the order of their arrival. */
  readonly #candidates = new Set<Candidate>();
  /** The lookups that run, and since when; the oldest first. */
  readonly #slots = new Map<Candidate, number>();
  #cancelDisplacement: Cancel | undefined;
  /** The answer to all pushes during an exchange, and after a success. */
  #refusal: Answer | undefined;
  #next = Promise.withResolvers<AcceptedPush>();
  readonly #timeout = Promise.withResolvers<undefined>();
  readonly #cancelTimeout: Cancel;

  constructor(parts: PushSelectorParts) {
    const { clock, log, until } = parts;
    this.#parts = parts;
    this.#cancelTimeout = clock.callAt(until, () => {
      log.debug({}, 'TIMEOUT has passed: only an exchange that is under way may still finish');
      for (const one of this.#candidates) this.#dismiss(one, timeIsUp(one));
      this.#timeout.resolve(undefined);
    });
  }

  /**
   * Resolves with the answer to the push, at the latest at its deadline.
   * @throws BadPushError if it names no usable Vault
   */
  async submit(push: Push): Promise<Answer> {
    const { clock, targetOf, until } = this.#parts;
    const deadlineAt = clock.now() + Math.min(EXCHANGE_BUDGET_MS, push.ttl * 1_000);
    const { promise, resolve: reply } = Promise.withResolvers<Answer>();
    const expire = () => this.#dismiss(candidate, timeIsUp(candidate));
    const candidate: Candidate = {
      push,
      target: targetOf(push),
      deadlineAt,
      reply,
      dismissal: new AbortController(),
      cancelDeadline: clock.callAt(Math.min(deadlineAt, until), expire),
      unknown: 0,
      failures: 0,
    };
    this.#serve(candidate).catch((error: unknown) => {
      if (!candidate.dismissal.signal.aborted) throw error;
    });
    return await promise;
  }

  /** Waits for the next push whose token Vault accepts. Resolves with undefined once `until` has passed. */
  async nextAccepted(): Promise<AcceptedPush | undefined> {
    const accepted = await Promise.race([this.#next.promise, this.#timeout.promise]);
    this.#next = Promise.withResolvers();
    return accepted;
  }

  /** @throws the reason of its signal, if the candidate is dismissed meanwhile */
  async #serve(candidate: Candidate): Promise<void> {
    const { clock, random, until } = this.#parts;
    const { signal } = candidate.dismissal;
    if (this.#refusal !== undefined) return this.#dismiss(candidate, this.#refusal);
    const isLate = clock.now() >= Math.min(candidate.deadlineAt, until);
    if (isLate) return this.#dismiss(candidate, TOO_MANY_PUSHES);
    this.#admit(candidate);
    for (;;) {
      await new Promise<void>((resolve) => {
        candidate.takeSlot = resolve;
        this.#fillSlots();
      });
      signal.throwIfAborted();
      candidate.takeSlot = undefined;
      const outcome = await lookUp(this.#parts, candidate);
      signal.throwIfAborted();
      if (outcome.kind === 'accepted') return this.#accept(candidate);
      if (outcome.kind === 'refused') return this.#dismiss(candidate, outcome.answer);
      if (outcome.kind === 'failed') candidate.lastFailure = outcome.reason;
      const delay =
        outcome.kind === 'gone'
          ? ASK_AGAIN_AFTER_MS[candidate.unknown++]
          : backoffDelay(FAILED, ++candidate.failures, random());
      if (delay === undefined) return this.#dismiss(candidate, TOKEN_GONE);
      this.#freeSlot(candidate);
      await pause(clock, delay, signal);
    }
  }

  #admit(candidate: Candidate): void {
    this.#candidates.add(candidate);
    if (this.#candidates.size <= MOST_CANDIDATES) return;
    const [dropped] = this.#withoutSlot().sort((a, b) => triesOf(b) - triesOf(a));
    if (dropped !== undefined) this.#dismiss(dropped, TOO_MANY_PUSHES);
  }

  #accept(candidate: Candidate): void {
    this.#refusal = BUSY;
    this.#remove(candidate);
    for (const other of this.#candidates) this.#dismiss(other, BUSY);
    const { push, target, deadlineAt, reply } = candidate;
    const finish = (answer: Answer) => {
      this.#refusal = answer.result === 'exchanged' ? DONE : undefined;
      if (answer.result === 'exchanged') this.#cancelTimeout();
      else target.release();
      reply(answer);
    };
    this.#next.resolve({ push, target, deadlineAt, answerEarly: reply, finish });
  }

  #dismiss(candidate: Candidate, answer: Answer): void {
    candidate.dismissal.abort();
    candidate.target.release();
    candidate.reply(answer);
    this.#remove(candidate);
  }

  #remove(candidate: Candidate): void {
    candidate.cancelDeadline();
    this.#candidates.delete(candidate);
    this.#freeSlot(candidate);
  }

  #freeSlot(candidate: Candidate): void {
    this.#slots.delete(candidate);
    this.#fillSlots();
  }

  /** Gives slots to the waiting tokens with the fewest tries, so that new ones come before retries. */
  #fillSlots(): void {
    const { clock } = this.#parts;
    const queue = this.#withoutSlot()
      .filter(({ takeSlot }) => takeSlot !== undefined)
      .sort((a, b) => triesOf(a) - triesOf(b));
    for (const next of queue.splice(0, SLOTS - this.#slots.size)) {
      this.#slots.set(next, clock.now());
      next.takeSlot?.();
    }
    this.#cancelDisplacement?.();
    const [oldest] = this.#slots;
    if (oldest === undefined || queue.length === 0) return;
    const [holder, since] = oldest;
    const displace = () => this.#dismiss(holder, TOO_MANY_PUSHES);
    if (clock.now() >= since + DISPLACE_AFTER_MS) return displace();
    this.#cancelDisplacement = clock.callAt(since + DISPLACE_AFTER_MS, displace);
  }

  #withoutSlot(): Candidate[] {
    return [...this.#candidates].filter((one) => !this.#slots.has(one));
  }
}

function triesOf({ unknown, failures }: Candidate): number {
  return unknown + failures;
}

function timeIsUp({ takeSlot, unknown, lastFailure }: Candidate): Answer {
  if (lastFailure !== undefined) return refusal('vault-unreachable', lastFailure);
  if (unknown > 0) return TOKEN_GONE;
  if (takeSlot !== undefined) return TOO_MANY_PUSHES;
  return refusal('vault-unreachable', 'timed out waiting for an answer');
}

async function lookUp(parts: PushSelectorParts, candidate: Candidate): Promise<LookUpOutcome> {
  const { clock, log } = parts;
  const { signal } = candidate.dismissal;
  const deadlineMs = Math.max(0, Math.min(LOOK_UP_MS, candidate.deadlineAt - clock.now()));
  try {
    const outcome = await parts.lookUp(candidate, { deadlineMs, signal });
    if (outcome.kind === 'failed' && !signal.aborted)
      log.debug({ reason: outcome.reason }, 'could not look up a token');
    return outcome;
  } catch (error) {
    if (!signal.aborted) log.error({ reason: messageOf(error) }, 'a lookup failed unexpectedly');
    return { kind: 'failed', reason: 'the lookup failed unexpectedly' };
  }
}
