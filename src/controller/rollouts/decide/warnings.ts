/** Finds what is wrong with the secrets in a workload's pods, apart from their being outdated. */

import { formatDuration, formatTime } from '../../../shared/base/duration.ts';
import { displayPath, displayVersion, OWN_TOKEN_PATH } from '../../../shared/wire/versions.ts';
import { lifeOfLeases } from '../../pods/verdict.ts';
import type { Evidence } from '../evidence.ts';
import { isLost } from '../kv-metadata.ts';
import { listed } from '../listed.ts';
import { isCrashing, type RolloutPod } from '../rollout-pod.ts';
import { lostNamedVersions, namedVersionsOf, type VaultView } from '../vault-view.ts';
import { hasVersionsOf } from './revisions.ts';
import type { Situation } from './situation.ts';
import type { Progress, SecretWarning } from './workload-status.ts';

const POD_CHECKS = [findUnfollowed, findGapsInReport, findUnwatchedLeases, findUnreadableSecrets];

/** Returns at most one warning for each reason. */
export function findWarnings(
  situation: Situation,
  progress: Progress,
  evidence: Evidence,
): SecretWarning[] {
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

function findUnfollowed(
  pod: RolloutPod,
  { minLifetimeMs, realSecrets }: Evidence,
): SecretWarning[] {
  const { lifetimeMs = Infinity } = lifeOfLeases(pod) ?? {};
  if (lifetimeMs >= minLifetimeMs) return [realSecrets.whyUnfollowed(pod) ?? []].flat();
  const { paths = [], seconds = 0 } = pod.held?.report?.leases ?? {};
  const detail = `${paths.join(', ')} expires in less than ${formatDuration(minLifetimeMs)}`;
  return [{ reason: lifetimeMs < seconds * 1_000 ? 'short-token' : 'short-lease', detail }];
}

function findGapsInReport({ held, grantedVersions }: RolloutPod): SecretWarning[] {
  if (held?.report === undefined) return held ? [{ reason: 'no-report' }] : [];
  const { isComplete, versions, unfollowed } = held.report;
  const warnings: SecretWarning[] = [];
  if (!isComplete) warnings.push({ reason: 'report-cut' });
  if (grantedVersions.length < versions.length) warnings.push({ reason: 'not-granted' });
  for (const { reason, paths } of unfollowed) warnings.push({ reason, detail: paths.join(', ') });
  return warnings;
}

function findUnreadableSecrets(pod: RolloutPod, { lookUp }: Evidence): SecretWarning[] {
  return pod.grantedVersions.flatMap((secret): SecretWarning | [] => {
    const latest = lookUp(secret.metadataPath);
    if (latest?.kind === 'too-many') return { reason: 'too-many' };
    if (latest?.kind === 'unreadable')
      return { reason: 'unreadable', detail: `${secret.metadataPath} (${latest.detail})` };
    const isPolledSinceReport = latest?.kind === 'read' && pod.reportSeenAt <= latest.polledAt;
    // Version 0 is an optional secret that was already missing when the pod started.
    const wasDeleted = isPolledSinceReport && latest.isDeleted && secret.version > 0;
    return wasDeleted ? { reason: 'deleted', detail: displayPath(secret) } : [];
  });
}

/** Returns why the leader would not notice the revocation of one of the pod's leases. */
function findUnwatchedLeases(pod: RolloutPod, { lookUp }: Evidence): SecretWarning[] {
  const { leases, leaseMarks = [] } = pod.held?.report ?? {};
  const paths = (leases?.paths ?? []).filter((path) => path !== OWN_TOKEN_PATH || !pod.isKeptAlive);
  const warnings = pod.grantedLeases.flatMap(({ listPath }): SecretWarning | [] => {
    const list = lookUp(listPath);
    if (list?.kind === 'too-many') return { reason: 'too-many' };
    if (list?.kind !== 'unreadable') return [];
    return { reason: 'lease-unreadable', detail: `${listPath} (${list.detail})` };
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
): SecretWarning[] {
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
  return [{ reason: 'version-lost', detail: `${versions}, still in use by ${names}` }];
}

function findLostNamedVersions({ pods, vault }: Situation): SecretWarning[] {
  const lost = lostNamedVersions(pods, vault).map(displayVersion);
  return lost.length > 0 ? [{ reason: 'named-version-lost', detail: listed(lost) }] : [];
}

/** Only the latest and the named versions count. If any other is deleted, new pods read the latest one instead. */
function findNearDeletions({ pods, vault }: Situation): SecretWarning[] {
  if (!vault.values().some((metadata) => metadata?.nearDeletions.length)) return [];
  const latest = pods
    .flatMap((pod) => pod.grantedVersions)
    .map((one) => ({ ...one, version: vault.get(one.path)?.version ?? 0 }));
  const deletions = [...latest, ...namedVersionsOf(pods)].flatMap((one) => {
    const near = vault.get(one.path)?.nearDeletions.find(({ version }) => version === one.version);
    return near ? `${displayVersion(one)} at ${formatTime(near.deletesAt)}` : [];
  });
  return deletions.length > 0 ? [{ reason: 'deletion-scheduled', detail: listed(deletions) }] : [];
}

/** Names a pod that has missed its revision's pins, as while the record was deleted. No init container reads twice. */
function findWrongVersion({ pods, revisions, vault, now }: Situation): SecretWarning[] {
  const hasMissedPins = (pod: RolloutPod) => {
    const { pins = [] } = revisions.find(({ hash }) => hash === pod.revision) ?? {};
    return !hasVersionsOf(pod, pins) && !pins.some((one) => isLost(one, vault.get(one.path)));
  };
  const pod = pods.find((one) => isCrashing(one, now) && hasMissedPins(one));
  return pod ? [{ reason: 'wrong-version', detail: pod.name }] : [];
}
