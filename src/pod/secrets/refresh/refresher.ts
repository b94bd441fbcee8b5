import { backoffDelay } from '../../../shared/base/backoff.ts';
import { pause } from '../../../shared/base/clock.ts';
import { messageOf } from '../../../shared/base/errors.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import { isOutage } from '../../../shared/vault/client/outage.ts';
import {
  isVaultError,
  MAX_ENGINE_ERROR_LENGTH,
  vaultFailure,
} from '../../../shared/vault/client/vault-error.ts';
import type { ProblemReason } from '../../../shared/wire/problems/reported-by-pods.ts';
import { type FailureReason, InitError } from '../../../shared/wire/termination.ts';
import {
  graceMsOf,
  type LocalProblem,
  OUTAGE_GRACE_MS,
  REJECTION_GRACE_MS,
  type UnnamedProblem,
} from '../../base/problems.ts';
import type { PodSecretsDeps, TokenState } from '../../context/pod-secrets.ts';
import { FULL_TTL_RATIO, RECHECK_MS, refreshDelayMs } from '../../credential/renewal.ts';
import type { SecretPlan } from '../plan/plan.ts';
import { comparableValues, type SecretAnswer, wasRotated } from '../read/answer.ts';
import { EngineChangedError } from '../read/read-errors.ts';
import type { SecretReader } from '../read/reader.ts';
import { type RequestedSecret, requestKey } from '../read/request.ts';
import { isOverLimit, OverSizeLimitError } from '../write/size-limit.ts';
import { createsSecret, dueInMs, endNow, recordFailedRead } from './due-time.ts';
import { endLease, isLeaseRevoked, isRevocable, renewLease } from './leases.ts';
import type { PauseUntilRequest, RefreshRequests } from './refresh-requests.ts';
import { deletionCheckAt, deletionWarning, withoutPastDeletions } from './scheduled-deletion.ts';

export const RETRY_BACKOFF = { baseMs: 1_000, capMs: 30_000 };

export interface RefresherDeps extends PodSecretsDeps {
  readonly plan: SecretPlan;
  readonly reader: SecretReader;
  readonly requests: RefreshRequests;
  /** The state of the Vault token that reads the secret. */
  readonly tokenState: TokenState;
  /** The answers whose leases were revoked before they expired. */
  readonly revoked: WeakSet<SecretAnswer>;
  /** The answers whose leases belong to an earlier token. They expire with that token and cannot be renewed. */
  readonly inherited: WeakSet<SecretAnswer>;
  /**
   * Whether a file or variable uses this answer. An answer that could not be rendered is replaced instead of renewed,
   * because the next one may be usable.
   */
  readonly isInUse: (answer: SecretAnswer) => boolean;
  /** Called after each refresh, and when a secret's end has moved. `hasChanged` is false if at most the expiry time has changed. */
  readonly onAnswer: (hasChanged: boolean) => void;
}

/** Keeps one secret fresh by renewing its lease or reading it again, until the signal aborts. */
export class SecretRefresher {
  requested: RequestedSecret;
  readonly #deps: RefresherDeps;
  readonly #signal: AbortSignal;
  readonly #pauseUntilRequest: PauseUntilRequest;
  #failure: UnnamedProblem | undefined;
  #renewalDenied: UnnamedProblem | undefined;
  /** Whether Vault has served this secret to this refresher. An answer restored from saved state does not count. */
  #hasSucceeded = false;

  constructor(deps: RefresherDeps, requested: RequestedSecret, signal: AbortSignal) {
    this.#deps = deps;
    this.requested = requested;
    this.#signal = signal;
    this.#pauseUntilRequest = deps.requests.pauseFor(signal);
  }

