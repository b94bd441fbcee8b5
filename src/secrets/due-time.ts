import { sanitize } from '../base/sanitize.ts';
import type { RetryParts } from '../init/retry.ts';
import { isScheduled, type SecretAnswer } from './answer.ts';
import { isGenerated } from './lifetime.ts';
import type { SecretRequest } from './request.ts';

/** After a secret that had expired when it arrived. */
const TRY_LATER_MS = 30_000;
/** For how long the password of a static role counts as valid after its `ttl`: Vault rotates it seconds late. */
export const ROTATION_GRACE_MS = 30_000;
/** Vault looks for static roles that are due at this interval. */
const ROTATION_TICK_MS = 5_000;

/** Whether each request makes a new secret. Such a request is repeated only when its secret is about to end. */
export function createsSecret(request: SecretRequest, held: SecretAnswer | undefined): boolean {
  return held === undefined ? request.args !== undefined : isGenerated(held);
}

/**
 * How long to wait until a secret is renewed or read again.
 * @param intervalMs for secrets that can change at any time
 * @param changedAt when the held answer arrived
 */
export function dueInMs(
  { clock, log }: RetryParts,
  request: SecretRequest,
  held: SecretAnswer | undefined,
  intervalMs: number,
  changedAt: number,
): number {
  const creates = createsSecret(request, held);
  const refreshMs = creates ? Number.POSITIVE_INFINITY : intervalMs;
  if (held === undefined) return refreshMs;
  const leftMs = held.endsAt - clock.now();
  if (held.lifetime.kind === 'rotated') {
    // The longer Vault fails to rotate, the less often it is asked.
    const lateMs = clock.now() - changedAt - held.lifetime.ms;
    const backoffMs = Math.min(lateMs / 10, ROTATION_GRACE_MS / 2);
    // A pod may start in the seconds when a scheduled role has its next ttl, but still its old password.
    const isUnconfirmed = isScheduled(held) && clock.now() - changedAt < 2 * ROTATION_TICK_MS;
    return Math.min(
      refreshMs,
      isUnconfirmed ? ROTATION_TICK_MS : Infinity,
      Math.max(500, leftMs, backoffMs),
    );
  }
  if (held.lifetime.ms > 0 && (creates || leftMs > 0)) {
    return Math.min(refreshMs, Math.max(1_000, leftMs / 2));
  }
  const advice = 'check the clocks of this node and of Vault';
  log.warn({ path: sanitize(request.path) }, `a secret had expired when it arrived: ${advice}`);
  return TRY_LATER_MS;
}
