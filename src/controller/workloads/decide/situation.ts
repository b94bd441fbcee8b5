/** Gathers what the rules of rollouts go by, for one workload at one moment. */

import type { Owner } from '../../../shared/kube/owner.ts';
import type { Blocker, SymptomWithState } from '../../../shared/wire/problems/workloads.ts';
import type { Revision } from '../../../shared/wire/revision-record.ts';
import { isCrashing, type RolloutPod } from '../../pods/rollout-pod.ts';
import type { Limits } from '../act/limits.ts';
import type { Evidence, Verdicts } from '../observe/evidence.ts';
import { type SecretUser, viewOfVault } from '../observe/vault-view.ts';
import type { WorkloadFacts } from '../observe/workload-facts.ts';
import { annotationLines, type Change } from '../versions-annotation.ts';
import { changesFor, mergeChanges } from './changes.ts';
import {
  currentRevision,
  differingVersions,
  lastGoodRevision,
  presentPods,
  recordedTimeToStart,
} from './revisions.ts';
import type { Comparison, Progress, WorkloadStatus } from './workload-status.ts';

export interface RolloutLimits extends Partial<Limits> {
  /** The API server denies a list that the other fields depend on, so they are unknown. */
  readonly denial?: SymptomWithState<'outdated'>;
}

/**
 * Delays the next attempt to start a rollout. It is kept only in memory, so a new leader makes one attempt without
 * waiting, which is harmless.
 */
export interface Backoff {
  /** The changes whose rollout has to wait. Undefined if every change has to wait. */
  readonly changeIds: readonly string[] | undefined;
  /** What the workload shows instead of `due` until `retryAt`. */
  readonly progress: Progress;
  /** In milliseconds since the Unix epoch. */
  readonly retryAt: number;
}

export interface ObservedWorkload extends SecretUser {
  readonly owner: Owner;
  readonly verdicts: Verdicts;
  /** Undefined until the workload has been fetched from the API server. */
  readonly facts: WorkloadFacts | undefined;
  /** When the leader last saw the pod template change, in milliseconds since the Unix epoch. */
  readonly templateChangedAt: number | undefined;
  /** When a pod or a setting last held the rollout up, in milliseconds since the Unix epoch. */
  readonly heldUpAt: number | undefined;
  /** Oldest first. */
  readonly revisions: readonly Revision[];
  readonly blocker: Blocker | undefined;
  readonly backoff: Backoff | undefined;
  /** Undefined unless a rollout has had its turn, and would stop pods first. */
  readonly limits: RolloutLimits | undefined;
}

/** Its `pods` lack those that are only terminating. */
export interface Situation
  extends ObservedWorkload,
    Pick<WorkloadStatus, 'changes' | 'vault' | 'versionsAnnotation' | 'comparison'> {
  /** How long a new pod may stay unready, going by the pods that were ready last. */
  readonly startMs: number;
  /** With the terminating ones. */
  readonly allPods: readonly RolloutPod[];
  readonly current: Revision | undefined;
  /** The pods that have the workload's template, and the others. */
  readonly newPods: readonly RolloutPod[];
  readonly oldPods: readonly RolloutPod[];
  readonly changesByPod: ReadonlyMap<RolloutPod, readonly Change[]>;
  /** A change that the annotation already lists is never rolled out a second time. These are the others. */
  readonly newChanges: readonly Change[];
  /** In milliseconds since the Unix epoch. */
  readonly now: number;
}

export function situationOf(
  workload: ObservedWorkload,
  evidence: Evidence,
  now: number,
): Situation {
  const { facts, revisions, verdicts } = workload;
  const versionsAnnotation = (facts ?? newestPod(workload.pods))?.versionsAnnotation ?? '';
  const current = currentRevision(revisions, facts);
  const mayHavePods = revisions.length === 0 || facts?.updatedPods !== 'none';
  const isNew = (pod: RolloutPod) =>
    current
      ? pod.revision === current.hash
      : mayHavePods && pod.versionsAnnotation === versionsAnnotation;
  const pods = presentPods(workload.pods, isNew);
  const changesByPod = new Map(
    pods.map((pod) => [pod, changesFor(pod, verdicts.get(pod), revisions, evidence, now)]),
  );
  const changes = mergeChanges([...changesByPod.values()].flat());
  const crashing = pods.find((pod) => isNew(pod) && isCrashing(pod, now));
  return {
    ...workload,
    pods,
    startMs: recordedTimeToStart(revisions, workload.pods),
    allPods: workload.pods,
    current,
    newPods: pods.filter(isNew),
    oldPods: pods.filter((pod) => !isNew(pod)),
    changesByPod,
    changes,
    newChanges: changes.filter(({ id }) => !annotationLines(versionsAnnotation).includes(id)),
    versionsAnnotation,
    comparison: compareRevisions(revisions, current, crashing),
    vault: viewOfVault(workload, evidence.lookUp),
    now,
  };
}

/** @param crashing a pod of the current revision */
function compareRevisions(
  revisions: readonly Revision[],
  current: Revision | undefined,
  crashing: RolloutPod | undefined,
): Comparison | undefined {
  // If Vault has lost a version, a pod reads another one than its revision has worked with.
  const unproven = differingVersions(
    crashing?.grantedVersions ?? [],
    current?.hasWorked ? current.versions : [],
  );
  if (unproven.length > 0) return { secrets: unproven, isSameRelease: true, lastGood: undefined };

  const lastGood = lastGoodRevision(revisions, current);
  const earlier = lastGood ?? revisions.at(-2);
  if (current === undefined || earlier === undefined) return undefined;
  const isSameRelease = earlier.release === current.release;
  // After a return to an earlier revision, its pods have the pins before the revision has worked with them.
  const versions = current.hasWorked && !current.hasFailed ? current.pins : current.versions;
  return { secrets: differingVersions(versions, earlier.versions), isSameRelease, lastGood };
}

function newestPod(pods: readonly RolloutPod[]): RolloutPod | undefined {
  return pods.reduce(
    (newest, pod) => (newest && newest.createdAt > pod.createdAt ? newest : pod),
    pods[0],
  );
}
