/** Which pods of a workload are next in line for a deletion. */

import { byName, type Miss, type Replica } from '../../../pods/replica.ts';
import type { KnownWorkload } from '../../known-workload.ts';
import type { Deadline } from '../deadlines.ts';
import { isServing } from './availability.ts';
import { type Candidate, hasExpired } from './disruption.ts';
import { findHoldInPod } from './rules.ts';

export function isReplaceable(pod: Replica): pod is Replica & { readonly missed: Miss } {
  const isMissed = pod.missed?.isHelped === true && !pod.isTerminating;
  return isMissed && !findHoldInPod({ cause: 'missed', pod });
}

/** @param workload undefined unless the pod asks for rollouts, and the leader's copy of its workload is up to date */
export function candidateOf(
  pod: Replica,
  workload: Pick<KnownWorkload, 'deadlines' | 'status'> | undefined,
  isObsolete: boolean,
  now: number,
): Candidate | undefined {
  if (isReplaceable(pod)) return { cause: 'missed', pod };
  if (isObsolete) return { cause: 'obsolete', pod };
  const deadline = workload?.deadlines.get(pod.uid);
  const plan = workload?.status.correction;
  if (plan?.uid === pod.uid && !pod.isReady && !deadline?.isRevoked)
    return { cause: 'correction', pod, plan };
  const isDue = deadline?.rollout === 'none' && isNear(deadline, now);
  return isDue ? expiringCandidate(pod, deadline) : undefined;
}

export function expiringCandidate(pod: Replica, deadline: Deadline): Candidate {
  const cause = deadline.isRevoked ? 'revocation' : 'expiry';
  return { cause, pod, life: deadline, plan: deadline };
}

/** Healing looks at a pod from the start of its warning, so that the warning names what is in the way. */
export function isNear({ isRevoked, replaceAt, warnAt }: Deadline, now: number): boolean {
  return isRevoked || Math.min(replaceAt, warnAt) <= now;
}

/** Each revision has its own queues, so that the pods of a broken or deferred release can't hold up the others. */
export function queueOf({ cause, pod }: Candidate): string {
  return `${cause === 'revocation' ? 'expiry' : cause} ${pod.revision}`;
}

/**
 * Returns the most urgent pod of each queue, the most urgent first. Pods that are down go first, because they cost nothing,
 * and by name, because a StatefulSet recreates no pod until those before it are ready.
 */
export function nextInLine(all: readonly Candidate[], now: number): Candidate[] {
  const isIntact = (one: Candidate) =>
    isServing(one, now) && one.cause !== 'revocation' && !hasExpired(one, now);
  const endOf = (one: Candidate) => (isServing(one, now) ? (one.life?.endsAt ?? 0) : 0);
  const sorted = all
    .filter((one) => !one.pod.isTerminating && !findHoldInPod(one))
    .sort(
      (a, b) =>
        Number(isIntact(a)) - Number(isIntact(b)) ||
        endOf(a) - endOf(b) ||
        Number(a.pod.isReady) - Number(b.pod.isReady) ||
        byName(a.pod, b.pod),
    );
  return [...Map.groupBy(sorted, queueOf).values()].flatMap(([first]) => first ?? []);
}
