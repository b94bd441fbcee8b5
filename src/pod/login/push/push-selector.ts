/**
 * A push is a request from the controller that carries a Vault wrapping token. Anyone who can reach the pod can send
 * one, so each token is first looked up in Vault, which does not use it up. Only then is a token exchanged for the
 * pod's credential.
 */

import { type Backoff, backoffDelay } from '../../../shared/base/backoff.ts';
import { type Cancel, pause, type Timing } from '../../../shared/base/clock.ts';
import { messageOf } from '../../../shared/base/errors.ts';
import type { Logger } from '../../../shared/base/logger.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import type { Secret } from '../../../shared/base/secret.ts';
import { diagnoseRequest } from '../../../shared/vault/client/outage.ts';
import {
  type CallOptions,
  DEFAULT_DEADLINE_MS,
} from '../../../shared/vault/client/vault-client.ts';
import { isVaultError } from '../../../shared/vault/client/vault-error.ts';
import type { Push } from '../../../shared/wire/push.ts';
import {
  type Answer,
  EXCHANGE_BUDGET_MS,
  MAX_EXCHANGE_MS,
  type Result,
} from '../../../shared/wire/push-answer.ts';
import type { Target } from './target.ts';

/**
 * This is far more than the number of controllers. It must stay below the server's connection limit, so that the server
 * has idle connections to close instead of those of waiting pushes.
 */
const MAX_CANDIDATES = 50;
/** A lookup needs one of these slots to start, which limits the load that forged pushes can put on Vault. */
const LOOKUP_SLOTS = 4;
/**
 * A lookup that has run for longer than this loses its slot to a waiting push. Otherwise, forged pushes that name an
 * unresponsive Vault could block all slots. The lookup continues, because it may be that of the real push to a slow Vault.
 */
const EVICT_AFTER_MS = 250;
/** A Vault standby may not know a new token yet, so an unknown token is looked up again after each of these delays. */
const UNKNOWN_TOKEN_DELAYS_MS: readonly number[] = [100, 300, 600];
/** The backoff between lookups that Vault did not answer. */
const LOOKUP_BACKOFF: Backoff = { baseMs: 200, capMs: 2_000 };

const BUSY = refusal('busy', 'another push is being exchanged');
export const DONE = refusal('done', 'the credential is written');
const TOO_MANY_PUSHES = refusal('busy', 'too many pushes at once');
export const TOKEN_GONE = refusal(
  'token-gone',
  'Vault does not know the wrapping token: it was already used, has expired, or came from another Vault',
);

/** Builds the answer to a push whose wrapping token was not used. */
export function refusal(result: Result, reason: string): Answer {
  return { result, reason, tokenUsed: false };
}

/** The fields of an answer that say why a request to Vault has failed. */
type FailedRequest = Pick<Answer, 'reason' | 'diagnosis'>;

/** @param secrets those of earlier requests, which Vault may echo in its errors */
export function failedRequest(error: Error, secrets: readonly Secret[] = []): FailedRequest {
  const reason = sanitize(error.message, secrets);
  if (!isVaultError(error)) return { reason };
  const diagnosis = diagnoseRequest(error);
  if (diagnosis.text === error.detail && !diagnosis.cause) return { reason };
  return { reason, diagnosis: { ...diagnosis, text: sanitize(diagnosis.text, secrets) } };
}

/** A push that has not been answered yet, and the Vault at which to exchange it. */
export interface PendingPush {
  readonly push: Push;
  readonly target: Target;
  /** The push is answered by this time on the monotonic clock, unless its exchange is making progress. */
  readonly deadlineAt: number;
  /** The exchange ends by this time in any case. */
  readonly extendsTo: number;
}

/** The result of looking up a pushed token. */
export type LookUpOutcome =
  | { readonly kind: 'accepted' }
  | { readonly kind: 'refused'; readonly answer: Answer }
  /** Vault does not know the token. */
  | { readonly kind: 'gone' }
  /** Vault did not answer. */
  | ({ readonly kind: 'failed' } & FailedRequest);

export interface PushSelectorDeps extends Timing {
  /** The time on the monotonic clock at which TIMEOUT expires. No exchange begins after it. */
  readonly timeoutAt: number;
  readonly log: Logger;
  /** Returns the Vault to use for a push, or throws BadPushError if the push names no usable Vault. */
  readonly resolveTarget: (push: Push) => Target;
  lookUp(pending: PendingPush, options: CallOptions): Promise<LookUpOutcome>;
}

