import { isDeepStrictEqual } from 'node:util';
import { formatTime } from '../../../shared/base/duration.ts';
import { TokenBucket } from '../../../shared/base/token-bucket.ts';
import { asKubeError, isKubeError } from '../../../shared/kube/api/kube-error.ts';
import type { Owner } from '../../../shared/kube/owner.ts';
import { POLICY_LOADING_MS } from '../../../shared/kube/policy-probe.ts';
import { findCause } from '../../delivery/missing-container.ts';
import type { Replica } from '../../pods/replica.ts';
import type { Deadline } from '../decide/deadlines.ts';
import { ESTABLISHED_MS } from '../decide/disruption/availability.ts';
import {
  candidateOf,
  expiringCandidate,
  isNear,
  nextInLine,
  queueOf,
} from '../decide/disruption/candidates.ts';
import { type Candidate, type Deletion, lacksPods } from '../decide/disruption/disruption.ts';
import { type Hold, holdForFailure, isExpected } from '../decide/disruption/holds.ts';
import { isOverdue } from '../decide/disruption/other-pods.ts';
import { findHoldInPod } from '../decide/disruption/rules.ts';
import type { WorkloadsDeps } from '../deps.ts';
import type { KnownWorkload } from '../known-workload.ts';
import type { ObsoletePods } from '../observe/obsolete-pods.ts';
import { isPatchedSince, type WorkloadFacts } from '../observe/workload-facts.ts';
import { getWorkload } from '../observe/workloads-api.ts';
import {
  adviseOn,
  countDeletion,
  reportDeletion,
  reportKeptFailure,
  reportNoReplacement,
} from '../report/healing.ts';
import type { TrackedWorkload } from '../tracked-workload.ts';
import type { Limits } from './limits.ts';
import type { MayStop } from './may-stop.ts';
import { deletePod } from './pods-api.ts';

export interface HealingDeps extends WorkloadsDeps {
  readonly obsoletePods: ObsoletePods;
}

interface Turn {
  /** Undefined unless its pods ask for rollouts. */
  readonly workload: TrackedWorkload | undefined;
  readonly mayStop: MayStop;
  readonly signal: AbortSignal;
}

/** Why a queue of pods waits. */
interface Wait {
  readonly hold: Hold;
  /** What the API server has answered. */
  readonly limits: Partial<Limits>;
  /** Until this time, the queue causes no request (ms, monotonic). */
  readonly retryAt: number;
}

const RETRY_MS = 10_000;
/** While a pod only waits for its time, this is how often the leader looks for anything else in its way. */
const RECHECK_MS = 60_000;
/** For what is likely to last, such as a node's taint. */
const SLOW_RETRY_MS = 300_000;
/** If something revokes each new lease at once, a pod is kept for this long after the first few deletions. */
const MIN_AGE_MS = 600_000;
const EARLY_DELETIONS = 20;

/** The healing of one workload, one pod at a time. */
export class Healing {
  readonly owner: Owner;
  facts: WorkloadFacts | undefined;
  #last: Deletion | undefined;
  readonly #deps: HealingDeps;
  /** By `queueOf`. */
  #waits = new Map<string, Wait>();
  /** The pods that are passed over because of their node's taints, and until when (ms, monotonic). */
  readonly #onTaintedNodes = new Map<string, number>();
  readonly #earlyDeletions = new TokenBucket(1_000 / MIN_AGE_MS, EARLY_DELETIONS);
  /** Since when the admission policy has been known to serve the workload (ms, monotonic). */
  #servedSince: number | undefined;
  /** The deletion whose missing replacement has been looked into. */
  #overdue: Deletion | undefined;
  /** A replacement lacked our init container. */
  #isMissedAgain = false;
  #hasWork = true;
  /** The UIDs of the obsolete pods, each of which needs the current advice once. */
  #obsolete: string[] = [];

  constructor(deps: HealingDeps, owner: Owner) {
    this.#deps = deps;
    this.owner = owner;
  }

  noteWork(): void {
    this.#hasWork = true;
  }

