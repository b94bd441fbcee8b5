/** Finds the changes that a pod lacks, each of which is a reason for a rollout. */

import { includesVersion, type Revision } from '../../../shared/wire/revision-record.ts';
import type { SecretChange } from '../../../shared/wire/secret-changes.ts';
import { isSameVersion } from '../../../shared/wire/versions.ts';
import type { RolloutPod } from '../../pods/rollout-pod.ts';
import { lifeOfLeases, type Verdict } from '../../pods/verdict.ts';
import type { Evidence } from '../observe/evidence.ts';
import {
  annotationLines,
  type Change,
  certificateChange,
  isRotation,
  leaseChange,
  MAX_CHANGES,
  realSecretChange,
  versionChange,
} from '../versions-annotation.ts';

/**
 * A pod that was created this soon after a change may still have got the old data. The writer takes the time just before
 * it writes, and the kubelet reads from a cache.
 */
const CHANGE_TAKES_MS = 5_000;

/** @param now milliseconds since the Unix epoch */
export function changesFor(
  pod: RolloutPod,
  verdict: Verdict | undefined,
  revisions: readonly Revision[],
  evidence: Evidence,
  now: number,
): Change[] {
  return [
    ...newVersions(pod, revisions, evidence),
    ...(verdict ? [...dueCertificate(pod, now), ...dueLease(pod, verdict, evidence, now)] : []),
    ...changedRealSecrets(pod, evidence, now),
  ];
}

/** Returns the changes of several pods, newest first. Of their leases and certificates, only the first to come due counts. */
export function mergeChanges(changes: readonly Change[]): Change[] {
  const oldestFirst = changes.toSorted((a, b) => a.time - b.time);
  return [...Map.groupBy(oldestFirst, (one) => (isRotation(one) ? one.kind : one.id)).values()]
    .flatMap(([first]) => first ?? [])
    .sort((a, b) => b.time - a.time || (a.id < b.id ? -1 : 1))
    .slice(0, MAX_CHANGES);
}

function newVersions(
  pod: RolloutPod,
  revisions: readonly Revision[],
  { lookUp }: Evidence,
): Change[] {
  const { pins = [] } = revisions.find(({ hash }) => hash === pod.revision) ?? {};
  return pod.grantedVersions.flatMap((secret) => {
    const latest = lookUp(secret.metadataPath);
    // Any difference counts, even a lower number, because versions go back when Vault is restored from a snapshot.
    if (latest?.kind !== 'read' || latest.isDeleted || isSameVersion(latest, secret)) return [];
    // If Vault was polled before the report arrived, the pod may have a newer version than the leader knows of,
    // unless it has only kept the older version of its revision.
    const isPinned = secret.createdAt < latest.createdAt && includesVersion(pins, secret);
    const mayBeAhead = latest.polledAt < pod.reportSeenAt && !isPinned;
    return mayBeAhead ? [] : versionChange(secret, latest, latest.isSettled);
  });
}

function dueCertificate({ held }: RolloutPod, now: number): Change[] {
  if (held?.report?.replaceAfterSeconds === undefined) return [];
  const dueAt = held.deliveredAt + held.report.replaceAfterSeconds * 1_000;
  return dueAt <= now ? [certificateChange(dueAt)] : [];
}

function dueLease(
  pod: RolloutPod,
  { revokedPaths }: Verdict,
  { minLifetimeMs }: Evidence,
  now: number,
): Change[] {
  const life = lifeOfLeases(pod);
  if (life === undefined || life.lifetimeMs < minLifetimeMs) return [];
  if (revokedPaths.length > 0) return [leaseChange(life.rotateAt, revokedPaths, true)];
  const paths = pod.held?.report?.leases?.paths ?? [];
  return life.rotateAt <= now ? [leaseChange(life.rotateAt, paths, false)] : [];
}

function changedRealSecrets(pod: RolloutPod, { realSecrets }: Evidence, now: number): Change[] {
  return pod.realSecrets.flatMap((secret) => {
    const last = realSecrets.lastChange(secret);
    if (last === undefined || !isOlderThan(pod, last)) return [];
    const change = realSecretChange(secret, last, last.changedAt + CHANGE_TAKES_MS <= now);
    // A pod of the change's own rollout has the new data, whatever the clocks say.
    return annotationLines(pod.versionsAnnotation).includes(change.id) ? [] : change;
  });
}

/** A pod that has waited for its Secret to be created is older than the Secret, but its containers are not. */
function isOlderThan(pod: RolloutPod, { changedAt, isNew }: SecretChange): boolean {
  return isNew
    ? pod.runningSince + CHANGE_TAKES_MS < changedAt
    : pod.createdAt < changedAt + CHANGE_TAKES_MS;
}
