import type { Clock } from '../../../shared/base/clock.ts';
import type { Term } from '../../../shared/base/term.ts';
import { TokenBucket } from '../../../shared/base/token-bucket.ts';
import { asKubeError, isKubeError } from '../../../shared/kube/api/kube-error.ts';
import type { EventReporterDeps } from '../../../shared/kube/events/events-api.ts';
import type { Owner } from '../../../shared/kube/owner.ts';
import { POLICY_LOADING_MS } from '../../../shared/kube/policy-probe.ts';
import { findCause } from '../../delivery/missing-container.ts';
import type { InitImages } from '../../pods/init-images.ts';
import type { Logins } from '../../pods/logins.ts';
import type { Replica } from '../../pods/replica.ts';
import type { Deadline } from '../decide/deadlines.ts';
import { ESTABLISHED_MS } from '../decide/disruption/availability.ts';
import {
  expiringCandidate,
  isNear,
  isReplaceable,
  nextInLine,
  queueOf,
} from '../decide/disruption/candidates.ts';
import {
  type Candidate,
  type Cause,
  type Deletion,
  lacksPods,
} from '../decide/disruption/disruption.ts';
import { type Hold, holdForFailure, isExpected } from '../decide/disruption/holds.ts';
import { isOverdue } from '../decide/disruption/other-pods.ts';
import { findHold } from '../decide/disruption/rules.ts';
import type { Correction } from '../decide/workload-status.ts';
import type { WorkloadFacts } from '../observe/workload-facts.ts';
import { getWorkload } from '../observe/workloads-api.ts';
import { reportDeletion, reportKeptFailure, reportNoReplacement } from '../report/healing.ts';
import type { BudgetAccount } from './budget-account.ts';
import type { ConfirmPods } from './known-pods.ts';
import {
  budgetsOf,
  exceededQuotasOf,
  isNodeTainted,
  type Limits,
  lacksPolicy,
  otherAddressOf,
  type Policy,
} from './limits.ts';
import { deletePod, isGuarded, type Kube } from './pods-api.ts';

export interface HealingDeps extends EventReporterDeps {
  readonly kube: Kube;
  readonly policy: Policy;
  readonly initImages: Pick<InitImages, 'findFailedPod'>;
  readonly logins: Pick<Logins, 'isRefused'>;
  readonly account: BudgetAccount;
  readonly clock: Clock;
  readonly confirmPods: ConfirmPods;
  readonly hasVault: () => Promise<boolean>;
  readonly checkNamedVersions: (
    uid: string,
    signal: AbortSignal,
  ) => Promise<Limits['namedVersions']>;
  /** The pods that are stuck with an image or address that new pods no longer get, by UID. */
  readonly obsoletePods: () => ReadonlyMap<string, unknown>;
  /** The pods whose lease or certificate is due for rotation, by UID. */
  readonly deadlines: () => ReadonlyMap<string, Deadline>;
  /** The pods that have to be deleted to get a corrected value, by UID. */
  readonly corrections: () => ReadonlyMap<string, Correction>;
  /** Is called if either of those comes from an old copy of the workload. */
  readonly onOutdated: (workload: Owner) => void;
  readonly onReplace: (cause: Cause) => void;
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
/** Rollouts fetch an outdated workload again within this time. */
const REFETCH_MS = 2_000;
/** While a pod only waits for its time, this is how often the leader looks for anything else in its way. */
const RECHECK_MS = 60_000;
/** For what is likely to last, such as a node's taint. */
const SLOW_RETRY_MS = 300_000;
/** If something revokes each new lease at once, a pod is kept for this long after the first few deletions. */
const MIN_AGE_MS = 600_000;
const EARLY_DELETIONS = 20;

/** The healing of one workload, one pod at a time. */
export class Healing {
  facts: WorkloadFacts | undefined;
  #last: Deletion | undefined;
  readonly #deps: HealingDeps;
  readonly #pods: ReadonlyMap<string, Replica>;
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

  constructor(deps: HealingDeps, pods: ReadonlyMap<string, Replica>) {
    this.#deps = deps;
    this.#pods = pods;
  }

