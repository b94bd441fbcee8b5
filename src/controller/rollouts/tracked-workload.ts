import { isDeepStrictEqual } from 'node:util';
import { compact } from '../../shared/base/compact.ts';
import { TokenBucket } from '../../shared/base/token-bucket.ts';
import type { Owner } from '../../shared/kube/owner.ts';
import { canRollOut, kindOf } from '../../shared/kube/workloads/kinds.ts';
import type { Life } from '../../shared/wire/life.ts';
import type { Blocker, Symptom } from '../../shared/wire/problems/workloads.ts';
import type { Revision } from '../../shared/wire/revision-record.ts';
import { type Deadline, findDeadlines, firstToExpire, podsToRotate } from './decide/deadlines.ts';
import { findInterruption, type Outage } from './decide/outage.ts';
import { mayBeRolling } from './decide/pacing.ts';
import { pinVersions } from './decide/pins.ts';
import {
  currentRevision,
  hasFailedWith,
  KEEP_REVISIONS_MS,
  recordedTimeToStart,
  STUCK_AFTER_MS,
  trackRevisions,
} from './decide/revisions.ts';
import type { Backoff, ObservedWorkload, RolloutLimits } from './decide/situation.ts';
import { suspectsOf, trackSuspects } from './decide/suspects.ts';
import type { WorkloadStatus } from './decide/workload-status.ts';
import { type Evidence, judgePods, type Verdicts } from './evidence.ts';
import type { GrantedVersion } from './granted-paths.ts';
import type { LookUp } from './polled-path.ts';
import type { RolloutPod } from './rollout-pod.ts';
import { viewOfVault } from './vault-view.ts';
import { type Change, versionsIn } from './versions-annotation.ts';
import type { WorkloadFacts } from './workload-facts.ts';

const INITIAL_STATUS: WorkloadStatus = {
  progress: { state: 'current' },
  changes: [],
  warnings: [],
  vault: new Map(),
  versionsAnnotation: '',
  isReady: true,
  isComplete: false,
  isFailing: false,
  hasCompleted: false,
  comparison: undefined,
};

/**
 * Limits how often one workload is rolled out. Kubernetes removes old ReplicaSets only when a rollout completes, so
 * an endless series of unfinished rollouts would fill etcd.
 */
const ROLLOUT_RATE = { burst: 20, perSecond: 1 / 600 };

/**
 * How long pods may lack the workload that has made them before that is reported. Velero restores the pods first, without
 * owner references, then the ReplicaSets, and then the workloads. A workload that is deleted also goes before its pods.
 */
const MISSING_WORKLOAD_GRACE_MS = 600_000;

/** Healing deletes a pod within this time, unless a rule keeps it. */
const HEALING_MS = 15_000;

/** An empty map takes 200 bytes, and nearly all workloads have two. */
const NONE: ReadonlyMap<never, never> = new Map<never, never>();

/** The annotation that this leader has set last, and how many times in a row it has had to set that same one. */
interface LastPatch {
  readonly versionsAnnotation: string;
  /** The digest of the template that the patch has made. A later release keeps the annotation, but not the digest. */
  readonly template: string;
  readonly changes: readonly Change[];
  readonly count: number;
}