/** The one push that is being exchanged. Until it is answered, all others are answered with `busy`. */
export interface AcceptedPush extends PendingPush {
  /**
   * Answers the push now, while the exchange continues. Later pushes get the same answer once Vault has accepted their
   * token, so that a new leader learns why the pod waits, and a stranger does not.
   */
  answerEarly(answer: Answer): void;
  /** Answers the push. Unless the answer is `exchanged`, its target is released, and another push can be accepted. */
  finish(answer: Answer): void;
}

/** A push whose token has not been accepted yet. */
interface Candidate extends PendingPush {
  readonly reply: (answer: Answer) => void;
  readonly abortController: AbortController;
  readonly cancelDeadline: Cancel;
  /** This is set while the candidate waits for a slot. Calling it starts the lookup. */
  takeSlot?: (() => void) | undefined;
  /** The number of lookups in which Vault did not know the token. */
  misses: number;
  /** The number of lookups that Vault did not answer. */
  failures: number;
  lastFailure?: FailedRequest;
}

/**
 * Decides which push is exchanged. Several tokens are looked up in parallel, but only one accepted token is
 * exchanged at a time, and none after the first success.
 */
export class PushSelector {
  readonly #deps: PushSelectorDeps;
  /** The candidates, in the order of their arrival. */
  readonly #candidates = new Set<Candidate>();
  /** Maps each candidate that holds a slot to its lookup's start time, oldest first. */
  readonly #slots = new Map<Candidate, number>();
  #cancelEviction: Cancel | undefined;
  /** During an exchange and after a successful one, every new push gets this answer. */
  #refusal: Answer | undefined;
  /** After an early answer, this is the answer to every further push whose token Vault accepts. */
  #standingAnswer: Answer | undefined;
  #next = Promise.withResolvers<AcceptedPush>();
  readonly #timeout = Promise.withResolvers<undefined>();
  readonly #cancelTimeout: Cancel;

