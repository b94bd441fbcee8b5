/** What one workload needs, from its pods' reports, Vault's metadata and its template. A pure function. */
import { displayPath, type Unfollowed } from '../wire/versions.ts';
import type { GrantedVersion } from './granted-paths.ts';
import type { RolledPod } from './rollout-pod.ts';
import { isSameVersion, type Known } from './version-poller.ts';
import {
  type Change,
  MOST_MARKS,
  marksOf,
  newVersion,
  oldCertificate,
} from './versions-annotation.ts';
import type { Obstacle, WorkloadFacts } from './workloads-api.ts';

export interface FollowedPod extends RolledPod {
  /** Sanitised. */
  readonly role: string;
  readonly granted: readonly GrantedVersion[];
  /** When this controller first saw the pod's report (ms, monotonic). */
  readonly seenAt: number;
}

/** A reason, and the path, pod or error that its words need. */
export interface Why<Reason extends string> {
  readonly reason: Reason;
  readonly detail?: string;
}

/** What keeps any rollout from starting. */
export type Hindrance = Why<Obstacle | 'no-workload' | 'refused'>;

/** Why a secret is not followed, or is no longer there. */
export type Lapse = Why<
  | Unfollowed['reason']
  | 'no-report'
  | 'report-cut'
  | 'not-granted'
  | 'too-many'
  | 'unreadable'
  | 'deleted'
>;

/** `waiting` ends by itself. `stuck` and `outdated` need a person. */
export type Progress =
  | { readonly state: 'current' | 'due' | 'rolling' }
  | ({ readonly state: 'waiting' } & Why<'more-writes' | 'turn' | 'vault-away'>)
  | ({ readonly state: 'stuck' } & Why<'pod-unready' | 'pod-to-delete' | 'no-new-pod'>)
  | ({ readonly state: 'outdated' } & Why<
      | Hindrance['reason']
      | 'needs-deleted'
      | 'undone'
      | 'too-often'
      | 'unguarded'
      | 'halted'
      | 'read-again'
    >);

/** The leader's last try to start a rollout. Forgetting it costs one more try. */
export interface Attempt {
  /** The changes that it holds for. Undefined: for any. */
  readonly marks: readonly string[] | undefined;
  /** What it means if the same rollout is due again before `retryAt`. */
  readonly outcome: Progress;
  readonly retryAt: number;
}

export interface Evidence {
  readonly pods: readonly FollowedPod[];
  /** Undefined until it has been read. */
  readonly workload: WorkloadFacts | undefined;
  readonly hindrance: Hindrance | undefined;
  readonly attempt: Attempt | undefined;
}

export interface Judgement {
  readonly progress: Progress;
  /** What some pod lacks, the latest first. */
  readonly changes: readonly Change[];
  readonly lapses: readonly Lapse[];
  /** That of the template. */
  readonly stamp: string;
  readonly isReady: boolean;
}

export type KnownOf = (metadataPath: string) => Known | undefined;

/** The default of a Deployment's progressDeadlineSeconds. */
export const STUCK_AFTER_MS = 600_000;

/** @param now milliseconds since the Unix epoch */
export function judge(evidence: Evidence, knownOf: KnownOf, now: number): Judgement {
  const stamp = evidence.workload?.stamp ?? newest(evidence.pods)?.stamp ?? '';
  // Only a Deployment makes the new pod while the old one is still there.
  const isAwaited = (pod: FollowedPod) => pod.stamp !== stamp && pod.owner.kind !== 'Deployment';
  const pods = evidence.pods.filter((pod) => !pod.isLeaving || isAwaited(pod));
  const changes = changesOf(pods, knownOf, now);
  const progress = progressOf({ ...evidence, pods }, { stamp, changes, knownOf, now });
  const isReady = pods.every(({ unreadySince }) => unreadySince === undefined);
  return { progress, changes, lapses: lapsesOf(pods, knownOf), stamp, isReady };
}

interface Context extends Pick<Judgement, 'stamp' | 'changes'> {
  readonly knownOf: KnownOf;
  readonly now: number;
}

