/** What the rules of healing go by, and the rules that missed and expiring pods share. */

import type { Owner } from '../../shared/kube/owner.ts';
import type { Replica } from '../pods/replica.ts';
import type { Deadline } from '../rollouts/decide/deadlines.ts';
import { lacksPods, type WorkloadFacts } from '../rollouts/workload-facts.ts';
import type { Hold } from './holds.ts';

/** A pod that is next in line. Most of this is what the cluster shows, so a new leader decides the same. */
export interface Situation {
  readonly next: Replica;
  /** Undefined for a missed pod. */
  readonly deadline?: Deadline | undefined;
  readonly isServing: boolean;
  /** All pods of its workload. */
  readonly pods: readonly Replica[];
  /** Undefined until the workload has been fetched. */
  readonly facts: WorkloadFacts | undefined;
  readonly last: Deletion | undefined;
  /** A replacement lacked our init container. */
  readonly isMissedAgain: boolean;
  /** The pod is young, and many such pods have been deleted for revoked leases. */
  readonly isThrottled: boolean;
  readonly hasVault: boolean;
  /** In milliseconds since the Unix epoch. */
  readonly now: number;
}

export type Finding = Hold | false | undefined;

/** The last pod that this controller has deleted in a workload. */
export interface Deletion {
  readonly uid: string;
  readonly workload: Owner;
  /** Milliseconds since the Unix epoch. */
  readonly at: number;
  readonly wasReady: boolean;
  /** How many pods the workload wanted. */
  readonly desiredPods: number;
  goneAt?: number;
  /** The UID of the first pod that has appeared since. */
  replacedBy?: string;
}

/** An app that has run for this long without its secrets may well work without them. */
export const ESTABLISHED_MS = 3_600_000;
/** An app without a readiness probe is ready until it crashes, so being ready for a moment proves nothing. */
const STEADY_MS = 10_000;
/** A wait for a pod is reported after this long. */
const PATIENCE_MS = 300_000;
/** A workload creates a pod within seconds after the old one is gone. */
const RECREATED_WITHIN_MS = 30_000;
/** A pod on a lost node never ends, and its StatefulSet or DaemonSet doesn't replace it. */
const LOST_AFTER_MS = 60_000;

export const byName = new Intl.Collator('en', { numeric: true }).compare;

export function workloadIsExempt({ facts }: Situation): Finding {
  return facts?.blockedBy === 'exempt' && { kind: 'exempt' };
}

/** A missed pod also waits for the others, but an expiring one has no time for that. */
export function volumesAreBeingRestored({ next, pods, deadline }: Situation): Finding {
  const restoring = (deadline ? [next] : pods).find((pod) => pod.isBeingRestored);
  return restoring && { kind: 'restoring', subject: restoring.name };
}

export function replacementWasMissed({ isMissedAgain }: Situation): Finding {
  return isMissedAgain && { kind: 'missed-again' };
}

export function lastDeletionIsUnreplaced(situation: Situation): Finding {
  const { next, deadline, last, facts, now } = situation;
  // If the same pod is still there, the request may have been lost, and repeating it does no harm.
  if (!last || last.replacedBy || last.uid === next.uid) return false;
  // An expiring pod can't wait for a replacement that a scaled-down workload no longer owes.
  if (deadline && last.desiredPods > (facts?.desiredPods ?? 0)) return false;
  const isAwaited = last.wasReady || now - last.at < LOST_AFTER_MS;
  return isAwaited && { kind: isOverdue(last, now) ? 'no-replacement' : 'in-progress' };
}

/** An earlier leader may have deleted such a pod, or a rollout for the same secret. */
export function anotherPodIsEnding({ pods, deadline, last, now }: Situation): Finding {
  const mayBeOurs = (pod: Replica) => (deadline || pod.missed) && isEnding(pod, now);
  return !last && pods.some(mayBeOurs) && { kind: 'in-progress' };
}

export function replicaIsMissing({ facts }: Situation): Finding {
  return lacksPods(facts) && { kind: 'no-replacement' };
}

export function vaultIsUnavailable({ hasVault }: Situation): Finding {
  return !hasVault && { kind: 'no-vault' };
}

/** Returns a test of whether a pod has been ready for long enough to count. */
export function steadyTest({
  facts,
  now,
}: Pick<Situation, 'facts' | 'now'>): (pod: Replica) => boolean {
  const steadyMs = Math.max(STEADY_MS, facts?.minReadyMs ?? 0);
  return ({ isReady, since, isTerminating }) =>
    isReady && now - since >= steadyMs && !isTerminating;
}

export function isEnding({ gracePeriodEndsAt }: Replica, now: number): boolean {
  return gracePeriodEndsAt !== undefined && now - gracePeriodEndsAt < LOST_AFTER_MS;
}

/** Waiting for another pod is expected at first. The reason names that pod once it is late. */
export function holdFor(pod: Replica, { deadline, now }: Situation): Hold {
  if (pod.isReady && !pod.isTerminating) return { kind: 'in-progress' };
  if (deadline && isEnding(pod, now)) return { kind: 'in-progress' };
  const isLate = now - pod.createdAt >= Math.min(deadline?.patienceMs ?? Infinity, PATIENCE_MS);
  return isLate ? { kind: 'not-ready', subject: pod.name } : { kind: 'in-progress' };
}

/** Whether the deleted pod should have a replacement by now. */
export function isOverdue({ at, goneAt }: Deletion, now: number): boolean {
  return now >= (goneAt === undefined ? at + PATIENCE_MS : goneAt + RECREATED_WITHIN_MS);
}

/** An established pod that has failed its readiness probe only lately is likely to recover, so it counts too. */
export function isUp({ createdAt, isReady, since }: Replica, now: number): boolean {
  return isReady || (now - createdAt >= ESTABLISHED_MS && now - since < ESTABLISHED_MS);
}
