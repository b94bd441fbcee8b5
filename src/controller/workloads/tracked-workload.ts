import { isDeepStrictEqual } from 'node:util';
import { compact } from '../../shared/base/compact.ts';
import type { Explanation } from '../../shared/base/explanation.ts';
import { TokenBucket } from '../../shared/base/token-bucket.ts';
import type { Owner } from '../../shared/kube/owner.ts';
import { canRollOut, kindOf } from '../../shared/kube/workloads/kinds.ts';
import type { Blocker } from '../../shared/wire/problems/workloads.ts';
import type { Revision } from '../../shared/wire/revision-record.ts';
import { type GrantSettings, grantedInRecord } from '../pods/granted-paths.ts';
import type { RolloutPod } from '../pods/rollout-pod.ts';
import type { Budget } from './act/limits.ts';
import { type Deadline, findDeadlines, firstToExpire, podsToRotate } from './decide/deadlines.ts';
import { evaluate } from './decide/evaluate.ts';
import { nextRevisions, type WorkloadHistory } from './decide/next-revisions.ts';
import { isHeldUp } from './decide/ongoing-rollout.ts';
import { findOutage } from './decide/outage.ts';
import { mayBeRolling } from './decide/pacing.ts';
import { currentRevision, MAX_REVISIONS, STUCK_AFTER_MS } from './decide/revisions.ts';
import type { RolloutLimits } from './decide/situation.ts';
import { suspectsOf } from './decide/suspects.ts';
import type { Progress, WorkloadStatus } from './decide/workload-status.ts';
import type { KnownWorkload } from './known-workload.ts';
import { type Evidence, judgePods } from './observe/evidence.ts';
import type { WorkloadFacts } from './observe/workload-facts.ts';
import type { Change } from './versions-annotation.ts';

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

/** If its requests keep failing for this long, the leader warns that it can't check a workload's expiring pods. */
export const UNCHECKED_AFTER_MS = 30_000;

/** An empty map takes 200 bytes, and nearly all workloads have two. */
const NONE: ReadonlyMap<never, never> = new Map<never, never>();

/** When the workload was first and last found to be missing, in milliseconds since the Unix epoch. */
type Missing = { reason: 'no-workload'; since: number; until: number };

type Writable<Fields> = { -readonly [Name in keyof Fields]: Fields[Name] };
type State = Writable<Omit<KnownWorkload, 'blocker'>> & { blocker: Blocker | Missing | undefined };

/** A workload, such as a Deployment, during one leadership term. `now` is in milliseconds since the Unix epoch. */
export class TrackedWorkload {
  /** While its rollout starts, only that changes its pods and its status. */
  isStarting = false;
  /** The last attempt to start its rollout has got no response. */
  hasTimedOut = false;
  readonly #state: State;
  readonly #history: WorkloadHistory;
  readonly #rateLimiter = new TokenBucket(ROLLOUT_RATE.perSecond, ROLLOUT_RATE.burst);
  /** The pods or the facts have changed since the status was set. */
  #isDirty = false;
  /** The warnings of its pods may be out of date. */
  #owesPodReport = false;
  /** When `updateDeadlines` last ran. */
  #deadlinesAt = 0;
  #isFetching = false;
  /** When the first of the failed fetches was sent (ms, monotonic). */
  #failingSince: number | undefined;