function progressOf(evidence: Evidence, context: Context): Progress {
  const { pods, hindrance, attempt } = evidence;
  const { stamp, changes, knownOf, now } = context;
  const fresh = changes.filter(({ mark }) => !marksOf(stamp).includes(mark));
  if (hindrance !== undefined) {
    return changes.length === 0 ? { state: 'current' } : { state: 'outdated', ...hindrance };
  }
  // Kubernetes replaces the pods of earlier templates anyway, and their successors read the latest versions.
  const needsSuccessor = (pod: FollowedPod) =>
    pod.stamp === stamp &&
    (pod.servedAt === undefined ? pod.isCrashing : changesOf([pod], knownOf, now).length > 0);
  if (fresh.length === 0 || !pods.some(needsSuccessor)) return progressOfRollout(evidence, context);

  const needed = pods.flatMap(({ granted }) => granted).filter(({ isOptional }) => !isOptional);
  const gone = needed.find((held) => isGone(knownOf(held.metadataPath)));
  if (gone) return { state: 'outdated', reason: 'needs-deleted', detail: displayPath(gone) };
  if (!fresh.some(({ isSettled }) => isSettled)) return { state: 'waiting', reason: 'more-writes' };
  const isTried = attempt && fresh.every(({ mark }) => attempt.marks?.includes(mark) ?? true);
  return isTried && now < attempt.retryAt ? attempt.outcome : { state: 'due' };
}

/** No new rollout is needed. How is the last one doing? */
function progressOfRollout({ pods, workload }: Evidence, context: Context): Progress {
  const { stamp, changes, now } = context;
  const stampedAt = workload?.stampedAt ?? -Infinity;
  const earlier = pods.filter((pod) => pod.stamp !== stamp);
  // With no earlier pod left, a pod that fails days later is not the rollout's fault.
  const failsUntil = earlier.length > 0 ? Infinity : stampedAt + STUCK_AFTER_MS;
  const unready = pods.filter(({ unreadySince = Infinity }) => unreadySince < failsUntil);
  if (earlier.length + unready.length === 0) {
    return changes.length === 0
      ? { state: 'current' }
      : { state: 'outdated', reason: 'read-again' };
  }
  const isLate = Math.max(stampedAt, newest(pods)?.createdAt ?? 0) + STUCK_AFTER_MS <= now;
  const isInTheWay = (pod: FollowedPod) => pod.stamp === stamp || workload?.isOrdered;
  const culprit = unready.find((pod) => isInTheWay(pod) && (isLate || pod.isCrashing));
  if (culprit !== undefined) {
    const reason = culprit.stamp === stamp ? 'pod-unready' : 'pod-to-delete';
    return { state: 'stuck', reason, detail: culprit.name };
  }
  return isLate ? { state: 'stuck', reason: 'no-new-pod' } : { state: 'rolling' };
}

function changesOf(pods: readonly FollowedPod[], knownOf: KnownOf, now: number): Change[] {
  const changes = new Map<string, Change>();
  let replaceAt = Infinity;
  for (const { granted, seenAt, servedAt = Infinity, report } of pods) {
    replaceAt = Math.min(replaceAt, servedAt + (report?.replaceAfterSeconds ?? Infinity) * 1_000);
    for (const held of granted) {
      const known = knownOf(held.metadataPath);
      if (known?.kind !== 'read' || known.askedAt < seenAt) continue;
      // Not "is older": versions go back when Vault is restored from a snapshot.
      if (known.isGone || isSameVersion(known, held) || changes.has(held.metadataPath)) continue;
      changes.set(held.metadataPath, newVersion(held, known, known.isSettled));
    }
  }
  const all = [...changes.values(), ...(replaceAt <= now ? [oldCertificate(replaceAt)] : [])];
  return all.sort((a, b) => b.time - a.time || (a.mark < b.mark ? -1 : 1)).slice(0, MOST_MARKS);
}

/** At most one of each reason. */
function lapsesOf(pods: readonly FollowedPod[], knownOf: KnownOf): Lapse[] {
  const found = new Map<Lapse['reason'], Lapse>();
  const note = (reason: Lapse['reason'], detail = '') => found.set(reason, { reason, detail });
  for (const { servedAt, report, granted, seenAt } of pods) {
    if (report === undefined) {
      if (servedAt !== undefined) note('no-report');
      continue;
    }
    if (!report.isComplete) note('report-cut');
    if (granted.length < report.versions.length) note('not-granted');
    for (const { reason, paths } of report.unfollowed) note(reason, paths.join(', '));
    for (const held of granted) {
      const known = knownOf(held.metadataPath);
      if (known?.kind === 'too-many') note('too-many');
      if (known?.kind === 'unreadable')
        note('unreadable', `${held.metadataPath} (${known.detail})`);
      const wasThere = held.version > 0 && known?.kind === 'read' && seenAt <= known.askedAt;
      if (wasThere && known.isGone) note('deleted', displayPath(held));
    }
  }
  return [...found.values()];
}

function isGone(known: Known | undefined): boolean {
  return known?.kind === 'read' && known.isGone;
}

function newest(pods: readonly FollowedPod[]): FollowedPod | undefined {
  return pods.reduce(
    (one, other) => (one && one.createdAt > other.createdAt ? one : other),
    pods[0],
  );
}