  noteNew({ uid, missed }: Replica): void {
    if (!this.#last || this.#last.replacedBy) return;
    this.#last.replacedBy = uid;
    this.#isMissedAgain = missed !== undefined;
  }

  noteGone(uid: string): void {
    if (this.#last?.uid === uid) this.#last.goneAt = this.#deps.clock.wallClock();
    this.#onTaintedNodes.delete(uid);
    this.#isMissedAgain &&= this.#all().length === 0 || this.#all().some(({ missed }) => missed);
  }

  holdOf(candidate: Candidate): Hold | undefined {
    if (this.#onTaintedNodes.has(candidate.pod.uid)) return { reason: 'tainted-node' };
    return this.#waits.get(queueOf(candidate))?.hold;
  }

  /** Why a pod whose lease or certificate is running out is not deleted now. */
  holdOfExpiring(pod: Replica, deadline: Deadline): Hold {
    const candidate = expiringCandidate(pod, deadline);
    const hold = isNear(deadline, this.#deps.clock.wallClock())
      ? (this.holdOf(candidate) ?? this.holdOf({ cause: 'correction', pod }))
      : ({ reason: 'later', detail: formatTime(deadline.replaceAt) } as const);
    return findHoldInPod(candidate) ?? hold ?? { reason: 'in-progress' };
  }

  /** Then the workload's warning would ask a person to delete a pod whose replacement has the same name. */
  isCorrecting(workload: KnownWorkload): boolean {
    const pod = workload.pods.find(({ uid }) => uid === workload.status.correction?.uid);
    const candidate = pod && candidateOf(pod, workload, false, this.#deps.clock.wallClock());
    // A crashing pod is ready for a moment after each start.
    if (candidate === undefined) return pod?.isReady === true;
    const hold = findHoldInPod(candidate) ?? this.holdOf(candidate);
    return hold === undefined || (isExpected(hold) && !isAboutTime(hold));
  }

  /** A StatefulSet has no pod for a moment. If we forgot the deletion then, we would not notice a second miss. */
  awaitsReplacement(): boolean {
    const last = this.#last;
    return !!last && !last.replacedBy && this.#deps.clock.wallClock() - last.at < ESTABLISHED_MS;
  }

  isOver(): boolean {
    const isRecent = this.#deps.clock.wallClock() - (this.#last?.at ?? 0) < MIN_AGE_MS;
    return !this.#hasWork && !isRecent && !this.awaitsReplacement();
  }

  /** Deletes the next pod, or notes why not. Returns whether the reason for keeping any pod has changed. */
  async step(turn: Turn): Promise<boolean> {
    const { pods, obsoletePods } = this.#deps;
    const before = this.#holds();
    await this.#reportIfOverdue(turn.signal);
    this.#waits = await this.#tryEach(await this.#candidates(turn), turn);
    if (isDeepStrictEqual(before, this.#holds())) return false;
    for (const pod of this.#all())
      if (pod.missed || obsoletePods.found().has(pod.uid)) adviseOn(pods, pod, this);
    return true;
  }

  #holds(): unknown[] {
    const holds = Array.from(this.#waits, ([queue, { hold }]) => [queue, hold]);
    return [holds, this.#onTaintedNodes.size, this.facts?.canSurge, this.#obsolete];
  }

  async #tryEach(candidates: readonly Candidate[], turn: Turn): Promise<Map<string, Wait>> {
    const { clock } = this.#deps;
    const waits = new Map<string, Wait>();
    let hasActed = false;
    for (const candidate of candidates) {
      const queue = queueOf(candidate);
      const earlier = this.#waits.get(queue);
      if (hasActed) {
        // Until the next turn has looked at this queue, its pods keep their warnings.
        if (earlier) waits.set(queue, { ...earlier, retryAt: 0 });
        continue;
      }
      if (earlier && this.#stillWaits(candidate, earlier, turn)) {
        waits.set(queue, earlier);
        continue;
      }
      // A missed pod becomes a candidate only once the admission policy would serve its replacement.
      const limits = candidate.cause === 'missed' ? { lacksPolicy: false } : {};
      const hold = await this.#attempt(candidate, limits, turn);
      hasActed = hold === undefined;
      if (hold === undefined) continue;
      const isNewObstacle = !isExpected(hold) && hold.reason !== earlier?.hold.reason;
      if (candidate.cause === 'correction' && isNewObstacle)
        reportKeptFailure(this.#deps, candidate.pod, hold);
      waits.set(queue, { hold, limits, retryAt: clock.now() + retryDelay(hold) });
    }
    return waits;
  }

  #stillWaits(candidate: Candidate, { hold, limits, retryAt }: Wait, turn: Turn): boolean {
    const hasEnded =
      isAboutTime(hold) && this.#findHold(candidate, limits, turn)?.reason !== hold.reason;
    return !hasEnded && this.#deps.clock.now() < retryAt;
  }

  async #candidates({ workload, signal }: Turn): Promise<Candidate[]> {
    const { clock, obsoletePods } = this.#deps;
    const now = clock.wallClock();
    const plans = workload?.isUpToDate() ? workload.known : undefined;
    const all = this.#all().flatMap(
      (pod) => candidateOf(pod, plans, obsoletePods.found().has(pod.uid), now) ?? [],
    );
    this.#obsolete = all.filter(({ cause }) => cause === 'obsolete').map(({ pod }) => pod.uid);
    const { deadlines, status } = workload?.known ?? {};
    this.#hasWork = all.length > 0 || Boolean(deadlines?.size || status?.correction);
    const isPassedOver = ({ pod }: Candidate) =>
      clock.now() < (this.#onTaintedNodes.get(pod.uid) ?? 0);
    const next = nextInLine(
      all.filter((one) => !isPassedOver(one)),
      now,
    );
    return (await this.#wouldBeServed(next, signal)) ? next : next.filter(({ pod }) => !pod.missed);
  }

  async #wouldBeServed(next: readonly Candidate[], signal: AbortSignal): Promise<boolean> {
    const { clock, policy } = this.#deps;
    const missed = next.flatMap(({ pod }) =>
      pod.missed ? { owner: pod.owner, ...pod.missed } : [],
    );
    for (const { owner, request } of missed) {
      const cause = await findCause(owner.namespace, request, policy);
      signal.throwIfAborted();
      if (cause === 'serves') continue;
      // This explains a missed replacement, so the workload gets another try when the policy is back.
      if (cause !== 'unknown') this.#forgetLastAttempt();
      return false;
    }
    this.#servedSince = missed.length > 0 ? (this.#servedSince ?? clock.now()) : undefined;
    return (this.#servedSince ?? Infinity) + POLICY_LOADING_MS <= clock.now();
  }

  #forgetLastAttempt(): void {
    this.#last = undefined;
    this.#servedSince = undefined;
    this.#isMissedAgain = false;
  }

  /** The deleted pod may have been the workload's only one, and then no pod is left to carry a warning. */
  async #reportIfOverdue(signal: AbortSignal): Promise<void> {
    const { kube, clock } = this.#deps;
    const last = this.#last;
    if (!last || last.replacedBy || this.#overdue === last || !isOverdue(last, clock.wallClock()))
      return;
    this.#overdue = last;
    const facts = await getWorkload(kube, last.workload, signal).catch(asKubeError);
    if (!isKubeError(facts) && lacksPods(facts))
      reportNoReplacement(this.#deps, { ...last.workload, uid: facts.uid });
  }

  /**
   * Deletes the pod, or returns why it has to wait. Returns undefined if the next turn should choose a pod again: this one
   * is deleted, passed over, or has changed.
   */
  async #attempt(
    candidate: Candidate,
    limits: Partial<Limits>,
    turn: Turn,
  ): Promise<Hold | undefined> {
    // Times have whole seconds, so a replacement from the second of the patch would look as if it had missed the correction.
    const tracked = candidate.cause === 'correction' && turn.workload?.known.facts;
    if (tracked && isPatchedSince(tracked, this.#deps.clock.wallClock()))
      return { reason: 'in-progress' };
    // The usual wait for a replacement costs no request.
    if (this.#findHold(candidate, limits, turn)?.reason === 'in-progress')
      return { reason: 'in-progress' };
    try {
      this.facts = await getWorkload(this.#deps.kube, workloadOf(candidate), turn.signal);
      return await this.#replace(candidate, limits, turn).catch(ignoreChange);
    } catch (error) {
      const failure = asKubeError(error);
      return failure.kind === 'notFound' ? { reason: 'not-recreated' } : holdForFailure(failure);
    }
  }

  /** @throws KubeError; the signal's reason */
  async #replace(
    candidate: Candidate,
    limits: Partial<Limits>,
    turn: Turn,
  ): Promise<Hold | undefined> {
    const { clock, pods } = this.#deps;
    const { workload, mayStop, signal } = turn;
    const { pod } = candidate;
    // All rules run again after each answer, because the pods can change in the meantime.
    let hold = this.#findHold(candidate, limits, turn);
    for (; hold?.missing; hold = this.#findHold(candidate, limits, turn)) {
      const subject = { pod, pods: this.#all(), facts: this.facts };
      Object.assign(limits, { [hold.missing]: await mayStop.read(hold.missing, subject, signal) });
    }
    if (hold?.reason === 'changed') workload?.refetch();
    if (hold?.reason === 'tainted-node') {
      this.#onTaintedNodes.set(pod.uid, clock.now() + SLOW_RETRY_MS);
      return undefined;
    }
    if (pods.get(pod.uid)?.replica !== pod) return undefined;
    if (hold) return hold;
    const share = { owner: pod.owner, labels: pod.labels, pods: pod.isReady ? 1 : 0 };
    await mayStop.stop(share, () => this.#delete(candidate, signal), limits.budgets);
    return undefined;
  }

  #findHold(candidate: Candidate, limits: Partial<Limits>, { mayStop }: Turn): Hold | undefined {
    const { clock } = this.#deps;
    const hasNoTurn = this.#earlyDeletions.allowsAt(clock.now()) > clock.now();
    const isThrottled = hasNoTurn && this.#isEarly(candidate);
    return mayStop.findHold({
      ...candidate,
      method: 'deletion',
      targets: [candidate.pod],
      pods: this.#all(),
      facts: this.facts,
      limits,
      history: { last: this.#last, isMissedAgain: this.#isMissedAgain, isThrottled },
      now: clock.wallClock(),
    });
  }

  #isEarly({ cause, pod }: Candidate): boolean {
    return cause === 'revocation' && this.#deps.clock.wallClock() - pod.createdAt < MIN_AGE_MS;
  }

  /** @throws KubeError; the signal's reason */
  async #delete(candidate: Candidate, signal: AbortSignal): Promise<void> {
    const { kube, clock } = this.#deps;
    const { pod } = candidate;
    const [before, facts] = [this.#last, this.facts];
    // This comes first, because the watch can report the replacement before the answer arrives, or the answer can be lost.
    this.#last = {
      uid: pod.uid,
      workload: workloadOf(candidate),
      at: clock.wallClock(),
      wasReady: pod.isReady,
      desiredPods: facts?.desiredPods ?? 0,
    };
    try {
      await deletePod(kube, pod, signal);
    } catch (error) {
      if (!asKubeError(error).retryable) this.#last = before;
      throw error;
    }
    if (this.#isEarly(candidate)) this.#earlyDeletions.take(clock.now());
    countDeletion(this.#deps.metrics, candidate.cause);
    if (facts) reportDeletion(this.#deps, candidate, { ...workloadOf(candidate), uid: facts.uid });
  }

  #all(): Replica[] {
    return this.#deps.pods.replicasOf(this.owner);
  }
}

function workloadOf({ pod, plan }: Candidate): Owner {
  return plan ? pod.owner : (pod.builtInOwner ?? pod.owner);
}

function isAboutTime({ reason }: Hold): boolean {
  return reason === 'later' || reason === 'last-call' || reason === 'last-pod';
}

function retryDelay(hold: Hold): number {
  if (hold.reason === 'in-progress' || hold.reason === 'changed') return 0;
  return isAboutTime(hold) ? RECHECK_MS : RETRY_MS;
}

/** A pod that has changed or is gone needs no report, because the watch brings its new state. */
function ignoreChange(error: unknown): undefined {
  if (!['conflict', 'notFound'].includes(asKubeError(error).kind)) throw error;
}
