/**
 * Remembers which versions have broken a workload, until it has shown that it works. A pod's failure is forgotten when
 * the pod is replaced, and a revision's when a lease rolls out, but neither may lift the halt of a wrong value.
 */

import type { RecordedVersion, Revision, Suspect } from '../../../shared/wire/revision-record.ts';
import { isSameVersion, type KvVersion } from '../../../shared/wire/versions.ts';
import { isCrashing, type RolloutPod } from '../../pods/rollout-pod.ts';
import type { VaultView } from '../observe/vault-view.ts';
import type { WorkloadFacts } from '../observe/workload-facts.ts';
import { annotationLines, versionsIn, WAS_UNREADY_LINE } from '../versions-annotation.ts';
import { currentRevision, differingVersions, hasFailedWith, STUCK_AFTER_MS } from './revisions.ts';
import type { Progress, WorkloadStatus } from './workload-status.ts';

/** They have to fit into a line of the record. */
const MAX_SUSPECTS = 5;

interface Observation {
  readonly pods: readonly RolloutPod[];
  readonly facts: WorkloadFacts;
  /** The result of the previous evaluation. */
  readonly status: WorkloadStatus;
  readonly vault: VaultView;
  /** In milliseconds since the Unix epoch. */
  readonly now: number;
}

export function suspectsOf(revisions: readonly Revision[]): readonly Suspect[] {
  return revisions.at(-1)?.suspects ?? [];
}

/** Returns the revisions, of which the last has the workload's suspects. */
export function trackSuspects(
  previous: readonly Suspect[],
  revisions: readonly Revision[],
  seen: Observation,
): Revision[] {
  const added = newSuspects(previous, revisions, seen);
  const isFailing = currentRevision(revisions, seen.facts)?.hasFailed;
  const kept = previous.filter(
    (one) => !added.some(({ path }) => path === one.path) && (isFailing || !isCleared(one, seen)),
  );
  const suspects = seen.facts.desiredPods === 0 ? [] : [...kept, ...added].slice(0, MAX_SUSPECTS);
  return revisions.map((revision) => {
    if (suspects.length > 0 && revision === revisions.at(-1)) return { ...revision, suspects };
    const { suspects: earlier, ...withoutSuspects } = revision;
    return earlier ? withoutSuspects : revision;
  });
}

function newSuspects(
  previous: readonly Suspect[],
  revisions: readonly Revision[],
  seen: Observation,
): Suspect[] {
  const current = currentRevision(revisions, seen.facts);
  const failing = current?.hasFailed ? current : undefined;
  const clearsAfterMs = Math.min(STUCK_AFTER_MS, failing ? 2 * timeToFail(failing, seen.pods) : 0);
  const failedAgain = previous.flatMap((suspect) =>
    differingVersions(failing?.versions ?? [], [suspect])
      .filter((one) => isLatest(one, seen.vault.get(one.path)))
      .map((one) => ({ ...one, clearsAfterMs: Math.max(clearsAfterMs, suspect.clearsAfterMs) })),
  );
  const failedFirst = blamedVersions(revisions, seen)
    .filter((one) => !previous.some(({ path }) => path === one.path))
    .map((one) => ({ ...one, clearsAfterMs }));
  return [...failedAgain, ...failedFirst];
}

/** Returns the versions whose rollout is stuck on a failing pod, or has been taken back after a failure. */
function blamedVersions(
  revisions: readonly Revision[],
  { status: { progress, changes, comparison, versionsAnnotation } }: Observation,
): readonly RecordedVersion[] {
  if (isTakenBack(progress))
    return versionsIn(changes.filter((one) => revisions.some((it) => hasFailedWith(it, [one]))));
  const isStuck = progress.state === 'stuck' && progress.reason === 'pod-unready';
  // A failure is evidence against a version only if the workload was ready before, and nothing else has changed.
  const wasReady = !annotationLines(versionsAnnotation).includes(WAS_UNREADY_LINE);
  return isStuck && wasReady && comparison?.isSameRelease ? comparison.secrets : [];
}

export function isTakenBack(progress: Progress): boolean {
  return progress.state === 'outdated' && ['held-back', 'aborted'].includes(progress.reason);
}

/** Returns how long the revision's pods have seemed to work, in milliseconds. */
function timeToFail({ hash, hasWorked }: Revision, pods: readonly RolloutPod[]): number {
  return pods
    .filter(({ revision }) => hasWorked && revision === hash)
    .map(({ unreadySince, since, createdAt }) => (unreadySince ?? since) - createdAt)
    .reduce((a, b) => Math.max(a, b), 0);
}

/** Pods that are back on the earlier value prove nothing about this version, or about its successor. */
function isCleared(suspect: Suspect, { pods, vault, now }: Observation): boolean {
  const isOnTrial = ({ held, isTerminating, grantedVersions }: RolloutPod) =>
    held !== undefined &&
    !isTerminating &&
    grantedVersions
      .filter(({ path }) => path === suspect.path)
      .every((one) => isSameVersion(one, suspect) || isLatest(one, vault.get(one.path)));
  const onTrial = pods.filter(isOnTrial);
  return (
    onTrial.some(({ isReady, since }) => isReady && since + suspect.clearsAfterMs <= now) &&
    !onTrial.some((pod) => isCrashing(pod, now))
  );
}

function isLatest(version: KvVersion, latest: KvVersion | undefined): boolean {
  return latest !== undefined && isSameVersion(version, latest);
}
