/**
 * Finds the pods that have failed with a value that Vault has since replaced. An ordered StatefulSet never replaces such a
 * pod, even after its template has changed again, so src/controller/healing deletes it if our rollout has broken it.
 */

import type { Revision } from '../../../shared/wire/revision-record.ts';
import { byName } from '../../pods/replica.ts';
import { hasFailed, isCrashing, type RolloutPod } from '../rollout-pod.ts';
import { type Change, isRotation } from '../versions-annotation.ts';
import { hasFailedWith, isGood } from './revisions.ts';
import type { Situation } from './situation.ts';
import type { Correction } from './workload-status.ts';

export function podsToCorrect(situation: Situation): RolloutPod[] {
  const { pods, startMs, now } = situation;
  return pods
    .filter((pod) => hasFailed(pod, startMs, now))
    .filter((pod) => newerValues(pod, situation).length > 0);
}

export function findCorrection(situation: Situation): Correction | undefined {
  const { pods, oldPods, facts, blocker, revisions, current, vault, startMs, now } = situation;
  if (!facts?.isOrdered || blocker || oldPods.length === 0) return undefined;
  // The StatefulSet would not recreate a later pod while this one is down.
  const [pod] = pods.filter((one) => !one.isReady || isCrashing(one, now)).sort(byName);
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

/** A pod whose init container fails reports no versions, so it is judged by its revision. */
function newerValues(pod: RolloutPod, { changes, changesByPod, revisions }: Situation): Change[] {
  const own = revisions.find(({ hash }) => hash === pod.revision);
  const lacking = pod.held
    ? (changesByPod.get(pod) ?? [])
    : changes.filter((one) => !(own && hasFailedWith(own, [one])));
  return lacking.filter((one) => !isRotation(one));
}

/**
 * Whether the same release has worked just before this revision. The record forgets that predecessor once the rollout is
 * an hour old, unless the revision has been failing since. After an undo, only its versions show that it came first.
 */
export function isFromRecentRollout(own: Revision, revisions: readonly Revision[]): boolean {
  const hasOlderVersion = ({ versions }: Revision) =>
    versions.some(({ path, createdAt }) =>
      own.versions.some((one) => one.path === path && createdAt < one.createdAt),
    );
  return revisions
    .filter((one, index) => index < revisions.indexOf(own) || hasOlderVersion(one))
    .some((one) => isGood(one) && one.release === own.release);
}
