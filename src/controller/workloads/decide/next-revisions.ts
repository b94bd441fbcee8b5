/** Brings a workload's revisions up to date: how each has fared, which versions are suspected, and which are pinned. */

import type { Revision } from '../../../shared/wire/revision-record.ts';
import type { KnownWorkload } from '../known-workload.ts';
import type { LookUp } from '../observe/polled-path.ts';
import { viewOfVault } from '../observe/vault-view.ts';
import type { WorkloadFacts } from '../observe/workload-facts.ts';
import { type Change, versionsIn } from '../versions-annotation.ts';
import { findInterruption } from './outage.ts';
import { pinVersions } from './pins.ts';
import { currentRevision, hasFailedWith, KEEP_REVISIONS_MS, trackRevisions } from './revisions.ts';
import { suspectsOf, trackSuspects } from './suspects.ts';

/** What only this leader knows about the workload's past. Times are in milliseconds since the Unix epoch. */
export interface WorkloadHistory {
  /** When the workload last had a pod, or was loaded from a record. */
  lastSeenAt: number;
  /** Until this time, a new pod may be one that healing has caused. */
  rotatingUntil: number;
  lastPatch: LastPatch | undefined;
}

/** The annotation that this leader has set last, and how many times in a row it has had to set that same one. */
interface LastPatch {
  readonly versionsAnnotation: string;
  /** The digest of the template that the patch has made. A later release keeps the annotation, but not the digest. */
  readonly template: string;
  readonly changes: readonly Change[];
  readonly count: number;
}

/**
 * A pinned revision gets a new version only through a rollout. Where the leader cannot start one, people delete a
 * pod instead, so nothing may stay pinned there. The exceptions are a workload that is exempt or is paused because it
 * fails, and one whose pods are being replaced only for their leases.
 */
export function nextRevisions(
  workload: KnownWorkload,
  { lastSeenAt, rotatingUntil, lastPatch: patch }: Readonly<WorkloadHistory>,
  lookUp: LookUp,
  now: number,
): readonly Revision[] {
  const { pods, facts, revisions, blocker } = workload;
  const isPausedOnFailure =
    blocker?.reason === 'paused' &&
    revisions.length > 1 &&
    revisions.some(({ hasFailed }) => hasFailed);
  const isFrozen = isPausedOnFailure || blocker?.reason === 'exempt';
  const isBlocked = (blocker !== undefined && !isFrozen) || isPatchRefused(workload);
  // Only the revisions show that a rollout has taken the workload down. One that has never worked pins nothing.
  const isInterrupted =
    !currentRevision(revisions, facts)?.hasWorked && findInterruption(workload, now) !== undefined;
  if (isBlocked && rotatingUntil <= now && !isInterrupted) return [];
  // An old copy of the workload could name the wrong revision as the current one.
  if (facts === undefined || workload.fetchedAt === undefined) return revisions;
  const patchedVersions = patch?.template === facts.template ? versionsIn(patch.changes) : [];
  const vault = viewOfVault(workload, lookUp);
  const seen = { ...workload, facts, vault, lookUp, patchedVersions, now };
  const tracked = trackSuspects(suspectsOf(revisions), trackRevisions(revisions, seen), seen);
  const isReverted = patch !== undefined && patch.versionsAnnotation !== facts.versionsAnnotation;
  return pinVersions(tracked, {
    pods,
    facts,
    vault,
    isStopped:
      !isInterrupted &&
      pods.every(({ isTerminating }) => isTerminating) &&
      (facts.desiredPods === 0 || lastSeenAt + KEEP_REVISIONS_MS <= now),
    reverted: isReverted ? versionsIn(revertedChanges(patch, facts, tracked)) : [],
  });
}

function isPatchRefused({ backoff, status }: KnownWorkload): boolean {
  const progress = backoff?.progress;
  const isRefusal =
    progress?.state === 'outdated' && ['refused', 'unguarded'].includes(progress.reason);
  return isRefusal && status.changes.length > 0;
}

/**
 * Returns the changes of a rollout that a tool keeps taking back although nothing has failed. The first time, it may
 * be a person or a single `kubectl replace`, unless the workload belongs to an operator.
 */
function revertedChanges(
  patch: LastPatch,
  facts: WorkloadFacts,
  revisions: readonly Revision[],
): readonly Change[] {
  const isTool = patch.count > 1 || facts.controlledBy !== undefined;
  const hasFailed = (change: Change) => revisions.some((one) => hasFailedWith(one, [change]));
  return isTool && !patch.changes.some(hasFailed) ? patch.changes : [];
}
