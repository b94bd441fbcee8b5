/**
 * Decides whether one workload needs a rollout, by comparing the secret versions that its pods have reported with
 * the latest versions in Vault. Everything here is a pure function.
 */
import { displayPath, type Unfollowed } from '../wire/versions.ts';
import type { RolloutPod } from './rollout-pod.ts';
import { isSameVersion, type PollResult } from './version-poller.ts';
import {
  annotationLines,
  type Change,
  certificateChange,
  MAX_CHANGES,
  versionChange,
} from './versions-annotation.ts';
import type { BlockingSetting, WorkloadFacts } from './workloads-api.ts';

/** The reasons appear in logs and on the status page. conditions.ts has the message for each of them. */
interface Cause<Reason extends string> {
  readonly reason: Reason;
  /** The path, pod name or error that the message mentions. */
  readonly detail?: string;
}

/** Why no rollout of a workload can start, whichever secret changes. */
export type Blocker = Cause<BlockingSetting | 'no-workload' | 'refused'>;

/** Warns that a change to a secret would not start a rollout (and why), or that a secret has been deleted. */
export type SecretWarning = Cause<
  | Unfollowed['reason']
  | 'no-report'
  | 'report-cut'
  | 'not-granted'
  | 'too-many'
  | 'unreadable'
  | 'deleted'
>;

/**
 * - `current`: the pods have the latest versions.
 * - `due`: a rollout should start now.
 * - `rolling`: Kubernetes is replacing the pods.
 * - `waiting`: a rollout is needed, and will start without anyone's help.
 * - `stuck`: a rollout has started but makes no progress, so someone has to act.
 * - `outdated`: a rollout is needed but cannot start, so someone has to act.
 */
export type Progress =
  | { readonly state: 'current' | 'due' | 'rolling' }
  | ({ readonly state: 'waiting' } & Cause<'more-writes' | 'turn' | 'vault-away'>)
  | ({ readonly state: 'stuck' } & Cause<'pod-unready' | 'pod-to-delete' | 'no-new-pod'>)
  | ({ readonly state: 'outdated' } & Cause<
      | Blocker['reason']
      | 'needs-deleted'
      | 'undone'
      | 'too-often'
      | 'unguarded'
      | 'halted'
      | 'read-again'
    >);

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

export interface ObservedWorkload {
  readonly pods: readonly RolloutPod[];
  /** Undefined until the workload has been fetched from the API server. */
  readonly facts: WorkloadFacts | undefined;
  readonly blocker: Blocker | undefined;
  readonly backoff: Backoff | undefined;
}

export interface WorkloadStatus {
  readonly progress: Progress;
  /** The changes that at least one pod does not have yet, newest first. */
  readonly changes: readonly Change[];
  readonly warnings: readonly SecretWarning[];
  /** The pod template's annotation `vault-versions`. The leader starts a rollout by listing the changes in it. */
  readonly versionsAnnotation: string;
  /** All pods are ready. */
  readonly isReady: boolean;
}

/** Returns what Vault last said about a secret, or undefined if Vault has not been asked yet. */
type LookUp = (metadataPath: string) => PollResult | undefined;

/** A rollout without progress for this long is stuck. It equals a Deployment's default progressDeadlineSeconds. */
export const STUCK_AFTER_MS = 600_000;

/** @param now milliseconds since the Unix epoch */
export function evaluate(workload: ObservedWorkload, lookUp: LookUp, now: number): WorkloadStatus {
  const { facts, blocker, backoff } = workload;
  const versionsAnnotation = (facts ?? newestPod(workload.pods))?.versionsAnnotation ?? '';
  const hasCurrentTemplate = (pod: RolloutPod) => pod.versionsAnnotation === versionsAnnotation;
  // Terminating pods are ignored, except for the old pods of a StatefulSet or DaemonSet. Those kinds create the
  // replacement only after the old pod is gone, so their rollout is still waiting for it.
  const pods = workload.pods.filter(
    (pod) => !pod.isTerminating || (!hasCurrentTemplate(pod) && pod.owner.kind !== 'Deployment'),
  );
  const changes = findChanges(pods, lookUp, now);
  const status = (progress: Progress): WorkloadStatus => ({
    progress,
    changes,
    warnings: findWarnings(pods, lookUp),
    versionsAnnotation,
    isReady: pods.every(({ unreadySince }) => unreadySince === undefined),
  });

  if (blocker !== undefined) {
    return status(changes.length === 0 ? { state: 'current' } : { state: 'outdated', ...blocker });
  }

  // A change that the annotation already lists is never rolled out a second time.
  const newChanges = changes.filter(({ id }) => !annotationLines(versionsAnnotation).includes(id));
  // Only a pod of the current template can make a rollout necessary. Kubernetes replaces the other pods anyway, and
  // their replacements read the latest versions. A pod whose init container has not finished has reported no versions,
  // so it counts only if it is crashing.
  const needsReplacement = (pod: RolloutPod) =>
    hasCurrentTemplate(pod) &&
    (pod.initFinishedAt === undefined
      ? pod.isCrashing
      : findChanges([pod], lookUp, now).length > 0);
  if (newChanges.length === 0 || !pods.some(needsReplacement)) {
    const ongoing = ongoingRollout(pods, facts, versionsAnnotation, now);
    if (ongoing !== undefined) return status(ongoing);
    if (changes.length === 0) return status({ state: 'current' });
    // The rollout is over, but the new pods have read a different version from the one that the leader sees.
    return status({ state: 'outdated', reason: 'read-again' });
  }

  const deleted = pods
    .flatMap((pod) => pod.grantedVersions)
    .find((secret) => !secret.isOptional && isDeleted(lookUp(secret.metadataPath)));
  if (deleted !== undefined) {
    return status({ state: 'outdated', reason: 'needs-deleted', detail: displayPath(deleted) });
  }
  // A change is settled once its secret has not been written for a while, so a burst of writes causes one rollout.
  if (!newChanges.some(({ isSettled }) => isSettled)) {
    return status({ state: 'waiting', reason: 'more-writes' });
  }
  const isBackingOff =
    backoff !== undefined &&
    now < backoff.retryAt &&
    newChanges.every(({ id }) => backoff.changeIds?.includes(id) ?? true);
  return status(isBackingOff ? backoff.progress : { state: 'due' });
}

