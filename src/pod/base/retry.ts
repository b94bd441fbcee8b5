import { type Backoff, backoffDelay } from '../../shared/base/backoff.ts';
import { pause, type Timing } from '../../shared/base/clock.ts';
import type { Logger } from '../../shared/base/logger.ts';
import { sanitize } from '../../shared/base/sanitize.ts';
import type { Secret } from '../../shared/base/secret.ts';
import {
  type CallOptions,
  DEFAULT_DEADLINE_MS,
  type VaultClient,
} from '../../shared/vault/client/vault-client.ts';
import { isVaultError, RetryableVaultError } from '../../shared/vault/client/vault-error.ts';
import { type ClientToken, revokeSelf } from '../../shared/vault/token.ts';

export interface RetryDeps extends Timing {
  readonly log: Logger;
}

interface RetryOptions {
  /** No attempt starts or continues after this time on the monotonic clock. */
  readonly deadlineAt: number;
  /** These secrets are removed from log lines, because Vault may echo them in its errors. */
  readonly secrets: readonly Secret[];
  /** This is called after a failed attempt that Vault may still have carried out. It returns whether to retry. */
  readonly onResponseLost?: (error: RetryableVaultError) => boolean;
}

const BACKOFF: Backoff = { baseMs: 100, capMs: 2_000 };
/** An attempt with less time can run out at a step that works, so its error says little about the cause. */
const TELLING_ATTEMPT_MS = 1_000;
/** The time allowed for a revocation. It is well within the pod's termination grace period, which defaults to 30 s. */
export const REVOKE_TIMEOUT_MS = 5_000;

/**
 * Retries until an attempt succeeds or fails permanently, or until the next attempt would start after the deadline.
 * @throws the error of the last attempt, or of the one before it if the deadline cut the last one short
 */
export async function retryUntilDeadline<T>(
  { clock, random, log }: RetryDeps,
  { deadlineAt, secrets, onResponseLost }: RetryOptions,
  attempt: (options: CallOptions) => Promise<T>,
): Promise<T> {
  let previous: RetryableVaultError | undefined;
  for (let failures = 1; ; failures += 1) {
    const leftMs = Math.max(0, deadlineAt - clock.now());
    try {
      return await attempt({ deadlineMs: Math.min(DEFAULT_DEADLINE_MS, leftMs) });
    } catch (error) {
      if (!(error instanceof RetryableVaultError)) throw error;
      if (error.maybeDone && onResponseLost?.(error) === false) throw error;
      const delay = backoffDelay(BACKOFF, failures, random());
      const wasCutShort = leftMs < TELLING_ATTEMPT_MS && clock.now() >= deadlineAt;
      if (clock.now() + delay >= deadlineAt) throw (wasCutShort && previous) || error;
      previous = error;
      log.debug({ reason: sanitize(error.message, secrets) }, 'Vault is unavailable: retrying');
      await pause(clock, delay);
    }
  }
}

/**
 * What has become of a request to revoke a token.
 * - `impossible`: It is a batch token.
 * - `refused`: The token has ended already, or may not revoke itself.
 * - `not-received`: Vault was unavailable, and has not carried out the request.
 * - `unconfirmed`: Vault may or may not have carried it out.
 */
export type Revocation = 'revoked' | 'impossible' | 'refused' | 'not-received' | 'unconfirmed';

/** Revokes a token, retries for up to `timeoutMs` while Vault is unavailable, and logs the outcome. */
export async function revoke(
  deps: RetryDeps,
  vault: VaultClient,
  { token, accessor }: ClientToken,
  timeoutMs = REVOKE_TIMEOUT_MS,
): Promise<Revocation> {
  const { clock, log } = deps;
  if (accessor === '') {
    log.info(
      {},
      'the token is a batch token, which cannot be revoked: it stays valid until its TTL ends',
    );
    return 'impossible';
  }
  const tokenAccessor = sanitize(accessor, [token]);
  let maybeDone = false;
  // A sealed Vault answers 503, and so does a proxy without a Vault. That they have begun to revoke the token is unlikely.
  const onResponseLost = ({ status }: RetryableVaultError) => {
    maybeDone ||= status !== 503;
    return true;
  };
  const retryOptions = { deadlineAt: clock.now() + timeoutMs, secrets: [token], onResponseLost };
  try {
    await retryUntilDeadline(deps, retryOptions, (options) => revokeSelf(vault, token, options));
    log.info({ tokenAccessor }, 'revoked the token');
    return 'revoked';
  } catch (error) {
    if (!isVaultError(error)) throw error;
    const warning = error.retryable
      ? 'could not revoke the token: it stays valid until its TTL ends'
      : 'could not revoke the token: it has already expired or been revoked, or does not have the default policy';
    log.warn({ tokenAccessor, reason: error.message }, warning);
    if (maybeDone) return 'unconfirmed';
    return error.retryable ? 'not-received' : 'refused';
  }
}
