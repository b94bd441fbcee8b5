/**
 * Finds the pods whose lease or certificate is running out, and what deleting each would lead to. If no rollout replaces
 * such a pod, healing does.
 */

import { kindOf } from '../../../shared/kube/workloads/kinds.ts';
import type { Life } from '../../../shared/wire/life.ts';
import type { Revision } from '../../../shared/wire/revision-record.ts';
import { isReady } from '../../pods/replica.ts';
import { awaitsSecrets, type RolloutPod } from '../../pods/rollout-pod.ts';
import { lifeOf, type Verdict } from '../../pods/verdict.ts';
import type { Verdicts } from '../observe/evidence.ts';
import { isLost } from '../observe/kv-metadata.ts';
import { lostNamedVersions } from '../observe/vault-view.ts';
import { isRotation } from '../versions-annotation.ts';
import type { ReplacementPlan } from './disruption/disruption.ts';
import { isBelowPartition } from './disruption/release.ts';
import {
  currentRevision,
  hasVersionsOf,
  isHeldBack,
  isPromoted,
  timeToStart,
} from './revisions.ts';
import type { ObservedWorkload } from './situation.ts';
import type { WorkloadStatus } from './workload-status.ts';

/** The verdict on a pod, and the plan for its replacement. Times are in milliseconds since the Unix epoch. */
export interface Deadline extends Life, Required<ReplacementPlan>, Pick<Verdict, 'revokedPaths'> {
  readonly pod: Pick<RolloutPod, 'name' | 'owner'>;
  readonly isRevoked: boolean;
  /** When this leader found the pod due, or its lease revoked. */
  readonly noticedAt: number;
  /** Whether a rollout replaces the pod: now, at its last call, or not at all. */
  readonly rollout: 'unknown' | 'under-way' | 'planned' | 'none';
  /** The pod is its workload's only one, so the rollout waits for its last call. */
  readonly isLastPod: boolean;
  /** Another pod of the workload is waiting for its secrets. */
  readonly hasWaitingPod?: boolean;
}

interface EvaluatedWorkload extends ObservedWorkload {
  readonly status: WorkloadStatus;
  /** The previous result of `findDeadlines`. */
  readonly deadlines: ReadonlyMap<string, Deadline>;
  /** The result of `firstToExpire`. */
  readonly firstLife: Life | undefined;
}

/** The ends that two pods report for the same moment differ by this much, because an init container takes time to exit. */
const SAME_END_MS = 15_000;

/** Returns the pods whose verdict calls for a replacement. */
export function podsToRotate(verdicts: Verdicts): (Verdict & { pod: RolloutPod; life: Life })[] {
  return [...verdicts].flatMap(([pod, { life, ...verdict }]) =>
    life && !pod.isTerminating ? { ...verdict, pod, life } : [],
  );
}

/** Returns the life of the due secret that ends first. An earlier result stays until a secret with another end is due. */
export function firstToExpire(
  { verdicts, firstLife }: EvaluatedWorkload,
  now: number,
): Life | undefined {
  const due = [...verdicts.values()].flatMap(({ life }) =>
    life && life.rotateAt <= now ? life : [],
  );
  const [first] = due.sort((a, b) => a.endsAt - b.endsAt);
  return first && !(firstLife && endTogether(first, firstLife)) ? first : firstLife;
}

function endTogether(a: Life, b: Life): boolean {
  return Math.abs(a.endsAt - b.endsAt) <= SAME_END_MS;
}

/** Returns a life whose end a replacement does not move, as when Vault cuts certificates off at the end of their CA. */
function findFixedEnd({ pods, firstLife }: EvaluatedWorkload): Life | undefined {
  const isLater = (life: Life) =>
    firstLife &&
    endTogether(life, firstLife) &&
    life.startedAt > firstLife.startedAt + 2 * SAME_END_MS;
  return pods.flatMap((pod) => lifeOf(pod) ?? []).find(isLater);
}

/**
 * Returns the deadlines of the pods that need a rotation, by UID.
 * @param isKnown whether the leader's copy of the workload is up to date
 */
export function findDeadlines(
  workload: EvaluatedWorkload,
  isKnown: boolean,
  now: number,
): Map<string, Deadline> {
  const deadlines = new Map<string, Deadline>();
  const { pods, facts, revisions } = workload;
  const due = podsToRotate(workload.verdicts);
  if (due.length === 0) return deadlines;

  const startMs = timeToStart(pods);
  const { gracePeriodMs = 0, minReadyMs = 0 } = facts ?? {};
  const otherPodsMs = (pods.length - 1) * (startMs + gracePeriodMs + minReadyMs);
  const rolloutOf = rolloutTest(workload, startMs, now);
  const fixedEnd = findFixedEnd(workload);
  const hasWaitingPod = pods.some(awaitsSecrets);
  for (const { pod, life, revokedPaths } of due) {
    const own = revisions.find(({ hash }) => hash === pod.revision);
    const next = nextRevisionOf(pod, workload);
    const isEqual = (one: Revision) =>
      one === next.revision || (one.release === own?.release && hasVersionsOf(pod, one.versions));
    const revoked = revokedPaths.length > 0;
    const earlier = workload.deadlines.get(pod.uid);
    deadlines.set(pod.uid, {
      ...life,
      pod,
      replaceAt: Math.max(life.rotateAt, life.latestStopAt - otherPodsMs),
      revokedPaths,
      isRevoked: revoked,
      noticedAt: earlier?.isRevoked === revoked ? earlier.noticedAt : now,
      rollout: isKnown ? rolloutOf(pod, life, revoked) : 'unknown',
      isLastPod: awaitsLastCall(workload),
      hasWaitingPod,
      patienceMs: Math.min(startMs, life.maxStartMs),
      equalRevisions: [pod.revision, ...revisions.filter(isEqual).map(({ hash }) => hash)],
      hasFixedEnd: !revoked && fixedEnd !== undefined && endTogether(life, fixedEnd),
      difference: findDifference(pod, own, next, workload),
      generation: facts?.generation,
    });
  }
  return deadlines;
}

