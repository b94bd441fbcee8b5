import { backoffDelay } from '../base/backoff.ts';
import { pause } from '../base/clock.ts';
import { formatDuration } from '../base/duration.ts';
import type { Secret } from '../base/secret.ts';
import type { CallOptions, VaultClient } from '../vault/client/vault-client.ts';
import {
  FinalVaultError,
  RetryableVaultError,
  type VaultError,
  vaultFailure,
} from '../vault/client/vault-error.ts';
import { type ClientToken, lookupSelf, renewSelf } from '../vault/token.ts';
import { expiresSoon } from '../wire/expiry.ts';
import { type NoticedProblem, OUTAGE_GRACE_MS } from './problems.ts';
import type { RetryParts } from './retry.ts';
import type { Settings } from './settings.ts';

interface RenewalParts extends RetryParts {
  readonly vault: VaultClient;
  readonly token: ClientToken;
  /** On the clock. */
  readonly loggedInAt: number;
  readonly settings: Pick<Settings, 'refreshMs'>;
  /** @param hasChanged whether the token has another TTL than before, or is no longer renewable */
  readonly onRenewal: (token: ClientToken, hasChanged: boolean) => void;
  readonly signal: AbortSignal;
}

/** A renewal that gives less than this part of the TTL means that the max TTL is near. */
export const FULL_TTL_RATIO = 0.9;

/** After a check for a revocation that Vault has not answered. */
export const RECHECK_MS = 10_000;

/** Not the answer of a proxy that lets only some paths through. */
export function isOutage({ kind }: VaultError): boolean {
  return kind === 'unreachable' || kind === 'unavailable';
}

/** Keeps an app's token valid for as long as Vault allows. */
export class Renewal {
  /** When the token and its leases expire, on the clock. */
  endsAt: number;
  /** Resolves when only a new login can help: the token is revoked, or close to its max TTL. */
  readonly spent: Promise<void>;
  /** True from the moment that `spent` is certain to resolve. */
  isSpent = false;
  readonly #parts: RenewalParts;
  readonly #lost = Promise.withResolvers<void>();
  #renewedAt: number;
  /** Set while a renewal is under way. */
  #renewingSince: number | undefined;
  /** Set while Vault does not answer the checks for a revocation. */
  #unansweredSince: number | undefined;
  #rechecking: Promise<void> | undefined;

