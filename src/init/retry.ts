import { type Backoff, backoffDelay } from '../base/backoff.ts';
import { pause, type Timing } from '../base/clock.ts';
import type { LogFields, Logger } from '../base/logger.ts';
import { sanitize } from '../base/sanitize.ts';
import type { Secret } from '../base/secret.ts';
import type { CallOptions, VaultClient } from '../vault/client/vault-client.ts';
import { isVaultError, RetryableVaultError } from '../vault/client/vault-error.ts';
import { type ClientToken, revokeSelf } from '../vault/token.ts';

export interface RetryParts extends Timing {
  readonly log: Logger;
}

interface Bounds {
  /** On the clock: no attempt starts or lasts beyond it. */
  readonly deadlineAt: number;
  /** What Vault may repeat in its errors. */
  readonly secrets: readonly Secret[];
  /** Called when Vault may have carried out an attempt that failed. Returns whether to go on. */
  readonly answerLost?: () => boolean;
}

const BETWEEN_ATTEMPTS: Backoff = { baseMs: 100, capMs: 2_000 };
/** For one request: a Vault that fails in the middle must leave time for a retry. */
const ATTEMPT_MS = 6_000;
/** Well within the pod's grace period, 30 s by default. */
const REVOKE_MS = 5_000;

/**
 * Retries until an attempt succeeds, fails with a final error, or the deadline is too close.
 * @throws the error of the last attempt
 */
export async function retryUntilDeadline<T>(
  { clock, random, log }: RetryParts,
  { deadlineAt, secrets, answerLost }: Bounds,
  attempt: (options: CallOptions) => Promise<T>,
): Promise<T> {
  for (let failures = 1; ; failures += 1) {
    const leftMs = Math.max(0, deadlineAt - clock.now());
    try {
      return await attempt({ deadlineMs: Math.min(ATTEMPT_MS, leftMs) });
    } catch (error) {
      if (!(error instanceof RetryableVaultError)) throw error;
      if (error.maybeDone && answerLost?.() === false) throw error;
      const delay = backoffDelay(BETWEEN_ATTEMPTS, failures, random());
      if (clock.now() + delay >= deadlineAt) throw error;
      log.debug({ reason: sanitize(error.message, secrets) }, 'Vault is unavailable: retrying');
      await pause(clock, delay);
    }
  }
}

/**
 * Revokes a token that is no longer used. Retries within the time limit while Vault is unavailable.
 * @param about for the log: finds the token in Vault's audit log
 * @returns false if that has failed; the log says why
 */
export async function revoke(
  parts: RetryParts,
  vault: VaultClient,
  { token, accessor }: ClientToken,
  about: LogFields = {},
  withinMs = REVOKE_MS,
): Promise<boolean> {
  const { clock, log } = parts;
  if (accessor === '') {
    log.info(
      about,
      'the token is a batch token, which cannot be revoked: it stays valid until its TTL ends',
    );
    return true;
  }
  const bounds = { deadlineAt: clock.now() + withinMs, secrets: [token] };
  try {
    await retryUntilDeadline(parts, bounds, (options) => revokeSelf(vault, token, options));
    log.info(about, 'revoked the token');
    return true;
  } catch (error) {
    if (!isVaultError(error)) throw error;
    const reason = error.message;
    log.warn({ ...about, reason }, 'could not revoke the token: it stays valid until its TTL ends');
    return false;
  }
}
