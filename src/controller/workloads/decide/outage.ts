/**
 * Decides whether one of our rollouts has left a workload without a ready pod. It goes by the pods, the workload and
 * the record, so a new leader finds the outage too.
 */

import type { Revision } from '../../../shared/wire/revision-record.ts';
import { hasFailed, isCrashing, type RolloutPod } from '../../pods/rollout-pod.ts';
import { isPatchedSince } from '../observe/workload-facts.ts';
import { differingVersions, isGood, recordedTimeToStart, STUCK_AFTER_MS } from './revisions.ts';
import type { ObservedWorkload } from './situation.ts';

/** The time without a ready pod that a rollout causes. A workload with a single pod has one in most rollouts. */
interface Interruption {
  /** A pod that the rollout has created, and its revision. Undefined if there is no such pod. */
  readonly pod: RolloutPod | undefined;
  readonly revision: Revision | undefined;
  readonly lastGood: Revision;
}

/** An interruption that is more than an ordinary restart. */
export interface Outage extends Interruption {
  readonly reason: 'pod-unready' | 'pod-not-running' | 'no-new-pod';
}

/** How long Kubernetes may take to create a pod, and that pod to get its secrets. */
const START_WITHIN_MS = 180_000;

/** @param now milliseconds since the Unix epoch */
export function findOutage(workload: ObservedWorkload, now: number): Outage | undefined {
  const interruption = findInterruption(workload, now);
  const reason = interruption && whyStillDown(interruption, workload, now);
  return reason && { ...interruption, reason };
}

export function findInterruption(
  { pods: all, facts, revisions, blocker }: ObservedWorkload,
  now: number,
): Interruption | undefined {
  if (!facts?.desiredPods || blocker?.reason === 'no-workload') return undefined;
  const pods = all.filter(({ isTerminating }) => !isTerminating);
  if (pods.some((pod) => pod.isReady && !isCrashing(pod, now))) return undefined;
  const startMs = recordedTimeToStart(revisions, all);
  // The record lacks a failure that began only after the template had changed again.
  const failed = pods.filter((pod) => hasFailed(pod, startMs, now));
  const lastGood = revisions.findLast(
    (one) => isGood(one) && !failed.some(({ revision }) => revision === one.hash),
  );
  if (lastGood === undefined) return undefined;

  // The annotation alone proves nothing, because it stays in the template through later releases and restarts.
  const isPatched = isPatchedSince(facts, lastGood.completedAt ?? 0);
  if (pods.length === 0) {
    const isSameRelease = facts.release === lastGood.release;
    const isOurs = isPatched && isSameRelease && facts.template !== lastGood.template;
    return isOurs ? { pod: undefined, revision: undefined, lastGood } : undefined;
  }
  const revisionOf = (pod: RolloutPod) => revisions.find(({ hash }) => hash === pod.revision);
  const isFromOurRollout = (pod: RolloutPod) => {
    const revision = revisionOf(pod);
    if (revision === lastGood || revision?.release !== lastGood.release) return false;
    const hasOtherSecrets =
      isPatched ||
      pod.versionsAnnotation !== facts.versionsAnnotation ||
      differingVersions(revision.versions, lastGood.versions).length > 0;
    return hasOtherSecrets && pod.versionsAnnotation !== '';
  };
  const pod = [...failed, ...pods].find(isFromOurRollout);
  return pod && { pod, revision: revisionOf(pod), lastGood };
}

function whyStillDown(
  { pod, revision }: Interruption,
  { facts, revisions, pods }: ObservedWorkload,
  now: number,
): Outage['reason'] | undefined {
  if (pod === undefined) {
    const stoppedAt = (facts?.patchedAt ?? 0) + (facts?.gracePeriodMs ?? 0);
    return stoppedAt + START_WITHIN_MS <= now ? 'no-new-pod' : undefined;
  }
  if (revision?.hasFailed || hasFailed(pod, recordedTimeToStart(revisions, pods), now))
    return 'pod-unready';
  // With its secrets, a pod may still have to pull a large image, or to run a migration.
  if (now < pod.createdAt + (pod.held ? STUCK_AFTER_MS : START_WITHIN_MS)) return undefined;
  return pod.tryingSince === undefined ? 'pod-not-running' : 'pod-unready';
}
