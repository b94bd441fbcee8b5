/**
 * Keeps track of a workload's revisions: which one is current, which versions of secrets each has, and whether it has
 * worked or failed with them. Everything here is a pure function. pins.ts draws the conclusions.
 */

import { kindOf } from '../../../shared/kube/workloads/kinds.ts';
import {
  includesVersion,
  type RecordedVersion,
  type Revision,
} from '../../../shared/wire/revision-record.ts';
import { isSameVersion } from '../../../shared/wire/versions.ts';
import type { GrantedVersion } from '../../pods/granted-paths.ts';
import { isReady } from '../../pods/replica.ts';
import { hasFailed as hasPodFailed, isCrashing, type RolloutPod } from '../../pods/rollout-pod.ts';
import { lifeOf } from '../../pods/verdict.ts';
import type { LookUp } from '../observe/polled-path.ts';
import { type SecretUser, viewOfVault } from '../observe/vault-view.ts';
import type { WorkloadFacts } from '../observe/workload-facts.ts';
import type { Change } from '../versions-annotation.ts';

/** A rollout without progress for this long is stuck. It equals a Deployment's default progressDeadlineSeconds. */
export const STUCK_AFTER_MS = 600_000;
/** Earlier revisions are forgotten this long after a rollout, so that a retired password cannot return weeks later. */
export const KEEP_REVISIONS_MS = 3_600_000;
export const MAX_REVISIONS = 8;

interface Observation extends SecretUser {
  readonly facts: WorkloadFacts;
  readonly lookUp: LookUp;
  /** The versions for which this leader has patched the current template, if it has. */
  readonly patchedVersions: readonly RecordedVersion[];
  /** In milliseconds since the Unix epoch. */
  readonly now: number;
}

/** Returns the workload's revisions, oldest first. The current one is the last, unless it has never had a pod. */
export function trackRevisions(previous: readonly Revision[], seen: Observation): Revision[] {
  const podsByHash = Map.groupBy(
    seen.pods
      .filter(({ isTerminating, revision }) => !isTerminating && revision !== '')
      .sort((a, b) => a.createdAt - b.createdAt),
    ({ revision }) => revision,
  );
  const ordered = withCurrentLast(previous, podsByHash, seen.facts);
  const current = currentRevision(ordered, seen.facts);
  const startMs = recordedTimeToStart(ordered, seen.pods);
  const revisions = ordered.map((revision) => {
    const pods = podsByHash.get(revision.hash) ?? [];
    const updated = withStartTime(withReportedVersions(revision, pods, seen.lookUp), pods);
    if (revision !== current) {
      // The correction can come before the failure shows, and an ordered StatefulSet then stays on this revision.
      const failsLate =
        seen.facts.isOrdered &&
        revision === ordered.at(-1) &&
        pods.some((pod) => hasPodFailed(pod, startMs, seen.now)) &&
        isFromRecentRollout(revision, ordered);
      return failsLate ? { ...updated, hasFailed: true } : updated;
    }
    // Until a pod has reported its versions, the revision is taken to have those that it was made for.
    const versions =
      updated.versions.length > 0 || updated.hasWorked ? updated.versions : seen.patchedVersions;
    return withHealth({ ...updated, versions }, seen, startMs);
  });
  return prune(revisions, podsByHash, seen);
}

export function currentRevision(
  revisions: readonly Revision[],
  facts: WorkloadFacts | undefined,
): Revision | undefined {
  const last = revisions.at(-1);
  return last?.template === facts?.template ? last : undefined;
}

/** Returns the latest revision before the current one that has worked, and has not failed since. */
export function lastGoodRevision(
  revisions: readonly Revision[],
  current: Revision | undefined,
): Revision | undefined {
  return revisions.findLast((one) => one !== current && isGood(one));
}

