import { backoffDelay } from '../base/backoff.ts';
import { pause } from '../base/clock.ts';
import { messageOf } from '../base/errors.ts';
import { sanitize } from '../base/sanitize.ts';
import type { PodSecretsParts, TokenState } from '../init/pod-secrets.ts';
import { type NoticedProblem, OUTAGE_GRACE_MS } from '../init/problems.ts';
import { FULL_TTL_RATIO, isOutage, RECHECK_MS, refreshDelayMs } from '../init/renewal.ts';
import { isVaultError, vaultFailure } from '../vault/client/vault-error.ts';
import type { ProblemReason } from '../wire/secret-problem.ts';
import { type FailureReason, InitError } from '../wire/termination.ts';
import { comparableValues, type SecretAnswer } from './answer.ts';
import { createsSecret, dueInMs } from './due-time.ts';
import { isLeaseRevoked, isRevocable, renewLease } from './leases.ts';
import { EngineChangedError } from './read-errors.ts';
import type { SecretReader } from './reader.ts';
import { type RequestedSecret, requestKey } from './request.ts';

const RETRY = { baseMs: 1_000, capMs: 30_000 };
/** A standby that lags refuses a request for a moment, too. */
const REFUSAL_GRACE_MS = 5_000;

export interface RefresherParts extends PodSecretsParts {
  readonly reader: SecretReader;
  readonly renewal: TokenState;
  /** The answers whose leases someone has revoked. */
  readonly revoked: WeakSet<SecretAnswer>;
  /** The leases that end with the token of an earlier run, and that this run cannot renew. */
  readonly inherited: WeakSet<SecretAnswer>;
  /** Whether a file or variable holds this answer. One that did not fit is not worth renewing: the next one may. */
  readonly isInUse: (answer: SecretAnswer) => boolean;
  /** Called when the reader has another answer, or when the end of its answer has moved. */
  readonly onAnswer: (hasChanged: boolean) => void;
}

type Trouble = Omit<NoticedProblem, 'name'>;

/** Keeps the reader's answer to one request fresh, until its signal aborts. */
export class SecretRefresher {
  wanted: RequestedSecret;
  readonly #parts: RefresherParts;
  readonly #signal: AbortSignal;
  #failure: Trouble | undefined;
  #renewalDenied: Trouble | undefined;
  /** Whether Vault has served the secret to this run of the sidecar. */
  #hasWorked = false;

  constructor(parts: RefresherParts, wanted: RequestedSecret, signal: AbortSignal) {
    this.#parts = parts;
    this.wanted = wanted;
    this.#signal = signal;
  }