/** A workload, such as a Deployment, with its pods and what the leading controller knows about it. */
export class TrackedWorkload implements ObservedWorkload {
  readonly owner: Owner;
  readonly rateLimiter = new TokenBucket(ROLLOUT_RATE.perSecond, ROLLOUT_RATE.burst);
  pods: readonly RolloutPod[] = [];
  verdicts: Verdicts = NONE;
  recordedSecrets: readonly GrantedVersion[] = [];
  /** When the workload last had a pod, or was loaded from a record, in milliseconds since the Unix epoch. */
  lastSeenAt: number;
  /** The fields read from the workload object. Undefined until it has been fetched from the API server. */
  facts: WorkloadFacts | undefined;
  templateChangedAt: number | undefined;
  heldUpAt: number | undefined;
  /** Oldest first. */
  revisions: readonly Revision[] = [];
  recordProblem: Symptom<'unfollowed'> | undefined;
  /** The reason why the controller cannot roll out this workload, if there is one. */
  blocker: Blocker | undefined;
  backoff: Backoff | undefined;
  limits: RolloutLimits | undefined;
  status = INITIAL_STATUS;
  outage: Outage | undefined;
  unchecked: Symptom<'unchecked'> | undefined = { reason: 'not-checked-yet' };
  /** When `status.progress.state` last changed, in milliseconds since the Unix epoch. */
  lastTransitionAt: number;
  /** When the workload was last fetched from the API server (ms, monotonic). Undefined if it must be fetched again. */
  fetchedAt: number | undefined;
  /** The pods or the facts have changed since `status` was computed. */
  isDirty = false;
  /** By the pods' UIDs. */
  deadlines: ReadonlyMap<string, Deadline> = NONE;
  /** The secret that came due first. It is remembered after its pod has gone, to see whether the next one lasts longer. */
  firstLife: Life | undefined;
  /** Until this time, a new pod may be one that healing has caused, in milliseconds since the Unix epoch. */
  #rotatingUntil = 0;
  /** Since when a pod has been in the way of a corrected value, in milliseconds since the Unix epoch. */
  #correctableSince: number | undefined;
  #lastPatch: LastPatch | undefined;
  /** When the workload was first and last found to be missing, in milliseconds since the Unix epoch. */
  #missing: { readonly since: number; readonly until: number } | undefined;

  constructor(owner: Owner, now: number) {
    this.owner = owner;
    this.lastTransitionAt = now;
    this.lastSeenAt = now;
    if (canRollOut(owner)) return;
    this.blocker = { reason: kindOf(owner).runsToCompletion ? 'job' : 'no-workload' };
  }

  setPods(pods: readonly RolloutPod[], now: number): void {
    if (pods.length + this.pods.length > 0) this.lastSeenAt = now;
    // Only a workload gives its pods a revision.
    if (this.owner.kind === 'Pod' && pods[0]?.revision) this.setMissing(now);
    const isUnchanged =
      pods.length === this.pods.length && pods.every((pod, index) => pod === this.pods[index]);
    if (isUnchanged) return;
    // Workloads are not watched. The only sign that someone has changed the pod template is a revision that gets its
    // first pod or loses its last, or a new pod of another revision than the current one.
    const [before, after] = [revisionsOf(this.pods), revisionsOf(pods)];
    const known = new Set(this.pods.map(({ uid }) => uid));
    const expected = this.revisions.at(-1)?.hash;
    const isUnexpected = ({ uid, revision }: RolloutPod) =>
      expected !== undefined && revision !== expected && !known.has(uid);
    const hasChanged = before.symmetricDifference(after).size > 0 || pods.some(isUnexpected);
    // The workload's status may not have counted the first pod of a new revision when it was fetched.
    const isUnidentified = this.revisions.at(-1)?.template === '';
    if (hasChanged || isUnidentified) this.fetchedAt = undefined;
    this.pods = pods;
    this.isDirty = true;
  }

  get startMs(): number {
    return recordedTimeToStart(this.revisions, this.pods);
  }

  setFacts(facts: WorkloadFacts, now: number): void {
    if (this.facts !== undefined && this.facts.template !== facts.template)
      this.templateChangedAt = now;
    // A workload that was deleted and created again lacks the annotation, although nobody has taken a rollout back.
    const isAnother = this.facts !== undefined && this.facts.uid !== facts.uid;
    if (isAnother && this.backoff?.changeIds !== undefined) this.backoff = undefined;
    // A Rollout's status lags behind each change of its spec, such as by an autoscaler, but only a new template outdates it.
    const argo = this.facts?.template === facts.template ? this.facts.argo : undefined;
    this.facts = argo && !facts.argo?.update ? { ...facts, argo } : facts;
    this.isDirty = true;
    this.blocker = facts.blockedBy && { reason: facts.blockedBy };
    this.#missing = undefined;
  }

