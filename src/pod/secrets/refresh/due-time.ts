import { failedConnection } from '../../../shared/base/connection-problem.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import { isEngineError, RetryableVaultError } from '../../../shared/vault/client/vault-error.ts';
import type { RetryDeps } from '../../base/retry.ts';
import { hasRotationSchedule, type SecretAnswer } from '../read/answer.ts';
import { caExpiryOf } from '../read/ca-expiry.ts';
import { isGenerated } from '../read/lifetime.ts';
import type { SecretRequest } from '../read/request.ts';
import { answersIn, type Output } from '../write/outputs.ts';

/** How long to wait before requesting a secret again if it had already expired when it arrived. */
const EXPIRED_RETRY_MS = 30_000;
/** A static role's password counts as valid for this long after its `ttl`, because Vault rotates it seconds late. */
const ROTATION_GRACE_MS = 30_000;
/** Vault checks at this interval which static roles are due for rotation. */
const ROTATION_TICK_MS = 5_000;

/**
 * Returns when a secret stops working. A lease ends with its token at the latest. Vault may rotate a static role's
 * password (`rotated`) a little late, and not at all while it is down.
 */
export function expiresAt(
  { lifetime: { kind }, endsAt, isRotationSuspended }: SecretAnswer,
  tokenEndsAt = Infinity,
): number {
  if (isRotationSuspended) return Infinity;
  if (kind === 'leased') return Math.min(endsAt, tokenEndsAt);
  return endsAt + (kind === 'rotated' ? ROTATION_GRACE_MS : 0);
}

/** Returns when the first of the secrets that the new outputs no longer have stops working. */
export function replacedExpireAt(old: readonly Output[], outputs: readonly Output[]): number {
  const kept = new Set(answersIn(outputs));
  const replaced = answersIn(old).filter((answer) => !kept.has(answer));
  return Math.min(...replaced.map((answer) => expiresAt(answer)));
}

/** Records that a secret has stopped working, even if it wasn't due to. */
export function endNow(answer: SecretAnswer, now: number): void {
  const graceMs = answer.lifetime.kind === 'rotated' ? ROTATION_GRACE_MS : 0;
  answer.endsAt = Math.min(answer.endsAt, now - graceMs);
  delete answer.isRotationSuspended;
}

/**
 * Records what a failed read says about a static role's password. A timeout says nothing, because Vault may be running
 * behind a firewall. A password that already counts as dead stays dead.
 */
export function recordFailedRead(answer: SecretAnswer, error: unknown, now: number): void {
  if (!(error instanceof RetryableVaultError) || isEngineError(error)) {
    delete answer.isRotationSuspended;
    return;
  }
  // Not every outage proves that Vault has stopped. A Service refuses connections while all its pods are unready, as
  // those of a sealed Vault are.
  const hasStopped =
    error.kind === 'unavailable' || failedConnection(error.cause).problem === 'refused';
  if (hasStopped && expiresAt(answer) > now) answer.isRotationSuspended = true;
}

/** Whether each request creates a new secret. Such a request is repeated only when its secret is about to expire. */
export function createsSecret(request: SecretRequest, current: SecretAnswer | undefined): boolean {
  return current === undefined ? request.args !== undefined : isGenerated(current);
}

/**
 * Returns how long to wait before a secret is renewed or read again.
 * @param intervalMs the polling interval for secrets that can change at any time
 * @param changedAt when the current answer arrived
 */
export function dueInMs(
  { clock, log }: RetryDeps,
  request: SecretRequest,
  current: SecretAnswer | undefined,
  intervalMs: number,
  changedAt: number,
): number {
  const creates = createsSecret(request, current);
  const refreshMs = creates ? Number.POSITIVE_INFINITY : intervalMs;
  if (current === undefined) return refreshMs;
  const remainingMs = current.endsAt - clock.now();
  if (current.lifetime.kind === 'rotated') {
    // The longer a rotation is overdue, the less often the sidecar polls Vault.
    const overdueMs = clock.now() - changedAt - current.lifetime.ms;
    const backoffMs = Math.min(overdueMs / 10, ROTATION_GRACE_MS / 2);
    // For a few seconds, a role with a `rotation_schedule` already has its new ttl but still has its old password. A pod
    // may start just then, so a new answer is soon read again.
    const mayHaveOldPassword =
      hasRotationSchedule(current) && clock.now() - changedAt < 2 * ROTATION_TICK_MS;
    return Math.min(
      refreshMs,
      mayHaveOldPassword ? ROTATION_TICK_MS : Infinity,
      Math.max(500, remainingMs, backoffMs),
    );
  }
  if (current.lifetime.ms > 0 && (creates || remainingMs > 0)) {
    return Math.min(refreshMs, Math.max(1_000, remainingMs / 2));
  }
  // With leaf_not_after_behavior=truncate, a CA that has expired still issues certificates, which end when it did.
  const hasExpiredCa = (caExpiryOf([current]) ?? Infinity) <= clock.wallClock();
  const advice = hasExpiredCa
    ? "its CA has expired, so renew that CA in Vault's PKI engine"
    : 'check the clocks of this node and of Vault';
  log.warn({ path: sanitize(request.path) }, `a secret had expired when it arrived: ${advice}`);
  return EXPIRED_RETRY_MS;
}
