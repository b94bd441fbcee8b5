/** What a client does when one node of Vault says "not here, not now", and others may share its address. */
import type { Clock } from '../../base/clock.ts';
import { type Attempt, onAnyNode } from '../../base/other-node.ts';
import { isOutage } from './outage.ts';
import { FinalVaultError, RetryableVaultError, type VaultError } from './vault-error.ts';
import { isLoginPath } from './vault-reason.ts';

/** If one of three nodes is bad and a load balancer chooses at random, all attempts fail once in 81 times. */
const MAX_ATTEMPTS = 4;
/** A sealed node, one that is overloaded, or a proxy that cannot reach its node. */
const TURNED_AWAY: readonly (number | undefined)[] = [502, 503];

/** Whether the next request should take a new connection after an answer with this error. */
export function leavesNode(error: VaultError | undefined): boolean {
  if (error === undefined) return false;
  // OpenBao answers 500 for a secret_id that is gone, which is not a fault.
  if (error.retryable) return error.reason !== 'secret-id-gone';
  // A standby that lags does not know a new wrapping token, which looks like a theft. So the second look asks another node.
  return error.reason === 'wrapping-token-gone';
}

/** Runs the attempts at one request. */
type Failover = <T>(path: string, deadlineAt: number, attempt: Attempt<T>) => Promise<T>;

/**
 * Repeats a request at once if a node has turned it away, so that one bad node causes no backoff and no warning on a
 * pod. Once that has not helped, all of Vault counts as down, and gets each request only once until it serves one.
 */
export function failover(
  clock: Clock,
  onFailover?: (error: RetryableVaultError) => void,
): Failover {
  let isDown = false;
  /** The words of a node that is known to be bad while another one works. */
  let knownRefusal: string | undefined;
  return async (path, deadlineAt, attempt) => {
    let passed: RetryableVaultError | undefined;
    const served = () => {
      isDown = false;
      if (passed === undefined) return;
      knownRefusal = passed.detail;
      onFailover?.(passed);
    };
    const rules = {
      isLast: (attempts: number) => isDown || attempts === MAX_ATTEMPTS,
      until: deadlineAt,
      // A server that is only slow to connect keeps at least half of the time for its last attempt.
      quickUntil: (clock.now() + deadlineAt) / 2,
      mayRepeat(error: unknown, attempts: number) {
        if (error instanceof FinalVaultError) served();
        if (!(error instanceof RetryableVaultError) || !isSafeToRepeat(error, path, knownRefusal))
          return false;
        isDown ||= attempts === MAX_ATTEMPTS;
        passed = error;
        return true;
      },
    };
    const result = await onAnyNode(clock, rules, attempt);
    served();
    return result;
  };
}

function isSafeToRepeat(error: RetryableVaultError, path: string, knownRefusal?: string): boolean {
  const { maybeDone, status, detail } = error;
  if (!isOutage(error)) return false;
  if (!maybeDone) return true;
  // A node that is sealed amid a request gives the same answer as one that was sealed before. The caller of an unwrap
  // must hear of that, or it would take a token that is gone for a stolen one.
  if (!TURNED_AWAY.includes(status) || path === 'sys/wrapping/unwrap') return false;
  // Logins with used secret_ids lock the role. But behind a proxy that balances each request, every third login can
  // meet a node that has been sealed all along.
  return !isLoginPath(path) || detail === knownRefusal;
}