  constructor(parts: RenewalParts) {
    this.#parts = parts;
    this.#renewedAt = parts.loggedInAt;
    this.endsAt = parts.loggedInAt + parts.token.leaseDurationSeconds * 1_000;
    this.spent = Promise.race([this.#renewUntilSpent(), this.#lost.promise]);
    this.#watchForRevocation().catch(this.#lost.reject);
  }

  /** The token's time left, if its renewal is overdue. */
  expiringInMs(): number | undefined {
    const leftMs = this.endsAt - this.#parts.clock.now();
    return expiresSoon(leftMs, this.endsAt - this.#renewedAt) ? leftMs : undefined;
  }

  /**
   * The problems of a file that holds the token. An expired token leaves the pod ready: it expires only while Vault is
   * away, and then no other token would be of more use to the app.
   */
  problems(name: string): NoticedProblem[] {
    const time = this.#unansweredSince ?? this.#renewingSince;
    const expired = { reason: 'expired', name, since: this.endsAt } as const;
    if (time === undefined) return [expired];
    return [expired, { reason: 'vault-unavailable', name, since: time + OUTAGE_GRACE_MS, time }];
  }

  /** Finds out whether the token is revoked, after Vault has refused a request. */
  recheck(): Promise<void> {
    this.#rechecking ??= this.#check()
      .catch(this.#lost.reject)
      .finally(() => {
        this.#rechecking = undefined;
      });
    return this.#rechecking;
  }

  async #renewUntilSpent(): Promise<void> {
    const { vault, clock, log, onRenewal, signal } = this.#parts;
    let { token } = this.#parts;
    let isNearMaxTtl = false;
    for (;;) {
      const before = token.leaseDurationSeconds;
      await pause(clock, this.endsAt - (before * 1_000) / 2 - clock.now(), signal);
      if (isNearMaxTtl || !token.renewable) break;
      this.#renewingSince = clock.now();
      const renewed = await this.#ask((options) => renewSelf(vault, token.token, options));
      this.#renewingSince = undefined;
      this.#unansweredSince = undefined;
      if (renewed instanceof FinalVaultError) {
        log.warn({ reason: renewed.detail }, 'could not renew the token');
        break;
      }
      const { ttlSeconds, renewable } = renewed;
      this.#renewedAt = clock.now();
      this.endsAt = this.#renewedAt + ttlSeconds * 1_000;
      isNearMaxTtl = ttlSeconds === 0 || ttlSeconds < before * FULL_TTL_RATIO;
      const ttl = formatDuration(ttlSeconds * 1_000);
      if (isNearMaxTtl) log.info({ ttl }, 'renewed the token, which is close to its max TTL');
      else log.debug({ ttl }, 'renewed the token');
      token = { ...token, leaseDurationSeconds: ttlSeconds, renewable };
      onRenewal(token, ttlSeconds !== before || !renewable);
    }
    // Until Vault answers, a restart would only take the pod out of service.
    await this.#check();
    this.isSpent = true;
  }

  /** A batch token cannot be revoked, and a limited token needs its uses for the secrets. */
  async #watchForRevocation(): Promise<void> {
    const { vault, token, clock, log, signal } = this.#parts;
    if (tokenRestriction(token) !== undefined) return;
    const check = (options: CallOptions) => refusalOfToken(vault, token.token, options);
    if (token.lacksDefaultPolicy && (await this.#ask(check))) {
      const advice = 'give its role the default policy';
      return log.warn(
        {},
        `the token may neither look itself up nor renew itself, so a revocation is noticed late: ${advice}`,
      );
    }
    for (let askedAt = clock.now(); ; ) {
      const waitMs = Math.min(
        refreshDelayMs(this.#parts),
        this.#unansweredSince === undefined ? Infinity : RECHECK_MS,
      );
      await pause(clock, askedAt + waitMs - clock.now(), signal);
      // A renewal tells as much as a check.
      const wasRenewed = this.#renewedAt > askedAt;
      askedAt = wasRenewed ? this.#renewedAt : clock.now();
      if (wasRenewed) continue;
      const refusal = await check({ signal }).catch(vaultFailure);
      if (refusal instanceof FinalVaultError) return this.#lose(refusal);
      this.#unansweredSince =
        refusal && isOutage(refusal) ? (this.#unansweredSince ?? askedAt) : undefined;
    }
  }

  async #check(): Promise<void> {
    const { vault, token } = this.#parts;
    const refusal = await this.#ask((options) => refusalOfToken(vault, token.token, options));
    if (refusal !== undefined) this.#lose(refusal);
  }

  #lose({ detail }: FinalVaultError): void {
    const { token, clock, log } = this.#parts;
    const revoked = 'it was revoked, or may neither renew nor look itself up';
    const why =
      clock.now() >= this.endsAt ? 'it has expired' : (tokenRestriction(token) ?? revoked);
    log.error({ reason: detail }, `Vault no longer accepts the token: ${why}`);
    this.endsAt = Math.min(this.endsAt, clock.now());
    this.isSpent = true;
    this.#lost.resolve();
  }

  /** Repeats a request until Vault grants or refuses it. The waits scale with the TTL, which can be seconds or days. */
  async #ask<T>(send: (options: CallOptions) => Promise<T>): Promise<T | FinalVaultError> {
    const { token, clock, random, log, signal } = this.#parts;
    const ttlMs = Math.max(5_000, token.leaseDurationSeconds * 1_000);
    const backoff = { baseMs: 500, capMs: Math.min(30_000, ttlMs / 10) };
    let hasExpired = false;
    for (let failures = 1; ; failures += 1) {
      try {
        return await send({ signal, deadlineMs: Math.min(10_000, ttlMs / 4) });
      } catch (error) {
        if (error instanceof FinalVaultError) return error;
        if (!(error instanceof RetryableVaultError)) throw error;
        const [reason, leftMs] = [error.detail, this.endsAt - clock.now()];
        if (leftMs > 0) {
          log.warn({ reason, left: formatDuration(leftMs) }, 'could not renew the token');
        } else if (!hasExpired) log.error({ reason }, 'the token has expired');
        hasExpired = leftMs <= 0;
      }
      // The last tries before the token's end come more often.
      const lastChanceMs = hasExpired ? Infinity : Math.max(500, (this.endsAt - clock.now()) / 2);
      await pause(clock, Math.min(lastChanceMs, backoffDelay(backoff, failures, random())), signal);
    }
  }
}

/**
 * Vault's refusal of a token that is revoked or has expired; undefined for a valid token.
 * @throws RetryableVaultError
 */
export async function refusalOfToken(
  vault: VaultClient,
  token: Secret,
  options: CallOptions,
): Promise<FinalVaultError | undefined> {
  const refusalOf = (request: Promise<unknown>) =>
    request.then(
      () => undefined,
      (error: unknown) => {
        if (!(error instanceof FinalVaultError)) throw error;
        return error.kind === 'denied' ? error : undefined;
      },
    );
  // Without the default policy, a valid token may be allowed only one of the two.
  return (
    (await refusalOf(lookupSelf(vault, token, options))) &&
    refusalOf(renewSelf(vault, token, options))
  );
}

/** Up to SECRETS_REFRESH, and never more: pods that started together should not ask together. */
export function refreshDelayMs({
  settings,
  random,
}: Pick<RenewalParts, 'settings' | 'random'>): number {
  return settings.refreshMs * (0.8 + random() * 0.2);
}

/** The setting of the role that cuts its tokens short, and how to change it; undefined if there is none. */
export function tokenRestriction({ uses, accessor }: ClientToken): string | undefined {
  if (uses > 0) {
    return `the role has token_num_uses=${uses}, and each secret and renewal takes one use: set token_num_uses=0`;
  }
  return accessor === ''
    ? 'the role issues batch tokens, which cannot be renewed or revoked, or create tokens: set token_type=service'
    : undefined;
}