/** Returns `rolling` or `stuck` while the last rollout is incomplete, and undefined otherwise. */
function ongoingRollout(
  pods: readonly RolloutPod[],
  facts: WorkloadFacts | undefined,
  versionsAnnotation: string,
  now: number,
): Progress | undefined {
  const patchedAt = facts?.patchedAt ?? -Infinity;
  const isNew = (pod: RolloutPod) => pod.versionsAnnotation === versionsAnnotation;
  const hasOldPods = !pods.every(isNew);
  // Once all old pods are gone, only early failures count. A pod that fails days later is not the rollout's fault.
  const failuresCountUntil = hasOldPods ? Infinity : patchedAt + STUCK_AFTER_MS;
  const unready = pods.filter(({ unreadySince = Infinity }) => unreadySince < failuresCountUntil);
  if (!hasOldPods && unready.length === 0) return undefined;

  const lastProgressAt = Math.max(patchedAt, newestPod(pods)?.createdAt ?? 0);
  const isPastDeadline = lastProgressAt + STUCK_AFTER_MS <= now;
  // An unready old pod blocks only a StatefulSet that replaces its pods in order.
  const blockingPod = unready.find(
    (pod) => (isNew(pod) || facts?.isOrderedStatefulSet) && (isPastDeadline || pod.isCrashing),
  );
  if (blockingPod !== undefined) {
    const reason = isNew(blockingPod) ? 'pod-unready' : 'pod-to-delete';
    return { state: 'stuck', reason, detail: blockingPod.name };
  }
  return isPastDeadline ? { state: 'stuck', reason: 'no-new-pod' } : { state: 'rolling' };
}

/** Returns the changes that at least one of the pods does not have, newest first. */
function findChanges(pods: readonly RolloutPod[], lookUp: LookUp, now: number): Change[] {
  const changesByPath = new Map<string, Change>();
  let certificateDueAt = Infinity;
  for (const { grantedVersions, reportSeenAt, initFinishedAt = Infinity, versionReport } of pods) {
    const replaceAfterMs = (versionReport?.replaceAfterSeconds ?? Infinity) * 1_000;
    certificateDueAt = Math.min(certificateDueAt, initFinishedAt + replaceAfterMs);
    for (const secret of grantedVersions) {
      const latest = lookUp(secret.metadataPath);
      // If Vault was polled before the report arrived, the pod may have a newer version than the leader knows of.
      if (latest?.kind !== 'read' || latest.polledAt < reportSeenAt) continue;
      // Any difference counts, even a lower number, because versions go back when Vault is restored from a snapshot.
      if (latest.isDeleted || isSameVersion(latest, secret)) continue;
      if (changesByPath.has(secret.metadataPath)) continue;
      changesByPath.set(secret.metadataPath, versionChange(secret, latest, latest.isSettled));
    }
  }
  const changes = [...changesByPath.values()];
  if (certificateDueAt <= now) changes.push(certificateChange(certificateDueAt));
  return changes.sort((a, b) => b.time - a.time || (a.id < b.id ? -1 : 1)).slice(0, MAX_CHANGES);
}

/** Returns at most one warning for each reason. */
function findWarnings(pods: readonly RolloutPod[], lookUp: LookUp): SecretWarning[] {
  const warnings = new Map<SecretWarning['reason'], SecretWarning>();
  const warn = (reason: SecretWarning['reason'], detail = '') =>
    warnings.set(reason, { reason, detail });
  for (const { initFinishedAt, versionReport, grantedVersions, reportSeenAt } of pods) {
    if (versionReport === undefined) {
      if (initFinishedAt !== undefined) warn('no-report');
      continue;
    }
    if (!versionReport.isComplete) warn('report-cut');
    // `grantedVersions` has only the reported secrets whose paths the leader may look up for this namespace.
    if (grantedVersions.length < versionReport.versions.length) warn('not-granted');
    for (const { reason, paths } of versionReport.unfollowed) warn(reason, paths.join(', '));
    for (const secret of grantedVersions) {
      const latest = lookUp(secret.metadataPath);
      if (latest?.kind === 'too-many') warn('too-many');
      if (latest?.kind === 'unreadable') {
        warn('unreadable', `${secret.metadataPath} (${latest.detail})`);
      }
      // Version 0 is an optional secret that was already missing when the pod started.
      const existed = secret.version > 0;
      const isPolledSinceReport = latest?.kind === 'read' && reportSeenAt <= latest.polledAt;
      if (existed && isPolledSinceReport && latest.isDeleted) warn('deleted', displayPath(secret));
    }
  }
  return [...warnings.values()];
}

function isDeleted(result: PollResult | undefined): boolean {
  return result?.kind === 'read' && result.isDeleted;
}

function newestPod(pods: readonly RolloutPod[]): RolloutPod | undefined {
  return pods.reduce(
    (newest, pod) => (newest && newest.createdAt > pod.createdAt ? newest : pod),
    pods[0],
  );
}
