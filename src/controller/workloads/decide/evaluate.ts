/** Decides whether one workload needs a rollout. Everything in this folder is a pure function. */

import type { Symptom } from '../../../shared/wire/problems/workloads.ts';
import { isReady } from '../../pods/replica.ts';
import { isCrashing, type RolloutPod } from '../../pods/rollout-pod.ts';
import type { Evidence } from '../observe/evidence.ts';
import { isRotation } from '../versions-annotation.ts';
import { findCorrection } from './correction.ts';
import { ongoingRollout, staysAfterAbort } from './ongoing-rollout.ts';
import { hasAllPods, hasFailedWith } from './revisions.ts';
import { type ObservedWorkload, type Situation, situationOf } from './situation.ts';
import { recreatesForRotation } from './stopping.ts';
import { whyRolloutWaits } from './waits.ts';
import { findWarnings } from './warnings.ts';
import type { Progress, WorkloadStatus } from './workload-status.ts';

/** @param now milliseconds since the Unix epoch */
export function evaluate(
  workload: ObservedWorkload,
  evidence: Evidence,
  now: number,
): WorkloadStatus {
  const situation = situationOf(workload, evidence, now);
  const { pods, oldPods, facts, current, changes, vault, versionsAnnotation, comparison } =
    situation;
  const progress = progressOf(situation);
  return {
    progress,
    changes,
    warnings: findWarnings(situation, progress, evidence),
    vault,
    versionsAnnotation,
    isReady: pods.every(isReady),
    isComplete: hasAllPods(pods, facts) && oldPods.length === 0 && pods.every(isReady),
    isFailing: isFailing(situation),
    hasCompleted: current?.completedAt !== undefined,
    comparison,
    correction: findCorrection(situation),
  };
}

function isFailing({ pods, current }: Situation): boolean {
  const hasRelapsed = ({ createdAt, tryingSince }: RolloutPod) =>
    tryingSince !== undefined && createdAt < (current?.completedAt ?? 0);
  return current?.hasFailed || (!pods.some(isReady) && pods.some(hasRelapsed));
}

function progressOf(situation: Situation): Progress {
  const { pods, blocker, changes } = situation;
  const outdated = (symptom: Symptom<'outdated'>): Progress =>
    changes.length === 0 ? { state: 'current' } : { state: 'outdated', ...symptom };
  // This comes first, because the advice for other states is often to replace pods.
  const restoring = pods.find((pod) => pod.isBeingRestored);
  if (restoring) return outdated({ reason: 'restoring', subject: restoring.name });
  if (blocker && !recreatesForRotation(situation)) return outdated(blocker);

  const ongoing = ongoingRollout(situation);
  if (ongoing && wouldFailAgain(situation)) return ongoing;
  // If changes are left after a rollout, the new pods have read a different version from the one that the leader sees.
  if (!needsRollout(situation)) return ongoing ?? outdated({ reason: 'read-again' });

  const next = whyRolloutWaits(situation) ?? { state: 'due' };
  return ongoing && mattersMore(ongoing, next, situation) ? ongoing : next;
}

/** Only a pod that would stay can make a rollout necessary. Kubernetes replaces the pods of other templates anyway. */
function needsRollout(situation: Situation): boolean {
  const { newPods, oldPods, current, changesByPod, newChanges, now } = situation;
  // A pod whose init container has not finished has reported no versions, so it counts only if it is crashing,
  // and has not crashed on these very changes.
  const isOutdated = (pod: RolloutPod) =>
    pod.held
      ? changesByPod.get(pod)?.length
      : isCrashing(pod, now) && !(current && hasFailedWith(current, newChanges));
  const staying = [...newPods, ...oldPods.filter((pod) => staysAfterAbort(pod, situation))];
  return newChanges.length > 0 && staying.some(isOutdated);
}

/** A rotation on top of a wrong value would fail too, and would be what `kubectl rollout undo` then takes back. */
function wouldFailAgain({ current, changes, newChanges }: Situation): boolean {
  const versions = changes.filter(({ kind }) => kind === 'version');
  if (current === undefined || versions.length === 0) return false;
  return newChanges.every(isRotation) && hasFailedWith(current, versions);
}

/** Whether the status shows the rollout that is under way, instead of why the next one waits. */
function mattersMore(ongoing: Progress, next: Progress, { current }: Situation): boolean {
  if (next.state === 'waiting') return next.reason === 'release' && ongoing.state === 'stuck';
  if (next.state !== 'outdated') return false;
  // After `kubectl rollout undo`, the first thing to know is that a StatefulSet still keeps its failed pod, or that
  // the workload has returned to a revision that has never worked, and so has no earlier value to keep.
  const keepsFailedPod = ongoing.state === 'stuck' && ongoing.reason === 'pod-to-delete';
  return keepsFailedPod || (next.reason === 'held-back' && !current?.hasWorked);
}
