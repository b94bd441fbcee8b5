import { backoffDelay } from '../base/backoff.ts';
import { pause } from '../base/clock.ts';
import { formatDuration } from '../base/duration.ts';
import type { CallOptions, VaultClient } from '../vault/client/vault-client.ts';
import { FinalVaultError, RetryableVaultError } from '../vault/client/vault-error.ts';
import { type ClientToken, lookupSelf, renewSelf } from '../vault/token.ts';
import { expiresSoon } from '../wire/expiry.ts';
import type { RetryParts } from './retry.ts';

interface RenewalParts extends RetryParts {
  readonly vault: VaultClient;
  readonly token: ClientToken;
  /** On the clock. */
  readonly loggedInAt: number;
  /** Updates the app's file with the token's new TTL. */
  readonly write: (token: ClientToken) => void;
  readonly signal: AbortSignal;
}

/** A renewal that gives less than this part of the TTL means that the max TTL is near. */
export const FULL_TTL = 0.9;

/** Keeps an app's token valid for as long as Vault allows. */
export class Renewal {
  /** When the token and its leases expire, on the clock. */
  endsAt: number;
  /** Resolves when only a new push can help: the token is revoked, or close to its max TTL. */
  readonly spent: Promise<void>;
  readonly #parts: RenewalParts;
  readonly #lost = Promise.withResolvers<void>();
  #renewedAt: number;
  #isChecking = false;

  constructor(parts: RenewalParts) {
    this.#parts = parts;
    this.#renewedAt = parts.loggedInAt;
    this.endsAt = parts.loggedInAt + parts.token.leaseDurationSeconds * 1_000;
    this.spent = Promise.race([this.#renewUntilSpent(), this.#lost.promise]);
  }

  /** The token's time left, if its renewal is overdue. */
  expiringInMs(): number | undefined {
    const leftMs = this.endsAt - this.#parts.clock.now();
    return expiresSoon(leftMs, this.endsAt - this.#renewedAt) ? leftMs : undefined;
  }

  /** Finds out whether the token is revoked, after Vault has refused a request. */
  recheck(): void {
    if (!this.#isChecking) this.#check().catch(this.#lost.reject);
  }

  async #renewUntilSpent(): Promise<void> {
    const { vault, clock, log, write, signal } = this.#parts;
    let { token } = this.#parts;
    let isNearMaxTtl = false;
    for (;;) {
      const before = token.leaseDurationSeconds;
      await pause(clock, this.endsAt - (before * 1_000) / 2 - clock.now(), signal);
      if (isNearMaxTtl || !token.renewable) break;
      const renewed = await this.#ask((options) => renewSelf(vault, token.token, options));
      if (renewed instanceof FinalVaultError) {
        log.warn({ reason: renewed.detail }, 'could not renew the token');
        break;
      }
      const { ttlSeconds, renewable } = renewed;
      this.#renewedAt = clock.now();
      this.endsAt = this.#renewedAt + ttlSeconds * 1_000;
      isNearMaxTtl = ttlSeconds === 0 || ttlSeconds < before * FULL_TTL;
      const ttl = formatDuration(ttlSeconds * 1_000);
      if (isNearMaxTtl) log.info({ ttl }, 'renewed the token, which is close to its max TTL');
      else log.debug({ ttl }, 'renewed the token');
      token = { ...token, leaseDurationSeconds: ttlSeconds, renewable };
      if (ttlSeconds !== before || !renewable) write(token);
    }
    // Until Vault answers, a restart would only take the pod out of service.
    await this.#check();
  }

  async #check(): Promise<void> {
    const { vault, token, clock, log } = this.#parts;
    this.#isChecking = true;
    const found = await this.#ask((options) => lookupSelf(vault, token.token, options));
    this.#isChecking = false;
    if (!(found instanceof FinalVaultError && found.kind === 'denied')) return;
    const revoked = 'it was revoked, or may neither renew nor look itself up';
    const why = clock.now() >= this.endsAt ? 'it has expired' : (limitOf(token) ?? revoked);
    log.error({ reason: found.detail }, `Vault no longer accepts the token: ${why}`);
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
      await pause(clock, backoffDelay(backoff, failures, random()), signal);
    }
  }
}

/** The setting of the AppRole that cuts its tokens short, and how to change it; undefined if there is none. */
export function limitOf({ uses, accessor }: ClientToken): string | undefined {
  if (uses > 0) {
    return `the AppRole has token_num_uses=${uses}, and each secret and renewal takes one use: set token_num_uses=0`;
  }
  return accessor === ''
    ? 'the AppRole issues batch tokens, which cannot be renewed or revoked, or create tokens: set token_type=service'
    : undefined;
}
