import { inBackground, Sleeper } from '../../base/background.ts';
import { backoffDelay } from '../../base/backoff.ts';
import type { Cancel, Clock, Timing } from '../../base/clock.ts';
import { formatDuration, formatTime } from '../../base/duration.ts';
import type { Logger } from '../../base/logger.ts';
import type { OwnTokenSettings, Secret } from '../../base/secret.ts';
import type { VaultClient } from '../client/vault-client.ts';
import { isVaultError, type VaultError, vaultFailure } from '../client/vault-error.ts';
import { lookupSelf, renewSelf } from '../token.ts';
import type { TokenFacts } from './requirements.ts';

export interface RenewalDeps extends Timing {
  readonly client: VaultClient;
  readonly logger: Logger;
  readonly metrics: Record<'tokenRenewals' | 'tokenRenewalFailures', { inc(): void }> &
    Record<'tokenLifetime' | 'tokenTtl', { set(seconds: number): void }>;
}

interface HeldTokenDeps extends RenewalDeps {
  readonly source: Pick<OwnTokenSettings, 'kind'>;
  /** Gets another token, when renewing no longer restores the TTL. Undefined if there is no way. */
  readonly replace: (() => void) | undefined;
  /** Must stop this token. */
  readonly onLost: (how: 'expired' | 'denied', detail: string) => void;
}

export interface TokenStatus {
  readonly kind: 'valid' | 'waiting' | 'invalid' | 'expired';
  /** For people. Contains no secret. */
  readonly reason: string;
  /** The time left by Vault's last answer; 0 without a token. */
  readonly leftMs: number;
}

export interface CheckedToken {
  readonly token: Secret;
  readonly facts: TokenFacts;
  /** A TTL counts from the request, however late the answer came. */
  readonly askedAt: number;
}

/** A renewal that gives less than this part of the TTL before means that the max TTL is near. */
const FULL = 0.9;
/** A token that nothing has used for this long is looked up. Each lookup adds to Vault's audit log. */
const IDLE_CHECK_MS = 60_000;
/** Each denied request asks for a check, but Vault should get few of them. */
const CONFIRM_EVERY_MS = 1_000;
/** After a check that got no answer. */
const CONFIRM_AGAIN_MS = 5_000;
const MAX_REQUEST_MS = 10_000;

/** Renews and checks the token in use, until it is stopped. Times are ms on a monotonic clock. */
export class HeldToken {
  readonly #deps: HeldTokenDeps;
  readonly #token: Secret;
  readonly #sleeper: Sleeper;
  readonly #running: Disposable;
  /** Its TTL when it was created or last renewed. */
  #grantedMs: number;
  #lifetimeMs = 0;
  #isExhausted: boolean;
  #renewAt: number;
  #expiresAt = 0;
  #cancelExpiry: Cancel = () => {};
  /** When Vault last accepted it. */
  #confirmedAt = 0;
  #confirmAt = Infinity;
  #idleCheckAt = 0;
  #isDoubted = false;
  /** Why renewals fail. */
  #trouble: { since: number; failures: number; detail: string } | undefined;

  constructor(deps: HeldTokenDeps, { token, facts, askedAt }: CheckedToken) {
    this.#deps = deps;
    this.#token = token;
    this.#sleeper = new Sleeper(deps.clock);
    this.#grantedMs = lifetimeOf(facts);
    this.#setLifetime(this.#grantedMs);
    this.#isExhausted = !facts.token.renewable;
    this.#validUntil(askedAt + facts.token.ttlSeconds * 1_000);
    this.#renewAt = this.#expiresAt - this.#grantedMs / 2;
    this.#running = inBackground((signal) => this.#keep(signal));
  }

