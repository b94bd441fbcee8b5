/**
 * Finds the pods that have failed with a value that Vault has since replaced. An ordered StatefulSet never replaces such a
 * pod, even after its template has changed again, so healing deletes it if our rollout has broken it.
 */

import { byName } from '../../pods/replica.ts';
import { hasFailed, isCrashing, type RolloutPod } from '../../pods/rollout-pod.ts';
import { type Change, isRotation } from '../versions-annotation.ts';
import { hasAllPods, hasFailedWith, isFromRecentRollout } from './revisions.ts';
import type { Situation } from './situation.ts';
import type { Correction } from './workload-status.ts';

export function podsToCorrect(situation: Situation): RolloutPod[] {
  const { pods, startMs, now } = situation;
  return pods
    .filter((pod) => hasFailed(pod, startMs, now))
    .filter((pod) => newerValues(pod, situation).length > 0);
}

export function findCorrection(situation: Situation): Correction | undefined {
  const { oldPods, facts, blocker, revisions, current, vault, startMs } = situation;
  if (!facts?.isOrdered || blocker || oldPods.length === 0) return undefined;
  const pod = awaitedPod(situation);
  if (!pod || !oldPods.includes(pod) || !podsToCorrect(situation).includes(pod)) return undefined;
  const own = revisions.find(({ hash }) => hash === pod.revision);
  if (!own || !pod.versionsAnnotation || !isFromRecentRollout(own, revisions)) return undefined;
  // A pod that was created after the correction has had its try, so each version costs a member at most one deletion.
  const changes = newerValues(pod, situation).filter(({ isSettled }) => isSettled);
  if (!changes.some(({ time }) => pod.createdAt <= Math.max(time, facts.patchedAt ?? 0)))
    return undefined;

  const isBad =
    current?.hasFailed ||
    pod.grantedVersions.some(({ path, isOptional }) => !isOptional && vault.get(path)?.isDeleted);
  // The release of a revision without a template is only assumed.
  const isSameRelease = own.template !== '' && own.release === facts.release;
  return {
    uid: pod.uid,
    equalRevisions: current ? [current.hash] : [],
    patienceMs: startMs,
    difference: isSameRelease ? (isBad ? 'bad-version' : undefined) : 'other-release',
    generation: facts.generation,
  };
}

/** Returns the pod that an ordered StatefulSet waits for, unless that one is missing. It would not recreate a later one. */
export function awaitedPod({ pods, facts, now }: Situation): RolloutPod | undefined {
  const sorted = pods.toSorted(byName);
  const index = sorted.findIndex((one) => !one.isReady || isCrashing(one, now));
  const pod = sorted[index];
  return hasAllPods(pods, facts) || pod?.name.endsWith(`-${index}`) ? pod : undefined;
}

/** A pod whose init container fails reports no versions, so it is judged by its revision. */
function newerValues(pod: RolloutPod, { changes, changesByPod, revisions }: Situation): Change[] {
  const own = revisions.find(({ hash }) => hash === pod.revision);
  const lacking = pod.held
    ? (changesByPod.get(pod) ?? [])
    : changes.filter((one) => !(own && hasFailedWith(own, [one])));
  return lacking.filter((one) => !isRotation(one));
}
