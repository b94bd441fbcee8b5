/**
 * Finds the pods whose lease or certificate is running out, and what deleting each would lead to. If no rollout replaces
 * such a pod, src/controller/healing does. Everything here is a pure function.
 */
import type { Revision } from '../../../shared/wire/revision-record.ts';
import { isLost } from '../kv-metadata.ts';
import { isReady, lifeOf, type RolloutPod } from '../rollout-pod.ts';
import { isRotation } from '../versions-annotation.ts';
import type { ObservedWorkload } from './evaluate.ts';
import {
  currentRevision,
  hasVersionsOf,
  isHeldBack,
  isPromoted,
  timeToStart,
} from './revisions.ts';
import type { Unversioned } from './unversioned.ts';
import type { WorkloadStatus } from './workload-status.ts';

/** Times are in milliseconds since the Unix epoch. */
export interface Deadline {
  /** When the deletions must begin, so that all of the workload's pods are replaced in time. */
  readonly replaceAt: number;
  /** The same for a pod whose deletion takes the app down for a moment. */
  readonly lastCallAt: number;
  readonly endsAt: number;
  readonly isRevoked: boolean;
  /** When this leader found the pod due, or its lease revoked. */
  readonly noticedAt: number;
  /** A rollout is about to replace the pod, or the leader doesn't know yet whether one is. */
  readonly isRollingOut: boolean;
  /** The revisions whose new pods show how this pod's replacement would fare. */
  readonly equalRevisions: readonly string[];
  /** Why deleting the pod would not help. */
  readonly obstacle: 'too-short' | 'other-release' | 'bad-version' | undefined;
  /** If the replacement gets the workload's template, all this holds only for this generation of the workload. */
  readonly generation: number | undefined;
}

interface EvaluatedWorkload extends ObservedWorkload {
  readonly status: WorkloadStatus;
  /** The previous result of `findDeadlines`. */
  readonly deadlines: ReadonlyMap<string, Deadline>;
}

/** A shorter life would leave a pod hardly any time to serve. A lease of a minute has a little less when it arrives. */
const MIN_LIFETIME_MS = 50_000;
/** This leaves time for a change of leader, and for a few failed requests. */
const LAST_CALL_MS = 300_000;

export function needsRotation(pod: RolloutPod, known: Unversioned, now: number): boolean {
  const life = lifeOf(pod);
  return !pod.isTerminating && life !== undefined && (life.rotateAt <= now || known.isRevoked(pod));
}

/**
 * Returns the deadlines of the pods that need a rotation, by UID.
 * @param isKnown whether the leader's copy of the workload is up to date
 */
export function findDeadlines(
  workload: EvaluatedWorkload,
  isKnown: boolean,
  known: Unversioned,
  now: number,
): Map<string, Deadline> {
  const deadlines = new Map<string, Deadline>();
  const { pods, facts, revisions, status, templateChangedAt = 0 } = workload;
  const due = pods.filter((pod) => needsRotation(pod, known, now));
  if (due.length === 0) return deadlines;

  const current = currentRevision(revisions, facts);
  const startMs = timeToStart(pods);
  const allPodsMs = pods.length * (startMs + (facts?.pacingMs ?? 0));
  const { progress } = status;
  const isQueued = progress.state === 'waiting' && progress.reason === 'turn';
  const isAboutToStart = progress.state === 'due' || (isQueued && status.changes.some(isRotation));
  const newPods = pods.filter(({ revision }) => revision === current?.hash && !current.hasFailed);
  // Until a new pod is ready, another one is only another attempt, as with a mistyped image. But a leader that has not
  // seen the template change has only the pods to go by.
  const showsProgress = newPods.some(isReady) || templateChangedAt === 0;
  const lastProgressAt = (showsProgress ? newPods : []).reduce(
    (latest, { createdAt }) => Math.max(latest, createdAt),
    templateChangedAt,
  );

  for (const pod of due) {
    const life = lifeOf(pod);
    if (life === undefined) continue;
    const { rotateAt, endsAt, lifetimeMs } = life;
    const isOld = pod.revision !== current?.hash;
    // A pod that is down has nothing to gain by waiting, and may be what holds a StatefulSet's rollout up.
    const isMoving = isReady(pod) && now < lastProgressAt + Math.min(startMs, lifetimeMs / 12);
    const getsTemplate = comesBackWithTemplate(pod, workload);
    const own = revisions.find(({ hash }) => hash === pod.revision);
    const isEqual = (one: Revision) =>
      (getsTemplate && one === current) ||
      (one.release === own?.release && hasVersionsOf(pod, one.versions));
    const isRevoked = known.isRevoked(pod);
    const earlier = workload.deadlines.get(pod.uid);
    deadlines.set(pod.uid, {
      replaceAt: Math.max(rotateAt, endsAt - Math.max(lifetimeMs / 6, allPodsMs)),
      lastCallAt: endsAt - Math.min(lifetimeMs / 6, LAST_CALL_MS),
      endsAt,
      isRevoked,
      noticedAt: earlier?.isRevoked === isRevoked ? earlier.noticedAt : now,
      isRollingOut: !isKnown || isAboutToStart || (isOld && (isMoving || isPromoted(facts))),
      equalRevisions: [pod.revision, ...revisions.filter(isEqual).map(({ hash }) => hash)],
      obstacle: lifetimeMs < MIN_LIFETIME_MS ? 'too-short' : whatWouldDiffer(pod, own, workload),
      generation: getsTemplate ? facts?.generation : undefined,
    });
  }
  return deadlines;
}

/** A ReplicaSet recreates the pod's own revision, and so does a StatefulSet below its partition. */
function comesBackWithTemplate(
  { owner, name, revision }: RolloutPod,
  { facts }: ObservedWorkload,
): boolean {
  if (owner.kind !== 'StatefulSet') return owner.kind === 'DaemonSet';
  const ordinal = Number(name.slice(owner.name.length + 1));
  return !(revision === facts?.partition?.revision && ordinal < facts.partition.ordinal);
}

/** A replacement must have the pod's release, and no version that is known to fail. */
function whatWouldDiffer(
  pod: RolloutPod,
  own: Revision | undefined,
  workload: EvaluatedWorkload,
): Deadline['obstacle'] {
  const { facts, revisions, status } = workload;
  if (comesBackWithTemplate(pod, workload)) {
    if (own === undefined || own.release !== facts?.release) return 'other-release';
    const { hasFailed, hasWorked, pins, versions } = currentRevision(revisions, facts) ?? own;
    if (hasFailed && !hasVersionsOf(pod, hasWorked ? pins : versions)) return 'bad-version';
  }
  // If Vault has lost the pod's own version, the replacement reads the latest one.
  const getsBadVersion = pod.grantedVersions.some((secret) => {
    const latest = status.vault.get(secret.path);
    if (latest === undefined || !isLost(secret, latest)) return false;
    if (latest.isDeleted) return !secret.isOptional;
    return isHeldBack(revisions, own?.release ?? '', [{ ...latest, path: secret.path }]);
  });
  return getsBadVersion ? 'bad-version' : undefined;
}
