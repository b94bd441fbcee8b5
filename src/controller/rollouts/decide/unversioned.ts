/**
 * Certificates, leases and real Secrets have no versions that a revision could keep, so a new pod always gets the latest.
 * This file finds out whether those have made a pod outdated. Everything here is a pure function.
 */
import { formatDuration } from '../../../shared/base/duration.ts';
import { lifeFrom } from '../../../shared/wire/life.ts';
import type { SecretChange } from '../../../shared/wire/secret-changes.ts';
import type { RolloutPod } from '../rollout-pod.ts';
import {
  annotationLines,
  type Change,
  certificateChange,
  leaseChange,
  realSecretChange,
} from '../versions-annotation.ts';
import type { SecretWarning } from './workload-status.ts';

/** What the leader knows apart from the pods and Vault's versions. */
export interface Unversioned {
  /** The setting `rollouts.minLifetime`. */
  readonly minLifetimeMs: number;
  /** The paths of the pod's leases that Vault has confirmed to have ended early, by themselves or with the pod's token. */
  revokedPaths(pod: RolloutPod): readonly string[];
  /** @param secret `NAMESPACE/NAME` */
  lastChange(secret: string): SecretChange | undefined;
  /** Why a change of the pod's real Secrets would go unnoticed, if it would. */
  whyUnfollowed(pod: RolloutPod): SecretWarning | undefined;
}

/**
 * A pod that was created this soon after a change may still have got the old data. The writer takes the time just before
 * it writes, and the kubelet reads from a cache.
 */
const CHANGE_TAKES_MS = 5_000;

export function isRevoked(pod: RolloutPod, known: Unversioned): boolean {
  return known.revokedPaths(pod).length > 0;
}

/** @param now milliseconds since the Unix epoch */
export function unversionedChanges(
  pods: readonly RolloutPod[],
  known: Unversioned,
  now: number,
): Change[] {
  const changes: Change[] = [];
  let certificateDueAt = Infinity;
  let lease: { readonly dueAt: number; readonly pod: RolloutPod } | undefined;
  const outdatedSecrets = new Map<string, Change>();
  for (const pod of pods) {
    const { initFinishedAt = Infinity, versionReport, leaseLifetimeMs = 0 } = pod;
    const replaceAfterMs = (versionReport?.replaceAfterSeconds ?? Infinity) * 1_000;
    certificateDueAt = Math.min(certificateDueAt, initFinishedAt + replaceAfterMs);

    const dueAt = lifeFrom(initFinishedAt, leaseLifetimeMs).rotateAt;
    const isDue = leaseLifetimeMs >= known.minLifetimeMs && (dueAt <= now || isRevoked(pod, known));
    if (isDue && dueAt < (lease?.dueAt ?? Infinity)) lease = { dueAt, pod };

    for (const secret of pod.realSecrets) {
      const last = known.lastChange(secret);
      if (last === undefined || !isOlderThan(pod, last)) continue;
      const change = realSecretChange(secret, last, last.changedAt + CHANGE_TAKES_MS <= now);
      // A pod of the change's own rollout has the new data, whatever the clocks say.
      if (!annotationLines(pod.versionsAnnotation).includes(change.id))
        outdatedSecrets.set(secret, change);
    }
  }
  if (certificateDueAt <= now) changes.push(certificateChange(certificateDueAt));
  if (lease) {
    const revoked = known.revokedPaths(lease.pod);
    const paths = revoked.length > 0 ? revoked : (lease.pod.versionReport?.leases?.paths ?? []);
    changes.push(leaseChange(lease.dueAt, paths, revoked.length > 0));
  }
  return [...changes, ...outdatedSecrets.values()];
}

/** A pod that has waited for its Secret to be created is older than the Secret, but its containers are not. */
function isOlderThan(pod: RolloutPod, { changedAt, isNew }: SecretChange): boolean {
  return isNew
    ? pod.runningSince + CHANGE_TAKES_MS < changedAt
    : pod.createdAt < changedAt + CHANGE_TAKES_MS;
}

/** Returns what keeps rollouts from following the pod's leases or real Secrets. */
export function unversionedWarning(pod: RolloutPod, known: Unversioned): SecretWarning | undefined {
  const { versionReport, leaseLifetimeMs } = pod;
  if (leaseLifetimeMs !== undefined && leaseLifetimeMs < known.minLifetimeMs) {
    const { paths = [], seconds = 0 } = versionReport?.leases ?? {};
    const reason = leaseLifetimeMs < seconds * 1_000 ? 'short-token' : 'short-lease';
    return {
      reason,
      detail: `${paths.join(', ')} ends in less than ${formatDuration(known.minLifetimeMs)}`,
    };
  }
  return known.whyUnfollowed(pod);
}
