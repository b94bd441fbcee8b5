import { backoffDelay } from '../../shared/base/backoff.ts';
import { pause } from '../../shared/base/clock.ts';
import { formatDuration } from '../../shared/base/duration.ts';
import type { Secret } from '../../shared/base/secret.ts';
import { isOutage } from '../../shared/vault/client/outage.ts';
import type { CallOptions, VaultClient } from '../../shared/vault/client/vault-client.ts';
import {
  FinalVaultError,
  RetryableVaultError,
  vaultFailure,
} from '../../shared/vault/client/vault-error.ts';
import { type ClientToken, lookupSelf, renewSelf } from '../../shared/vault/token.ts';
import { expiresSoon } from '../../shared/wire/life.ts';
import { type LocalProblem, OUTAGE_GRACE_MS } from '../base/problems.ts';
import type { RetryDeps } from '../base/retry.ts';
import type { Settings } from '../settings/settings.ts';

interface RenewalDeps extends RetryDeps {
  readonly vault: VaultClient;
  readonly token: ClientToken;
  /** The time on the monotonic clock from which the token's TTL counts. */
  readonly loggedInAt: number;
  readonly settings: Pick<Settings, 'refreshMs'>;
  /**
   * This is called after each renewal. `hasChanged` is true if the TTL has changed or the token is no longer renewable.
   */
  readonly onRenewal: (token: ClientToken, hasChanged: boolean) => void;
  readonly signal: AbortSignal;
}

/** If a renewal grants less than this fraction of the previous TTL, the token or lease is close to its max TTL. */
export const FULL_TTL_RATIO = 0.9;

/** If Vault does not answer a revocation check, the check is repeated after this long. */
export const RECHECK_MS = 10_000;

/** Keeps an app's token valid for as long as Vault allows. */
export class Renewal {
  /** The time on the monotonic clock at which the token and its leases expire. */
  endsAt: number;
  /** Resolves when the token is spent: it is revoked or cannot be renewed any further, so only a new login can help. */
  readonly spent: Promise<void>;
  /** This becomes true as soon as `spent` is certain to resolve, so that callers can check it synchronously. */
  isSpent = false;
  readonly #deps: RenewalDeps;
  readonly #invalidated = Promise.withResolvers<void>();
  /** Resolves when Vault has refused the token. A token that is spent may still work for half of its TTL. */
  readonly invalidated = this.#invalidated.promise;
  #renewedAt: number;
  /** When a request other than a revocation check last showed that the token is valid. */
  #acceptedAt = -Infinity;
  /** When the current renewal began, or undefined if none is in progress. */
  #renewingSince: number | undefined;
  /** Since when Vault has not answered the revocation checks, or undefined if it answers. */
  #unansweredSince: number | undefined;
  #pendingRecheck: Promise<void> | undefined;