  /** The problems of a file or variable that is made from this secret. */
  problems(name: string): NoticedProblem[] {
    return [this.#failure, this.#renewalDenied].flatMap((one) => (one ? { ...one, name } : []));
  }

  /**
   * @param isRestored whether the answer is from an earlier run, so that anything can have happened to the secret since
   * @throws the signal's reason
   */
  async run(isRestored: boolean): Promise<never> {
    const { clock, reader, onAnswer } = this.#parts;
    const key = requestKey(this.wanted.request);
    let changedAt = clock.now();
    this.#hasWorked = !isRestored && reader.answers.has(key);
    for (let checkNow = isRestored; ; checkNow = false) {
      const held = reader.answers.get(key);
      await this.#waitUntilDue(held, changedAt, checkNow);
      const next = await this.#retry(() => this.#refresh(held));
      this.#signal.throwIfAborted();
      if (next !== held) changedAt = clock.now();
      reader.answers.set(key, next);
      onAnswer(next !== held);
    }
  }

  /** While it waits for the renewal of a lease, it asks every SECRETS_REFRESH whether the lease still exists. */
  async #waitUntilDue(
    held: SecretAnswer | undefined,
    changedAt: number,
    checkNow: boolean,
  ): Promise<void> {
    const { clock, reader, inherited } = this.#parts;
    const { request } = this.wanted;
    if (checkNow && (!createsSecret(request, held) || (held && inherited.has(held)))) return;
    const dueAt =
      clock.now() + dueInMs(this.#parts, request, held, refreshDelayMs(this.#parts), changedAt);
    let checkAt = clock.now() + (checkNow ? 0 : refreshDelayMs(this.#parts));
    while (held !== undefined && isRevocable(held) && checkAt < dueAt) {
      await pause(clock, checkAt - clock.now(), this.#signal);
      const time = clock.now();
      const isRevoked = await isLeaseRevoked(reader.access, held).catch(vaultFailure);
      if (isRevoked === true) return this.#noteGone(held);
      // A pod that is cut off from Vault would not notice a revocation.
      if (isRevoked !== false && isOutage(isRevoked)) this.#noteFailure('vault-unavailable', time);
      else this.#failure = undefined;
      checkAt =
        clock.now() + Math.min(refreshDelayMs(this.#parts), this.#failure ? RECHECK_MS : Infinity);
    }
    await pause(clock, dueAt - clock.now(), this.#signal);
  }

  /**
   * Renews a lease for as long as Vault grants its full TTL, and otherwise reads the secret again.
   * @returns `held` itself if no value has changed
   */
  async #refresh(held: SecretAnswer | undefined): Promise<SecretAnswer | undefined> {
    if (held !== undefined && (await this.#renewInFull(held))) return held;
    const next = await this.#parts.reader.read(this.wanted);
    if (
      held === undefined ||
      next === undefined ||
      comparableValues(next) !== comparableValues(held)
    )
      return next;
    held.endsAt = next.endsAt;
    return held;
  }

  async #renewInFull(held: SecretAnswer): Promise<boolean> {
    const { clock, log, reader, revoked, inherited, isInUse } = this.#parts;
    if (revoked.has(held) || inherited.has(held) || !isInUse(held)) return false;
    const result = await renewLease(reader.access, held);
    if (result.kind === 'gone') this.#noteGone(held);
    if (result.kind === 'denied') {
      const about = { ...this.#about(), reason: result.reason, rule: result.rule };
      const warning =
        'the token may not renew a lease, so its secret is replaced instead: add the rule to the policy';
      if (!this.#renewalDenied) log.warn(about, warning);
      this.#renewalDenied ??= { reason: 'renewal-denied', since: clock.now() + REFUSAL_GRACE_MS };
    }
    if (result.kind !== 'renewed') return false;
    this.#renewalDenied = undefined;
    held.endsAt = clock.now() + result.ttlMs;
    return result.ttlMs >= held.lifetime.ms * FULL_TTL_RATIO;
  }

  /** Vault no longer knows a lease. Before its end, that means that someone has revoked it. */
  #noteGone(held: SecretAnswer): void {
    const { clock, log, revoked } = this.#parts;
    if (held.endsAt <= clock.now()) return;
    log.warn(this.#about(), 'a lease was revoked: getting a new secret');
    held.endsAt = clock.now();
    revoked.add(held);
  }

  /** Repeats an attempt until it succeeds, and logs each new reason for its failure. */
  async #retry<T>(attempt: () => Promise<T>): Promise<T> {
    const { clock, random, log, reader, renewal } = this.#parts;
    const time = clock.now();
    let reported = '';
    for (let failures = 1; ; failures += 1) {
      // Vault can take long to answer, or never do.
      this.#failure ??= { reason: 'vault-unavailable', since: time + OUTAGE_GRACE_MS, time };
      try {
        const result = await attempt();
        this.#failure = undefined;
        this.#hasWorked = true;
        return result;
      } catch (error) {
        this.#signal.throwIfAborted();
        if (isVaultError(error) && error.kind === 'denied') {
          await renewal.onDenial(() => this.#hasLostEngine());
          this.#signal.throwIfAborted();
        }
        const explained = isVaultError(error) ? reader.explain(error, this.wanted.request) : error;
        const reason = sanitize(messageOf(error), [reader.access.login.token]);
        const advice = explained === error ? {} : { advice: messageOf(explained) };
        if (reason !== reported) {
          log.warn(
            { ...this.#about(), reason, ...advice },
            'could not renew a secret: keeping its files',
          );
        }
        reported = reason;
        this.#noteFailure(problemReasonOf(explained), time);
      }
      await pause(clock, backoffDelay(RETRY, failures, random()), this.#signal);
    }
  }

  /** Never true before a success in this run, so that a denial which lasts restarts the sidecar only once. */
  async #hasLostEngine(): Promise<boolean> {
    const { clock, reader } = this.#parts;
    const { path } = this.wanted.request;
    if (!this.#hasWorked || !(await reader.isMountDenied(path))) return false;
    await pause(clock, REFUSAL_GRACE_MS);
    return await reader.isMountDenied(path);
  }

  #noteFailure(reason: ProblemReason, time: number): void {
    if (this.#failure?.reason === reason) return;
    const graceMs = reason === 'vault-unavailable' ? OUTAGE_GRACE_MS : REFUSAL_GRACE_MS;
    this.#failure = { reason, since: Math.max(time + graceMs, this.#parts.clock.now()), time };
  }

  #about(): { readonly path: string } {
    return { path: sanitize(this.wanted.request.path) };
  }
}

const PROBLEM_OF: Readonly<Partial<Record<FailureReason, ProblemReason>>> = {
  'secret-denied': 'denied',
  'secret-missing': 'missing',
  'secret-rejected': 'rejected',
  'vault-unavailable': 'vault-unavailable',
  'write-failed': 'write-failed',
};

/** What would end an init container is a problem for a running pod. */
export function problemReasonOf(error: unknown): ProblemReason {
  if (error instanceof EngineChangedError) return 'engine-changed';
  return (error instanceof InitError ? PROBLEM_OF[error.reason] : undefined) ?? 'unusable';
}