  setMissing(now: number): void {
    this.blocker = { reason: 'no-workload' };
    this.#missing = { since: this.#missing?.since ?? now, until: now };
  }

  /** Whether the leader has heard about the workload from both the API server and Vault. */
  isChecked(): boolean {
    const isFetched = this.facts !== undefined || this.blocker !== undefined;
    return isFetched && ![...this.status.vault.values()].includes(undefined);
  }

  /** Whether the workload gets Warning Events, and appears in the status and the metrics. */
  isReportable(): boolean {
    const missing = this.#missing;
    const mayReturn = missing && missing.until < missing.since + MISSING_WORKLOAD_GRACE_MS;
    return this.pods.length > 0 && !mayReturn;
  }

  setRecordProblem(problem: Symptom<'unfollowed'> | undefined): void {
    this.recordProblem = problem;
    this.isDirty ||= problem !== undefined;
  }

  /** Notes that the leader has started a rollout of these changes. `facts` is the API server's response to that. */
  setPatched(facts: WorkloadFacts, changes: readonly Change[], now: number): void {
    const ids = (list: readonly Change[] = []) => list.map(({ id }) => id).join();
    const earlier =
      ids(this.#lastPatch?.changes) === ids(changes) ? (this.#lastPatch?.count ?? 0) : 0;
    const { versionsAnnotation, template } = facts;
    this.#lastPatch = { versionsAnnotation, template, changes, count: earlier + 1 };
    this.limits = undefined;
    this.setFacts(facts, now);
  }

  judgePods(evidence: Evidence, now: number): void {
    this.verdicts = orNone(judgePods(this.pods, evidence, now));
    if (podsToRotate(this.verdicts).length > 0) this.#rotatingUntil = now + STUCK_AFTER_MS;
  }

  /** Brings the revisions up to date with the pods, and returns whether they have changed. */
  updateRevisions(lookUp: LookUp, now: number): boolean {
    const revisions = this.#nextRevisions(lookUp, now);
    if (isDeepStrictEqual(revisions, this.revisions)) return false;
    this.revisions = compact(revisions);
    return true;
  }

  updateDeadlines(now: number): void {
    const isKnown = this.fetchedAt !== undefined || !canRollOut(this.owner);
    this.firstLife = firstToExpire(this, now);
    this.deadlines = orNone(findDeadlines(this, isKnown, now));
    this.#correctableSince = this.status.correction && (this.#correctableSince ?? now);
  }

  /** A warning would ask a person to delete a pod that is about to be replaced, and its replacement has the same name. */
  awaitsHealing(now: number): boolean {
    return now < (this.#correctableSince ?? -Infinity) + HEALING_MS;
  }

  /**
   * A pinned revision gets a new version only through a rollout. Where the leader cannot start one, people delete a
   * pod instead, so nothing may stay pinned there. The exceptions are a workload that is exempt or is paused because it
   * fails, and one whose pods are being replaced only for their leases.
   */
  #nextRevisions(lookUp: LookUp, now: number): readonly Revision[] {
    const { pods, recordedSecrets, facts, revisions, blocker } = this;
    const isPausedOnFailure =
      blocker?.reason === 'paused' &&
      revisions.length > 1 &&
      revisions.some(({ hasFailed }) => hasFailed);
    const isFrozen = isPausedOnFailure || blocker?.reason === 'exempt';
    const isBlocked = (blocker !== undefined && !isFrozen) || this.#isPatchRefused();
    // Only the revisions show that a rollout has taken the workload down. One that has never worked pins nothing.
    const isInterrupted =
      !currentRevision(revisions, facts)?.hasWorked && findInterruption(this, now) !== undefined;
    if (isBlocked && this.#rotatingUntil <= now && !isInterrupted) return [];
    // An old copy of the workload could name the wrong revision as the current one.
    if (facts === undefined || this.fetchedAt === undefined) return revisions;
    const patch = this.#lastPatch;
    const patchedVersions = patch?.template === facts.template ? versionsIn(patch.changes) : [];
    const vault = viewOfVault(this, lookUp);
    const seen = {
      pods,
      recordedSecrets,
      facts,
      status: this.status,
      vault,
      lookUp,
      patchedVersions,
      now,
    };
    const tracked = trackSuspects(suspectsOf(revisions), trackRevisions(revisions, seen), seen);
    const isReverted = patch !== undefined && patch.versionsAnnotation !== facts.versionsAnnotation;
    return pinVersions(tracked, {
      pods,
      facts,
      vault,
      isStopped:
        !isInterrupted &&
        pods.every(({ isTerminating }) => isTerminating) &&
        (facts.desiredPods === 0 || this.lastSeenAt + KEEP_REVISIONS_MS <= now),
      reverted: isReverted ? versionsIn(this.#revertedChanges(patch, tracked)) : [],
    });
  }

  #isPatchRefused(): boolean {
    const progress = this.backoff?.progress;
    const isRefusal =
      progress?.state === 'outdated' && ['refused', 'unguarded'].includes(progress.reason);
    return isRefusal && this.status.changes.length > 0;
  }

  /**
   * Returns the changes of a rollout that a tool keeps taking back although nothing has failed. The first time, it may
   * be a person or a single `kubectl replace`, unless the workload belongs to an operator.
   */
  #revertedChanges(patch: LastPatch, revisions: readonly Revision[]): readonly Change[] {
    const isTool = patch.count > 1 || this.facts?.controlledBy !== undefined;
    const hasFailed = (change: Change) => revisions.some((one) => hasFailedWith(one, [change]));
    return isTool && !patch.changes.some(hasFailed) ? patch.changes : [];
  }

  /**
   * An idle workload is up to date or waits for its turn, and has no warnings. Only a new secret version or the passing of time can change
   * its status, so it does not have to be evaluated every second.
   */
  isIdle(): boolean {
    const { progress, warnings } = this.status;
    const hasProblem =
      warnings.length > 0 ||
      this.blocker !== undefined ||
      this.recordProblem !== undefined ||
      suspectsOf(this.revisions).length > 0 ||
      mayBeRolling(this) ||
      this.deadlines.size > 0;
    return !this.isDirty && (progress.state === 'current' || this.waitsForTurn()) && !hasProblem;
  }

  waitsForTurn(): boolean {
    const { progress } = this.status;
    return progress.state === 'waiting' && progress.reason === 'turn';
  }

  /** A healthy workload is fetched only when its template changes. Any other is fetched once per interval. */
  needsFetch(now: number, intervalMs: number): boolean {
    if (!canRollOut(this.owner)) return false;
    if (this.fetchedAt === undefined) return true;
    const { pods, status, blocker, revisions, facts } = this;
    const isDue = this.fetchedAt + intervalMs <= now;
    // Only a fetch shows that a workload without pods has been deleted.
    if (pods.length === 0) return isDue && revisions.length > 0;
    const current = currentRevision(revisions, facts);
    // Until its rollout is complete, the number of replicas matters, and that can change without a sign in the pods.
    const isWorking =
      revisions.length === 0 || (current?.completedAt !== undefined && !current.hasFailed);
    // Thousands may wait for their turn, and each is fetched when that comes.
    const isHealthy =
      (status.progress.state === 'current' || this.waitsForTurn()) &&
      blocker === undefined &&
      isWorking;
    return (!isHealthy || this.deadlines.size > 0) && isDue;
  }
}

function orNone<Key, Value>(map: ReadonlyMap<Key, Value>): ReadonlyMap<Key, Value> {
  return map.size === 0 ? NONE : map;
}

function revisionsOf(pods: readonly RolloutPod[]): Set<string> {
  return new Set(
    pods.filter(({ isTerminating }) => !isTerminating).map(({ revision }) => revision),
  );
}
