/**
 * How long Vault makes the doctor wait, and when the doctor gives up on it. There is no overall deadline, because a
 * large installation takes thousands of requests. Only slow requests count, and fast ones make up for them.
 */
import type { Clock } from '../../../shared/base/clock.ts';
import { formatDuration } from '../../../shared/base/duration.ts';
import type { Patience } from '../../../shared/base/patience.ts';
import { CaFetchError } from '../../../shared/vault/ca/ca-bundle.ts';
import { isTemporary, SLOW_RESPONSE_MS } from '../../../shared/vault/client/outage.ts';
import { DEFAULT_DEADLINE_MS } from '../../../shared/vault/client/vault-client.ts';
import { isVaultError } from '../../../shared/vault/client/vault-error.ts';
import { about, type Finding, type FindingBuilder } from '../finding.ts';

/** A request that fails sooner has not made the doctor wait. Each response in time makes up for this much waiting. */
const MOMENT_MS = 1_000;
/**
 * No request begins after this much waiting. A request that has timed out can still try another node, and the last one
 * ends after 22 s, which leaves time to report within 30 s.
 */
const MAX_WAIT_MS = 12_000;
/** Even one response that takes this long is worth a warning. */
const NEAR_DEADLINE_MS = DEFAULT_DEADLINE_MS / 2;

export const GAVE_UP = 'not checked, because Vault is too slow or does not respond';

/** It is no VaultError, so that no check takes it for a response of Vault. */
export class GaveUpError extends Error {
  override readonly name = 'GaveUpError';
}

/** For `.catch()`: makes a GaveUpError the result, and throws any other error again. */
export function givenUp(error: unknown): GaveUpError {
  if (error instanceof GaveUpError) return error;
  throw error;
}

/** For `.catch()`: lists a check as skipped if the doctor has given up on Vault, and throws any other error again. */
export function skipIfGivenUp(it: FindingBuilder): (error: unknown) => Finding {
  return (error) => it.skipped(givenUp(error).message);
}

/** Undefined if Vault has served the request, and rejected it. */
function failureOf(error: unknown): string | undefined {
  if (isVaultError(error)) return isTemporary(error) ? error.message : undefined;
  return error instanceof CaFetchError && error.retryable ? error.message : undefined;
}

export class VaultPace {
  readonly #clock: Clock;
  #responses = 0;
  #pending = 0;
  #slowestMs = 0;
  #hasBeenFast = false;
  /** The wait for slow responses that fast ones have not made up for. */
  #slowMs = 0;
  /** The slow requests that have failed since the last response. */
  #failures: { readonly ms: number; readonly last: string } | undefined;
  /** Requests that overlap count only once. */
  #countedUntil = 0;
  #hasGivenUp = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get responses(): number {
    return this.#responses;
  }

  get isWaiting(): boolean {
    return this.#pending > 0;
  }

  /** Whether Vault has made the doctor wait too long for another request to begin. */
  get isExhausted(): boolean {
    return this.#hasGivenUp || this.#slowMs + (this.#failures?.ms ?? 0) >= MAX_WAIT_MS;
  }

  /** Times each attempt, but not the pauses for a rate limit. The result throws GaveUpError instead of a late attempt. */
  limit(patiently: Patience): Patience {
    return (attempt) =>
      patiently(async (connectMs) => {
        this.#hasGivenUp = this.isExhausted;
        if (this.#hasGivenUp) throw new GaveUpError(GAVE_UP);
        return await this.time(() => attempt(connectMs));
      });
  }

  /** @param failureIn says why a result is no response of Vault, for a request that doesn't throw in that case */
  async time<T>(
    request: () => Promise<T>,
    failureIn?: (result: T) => string | undefined,
  ): Promise<T> {
    const startedAt = this.#clock.now();
    this.#pending += 1;
    try {
      const result = await request();
      this.#count(startedAt, failureIn?.(result));
      return result;
    } catch (error) {
      this.#count(startedAt, failureOf(error));
      throw error;
    } finally {
      this.#pending -= 1;
    }
  }

  /** The failures so far came from a bad node beside a working one. If that one is fast, Vault is not slow. */
  excuseBadNode(): void {
    if (!this.#hasBeenFast) this.#slowMs += this.#failures?.ms ?? 0;
    this.#failures = undefined;
  }

  /** Corrects `vault.reachable` after the last check, because Vault can turn slow after its health check. */
  reportIn(findings: readonly Finding[], address: string): Finding[] {
    const verdict = this.#verdict(address);
    return findings.flatMap((finding) => {
      if (verdict === undefined || finding.check !== verdict.check) return [finding];
      if (finding.result === 'failed') return [finding];
      return finding.result === 'warning' ? [verdict, finding] : [verdict];
    });
  }

  #count(startedAt: number, failure: string | undefined): void {
    const now = this.#clock.now();
    const isSlow = now - startedAt > (failure === undefined ? SLOW_RESPONSE_MS : MOMENT_MS);
    const waitedMs = (this.#failures?.ms ?? 0) + now - Math.max(startedAt, this.#countedUntil);
    if (isSlow) this.#countedUntil = now;
    if (failure !== undefined) {
      if (isSlow) this.#failures = { ms: waitedMs, last: failure };
      return;
    }
    this.#responses += 1;
    this.#slowestMs = Math.max(this.#slowestMs, now - startedAt);
    this.#hasBeenFast ||= !isSlow;
    // The report needs the reason for giving up, even if a request that was under way succeeds.
    if (this.#hasGivenUp) return;
    this.#slowMs = Math.max(0, this.#slowMs + (isSlow ? waitedMs : -MOMENT_MS));
    this.#failures = undefined;
  }

  /** Pods still get their secrets from a slow Vault. But if checks are skipped, the doctor must not pass. */
  #verdict(address: string): Finding | undefined {
    const it = about('vault.reachable');
    const remedy =
      "check the load on Vault's servers, its storage and its audit devices, and the network on the way. Then run the doctor again";
    if (this.isExhausted && this.#failures !== undefined) {
      return it.failed(`${address} does not serve requests: ${this.#failures.last}`, remedy);
    }
    if (!this.isExhausted && this.#slowestMs < NEAR_DEADLINE_MS) return undefined;
    const [slowest, deadline] = [this.#slowestMs, DEFAULT_DEADLINE_MS].map(formatDuration);
    const reason = `${address} is slow: a response took ${slowest}. That delays new pods, and they don't start if responses take over ${deadline}`;
    return this.#hasGivenUp ? it.failed(reason, remedy) : it.warning(reason, remedy);
  }
}