  status(): TokenStatus {
    const { clock } = this.#deps;
    const leftMs = Math.max(0, this.#expiresAt - clock.now());
    const valid = `valid until ${wallTime(clock, this.#expiresAt)}`;
    if (this.#trouble === undefined) return { kind: 'valid', reason: valid, leftMs };
    const { since, detail } = this.#trouble;
    const reason = `${valid}, but renewals have been failing since ${wallTime(clock, since)}: ${detail}`;
    return { kind: 'valid', reason, leftMs };
  }

  /** The full TTL, with which the alert and the status compare the remaining one. */
  lifetimeMs(): number {
    return this.#lifetimeMs;
  }

  /** The check follows a request that is under way, whose answer may be older than the doubt. */
  recheck(): void {
    this.#isDoubted = true;
    this.#sleeper.wake();
  }

  postponeCheck(): void {
    this.#idleCheckAt = this.#deps.clock.now() + IDLE_CHECK_MS;
  }

  stop(): void {
    this.#running[Symbol.dispose]();
    this.#cancelExpiry();
  }

  async #keep(signal: AbortSignal): Promise<void> {
    const { clock } = this.#deps;
    while (!signal.aborted && clock.now() < this.#expiresAt) {
      if (this.#isDoubted && this.#confirmAt === Infinity) {
        this.#confirmAt = this.#confirmedAt + CONFIRM_EVERY_MS;
      }
      this.#isDoubted = false;
      const checkAt = Math.min(this.#confirmAt, this.#idleCheckAt);
      if (this.#renewAt <= clock.now()) await this.#renew(signal);
      else if (checkAt <= clock.now()) await this.#confirm(signal);
      else await this.#sleeper.until(Math.min(this.#renewAt, checkAt), signal);
    }
  }

  async #renew(signal: AbortSignal): Promise<void> {
    const { clock, client, logger, metrics, replace, source } = this.#deps;
    if (this.#isExhausted && replace !== undefined) {
      this.#renewAt = Infinity;
      return replace();
    }
    const askedAt = clock.now();
    const deadlineMs = Math.min(MAX_REQUEST_MS, Math.max(1_000, this.#grantedMs / 4));
    const answer = await renewSelf(client, this.#token, { signal, deadlineMs }).catch(vaultFailure);
    signal.throwIfAborted();
    metrics.tokenRenewals.inc();
    if (isVaultError(answer)) {
      if (answer.kind === 'denied' && source.kind === 'kubernetes') {
        // This is routine since OpenBao 2.7.1, which renews only until the login's service account token expires.
        logger.info({}, `logging in again, because Vault refuses a renewal: ${answer.message}`);
        this.#isExhausted = true;
      } else this.#renewLater(answer);
      // The token may be revoked, or its policy may forbid only renewals.
      if (answer.kind === 'denied') await this.#confirm(signal);
      return;
    }
    const { renewable, ttlSeconds } = answer;
    const ttlMs = ttlSeconds * 1_000;
    const shrinks = ttlMs < this.#grantedMs * FULL;
    const isAtMaxTtl = shrinks && Math.abs(askedAt + ttlMs - this.#expiresAt) <= deadlineMs;
    this.#isExhausted ||= shrinks || !renewable;
    this.#grantedMs = ttlMs;
    this.#trouble = undefined;
    this.#renewAt = askedAt + ttlMs / 2;
    this.#validUntil(askedAt + ttlMs);
    // The alert compares the TTL with this lifetime. If both shrank, a token that nothing replaces would expire unannounced.
    if (!isAtMaxTtl || source.kind !== 'token') this.#setLifetime(ttlMs);
    const renewed = `renewed the controller's token for ${formatDuration(ttlMs)}`;
    if (shrinks) logger.warn({ ttlMs }, `${renewed}, less than usual: it is close to its max TTL`);
    else logger.debug({ ttlMs }, renewed);
  }

  #setLifetime(ms: number): void {
    this.#lifetimeMs = ms;
    this.#deps.metrics.tokenLifetime.set(ms / 1_000);
  }

  #renewLater({ message, retryable }: VaultError): void {
    const { clock, random, logger, metrics } = this.#deps;
    const now = clock.now();
    const failures = (this.#trouble?.failures ?? 0) + 1;
    this.#trouble = { since: this.#trouble?.since ?? now, failures, detail: message };
    this.#isExhausted ||= !retryable;
    // Scales with the TTL: a token may live for seconds or for days.
    const capMs = Math.min(30_000, Math.max(500, this.#grantedMs / 10));
    this.#renewAt = now + backoffDelay({ baseMs: 500, capMs }, failures, random());
    metrics.tokenRenewalFailures.inc();
    const leftMs = this.#expiresAt - now;
    const failed = `cannot renew the controller's token, which expires in ${formatDuration(leftMs)}`;
    logger.error({ leftMs: Math.round(leftMs) }, `${failed}: ${message}`);
  }

  /** Checks that Vault still accepts the token. */
  async #confirm(signal: AbortSignal): Promise<void> {
    const { clock, client, onLost } = this.#deps;
    const askedAt = clock.now();
    const answer = await lookupSelf(client, this.#token, { signal }).catch(vaultFailure);
    signal.throwIfAborted();
    this.#confirmAt = Infinity;
    this.postponeCheck();
    if (!isVaultError(answer)) this.#validUntil(askedAt + answer.ttlSeconds * 1_000);
    else if (answer.kind === 'denied') onLost('denied', answer.message);
    else if (answer.retryable) this.#confirmAt = clock.now() + CONFIRM_AGAIN_MS;
  }

  /** The expiry has its own timer, because it must not wait for a request that hangs. */
  #validUntil(expiresAt: number): void {
    const { clock, onLost } = this.#deps;
    const expire = () => onLost('expired', this.#trouble?.detail ?? '');
    this.#confirmedAt = clock.now();
    this.#confirmAt = Infinity;
    this.postponeCheck();
    this.#expiresAt = expiresAt;
    this.#cancelExpiry();
    this.#cancelExpiry = clock.callAt(expiresAt, expire);
  }
}

/** The token's full TTL, in ms. */
function lifetimeOf({ token, role }: TokenFacts): number {
  const period = role.kind === 'found' ? role.periodSeconds : token.periodSeconds;
  return Math.max(token.ttlSeconds, period || token.creationTtlSeconds) * 1_000;
}

/** A time of the monotonic clock, for people. */
export function wallTime(clock: Clock, at: number): string {
  return formatTime(clock.wallClock() + at - clock.now());
}
