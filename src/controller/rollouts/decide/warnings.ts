/** Finds what is wrong with the secrets in a workload's pods, apart from their being outdated. */
import type { Revision } from '../../../shared/wire/revision-record.ts';
import { displayPath, OWN_TOKEN_PATH } from '../../../shared/wire/versions.ts';
import { isLost } from '../kv-metadata.ts';
import { listed } from '../listed.ts';
import { isCrashing, type RolloutPod } from '../rollout-pod.ts';
import type { VaultView } from '../vault-view.ts';
import type { LookUp } from '../version-poller.ts';
import { hasVersionsOf } from './revisions.ts';
import { type Unversioned, unversionedWarning } from './unversioned.ts';
import type { Progress, SecretWarning } from './workload-status.ts';

/** Returns at most one warning for each reason. */
export function findWarnings(
  pods: readonly RolloutPod[],
  lookUp: LookUp,
  unversioned: Unversioned,
): SecretWarning[] {
  const warnings = new Map<SecretWarning['reason'], SecretWarning>();
  const warn = (reason: SecretWarning['reason'], detail = '') =>
    warnings.set(reason, { reason, detail });
  for (const pod of pods) {
    const { initFinishedAt, versionReport, grantedVersions, reportSeenAt } = pod;
    const warning = unversionedWarning(pod, unversioned);
    if (warning) warn(warning.reason, warning.detail);
    if (versionReport === undefined) {
      if (initFinishedAt !== undefined) warn('no-report');
      continue;
    }
    if (!versionReport.isComplete) warn('report-cut');
    // `grantedVersions` has only the reported secrets whose paths the leader may look up for this namespace.
    if (grantedVersions.length < versionReport.versions.length) warn('not-granted');
    for (const { reason, paths } of versionReport.unfollowed) warn(reason, paths.join(', '));
    for (const { reason, detail } of findUnwatchedLeases(pod, lookUp)) warn(reason, detail);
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

/** Returns why the leader would not notice the revocation of one of the pod's leases. */
function findUnwatchedLeases(pod: RolloutPod, lookUp: LookUp): SecretWarning[] {
  const { leases, leaseMarks = [] } = pod.versionReport ?? {};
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
      .map((one) => ({ name, lost: `version ${one.version} of ${displayPath(one)}` })),
  );
  if (holders.length === 0) return [];
  const versions = listed(holders.map(({ lost }) => lost));
  const names = listed(holders.map(({ name }) => name));
  return [{ reason: 'version-lost', detail: `${versions}, still in use by ${names}` }];
}

/** Names a pod that has missed its revision's pins, as while the record was deleted. No init container reads twice. */
export function findWrongVersion(
  pods: readonly RolloutPod[],
  revisions: readonly Revision[],
  vault: VaultView,
  now: number,
): SecretWarning[] {
  const hasMissedPins = (pod: RolloutPod) => {
    const { pins = [] } = revisions.find(({ hash }) => hash === pod.revision) ?? {};
    return !hasVersionsOf(pod, pins) && !pins.some((one) => isLost(one, vault.get(one.path)));
  };
  const pod = pods.find((one) => isCrashing(one, now) && hasMissedPins(one));
  return pod ? [{ reason: 'wrong-version', detail: pod.name }] : [];
}