  noteNew({ uid, missed }: Replica): void {
    if (!this.#last || this.#last.replacedBy) return;
    this.#last.replacedBy = uid;
    this.#isMissedAgain = missed !== undefined;
  }

  noteGone(uid: string): void {
    if (this.#last?.uid === uid) this.#last.goneAt = this.#deps.clock.wallClock();
    this.#onTaintedNodes.delete(uid);
    this.#isMissedAgain &&= this.#pods.size === 0 || this.#all().some(({ missed }) => missed);
  }

  holdOf(candidate: Candidate): Hold | undefined {
    if (this.#onTaintedNodes.has(candidate.pod.uid)) return { reason: 'tainted-node' };
    return this.#waits.get(queueOf(candidate))?.hold;
  }

  /** A StatefulSet has no pod for a moment. If we forgot the deletion then, we would not notice a second miss. */
  awaitsReplacement(): boolean {
    const last = this.#last;
    return !!last && !last.replacedBy && this.#deps.clock.wallClock() - last.at < ESTABLISHED_MS;
  }

  isOver(): boolean {
    const { deadlines, corrections, obsoletePods } = this.#deps;
    const plans = [deadlines(), corrections(), obsoletePods()];
    const hasWork = this.#all().some(
      (pod) => isReplaceable(pod) || plans.some((one) => one.has(pod.uid)),
    );
    const isRecent = this.#deps.clock.wallClock() - (this.#last?.at ?? 0) < MIN_AGE_MS;
    return !hasWork && !isRecent && !this.awaitsReplacement();
  }

  /** Deletes the next pod, or notes why not. */
  async step(term: Term, signal: AbortSignal): Promise<void> {
    const { clock } = this.#deps;
    await this.#reportIfOverdue(signal);
    const waits = new Map<string, Wait>();
    for (const candidate of await this.#candidates(signal)) {
      const queue = queueOf(candidate);
      const earlier = this.#waits.get(queue);
      if (earlier && this.#stillWaits(candidate, earlier)) {
        waits.set(queue, earlier);
        continue;
      }
      // A missed pod becomes a candidate only once the admission policy would serve its replacement.
      const limits = candidate.cause === 'missed' ? { lacksPolicy: false } : {};
      const hold = await this.#attempt(candidate, limits, term, signal);
      if (hold === undefined) break;
      if (
        candidate.cause === 'correction' &&
        !isExpected(hold) &&
        hold.reason !== earlier?.hold.reason
      )
        reportKeptFailure(this.#deps, candidate.pod, hold);
      waits.set(queue, { hold, limits, retryAt: clock.now() + retryDelay(hold) });
    }
    this.#waits = waits;
  }

  #stillWaits(candidate: Candidate, { hold, limits, retryAt }: Wait): boolean {
    const hasEnded = isAboutTime(hold) && this.#findHold(candidate, limits)?.reason !== hold.reason;
    return !hasEnded && this.#deps.clock.now() < retryAt;
  }

  async #candidates(signal: AbortSignal): Promise<Candidate[]> {
    const { clock, deadlines, corrections, obsoletePods } = this.#deps;
    const pods = this.#all().filter(
      ({ uid }) => (this.#onTaintedNodes.get(uid) ?? 0) <= clock.now(),
    );
    const all = pods.flatMap((pod): Candidate | [] => {
      const [deadline, plan] = [deadlines().get(pod.uid), corrections().get(pod.uid)];
      if (isReplaceable(pod)) return { cause: 'missed', pod };
      if (obsoletePods().has(pod.uid)) return { cause: 'obsolete', pod };
      if (plan && !pod.isReady && !deadline?.isRevoked) return { cause: 'correction', pod, plan };
      const isDue = deadline?.rollout === 'none' && isNear(deadline, clock.wallClock());
      return isDue ? expiringCandidate(pod, deadline) : [];
    });
    const next = nextInLine(all, clock.wallClock());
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
      if (cause !== 'unknown')
        [this.#last, this.#servedSince, this.#isMissedAgain] = [undefined, undefined, false];
      return false;
    }
    this.#servedSince = missed.length > 0 ? (this.#servedSince ?? clock.now()) : undefined;
    return (this.#servedSince ?? Infinity) + POLICY_LOADING_MS <= clock.now();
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
   * Deletes the pod, or returns why it has to wait. Returns undefined if the next round should choose a pod again: this one
   * is deleted, passed over, or has changed.
   */
  async #attempt(
    candidate: Candidate,
    limits: Partial<Limits>,
    term: Term,
    signal: AbortSignal,
  ): Promise<Hold | undefined> {
    // The usual wait for a replacement costs no request.
    if (this.#findHold(candidate, limits)?.reason === 'in-progress')
      return { reason: 'in-progress' };
    try {
      this.facts = await getWorkload(this.#deps.kube, workloadOf(candidate), signal);
      return await this.#replace(candidate, limits, term, signal).catch(ignoreChange);
    } catch (error) {
      const failure = asKubeError(error);
      return failure.kind === 'notFound' ? { reason: 'not-recreated' } : holdForFailure(failure);
    }
  }

  /** @throws KubeError; the signal's reason */
  async #replace(
    candidate: Candidate,
    limits: Partial<Limits>,
    term: Term,
    signal: AbortSignal,
  ): Promise<Hold | undefined> {
    const { clock, account, onOutdated } = this.#deps;
    const { pod } = candidate;
    // All rules run again after each answer, because the pods can change in the meantime.
    let hold = this.#findHold(candidate, limits);
    for (; hold?.missing; hold = this.#findHold(candidate, limits))
      Object.assign(limits, { [hold.missing]: await this.#read(hold.missing, pod, signal) });
    if (hold?.reason === 'changed') onOutdated(pod.owner);
    if (hold?.reason === 'tainted-node') {
      this.#onTaintedNodes.set(pod.uid, clock.now() + SLOW_RETRY_MS);
      return undefined;
    }
    if (this.#pods.get(pod.uid) !== pod) return undefined;
    if (hold || !term.isValid(clock.now())) return hold;
    const share = { owner: pod.owner, labels: pod.labels, pods: pod.isReady ? 1 : 0 };
    await account.holding(share, () => this.#delete(candidate, signal));
    account.noteDeletion(limits.budgets ?? []);
    return undefined;
  }

  #findHold(candidate: Candidate, limits: Partial<Limits>): Hold | undefined {
    const { clock, account } = this.#deps;
    const budgets = limits.budgets && account.balance(limits.budgets, candidate.pod.owner);
    const hasNoTurn = this.#earlyDeletions.allowsAt(clock.now()) > clock.now();
    const isThrottled = hasNoTurn && this.#isEarly(candidate);
    return findHold({
      ...candidate,
      method: 'deletion',
      targets: [candidate.pod],
      pods: this.#all(),
      facts: this.facts,
      limits: budgets ? { ...limits, budgets } : limits,
      history: { last: this.#last, isMissedAgain: this.#isMissedAgain, isThrottled },
      now: clock.wallClock(),
    });
  }

  /** @throws KubeError; the signal's reason */
  #read(limit: keyof Limits, pod: Replica, signal: AbortSignal): Promise<Limits[keyof Limits]> {
    const { kube, policy, initImages, logins, hasVault, checkNamedVersions } = this.#deps;
    const known = { namespace: pod.owner.namespace, selector: this.facts?.selector ?? '' };
    const readers: { [Name in keyof Limits]: () => Promise<Limits[Name]> } = {
      hasVault,
      namedVersions: () => checkNamedVersions(pod.uid, signal),
      lacksPolicy: () => lacksPolicy(policy, pod, this.facts),
      otherAddress: () => otherAddressOf(policy, pod, this.facts),
      podWithBadInitImage: async () => initImages.findFailedPod(pod, this.facts),
      isLoginRefused: async () => logins.isRefused(pod),
      isNodeTainted: () => isNodeTainted(kube, pod),
      exceededQuotas: () => exceededQuotasOf(kube, pod, signal),
      budgets: () => budgetsOf(kube, pod, signal),
      isGuarded: () => isGuarded(kube, { namespace: pod.owner.namespace, name: pod.name }, signal),
      arePodsConfirmed: () => this.#deps.confirmPods({ ...known, pods: this.#all() }, signal),
    };
    return readers[limit]();
  }

  #isEarly({ cause, pod }: Candidate): boolean {
    return cause === 'revocation' && this.#deps.clock.wallClock() - pod.createdAt < MIN_AGE_MS;
  }

  /** @throws KubeError; the signal's reason */
  async #delete(candidate: Candidate, signal: AbortSignal): Promise<void> {
    const { kube, clock, onReplace } = this.#deps;
    const { cause, pod } = candidate;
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
    onReplace(cause);
    if (facts) reportDeletion(this.#deps, candidate, { ...workloadOf(candidate), uid: facts.uid });
  }

  #all(): Replica[] {
    return [...this.#pods.values()];
  }
}

function workloadOf({ pod, plan }: Candidate): Owner {
  return plan ? pod.owner : (pod.builtInOwner ?? pod.owner);
}

function isAboutTime({ reason }: Hold): boolean {
  return reason === 'later' || reason === 'last-call' || reason === 'last-pod';
}

function retryDelay(hold: Hold): number {
  if (hold.reason === 'in-progress') return 0;
  if (hold.reason === 'changed') return REFETCH_MS;
  return isAboutTime(hold) ? RECHECK_MS : RETRY_MS;
}

/** A pod that has changed or is gone needs no report, because the watch brings its new state. */
function ignoreChange(error: unknown): undefined {
  if (!['conflict', 'notFound'].includes(asKubeError(error).kind)) throw error;
}