  constructor(owner: Owner, now: number) {
    const byKind: Blocker = { reason: kindOf(owner).runsToCompletion ? 'job' : 'no-workload' };
    this.#history = { lastSeenAt: now, rotatingUntil: 0, lastPatch: undefined };
    this.#state = {
      owner,
      pods: [],
      verdicts: NONE,
      recordedSecrets: [],
      facts: undefined,
      fetchedAt: undefined,
      templateChangedAt: undefined,
      heldUpAt: undefined,
      revisions: [],
      blocker: canRollOut(owner) ? undefined : byKind,
      backoff: undefined,
      limits: undefined,
      status: INITIAL_STATUS,
      lastTransitionAt: now,
      outage: undefined,
      unchecked: { reason: 'not-checked-yet' },
      recordProblem: undefined,
      deadlines: NONE,
      firstLife: undefined,
    };
  }

  /** This is always the same object, and it follows the changes. */
  get known(): KnownWorkload {
    return this.#state;
  }

  /** Takes over the revisions that earlier leaders have recorded. */
  restore(revisions: readonly Revision[]): void {
    this.#state.revisions = revisions.slice(-MAX_REVISIONS);
  }

  setPods(pods: readonly RolloutPod[], settings: GrantSettings, now: number): void {
    const state = this.#state;
    const { owner, revisions, pods: before } = state;
    if (pods.length + before.length > 0) this.#history.lastSeenAt = now;
    // Only a workload gives its pods a revision.
    if (owner.kind === 'Pod' && pods[0]?.revision) this.setMissing(now);
    const worked = revisions.findLast(({ hasWorked }) => hasWorked);
    const hasReport = pods.some(({ held }) => held?.report !== undefined);
    state.recordedSecrets =
      worked && !hasReport ? grantedInRecord(settings, owner.namespace, worked) : [];
    if (pods.length === before.length && pods.every((pod, index) => pod === before[index])) return;
    if (mayHaveNewTemplate(state, pods)) this.refetch();
    state.pods = pods;
    this.resync();
  }

  /** @param sentAt on the monotonic clock */
  beginFetch(sentAt: number): void {
    this.#state.fetchedAt = sentAt;
    this.#isFetching = true;
  }

  /** @param failedSince when the request was sent, if it has met a temporary error */
  endFetch(failedSince?: number): void {
    this.#isFetching = false;
    this.#failingSince =
      failedSince === undefined ? undefined : (this.#failingSince ?? failedSince);
    if (failedSince !== undefined) this.refetch();
  }

  /** Makes the next tick evaluate the workload, and report on its pods. */
  resync(): void {
    this.#owesPodReport = true;
    this.#isDirty = true;
  }

  /** Makes the next tick fetch the workload. */
  refetch(): void {
    this.#state.fetchedAt = undefined;
  }

  setFacts(facts: WorkloadFacts, limits: RolloutLimits | undefined, now: number): void {
    const state = this.#state;
    const before = state.facts;
    if (before && before.template !== facts.template) state.templateChangedAt = now;
    // A workload that was deleted and created again lacks the annotation, although nobody has taken a rollout back.
    if (before && before.uid !== facts.uid && state.backoff?.changeIds) state.backoff = undefined;
    // A Rollout's status lags behind each change of its spec, such as by an autoscaler, but only a new template outdates it.
    const argo = before?.template === facts.template ? before.argo : undefined;
    state.facts = argo && !facts.argo?.update ? { ...facts, argo } : facts;
    state.limits = limits;
    state.blocker = facts.blockedBy && { reason: facts.blockedBy };
    this.#isDirty = true;
  }

  /** Brings the budgets up to date with what the leader is stopping in other workloads. */
  setBudgets(budgets: readonly Budget[]): void {
    const state = this.#state;
    const before = state.limits?.budgets ?? [];
    const isShared = (some: readonly Budget[]) =>
      some.some((one) => one.heldByOthers || one.hasStuckRollout);
    // The status of these budgets is from the time of the other workload's disruption.
    if (isShared(before) && !isShared(budgets)) this.refetch();
    else state.limits = { ...state.limits, budgets };
  }

  setMissing(now: number): void {
    const since = this.#missing()?.since ?? now;
    this.#state.blocker = { reason: 'no-workload', since, until: now };
  }

  /** The API server refuses to return the workload. */
  setRefused(refusal: Explanation): void {
    this.#state.blocker = { reason: 'refused', refusal };
  }

  setRecordProblem(problem: KnownWorkload['recordProblem']): void {
    this.#state.recordProblem = problem;
    this.#isDirty ||= problem !== undefined;
  }

  /** Notes that the leader has started a rollout of these changes. `facts` is the API server's response to that. */
  setPatched(facts: WorkloadFacts, changes: readonly Change[], now: number): void {
    const { lastPatch } = this.#history;
    const ids = (list: readonly Change[] = []) => list.map(({ id }) => id).join();
    const earlier = ids(lastPatch?.changes) === ids(changes) ? (lastPatch?.count ?? 0) : 0;
    const { versionsAnnotation, template } = facts;
    this.#history.lastPatch = { versionsAnnotation, template, changes, count: earlier + 1 };
    this.setFacts(facts, undefined, now);
  }

  /**
   * Counts a rollout against the workload's rate limit, and returns how long the next one has to wait.
   * @param startedAt on the monotonic clock
   */
  countRollout(startedAt: number): number {
    this.#rateLimiter.take(startedAt);
    return this.#rateLimiter.allowsAt(startedAt) - startedAt;
  }

  /**
   * Starts no rollout until `retryAt`, and shows `progress` if one is due in that time. A newer change does not have to
   * wait, unless the workload has had too many rollouts.
   */
  backOff(progress: Progress, retryAt: number): void {
    const isThrottled = progress.state === 'outdated' && progress.reason === 'too-often';
    const changeIds = isThrottled ? undefined : this.#state.status.changes.map(({ id }) => id);
    this.#state.backoff = { changeIds, progress, retryAt };
  }

  /** Brings the revisions up to date. Pacing may change the result, so it counts only after `setStatus`. */
  evaluate(evidence: Evidence, now: number): WorkloadStatus {
    const state = this.#state;
    state.verdicts = orNone(judgePods(state.pods, evidence, now));
    if (podsToRotate(state.verdicts).length > 0) this.#history.rotatingUntil = now + STUCK_AFTER_MS;
    const revisions = nextRevisions(state, this.#history, evidence.lookUp, now);
    if (!isDeepStrictEqual(revisions, state.revisions)) state.revisions = compact(revisions);
    state.outage = findOutage(state, now);
    state.unchecked = evidence.whyUnchecked(state);
    return evaluate(state, evidence, now);
  }

  setStatus(status: WorkloadStatus, now: number): void {
    const state = this.#state;
    if (isHeldUp(status.progress, state.blocker)) state.heldUpAt = now;
    if (status.progress.state !== state.status.progress.state) state.lastTransitionAt = now;
    state.status = status;
    this.#isDirty = false;
  }

  updateDeadlines(now: number): void {
    const state = this.#state;
    const before = state.deadlines;
    state.firstLife = firstToExpire(state, now);
    state.deadlines = orNone(findDeadlines(state, this.isUpToDate(), now));
    const isReached = (at: number) => this.#deadlinesAt <= at && at <= now;
    const isNews = ([uid, { rollout, isRevoked, warnAt, endsAt }]: [string, Deadline]) =>
      before.get(uid)?.rollout !== rollout ||
      before.get(uid)?.isRevoked !== isRevoked ||
      [warnAt, endsAt].some(isReached);
    this.#owesPodReport ||=
      before.size !== state.deadlines.size || state.deadlines.entries().some(isNews);
    this.#deadlinesAt = now;
  }

  /** Returns whether the warnings of its pods may have changed since the last call. */
  takePodNews(): boolean {
    const hasNews = this.#owesPodReport;
    this.#owesPodReport = false;
    return hasNews;
  }

  /** Whether the leader's copy of the workload reflects all that it has seen. */
  isUpToDate(): boolean {
    const { fetchedAt, owner } = this.#state;
    return (fetchedAt !== undefined && !this.#isFetching) || !canRollOut(owner);
  }

  /** @param now on the monotonic clock */
  isUnreachable(now: number): boolean {
    return this.#failingSince !== undefined && this.#failingSince + UNCHECKED_AFTER_MS <= now;
  }

  /** Whether pacing has let its rollout start, and no request about it is still on its way. */
  isDue(): boolean {
    return this.#state.status.progress.state === 'due' && !this.isStarting && !this.#isFetching;
  }

  /** Whether the leader has heard about the workload from both the API server and Vault. */
  isChecked(): boolean {
    const { facts, blocker, status } = this.#state;
    const isFetched = facts !== undefined || blocker !== undefined;
    return isFetched && ![...status.vault.values()].includes(undefined);
  }

  /** Whether the workload gets Warning Events, and appears in the status and the metrics. */
  isReportable(): boolean {
    const missing = this.#missing();
    const mayReturn = missing && missing.until < missing.since + MISSING_WORKLOAD_GRACE_MS;
    return this.#state.pods.length > 0 && !mayReturn;
  }

  /**
   * A Warning Event stays visible for an hour, so it must not be based on an old copy of the workload.
   * @param now on the monotonic clock
   */
  mayWarn(now: number, intervalMs: number): boolean {
    return this.isReportable() && !this.#isFetching && !this.needsFetch(now, intervalMs);
  }

  /**
   * An idle workload is up to date or waits for its turn, and has no warnings. Only a new secret version or the passing of time can change
   * its status, so it does not have to be evaluated every second.
   */
  isIdle(): boolean {
    const { status, blocker, recordProblem, revisions, deadlines } = this.#state;
    const hasProblem =
      status.warnings.length > 0 ||
      blocker !== undefined ||
      recordProblem !== undefined ||
      suspectsOf(revisions).length > 0 ||
      mayBeRolling(this.#state) ||
      deadlines.size > 0;
    return (
      !this.#isDirty &&
      !this.#owesPodReport &&
      (status.progress.state === 'current' || this.waitsForTurn()) &&
      !hasProblem
    );
  }

  waitsForTurn(): boolean {
    const { progress } = this.#state.status;
    return progress.state === 'waiting' && progress.reason === 'turn';
  }

  /**
   * A healthy workload is fetched only when its template changes. Any other is fetched once per interval.
   * @param now on the monotonic clock
   */
  needsFetch(now: number, intervalMs: number): boolean {
    const { owner, pods, status, blocker, revisions, facts, fetchedAt, deadlines } = this.#state;
    if (!canRollOut(owner) || this.#isFetching || this.isStarting) return false;
    if (fetchedAt === undefined) return true;
    const isDue = fetchedAt + intervalMs <= now;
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
    return (!isHealthy || deadlines.size > 0) && isDue;
  }

  #missing(): Missing | undefined {
    const { blocker } = this.#state;
    return blocker && 'since' in blocker ? blocker : undefined;
  }
}

/**
 * Workloads are not watched. The only sign that someone has changed the pod template is a revision that gets its
 * first pod or loses its last, or a new pod of another revision than the current one.
 */
function mayHaveNewTemplate(
  { pods: before, revisions }: KnownWorkload,
  pods: readonly RolloutPod[],
): boolean {
  const expected = revisions.at(-1);
  // The workload's status may not have counted the first pod of a new revision when it was fetched.
  if (expected?.template === '') return true;
  const uids = new Set(before.map(({ uid }) => uid));
  const isUnexpected = ({ uid, revision }: RolloutPod) =>
    expected !== undefined && revision !== expected.hash && !uids.has(uid);
  return (
    revisionsOf(before).symmetricDifference(revisionsOf(pods)).size > 0 || pods.some(isUnexpected)
  );
}

function orNone<Key, Value>(map: ReadonlyMap<Key, Value>): ReadonlyMap<Key, Value> {
  return map.size === 0 ? NONE : map;
}

function revisionsOf(pods: readonly RolloutPod[]): Set<string> {
  return new Set(
    pods.filter(({ isTerminating }) => !isTerminating).map(({ revision }) => revision),
  );
}