  constructor(deps: RenewalDeps) {
    this.#deps = deps;
    this.#renewedAt = deps.loggedInAt;
    this.endsAt = deps.loggedInAt + deps.token.leaseDurationSeconds * 1_000;
    this.spent = Promise.race([this.#renewUntilSpent(), this.#invalidated.promise]);
    this.#watchForRevocation().catch(this.#invalidated.reject);
  }

  /** Returns the token's remaining TTL if its renewal is overdue, and otherwise undefined. */
  overdueExpiresInMs(): number | undefined {
    const leftMs = this.endsAt - this.#deps.clock.now();
    return expiresSoon(leftMs, this.endsAt - this.#renewedAt) ? leftMs : undefined;
  }

  /**
   * Returns the problems of the file `name`, which holds the token. Each problem only counts from its `reportFrom`
   * time, so `expired` is always listed. An expired token does not make the pod unready: it only expires while Vault is
   * unavailable, and then a new token would be of no use to the app either.
   */
  problems(name: string): LocalProblem[] {
    const time = this.#unansweredSince ?? this.#renewingSince;
    const expired = { reason: 'expired', name, reportFrom: this.endsAt } as const;
    if (time === undefined) return [expired];
    return [
      expired,
      { reason: 'vault-unavailable', name, reportFrom: time + OUTAGE_GRACE_MS, time },
    ];
  }

  /** Records that Vault has served a request that requires a valid token, which postpones the next revocation check. */
  accepted(): void {
    this.#acceptedAt = this.#deps.clock.now();
    this.#unansweredSince = undefined;
  }

  /** Checks whether the token is revoked, after Vault has denied a request. Concurrent calls share one check. */
  recheck(): Promise<void> {
    this.#pendingRecheck ??= this.#checkValidity()
      .catch(this.#invalidated.reject)
      .finally(() => {
        this.#pendingRecheck = undefined;
      });
    return this.#pendingRecheck;
  }

  async #renewUntilSpent(): Promise<void> {
    const { vault, clock, log, onRenewal, signal } = this.#deps;
    let { token } = this.#deps;
    let isNearMaxTtl = false;
    for (;;) {
      const previousTtlSeconds = token.leaseDurationSeconds;
      // The token is renewed when half of its TTL is left.
      await pause(clock, this.endsAt - (previousTtlSeconds * 1_000) / 2 - clock.now(), signal);
      if (isNearMaxTtl || !token.renewable) break;
      this.#renewingSince = clock.now();
      const renewed = await this.#retry((options) => renewSelf(vault, token.token, options));
      this.#renewingSince = undefined;
      this.#unansweredSince = undefined;
      if (renewed instanceof FinalVaultError) {
        log.warn({ reason: renewed.detail }, 'could not renew the token');
        break;
      }
      const { ttlSeconds, renewable } = renewed;
      this.accepted();
      this.#renewedAt = clock.now();
      this.endsAt = this.#renewedAt + ttlSeconds * 1_000;
      isNearMaxTtl = ttlSeconds === 0 || ttlSeconds < previousTtlSeconds * FULL_TTL_RATIO;
      const ttl = formatDuration(ttlSeconds * 1_000);
      if (isNearMaxTtl) log.info({ ttl }, 'renewed the token, which is close to its max TTL');
      else log.debug({ ttl }, 'renewed the token');
      token = { ...token, leaseDurationSeconds: ttlSeconds, renewable };
      onRenewal(token, ttlSeconds !== previousTtlSeconds || !renewable);
    }
    // Report the token as spent only once Vault answers, because the sidecar may then exit to get a new one. During an
    // outage, that restart would get no new token, and would only make the pod unready.
    await this.#checkValidity();
    this.isSpent = true;
  }

  /**
   * Checks periodically that the token has not been revoked. Batch tokens are skipped because they cannot be revoked,
   * and tokens with a limited number of uses because each check would consume a use.
   */
  async #watchForRevocation(): Promise<void> {
    const { vault, token, settings, clock, log, signal } = this.#deps;
    if (tokenRestriction(token) !== undefined) return;
    const check = (options: CallOptions) => errorIfTokenInvalid(vault, token.token, options);
    if (token.lacksDefaultPolicy && (await this.#retry(check))) {
      const advice = 'give its role the default policy';
      return log.warn(
        {},
        `the token may neither look itself up nor renew itself, so a revocation is noticed late: ${advice}`,
      );
    }
    let checkedAt = clock.now();
    let wasAccepted = false;
    for (;;) {
      // Secrets are read again within the full interval, so after a read, the next read comes before this check.
      const waitMs = Math.min(
        wasAccepted ? settings.refreshMs : refreshDelayMs(this.#deps),
        this.#unansweredSince === undefined ? Infinity : RECHECK_MS,
      );
      await pause(clock, checkedAt + waitMs - clock.now(), signal);
      wasAccepted = this.#acceptedAt > checkedAt;
      checkedAt = wasAccepted ? this.#acceptedAt : clock.now();
      if (wasAccepted) continue;
      const error = await check({ signal }).catch(vaultFailure);
      if (error instanceof FinalVaultError) return this.#markInvalid(error);
      this.#unansweredSince =
        error && isOutage(error) ? (this.#unansweredSince ?? checkedAt) : undefined;
    }
  }

  async #checkValidity(): Promise<void> {
    const { vault, token } = this.#deps;
    const error = await this.#retry((options) => errorIfTokenInvalid(vault, token.token, options));
    if (error !== undefined) this.#markInvalid(error);
  }

  #markInvalid({ detail }: FinalVaultError): void {
    const { token, clock, log } = this.#deps;
    const revoked = 'it was revoked, or may neither renew nor look itself up';
    const cause =
      clock.now() >= this.endsAt ? 'it has expired' : (tokenRestriction(token) ?? revoked);
    log.error({ reason: detail }, `Vault no longer accepts the token: ${cause}`);
    this.endsAt = Math.min(this.endsAt, clock.now());
    this.isSpent = true;
    this.#invalidated.resolve();
  }

  /**
   * Retries a request until Vault grants or refuses it. The delays scale with the TTL, which can be seconds or days.
   */
  async #retry<T>(send: (options: CallOptions) => Promise<T>): Promise<T | FinalVaultError> {
    const { token, clock, random, log, signal } = this.#deps;
    const ttlMs = Math.max(5_000, token.leaseDurationSeconds * 1_000);
    const backoff = { baseMs: 500, capMs: Math.min(30_000, ttlMs / 10) };
    let hasExpired = false;
    for (let failures = 1; ; failures += 1) {
      try {
        return await send({ signal, deadlineMs: Math.min(10_000, ttlMs / 4) });
      } catch (error) {
        if (error instanceof FinalVaultError) return error;
        if (!(error instanceof RetryableVaultError)) throw error;
        const reason = error.detail;
        const leftMs = this.endsAt - clock.now();
        if (leftMs > 0) {
          log.warn({ reason, left: formatDuration(leftMs) }, 'could not renew the token');
        } else if (!hasExpired) {
          log.error({ reason }, 'the token has expired');
        }
        hasExpired = leftMs <= 0;
      }
      // Retry more often as the token's expiry approaches.
      const maxDelayMs = hasExpired ? Infinity : Math.max(500, (this.endsAt - clock.now()) / 2);
      await pause(clock, Math.min(maxDelayMs, backoffDelay(backoff, failures, random())), signal);
    }
  }
}

/**
 * Resolves with Vault's error if the token is revoked or expired, and with undefined if the token is valid.
 * @throws RetryableVaultError
 */
export async function errorIfTokenInvalid(
  vault: VaultClient,
  token: Secret,
  options: CallOptions,
): Promise<FinalVaultError | undefined> {
  // Without the default policy, a valid token may be allowed only one of lookup-self and renew-self, so both are tried.
  const lookupDenial = await denialOf(lookupSelf(vault, token, options));
  return lookupDenial && denialOf(renewSelf(vault, token, options));
}

/** @throws RetryableVaultError, which says nothing about the token */
export function denialOf(request: Promise<unknown>): Promise<FinalVaultError | undefined> {
  return request.then(
    () => undefined,
    (error: unknown) => {
      if (!(error instanceof FinalVaultError)) throw error;
      return error.kind === 'denied' ? error : undefined;
    },
  );
}

/** Returns 80 to 100 % of SECRETS_REFRESH. The jitter keeps pods that started together from querying Vault together. */
export function refreshDelayMs({
  settings,
  random,
}: Pick<RenewalDeps, 'random'> & { readonly settings: { readonly refreshMs: number } }): number {
  return settings.refreshMs * (0.8 + random() * 0.2);
}

/** If the role issues batch tokens or tokens with limited uses, returns a message that names the setting to change. */
export function tokenRestriction({ uses, accessor }: ClientToken): string | undefined {
  if (uses > 0) {
    return `the role has token_num_uses=${uses}, and each secret and renewal takes one use: set token_num_uses=0`;
  }
  return accessor === ''
    ? 'the role issues batch tokens, which cannot be renewed or revoked, or create tokens: set token_type=service'
    : undefined;
}