  /** Returns this secret's problems, attributed to the file or variable `name` that uses the secret. */
  problems(name: string): LocalProblem[] {
    const { clock, reader } = this.#deps;
    const answer = reader.answers.get(requestKey(this.requested.request));
    const problems = [this.#failure, this.#renewalDenied, deletionWarning(answer, clock)];
    const named = problems.flatMap((problem) => (problem ? { ...problem, name } : []));
    return withoutPastDeletions(named, clock.now());
  }

  /**
   * Runs the refresh loop.
   * @param fromSavedState whether the answer was saved earlier, in which case the secret may have changed or been
   *   revoked since, and is checked at once
   * @throws the abort reason if the signal is aborted
   */
  async run(fromSavedState: boolean): Promise<never> {
    const { clock, reader, onAnswer } = this.#deps;
    const key = requestKey(this.requested.request);
    let changedAt = clock.now();
    this.#hasSucceeded = !fromSavedState && reader.answers.has(key);
    for (let checkNow = fromSavedState; ; checkNow = false) {
      const current = reader.answers.get(key);
      await this.#waitUntilDue(current, changedAt, checkNow);
      const next = await this.#retry(() => this.#refresh(current));
      this.#signal.throwIfAborted();
      if (next !== current) changedAt = clock.now();
      reader.answers.set(key, next);
      onAnswer(next !== current);
    }
  }

  /**
   * Waits until the secret is due for a refresh. Meanwhile, it checks that the lease has not been revoked, at the
   * interval set by the variable SECRETS_REFRESH, and when `vault-refresh-at` changes.
   */
  async #waitUntilDue(
    current: SecretAnswer | undefined,
    changedAt: number,
    checkNow: boolean,
  ): Promise<void> {
    const { clock, reader, inherited, tokenState } = this.#deps;
    const { request } = this.requested;
    // A restored secret is read again at once if the read creates no new credential, or if its lease belongs to an
    // earlier token.
    if (checkNow && (!createsSecret(request, current) || (current && inherited.has(current))))
      return;
    const dueAt =
      clock.now() + dueInMs(this.#deps, request, current, this.#intervalMs(current), changedAt);
    if (current === undefined || !isRevocable(current))
      return await this.#pauseBeforeRead(
        Math.min(dueAt, deletionCheckAt(current, clock)) - clock.now(),
      );
    let checkAt = clock.now() + (checkNow ? 0 : refreshDelayMs(this.#deps));
    for (;;) {
      await this.#pauseUntilRequest(Math.min(checkAt, dueAt) - clock.now());
      const time = clock.now();
      if (time >= dueAt) return;
      // The token has regular checks of its own, so only a requested check needs to include it.
      const onDenial = time < checkAt ? () => tokenState.onDenial(async () => false) : undefined;
      const listener = { onDenial, onAccepted: () => tokenState.onAccepted() };
      const isRevoked = await isLeaseRevoked(reader.access, current, listener).catch(vaultFailure);
      if (isRevoked === true) return this.#handleMissingLease(current);
      // An outage is reported even before a renewal is due, because the sidecar would not notice a revocation.
      if (isRevoked !== false && isOutage(isRevoked))
        this.#recordFailure('vault-unavailable', time);
      else this.#failure = undefined;
      checkAt =
        clock.now() + Math.min(refreshDelayMs(this.#deps), this.#failure ? RECHECK_MS : Infinity);
    }
  }

  /** KV version 1 reports a secret's field `ttl` as its duration, and Vault Agent reads the secret again within that time. */
  #intervalMs(current: SecretAnswer | undefined): number {
    const { plan, settings, random } = this.#deps;
    const followsTtl = plan.agentRoot !== undefined && current?.lifetime.kind === 'lasting';
    const ttlMs = followsTtl ? Number(current.json['lease_duration']) * 1_000 : 0;
    const refreshMs = Math.min(settings.refreshMs, ttlMs > 0 ? ttlMs : Infinity);
    return refreshDelayMs({ settings: { refreshMs }, random });
  }

  /** The annotation `vault-refresh-at` ends this pause, unless the read would issue a lease or a certificate. */
  #pauseBeforeRead(ms: number): Promise<void> {
    return this.#createsSecret()
      ? pause(this.#deps.clock, ms, this.#signal)
      : this.#pauseUntilRequest(ms);
  }

  /**
   * Renews the lease as long as Vault grants its full TTL, and otherwise reads the secret again.
   * @returns the same `current` object if no value has changed
   */
  async #refresh(current: SecretAnswer | undefined): Promise<SecretAnswer | undefined> {
    if (current !== undefined && (await this.#renewForFullTtl(current))) return current;
    const { clock, reader, isInUse, onAnswer } = this.#deps;
    if (current !== undefined && !isInUse(current)) await endLease(reader.access, current);
    const next = await reader.read(this.requested).catch((error: unknown) => {
      if (current?.lifetime.kind === 'rotated' && !this.#signal.aborted) {
        recordFailedRead(current, error, clock.now());
        onAnswer(false);
      }
      throw error;
    });
    delete current?.isRotationSuspended;
    // The old password stays in the files if the new one is unusable.
    if (current && next && wasRotated(current, next)) endNow(current, clock.now());
    if (
      current === undefined ||
      next === undefined ||
      comparableValues(next) !== comparableValues(current)
    )
      return next;
    current.endsAt = next.endsAt;
    return current;
  }

  async #renewForFullTtl(current: SecretAnswer): Promise<boolean> {
    const { clock, log, reader, revoked, inherited, isInUse } = this.#deps;
    if (revoked.has(current) || inherited.has(current) || !isInUse(current)) return false;
    const result = await renewLease(reader.access, current);
    if (result.kind === 'gone') this.#handleMissingLease(current);
    if (result.kind === 'not-renewable' && result.reason !== undefined) {
      const logFields = { ...this.#logFields(), reason: result.reason };
      log.warn(logFields, 'Vault could not renew a lease, so its secret is replaced instead');
    }
    if (result.kind === 'denied') {
      const logFields = { ...this.#logFields(), reason: result.reason, rule: result.rule };
      const warning =
        "the token doesn't have permission to renew a lease, so its secret is replaced instead: add the rule to its Vault policy";
      if (!this.#renewalDenied) log.warn(logFields, warning);
      this.#renewalDenied ??= {
        reason: 'renewal-denied',
        reportFrom: clock.now() + REJECTION_GRACE_MS,
      };
    }
    if (result.kind !== 'renewed') return false;
    this.#deps.tokenState.onAccepted();
    this.#renewalDenied = undefined;
    current.endsAt = clock.now() + result.ttlMs;
    return result.ttlMs >= current.lifetime.ms * FULL_TTL_RATIO;
  }

  /** Handles a lease that Vault no longer knows. If the lease has not expired yet, it must have been revoked. */
  #handleMissingLease(current: SecretAnswer): void {
    const { clock, log, revoked, onAnswer } = this.#deps;
    this.#signal.throwIfAborted();
    if (current.endsAt <= clock.now()) return;
    log.warn(this.#logFields(), 'a lease was revoked: getting a new secret');
    endNow(current, clock.now());
    revoked.add(current);
    onAnswer(false);
  }

  /** Repeats an attempt until it succeeds, and logs each new reason for its failure. */
  async #retry<T>(attempt: () => Promise<T>): Promise<T> {
    const { clock, random, log, reader, tokenState } = this.#deps;
    const time = clock.now();
    let lastLoggedReason = '';
    for (let failures = 1; ; failures += 1) {
      // Record the failure in advance, because Vault may answer late or never. It counts only after the grace period.
      this.#failure ??= { reason: 'vault-unavailable', reportFrom: time + OUTAGE_GRACE_MS, time };
      try {
        const result = await attempt();
        this.#failure = undefined;
        this.#hasSucceeded = true;
        return result;
      } catch (error) {
        this.#signal.throwIfAborted();
        if (isVaultError(error) && error.kind === 'denied') {
          await tokenState.onDenial(() => this.#hasLostMountAccess());
          this.#signal.throwIfAborted();
        }
        const explained = isVaultError(error)
          ? reader.explain(error, this.requested.request)
          : error;
        const reason = sanitize(
          messageOf(error),
          [reader.access.login.token],
          MAX_ENGINE_ERROR_LENGTH,
        );
        const advice = explained === error ? {} : { advice: messageOf(explained) };
        if (reason !== lastLoggedReason) {
          log.warn(
            { ...this.#logFields(), reason, ...advice },
            'could not renew a secret: keeping its files',
          );
        }
        lastLoggedReason = reason;
        const hasEngineFailed =
          isEngineFailure(explained) && this.#createsSecret() && (await this.#isVaultServing());
        this.#recordFailure(
          hasEngineFailed ? 'engine-unavailable' : problemReasonOf(explained),
          time,
        );
      }
      await this.#pauseBeforeRead(backoffDelay(RETRY_BACKOFF, failures, random()));
    }
  }

  /**
   * Whether the token has lost all access to the secret's mount, in which case a new token may help. This is false
   * until the secret has been read once, so that a permanent denial does not restart the sidecar over and over.
   */
  async #hasLostMountAccess(): Promise<boolean> {
    const { clock, reader } = this.#deps;
    const { path } = this.requested.request;
    if (!this.#hasSucceeded || !(await reader.mounts.isDenied(path))) return false;
    await pause(clock, REJECTION_GRACE_MS);
    return await reader.mounts.isDenied(path);
  }

  /** Vault answers 500 both for an engine that has failed, and for any request while its audit disk is full. */
  async #isVaultServing(): Promise<boolean> {
    const { path } = this.requested.request;
    return !isVaultError(await this.#deps.reader.mounts.lookUp(path).catch(vaultFailure));
  }

  #recordFailure(reason: ProblemReason, time: number): void {
    if (this.#failure?.reason === reason) return;
    const reportFrom = Math.max(time + graceMsOf(reason), this.#deps.clock.now());
    this.#failure = { reason, reportFrom, time };
  }

  #createsSecret(): boolean {
    const { request } = this.requested;
    return createsSecret(request, this.#deps.reader.answers.get(requestKey(request)));
  }

  #logFields(): { readonly path: string } {
    return { path: sanitize(this.requested.request.path) };
  }
}

const PROBLEM_BY_FAILURE_REASON: Readonly<Partial<Record<FailureReason, ProblemReason>>> = {
  'secret-denied': 'denied',
  'secret-missing': 'missing',
  'secret-rejected': 'rejected',
  'vault-unavailable': 'vault-unavailable',
  'write-failed': 'write-failed',
};

/** Maps an error that would make an init container exit to the problem that a sidecar reports instead. */
export function problemReasonOf(error: unknown): ProblemReason {
  if (error instanceof EngineChangedError) return 'engine-changed';
  if (error instanceof OverSizeLimitError) return 'too-large';
  if (!(error instanceof InitError)) return 'unusable';
  return isOverLimit(error)
    ? 'over-limit'
    : (PROBLEM_BY_FAILURE_REASON[error.reason] ?? 'unusable');
}

function isEngineFailure(error: unknown): boolean {
  const kind = error instanceof InitError && error.diagnosis.mistakes?.[0]?.kind;
  return kind === 'engine-error' || kind === 'engine-timeout';
}