/** Returns a test of whether a rollout replaces a pod. */
function rolloutTest(
  workload: EvaluatedWorkload,
  startMs: number,
  now: number,
): (pod: RolloutPod, life: Life, isRevoked: boolean) => Deadline['rollout'] {
  const { pods, facts, revisions, status, templateChangedAt = 0 } = workload;
  const current = currentRevision(revisions, facts);
  const { progress, changes } = status;
  const waitsFor = progress.state === 'waiting' ? progress.reason : undefined;
  const isAboutToStart =
    progress.state === 'due' ||
    waitsFor === 'stale-watch' ||
    (waitsFor === 'turn' && changes.some(isRotation));
  const newPods = pods.filter(({ revision }) => revision === current?.hash && !current.hasFailed);
  // Until a new pod is ready, another one is only another attempt, as with a mistyped image. But a leader that has not
  // seen the template change has only the pods to go by.
  const showsProgress = newPods.some(isReady) || templateChangedAt === 0;
  const lastProgressAt = (showsProgress ? newPods : []).reduce(
    (latest, { createdAt }) => Math.max(latest, createdAt),
    templateChangedAt,
  );
  return (pod, { maxStallMs }, revoked) => {
    // A pod that is down has nothing to gain by waiting, and may be what holds a StatefulSet's rollout up.
    const isMoving = isReady(pod) && now < lastProgressAt + Math.min(startMs, maxStallMs);
    const isOld = pod.revision !== current?.hash;
    if (isAboutToStart || (isOld && (isMoving || isPromoted(facts)))) return 'under-way';
    return awaitsLastCall(workload) && !revoked ? 'planned' : 'none';
  };
}

/** Several pods are better replaced one at a time. */
function awaitsLastCall({ pods, status: { progress } }: EvaluatedWorkload): boolean {
  return progress.state === 'waiting' && progress.reason === 'last-call' && pods.length === 1;
}

/** What a pod comes back with. */
interface NextRevision {
  /** It is the pod's own revision, however the workload changes. */
  readonly isOwn: boolean;
  /** Undefined if the revision has had no pod yet. */
  readonly revision: Revision | undefined;
  readonly release: string | undefined;
}

/** A ReplicaSet recreates the pod's own revision. A StatefulSet takes its earlier one below its partition. */
function nextRevisionOf(pod: RolloutPod, { facts, revisions }: ObservedWorkload): NextRevision {
  const { owner, revision: ownHash } = pod;
  const isOwn = !kindOf(owner).replacesInPlace;
  if (!isOwn && !isBelowPartition(pod, facts))
    return { isOwn, revision: currentRevision(revisions, facts), release: facts?.release };
  const hash = isOwn ? ownHash : facts?.partition?.revision;
  const revision = revisions.find((one) => one.hash === hash);
  // The leader doesn't know the release of a revision that was already withheld when it first saw it.
  return {
    isOwn,
    revision,
    release: hash === ownHash ? revision?.release : revision?.release || undefined,
  };
}

/** A replacement must have the pod's release, and no version that is known to fail. */
function findDifference(
  pod: RolloutPod,
  own: Revision | undefined,
  next: NextRevision,
  { revisions, status }: EvaluatedWorkload,
): Deadline['difference'] {
  if (!next.isOwn) {
    if (own === undefined || own.release !== next.release) return 'other-release';
    const { hasFailed, hasWorked, pins, versions } = next.revision ?? own;
    if (hasFailed && !hasVersionsOf(pod, hasWorked ? pins : versions)) return 'bad-version';
  }
  if (lostNamedVersions([pod], status.vault).length > 0) return 'bad-version';
  // If Vault has lost the pod's own version, the replacement reads the latest one.
  const getsBadVersion = pod.grantedVersions.some((secret) => {
    const latest = status.vault.get(secret.path);
    if (latest === undefined || !isLost(secret, latest)) return false;
    if (latest.isDeleted) return !secret.isOptional;
    return isHeldBack(revisions, own?.release ?? '', [{ ...latest, path: secret.path }]);
  });
  return getsBadVersion ? 'bad-version' : undefined;
}