export function isGood({ hasWorked, hasFailed }: Revision): boolean {
  return hasWorked && !hasFailed;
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

/** Returns those of `versions` whose secrets have another version in `others`. */
export function differingVersions(
  versions: readonly RecordedVersion[],
  others: readonly RecordedVersion[],
): RecordedVersion[] {
  return versions.filter((own) =>
    others.some((one) => one.path === own.path && !isSameVersion(one, own)),
  );
}

export function hasVersionsOf(pod: RolloutPod, versions: readonly RecordedVersion[]): boolean {
  return differingVersions(pod.grantedVersions, versions).length === 0;
}

/** Whether the revision has failed, and already had all of these changes. */
export function hasFailedWith(
  { hasFailed, versions }: Revision,
  changes: readonly Change[],
): boolean {
  return hasFailed && changes.every(({ secret }) => secret && includesVersion(versions, secret));
}

/** Versions are held back if a revision of this release has failed with them, and none works with them. */
export function isHeldBack(
  revisions: readonly Revision[],
  release: string,
  versions: readonly RecordedVersion[],
): boolean {
  const tried = revisions.filter(
    (one) =>
      one.release === release &&
      versions.every((version) => includesVersion(one.versions, version)),
  );
  return tried.some(({ hasFailed }) => hasFailed) && !tried.some(isGood);
}

/**
 * Adds the revisions that only the pods show, and moves the current one to the end. A built-in workload does not name
 * the hash of its template. So a revision gets the template's digest when it first appears, and is later found by that digest.
 */
function withCurrentLast(
  previous: readonly Revision[],
  podsByHash: ReadonlyMap<string, readonly RolloutPod[]>,
  facts: WorkloadFacts,
): readonly Revision[] {
  const { template, release, versionsAnnotation } = facts;
  const hasAnnotation = (hash: string) =>
    podsByHash.get(hash)?.[0]?.versionsAnnotation === versionsAnnotation;
  const added = [...podsByHash.keys()]
    .filter((hash) => !previous.some((known) => known.hash === hash))
    .slice(-MAX_REVISIONS)
    .map((hash): Revision => {
      // Pods with another annotation are being replaced by a rollout of ours, which has changed nothing else. But a
      // template that is kept from the pods may have gathered any number of changes.
      const isWithheld = facts.blockedBy === 'on-delete' || facts.blockedBy === 'partition';
      const digests = { template: '', release: hasAnnotation(hash) || isWithheld ? '' : release };
      return {
        hash,
        ...digests,
        versions: [],
        mounts: [],
        pins: [],
        hasWorked: false,
        hasFailed: false,
        completedAt: undefined,
      };
    });
  const all = [...previous, ...added];
  const running = all.filter(({ hash }) => hasAnnotation(hash));
  const current = findCurrent({ all, running, added }, facts);
  if (current === undefined) return all;
  const completedAt = current === previous.at(-1) ? current.completedAt : undefined;
  // Argo's undo copies the template from a ReplicaSet, with the API server's defaults, so the same release gets a new digest.
  const isRenamed = (one: Revision) =>
    facts.argo?.update !== undefined && current.template !== '' && one.release === current.release;
  const others = all
    .filter((one) => one !== current)
    .map((one) => (isRenamed(one) ? { ...one, release } : one));
  return [...others, { ...current, template, release, completedAt }];
}

/**
 * Returns the revision that has the workload's template, if any has had a pod.
 * `running` are those whose pods have the template's annotation, and `added` those that the leader has just found.
 */
function findCurrent(
  { all, running, added }: Record<'all' | 'running' | 'added', readonly Revision[]>,
  { template, updatedPods, argo }: WorkloadFacts,
): Revision | undefined {
  if (argo?.update) return all.find(({ hash }) => hash === argo.update?.revision);
  const hasDigest = (one: Revision) => one.template === template;
  const known = running.findLast(hasDigest) ?? all.findLast(hasDigest);
  // While no pod has the template, a revision that has just been found is an earlier one.
  if (updatedPods === 'none' || (known && running.includes(known))) return known;
  // An upgrade of the API server can change the digest of an unchanged template, by adding a default.
  if (updatedPods === 'all') return running.at(-1);
  return (
    running.findLast((one) => added.includes(one)) ??
    known ??
    running.findLast((one) => one.template === '')
  );
}

/**
 * A revision has the versions of its newest pod until a pod is ready. From then on, it has that pod's versions, until
 * they are in no pod any more and others have worked.
 */
function withReportedVersions(
  revision: Revision,
  pods: readonly RolloutPod[],
  lookUp: LookUp,
): Revision {
  const reporting = pods.filter(({ held }) => held?.report !== undefined);
  const source = reporting.find(isReady) ?? reporting.at(-1);
  if (source === undefined) return revision;
  const pathsOfPods = reporting.map((pod) => new Set(pod.grantedVersions.map(({ path }) => path)));
  // A secret is kept only if the leader would notice its next version, and if it is the same secret for all pods.
  const isFollowed = ({ path, metadataPath }: GrantedVersion) =>
    (lookUp(metadataPath)?.kind ?? 'read') === 'read' &&
    pathsOfPods.every((paths) => paths.has(path));
  const hasMovedOn =
    isReady(source) && !reporting.some((pod) => hasVersionsOf(pod, revision.versions));
  const kept = revision.hasWorked && !hasMovedOn ? revision.versions : [];
  const versions = source.grantedVersions
    .filter(isFollowed)
    .map(
      ({ path, version, createdAt }) =>
        kept.find((one) => one.path === path) ?? { path, version, createdAt },
    );
  // With a report that was cut, a pod would mix old and new versions, such as a user name and its password.
  const hasWorked =
    revision.hasWorked || (isReady(source) && source.held?.report?.isComplete === true);
  const mounts = [...new Set(source.held?.report?.versions.map(({ mount }) => mount))];
  // A failure with other versions says nothing about these.
  const hasFailed =
    revision.hasFailed && differingVersions(versions, revision.versions).length === 0;
  return { ...revision, versions, mounts, hasWorked, hasFailed };
}

/** The time only grows, so that the record rarely changes. */
function withStartTime(revision: Revision, pods: readonly RolloutPod[]): Revision {
  // A pod that has become ready much later has probably recovered from a failed probe.
  const timed = pods.filter((pod) => pod.isReady && pod.since - pod.createdAt < STUCK_AFTER_MS);
  if (timed.length === 0) return revision;
  return { ...revision, startMs: Math.max(revision.startMs ?? 0, timeToStart(timed)) };
}

function withHealth(current: Revision, seen: Observation, startMs: number): Revision {
  const { pods, now } = seen;
  // A person or an analysis has rejected the revision, even if its pods were ready.
  if (isAborted(seen.facts)) return withFailure(current, seen);
  const isOwn = (pod: RolloutPod) => pod.revision === current.hash;
  const isOverdue = overdueTest(pods, now);
  const all = presentPods(pods, isOwn);
  // A pod without a working node may stay as it is for weeks.
  const present = all.filter(
    (pod) => pod.tryingSince !== undefined || !isOverdue(pod.unreadySince),
  );
  if (
    present.length > 0 &&
    present.every((pod) => isOwn(pod) && isReady(pod) && !isCrashing(pod, now))
  ) {
    const completedAt = current.completedAt ?? (hasAllPods(all, seen.facts) ? now : undefined);
    return { ...current, hasFailed: false, completedAt };
  }
  // A pod that has read other versions says nothing against those that have worked.
  const own = present.filter(
    (pod) => isOwn(pod) && (!current.hasWorked || hasVersionsOf(pod, current.versions)),
  );
  // After the rollout, one unready pod among ready ones is unlikely to have a wrong value.
  const isServing = current.completedAt !== undefined && own.some(isReady);
  const isFailing = (pod: RolloutPod) =>
    current.hasWorked
      ? isCrashing(pod, now) || (!isServing && isOverdue(pod.tryingSince))
      : hasPodFailed(pod, startMs, now);
  // A pod that has outlived its lease or certificate, as in a long outage of Vault, fails with any value.
  const isValid = (pod: RolloutPod) => now < (lifeOf(pod)?.endsAt ?? Infinity);
  return own.filter(isValid).some(isFailing) ? withFailure(current, seen) : current;
}

export function isAborted(facts: WorkloadFacts | undefined): boolean {
  return facts?.argo?.update?.state === 'aborted';
}

/** After its promotion, an Argo Rollout may keep its old pods for a while, but they get no more requests. */
export function isPromoted(facts: WorkloadFacts | undefined): boolean {
  const { update, stableRevision } = facts?.argo ?? {};
  return update?.state === 'on-course' && update.revision === stableRevision;
}

function withFailure(current: Revision, seen: Observation): Revision {
  // An init container that fails reports nothing. It has tried the latest versions.
  const versions =
    current.versions.length > 0 || current.hasWorked ? current.versions : latestVersions(seen);
  return { ...current, versions, hasFailed: true };
}

/**
 * Leaves out terminating pods, except for the old pods of a StatefulSet or DaemonSet. Those kinds create the
 * replacement only after the old pod is gone, so their rollout is still waiting for it.
 */
export function presentPods(
  pods: readonly RolloutPod[],
  isCurrent: (pod: RolloutPod) => boolean,
): RolloutPod[] {
  return pods.filter(
    (pod) => !pod.isTerminating || (!isCurrent(pod) && kindOf(pod.owner).replacesInPlace),
  );
}

/** An old pod can be gone before its successor exists, so the pods alone don't show whether a rollout is over. */
export function hasAllPods(pods: readonly RolloutPod[], facts: WorkloadFacts | undefined): boolean {
  return pods.length > 0 && pods.length >= (facts?.desiredPods ?? 0);
}

/**
 * How long a new pod may stay unready, in milliseconds. People take a rollout back long before its deadline, so the limit
 * is twice the time that the app has needed to start, plus a minute.
 */
export function timeToStart(pods: readonly RolloutPod[]): number {
  return pods
    .filter(isReady)
    .map(({ createdAt, since }) => 2 * Math.max(0, since - createdAt) + 60_000)
    .reduce((a, b) => Math.min(a, b), STUCK_AFTER_MS);
}

/** Like `timeToStart`, but it also works once a rollout has stopped the last ready pod. Another release may start more slowly. */
export function recordedTimeToStart(
  revisions: readonly Revision[],
  pods: readonly RolloutPod[],
): number {
  const release = revisions.at(-1)?.release;
  const timed = revisions.findLast((one) => one.release === release && one.startMs);
  return Math.min(timed?.startMs ?? Infinity, timeToStart(pods));
}

/** Returns a test of whether a pod has been unready for too long. */
export function overdueTest(
  pods: readonly RolloutPod[],
  now: number,
): (since: number | undefined) => boolean {
  const patienceMs = timeToStart(pods);
  return (since = Infinity) => since + patienceMs <= now;
}

/** Returns the latest versions of the secrets that one pod has reported, as far as the leader knows them. */
function latestVersions(seen: Observation): RecordedVersion[] {
  const pods = seen.pods.filter(({ grantedVersions }) => grantedVersions.length > 0).slice(0, 1);
  return [...viewOfVault({ ...seen, pods }, seen.lookUp)].flatMap(([path, latest]) =>
    latest ? { path, version: latest.version, createdAt: latest.createdAt } : [],
  );
}

/** Drops revisions without pods: all of them an hour after a rollout, and before that the oldest beyond the limit. */
function prune(
  revisions: readonly Revision[],
  podsByHash: ReadonlyMap<string, unknown>,
  seen: Observation,
): Revision[] {
  const { facts, now } = seen;
  const last = revisions.at(-1);
  if (last === undefined || revisions.length === 1) return [...revisions];
  const latest = latestVersions(seen);
  // A failed revision is the reason why a version is held back, so it stays until Vault has a newer one.
  const holdsBack = (one: Revision) =>
    one.hasFailed &&
    differingVersions(one.versions, last.versions).length > 0 &&
    differingVersions(one.versions, latest).length === 0;
  const isOver = !last.hasFailed && (last.completedAt ?? Infinity) + KEEP_REVISIONS_MS <= now;
  const current = currentRevision(revisions, facts);
  const good = isOver ? undefined : lastGoodRevision(revisions, current);
  const spare = revisions.filter(
    (one) => one !== last && one !== good && !podsByHash.has(one.hash) && !holdsBack(one),
  );
  const dropped = isOver ? spare : spare.slice(0, Math.max(0, revisions.length - MAX_REVISIONS));
  const kept = revisions.filter((one) => !dropped.includes(one));
  // If too many revisions have pods, the newest go. A dropped one is found again at once and appended, so dropping
  // the oldest would change the record each time.
  const surplus = kept
    .filter((one) => one !== current && one !== good)
    .toReversed()
    .slice(0, Math.max(0, kept.length - MAX_REVISIONS));
  return kept.filter((one) => !surplus.includes(one));
}