  constructor(deps: PushSelectorDeps) {
    const { clock, log, timeoutAt } = deps;
    this.#deps = deps;
    this.#cancelTimeout = clock.callAt(timeoutAt, () => {
      log.debug({}, 'TIMEOUT has passed: only an exchange that is under way may still finish');
      for (const candidate of this.#candidates) this.#reject(candidate, timeoutAnswer(candidate));
      this.#timeout.resolve(undefined);
    });
  }

  /**
   * Resolves with the answer to the push.
   * @throws BadPushError if the push names no usable Vault
   */
  async submit(push: Push): Promise<Answer> {
    const { clock, resolveTarget, timeoutAt } = this.#deps;
    const withinTtl = (ms: number) => clock.now() + Math.min(ms, push.ttl * 1_000);
    const deadlineAt = withinTtl(EXCHANGE_BUDGET_MS);
    const { promise, resolve: reply } = Promise.withResolvers<Answer>();
    const expire = () => this.#reject(candidate, timeoutAnswer(candidate));
    const candidate: Candidate = {
      push,
      target: resolveTarget(push),
      deadlineAt,
      extendsTo: withinTtl(MAX_EXCHANGE_MS),
      reply,
      abortController: new AbortController(),
      cancelDeadline: clock.callAt(Math.min(deadlineAt, timeoutAt), expire),
      misses: 0,
      failures: 0,
    };
    this.#evaluate(candidate).catch((error: unknown) => {
      if (!candidate.abortController.signal.aborted) throw error;
    });
    return await promise;
  }

  /** Waits for the next push whose token Vault accepts. Resolves with undefined once TIMEOUT has expired. */
  async nextAccepted(): Promise<AcceptedPush | undefined> {
    const accepted = await Promise.race([this.#next.promise, this.#timeout.promise]);
    this.#next = Promise.withResolvers();
    return accepted;
  }

  /**
   * Looks up the candidate's token, with retries, until the candidate is accepted or rejected.
   * @throws the abort reason if the candidate is rejected from elsewhere in the meantime
   */
  async #evaluate(candidate: Candidate): Promise<void> {
    const { clock, random, timeoutAt } = this.#deps;
    const { signal } = candidate.abortController;
    if (this.#refusal !== undefined) return this.#reject(candidate, this.#refusal);
    const isLate = clock.now() >= Math.min(candidate.deadlineAt, timeoutAt);
    if (isLate) return this.#reject(candidate, TOO_MANY_PUSHES);
    this.#add(candidate);
    for (;;) {
      await new Promise<void>((resolve) => {
        candidate.takeSlot = resolve;
        this.#fillSlots();
      });
      signal.throwIfAborted();
      candidate.takeSlot = undefined;
      const outcome = await tryLookUp(this.#deps, candidate);
      signal.throwIfAborted();
      if (outcome.kind === 'accepted') return this.#accept(candidate);
      if (outcome.kind === 'refused') return this.#reject(candidate, outcome.answer);
      // A lookup that the push's deadline has cut short can time out at a step that works.
      const wasCutShort = candidate.lastFailure && clock.now() >= candidate.deadlineAt;
      if (outcome.kind === 'failed' && !wasCutShort) candidate.lastFailure = outcome;
      const delay =
        outcome.kind === 'gone'
          ? UNKNOWN_TOKEN_DELAYS_MS[candidate.misses++]
          : backoffDelay(LOOKUP_BACKOFF, ++candidate.failures, random());
      if (delay === undefined) return this.#reject(candidate, TOKEN_GONE);
      this.#freeSlot(candidate);
      await pause(clock, delay, signal);
    }
  }

  /** Adds a candidate. Above the limit, it rejects the oldest of those without a slot that have had the most attempts. */
  #add(candidate: Candidate): void {
    this.#candidates.add(candidate);
    if (this.#candidates.size <= MAX_CANDIDATES) return;
    const [dropped] = this.#withoutSlot().sort((a, b) => attemptCount(b) - attemptCount(a));
    if (dropped !== undefined) this.#reject(dropped, TOO_MANY_PUSHES);
  }

  #accept(candidate: Candidate): void {
    if (this.#standingAnswer !== undefined) return this.#reject(candidate, this.#standingAnswer);
    this.#refusal = BUSY;
    this.#remove(candidate);
    for (const other of this.#candidates) this.#reject(other, BUSY);
    const { push, target, deadlineAt, extendsTo, reply } = candidate;
    const finish = (answer: Answer) => {
      this.#refusal = answer.result === 'exchanged' ? DONE : undefined;
      this.#standingAnswer = this.#refusal;
      if (answer.result === 'exchanged') this.#cancelTimeout();
      else target.release();
      reply(answer);
    };
    const answerEarly = (answer: Answer) => {
      this.#refusal = undefined;
      this.#standingAnswer = { ...answer, tokenUsed: false };
      reply(answer);
    };
    this.#next.resolve({ push, target, deadlineAt, extendsTo, answerEarly, finish });
  }

  #reject(candidate: Candidate, answer: Answer): void {
    candidate.abortController.abort();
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

  /**
   * Gives free slots to the waiting candidates with the fewest attempts, so that new pushes come before retries. If
   * candidates are still waiting after that, the oldest lookup loses its slot once it has run for too long.
   */
  #fillSlots(): void {
    const { clock } = this.#deps;
    const queue = this.#withoutSlot()
      .filter(({ takeSlot }) => takeSlot !== undefined)
      .sort((a, b) => attemptCount(a) - attemptCount(b));
    for (const next of queue.splice(0, LOOKUP_SLOTS - this.#slots.size)) {
      this.#slots.set(next, clock.now());
      next.takeSlot?.();
    }
    this.#cancelEviction?.();
    const [oldest] = this.#slots;
    if (oldest === undefined || queue.length === 0) return;
    const [holder, startedAt] = oldest;
    const evict = () => this.#freeSlot(holder);
    if (clock.now() >= startedAt + EVICT_AFTER_MS) return evict();
    this.#cancelEviction = clock.callAt(startedAt + EVICT_AFTER_MS, evict);
  }

  #withoutSlot(): Candidate[] {
    return [...this.#candidates].filter((candidate) => !this.#slots.has(candidate));
  }
}

function attemptCount({ misses, failures }: Candidate): number {
  return misses + failures;
}

/** Chooses the answer for a candidate whose deadline has passed, according to what it was waiting for. */
function timeoutAnswer({ takeSlot, misses, lastFailure }: Candidate): Answer {
  if (lastFailure !== undefined) {
    const { reason, diagnosis } = lastFailure;
    return { ...refusal('vault-unreachable', reason), ...(diagnosis && { diagnosis }) };
  }
  if (misses > 0) return TOKEN_GONE;
  if (takeSlot !== undefined) return TOO_MANY_PUSHES;
  return refusal('vault-unreachable', 'timed out waiting for an answer');
}

async function tryLookUp(deps: PushSelectorDeps, candidate: Candidate): Promise<LookUpOutcome> {
  const { clock, log } = deps;
  const { signal } = candidate.abortController;
  const deadlineMs = Math.max(0, Math.min(DEFAULT_DEADLINE_MS, candidate.deadlineAt - clock.now()));
  try {
    const outcome = await deps.lookUp(candidate, { deadlineMs, signal });
    if (outcome.kind === 'failed' && !signal.aborted) {
      log.debug({ reason: outcome.reason }, 'could not look up a token');
    }
    return outcome;
  } catch (error) {
    if (!signal.aborted) log.error({ reason: messageOf(error) }, 'a lookup failed unexpectedly');
    return { kind: 'failed', reason: 'the lookup failed unexpectedly' };
  }
}
