/** Finds what is wrong with the secrets in a workload's pods, apart from their being outdated. */

import { formatTime } from '../../../shared/base/duration.ts';
import type { Symptom } from '../../../shared/wire/problems/workloads.ts';
import { displayPath, displayVersion, OWN_TOKEN_PATH } from '../../../shared/wire/versions.ts';
import { isCrashing, type RolloutPod } from '../../pods/rollout-pod.ts';
import { lifeOfLeases } from '../../pods/verdict.ts';
import { listed } from '../listed.ts';
import type { Evidence } from '../observe/evidence.ts';
import { isLost } from '../observe/kv-metadata.ts';
import { MAX_PATHS_PER_NAMESPACE } from '../observe/schedule.ts';
import { lostNamedVersions, namedVersionsOf, type VaultView } from '../observe/vault-view.ts';
import { hasVersionsOf } from './revisions.ts';
import type { Situation } from './situation.ts';
import type { Progress } from './workload-status.ts';

type Warning = Symptom<'unfollowed'>;

const TOO_MANY = { reason: 'too-many', limit: MAX_PATHS_PER_NAMESPACE } as const;
const POD_CHECKS = [findUnfollowed, findGapsInReport, findUnwatchedLeases, findUnreadableSecrets];

/** Returns at most one warning for each reason. */
export function findWarnings(
  situation: Situation,
  progress: Progress,
  evidence: Evidence,
): Warning[] {
  const { pods, vault } = situation;
  const all = [
    ...pods.flatMap((pod) => POD_CHECKS.flatMap((check) => check(pod, evidence))),
    ...findLostVersion(pods, vault, progress),
    ...findLostNamedVersions(situation),
    ...findNearDeletions(situation),
    ...findWrongVersion(situation),
  ];
  return [...new Map(all.map((warning) => [warning.reason, warning])).values()];
}

function findUnfollowed(pod: RolloutPod, { minLifetimeMs, realSecrets }: Evidence): Warning[] {
  const { lifetimeMs = Infinity } = lifeOfLeases(pod) ?? {};
  if (lifetimeMs >= minLifetimeMs) return [realSecrets.whyUnfollowed(pod) ?? []].flat();
  const { paths = [], seconds = 0 } = pod.held?.report?.leases ?? {};
  const reason = lifetimeMs < seconds * 1_000 ? 'short-token' : 'short-lease';
  return [{ reason, paths, minLifetimeMs }];
}

function findGapsInReport({ held, grantedVersions }: RolloutPod): Warning[] {
  if (held?.report === undefined) return held ? [{ reason: 'no-report' }] : [];
  const { isComplete, versions, unfollowed } = held.report;
  const warnings: Warning[] = [];
  if (!isComplete) warnings.push({ reason: 'report-cut' });
  if (grantedVersions.length < versions.length) warnings.push({ reason: 'not-granted' });
  return [...warnings, ...unfollowed];
}

function findUnreadableSecrets(pod: RolloutPod, { lookUp }: Evidence): Warning[] {
  return pod.grantedVersions.flatMap((secret): Warning | [] => {
    const latest = lookUp(secret.metadataPath);
    if (latest?.kind === 'too-many') return TOO_MANY;
    if (latest?.kind === 'unreadable')
      return { reason: 'unreadable', path: secret.metadataPath, error: latest.detail };
    const isPolledSinceReport = latest?.kind === 'read' && pod.reportSeenAt <= latest.polledAt;
    // Version 0 is an optional secret that was already missing when the pod started.
    const wasDeleted = isPolledSinceReport && latest.isDeleted && secret.version > 0;
    return wasDeleted ? { reason: 'deleted', path: displayPath(secret) } : [];
  });
}

/** Returns why the leader would not notice the revocation of one of the pod's leases. */
function findUnwatchedLeases(pod: RolloutPod, { lookUp }: Evidence): Warning[] {
  const { leases, leaseMarks = [] } = pod.held?.report ?? {};
  const paths = (leases?.paths ?? []).filter((path) => path !== OWN_TOKEN_PATH || !pod.isKeptAlive);
  const warnings = pod.grantedLeases.flatMap(({ listPath }): Warning | [] => {
    const list = lookUp(listPath);
    if (list?.kind === 'too-many') return TOO_MANY;
    if (list?.kind !== 'unreadable') return [];
    return { reason: 'lease-unreadable', path: listPath, error: list.detail };
  });
  if (leaseMarks.length < paths.length) warnings.push({ reason: 'lease-unreported' });
  if (pod.grantedLeases.length < leaseMarks.length) warnings.push({ reason: 'lease-not-granted' });
  return warnings;
}

/**
 * Names the pods that have a version which Vault no longer has, such as a leaked one that has been destroyed. With
 * `max_versions=1`, every change leads there, so there is no warning while a rollout takes its normal course.
 */
export function findLostVersion(
  pods: readonly RolloutPod[],
  vault: VaultView,
  progress: Progress,
): Warning[] {
  const isBehindRelease =
    progress.state === 'waiting' && ['release', 'promotion'].includes(progress.reason);
  if (progress.state !== 'stuck' && progress.state !== 'outdated' && !isBehindRelease) return [];
  // These pods may use another Vault.
  if (progress.reason === 'read-again') return [];
  const holders = pods.flatMap(({ name, grantedVersions }) =>
    grantedVersions
      .filter((one) => !vault.get(one.path)?.isDeleted && isLost(one, vault.get(one.path)))
      .map((one) => ({ name, lost: displayVersion(one) })),
  );
  if (holders.length === 0) return [];
  const versions = listed(holders.map(({ lost }) => lost));
  const names = listed(holders.map(({ name }) => name));
  return [{ reason: 'version-lost', versions, pods: names }];
}

function findLostNamedVersions({ pods, vault }: Situation): Warning[] {
  const lost = lostNamedVersions(pods, vault).map(displayVersion);
  return lost.length > 0 ? [{ reason: 'named-version-lost', versions: listed(lost) }] : [];
}

/** Only the latest and the named versions count. If any other is deleted, new pods read the latest one instead. */
function findNearDeletions({ pods, vault }: Situation): Warning[] {
  if (!vault.values().some((metadata) => metadata?.nearDeletions.length)) return [];
  const latest = pods
    .flatMap((pod) => pod.grantedVersions)
    .map((one) => ({ ...one, version: vault.get(one.path)?.version ?? 0 }));
  const deletions = [...latest, ...namedVersionsOf(pods)].flatMap((one) => {
    const near = vault.get(one.path)?.nearDeletions.find(({ version }) => version === one.version);
    return near ? `${displayVersion(one)} at ${formatTime(near.deletesAt)}` : [];
  });
  return deletions.length > 0
    ? [{ reason: 'deletion-scheduled', versions: listed(deletions) }]
    : [];
}

/** Names a pod that has missed its revision's pins, as while the record was deleted. No init container reads twice. */
function findWrongVersion({ pods, revisions, vault, now }: Situation): Warning[] {
  const hasMissedPins = (pod: RolloutPod) => {
    const { pins = [] } = revisions.find(({ hash }) => hash === pod.revision) ?? {};
    return !hasVersionsOf(pod, pins) && !pins.some((one) => isLost(one, vault.get(one.path)));
  };
  const pod = pods.find((one) => isCrashing(one, now) && hasMissedPins(one));
  return pod ? [{ reason: 'wrong-version', pod: pod.name }] : [];
}
