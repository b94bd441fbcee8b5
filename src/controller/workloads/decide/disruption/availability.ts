/** Which pods serve, and whether the app would have one left. */

import { formatTime } from '../../../../shared/base/duration.ts';
import type { Maybe } from '../../../../shared/base/rules.ts';
import type { Replica } from '../../../pods/replica.ts';
import { type Candidate, type Disruption, hasExpired } from './disruption.ts';
import type { Hold } from './holds.ts';

/** An app that has run for this long without its secrets may well work without them. */
export const ESTABLISHED_MS = 3_600_000;
/** An app without a readiness probe is ready until it crashes, so being ready for a moment proves nothing. */
const STEADY_MS = 10_000;
/** A readiness probe can fail for this long without any fault of the pod, as while its database restarts. */
export const BRIEFLY_MS = 120_000;

/** A pod whose secrets are intact is likely to recover from a failed probe, so it counts as serving for a while. */
export function isServing(candidate: Candidate, now: number): boolean {
  const { cause, pod } = candidate;
  if (pod.isReady) return true;
  if (cause === 'revocation' || cause === 'correction' || hasExpired(candidate, now)) return false;
  const isEstablished = now - pod.createdAt >= ESTABLISHED_MS;
  return mayRecover(pod, now) || (isEstablished && now - pod.since < ESTABLISHED_MS);
}

/** Whether the pod has been unready only briefly, and has its secrets or has been running without them. */
export function mayRecover(pod: Replica, now: number): boolean {
  const { hasSecrets, missed, createdAt, since, unreadySince = -Infinity } = pod;
  return (missed ? since > createdAt : hasSecrets) && now - unreadySince < BRIEFLY_MS;
}

/** Whether the pod has been ready for long enough to count. */
export function isSteady(pod: Replica, now: number, minReadyMs = 0): boolean {
  return pod.isReady && !pod.isTerminating && now - pod.since >= Math.max(STEADY_MS, minReadyMs);
}

/** A replacement can fail for a reason that nothing shows, and a pod may work although its lease looks revoked. */
export function stopsLastPod(disruption: Disruption): Maybe<Hold> {
  const { cause, pod, targets, pods, life, now } = disruption;
  if (leavesWorkingPod(disruption)) return false;
  if (cause === 'missed') {
    const isEstablished = pods.some(({ createdAt }) => now - createdAt >= ESTABLISHED_MS);
    return isEstablished && isServing(disruption, now) && { reason: 'last-replica' };
  }
  if (life === undefined || life.latestStopAt <= now) return false;
  const detail = formatTime(life.latestStopAt);
  if (cause === 'expiry') return { reason: 'last-call', detail };
  const mayWork = targets.some((one) => one.isReady || mayRecover(one, now));
  return mayWork && { reason: 'last-pod', subject: pod.name, detail };
}

function leavesWorkingPod({ cause, pod, targets, pods, now }: Disruption): boolean {
  // If a revocation has made all replicas unready, one of them can try a new lease while the others wait.
  const isEqual = (one: Replica) =>
    cause === 'revocation' &&
    one.revision === pod.revision &&
    one.createdAt < (pod.unreadySince ?? 0) &&
    !one.isTerminating &&
    mayRecover(one, now);
  const stopped = new Set(targets);
  return pods.some((one) => !stopped.has(one) && (isSteady(one, now) || isEqual(one)));
}
