import type { Remedy } from '../../shared/base/advice.ts';
import { inBackground } from '../../shared/base/background.ts';
import { type Clock, pause } from '../../shared/base/clock.ts';
import type { Term } from '../../shared/base/term.ts';
import { asKubeError, isKubeError } from '../../shared/kube/api/kube-error.ts';
import { RecentMap } from '../../shared/kube/events/event-queue.ts';
import type { EventReporterDeps } from '../../shared/kube/events/events-api.ts';
import type { Owner } from '../../shared/kube/owner.ts';
import type { PodFacts } from '../../shared/kube/pod-facts.ts';
import { PodKeeper } from '../../shared/kube/pod-keeper.ts';
import { findCause, type PolicyStates } from '../delivery/missing-container.ts';
import { budgetsOf, deletePod, isGuarded, type Kube, readWorkload } from './healing-api.ts';
import {
  type Deletion,
  ESTABLISHED_MS,
  findHold,
  type Hold,
  isOverdue,
  isReplaceable,
  isUp,
  type MissedReplica,
  nextToReplace,
  type WorkloadState,
} from './next-step.ts';
import type { Replica } from './replica.ts';
import { remedyFor, reportDeletion, reportNoReplacement } from './report.ts';

export interface HealerDeps extends EventReporterDeps {
  readonly kube: Kube;
  readonly clock: Clock;
  readonly policy: PolicyStates;
  readonly hasVault: () => boolean;
  readonly onReplace: () => void;
}

interface Workload {
  readonly owner: Owner;
  /** The pods that ask for secrets, by UID. */
  readonly pods: Map<string, Replica>;
  /** This is set from the first pod that can be replaced until none is left. */
  healing?: Healing | undefined;
}

interface Healing {
  /** Since when the admission policy has been known to serve the workload (ms, monotonic). */
  servedSince?: number | undefined;
  last?: Deletion | undefined;
  /** The deletion whose missing replacement has been looked into. */
  overdue?: Deletion;
  state?: WorkloadState;
  /** A replacement lacked our init container too. */
  isMissedAgain?: boolean;
  hold?: Hold | undefined;
  /** No request about the workload is sent before this time (ms, monotonic). */
  retryAt?: number;
}

const ROUND_MS = 1_000;
/** Each API server loads a policy by itself, so the one that gets the new pod may be later than the one that we ask. */
const SETTLE_MS = 10_000;
const RETRY_MS = 10_000;
const MOST_SPENT_BUDGETS = 1_000;

/**
 * Deletes pods that the admission policy has missed, so that their workloads create new ones with our init container.
 * Every controller stores the pods, and only the leader deletes.
 */
export class Healer extends PodKeeper<Replica, Disposable> {
  readonly #deps: HealerDeps;
  readonly #workloads = new Map<string, Workload>();
  /** The states of budgets that don't count one of our deletions yet. Several workloads can share a budget. */
  readonly #spentBudgets = new RecentMap<true>(MOST_SPENT_BUDGETS);

  constructor(deps: HealerDeps) {
    super();
    this.#deps = deps;
  }

  /** What the warning about a missed pod should advise, once the admission policy would serve a new one. */
  remedyFor(uid: string): Remedy | undefined {
    const pod = this.pods.get(uid);
    return pod && remedyFor(pod, this.#workloads.get(keyOf(pod))?.healing ?? {});
  }

  protected see({ uid, replica: pod }: PodFacts & { replica?: Replica }): void {
    const isNew = !this.pods.has(uid);
    this.forget(uid, pod && keyOf(pod));
    if (pod === undefined) return;
    const workload: Workload = this.#workloads.get(keyOf(pod)) ?? {
      owner: pod.owner,
      pods: new Map(),
    };
    this.#workloads.set(keyOf(pod), workload);
    this.pods.set(uid, pod);
    workload.pods.set(uid, pod);
    if (isReplaceable(pod)) workload.healing ??= {};
    const { healing } = workload;
    if (isNew && healing?.last && !healing.last.replacedBy) {
      healing.last.replacedBy = uid;
      healing.isMissedAgain = pod.missed !== undefined;
    }
  }

  /** @param staysIn the workload that the pod belongs to from now on, if any */
  protected forget(uid: string, staysIn?: string): void {
    const pod = this.pods.get(uid);
    if (pod === undefined || keyOf(pod) === staysIn) return;
    const workload = this.#workloads.get(keyOf(pod));
    this.pods.delete(uid);
    workload?.pods.delete(uid);
    const last = workload?.healing?.last;
    if (last?.uid === uid) last.goneAt = this.#deps.clock.wallClock();
    if (workload?.pods.size === 0 && !this.#awaitsReplacement(workload))
      this.#workloads.delete(keyOf(pod));
  }

  /** A StatefulSet has no pod for a moment. If we forgot the deletion then, we would not notice a second miss. */
  #awaitsReplacement({ healing }: Workload): boolean {
    const last = healing?.last;
    return !!last && !last.replacedBy && this.#deps.clock.wallClock() - last.at < ESTABLISHED_MS;
  }

  /** The workloads take turns, so the API server gets one request at a time. */
  protected startWork(term: Term): Disposable {
    return inBackground(async (signal) => {
      for (;;) {
        await pause(this.#deps.clock, ROUND_MS, signal);
        for (const [key, workload] of this.#workloads) {
          if (workload.healing) await this.#heal(workload, workload.healing, term, signal);
          if (workload.pods.size === 0 && !workload.healing) this.#workloads.delete(key);
        }
      }
    });
  }

  /** Deletes the workload's next missed pod, or notes in `healing.hold` why not. */
  async #heal(workload: Workload, healing: Healing, term: Term, signal: AbortSignal) {
    const { kube, clock, policy, hasVault } = this.#deps;
    await this.#reportIfOverdue(workload, healing, signal);
    const pod = nextToReplace([...workload.pods.values()]);
    if (pod === undefined) {
      if (!this.#awaitsReplacement(workload)) workload.healing = undefined;
      return;
    }

    const cause = await findCause(pod.owner.namespace, pod.missed.request, policy);
    signal.throwIfAborted();
    if (cause === 'unknown') return;
    if (cause !== 'serves') {
      // This explains a missed replacement, so the workload gets another try when the policy is back.
      workload.healing = {};
      return;
    }
    healing.servedSince ??= clock.now();
    if (clock.now() < Math.max(healing.servedSince + SETTLE_MS, healing.retryAt ?? 0)) return;

    const holdNow = (): Hold | undefined => {
      if (healing.isMissedAgain) return { kind: 'missed-again' };
      const hold = findHold(pod, [...workload.pods.values()], healing, clock.wallClock());
      // Without Vault, the replacement could not start.
      return hold ?? (hasVault() ? undefined : { kind: 'no-vault' });
    };
    // The pods can change while the API server answers.
    const isStillDue = () =>
      term.isValid(clock.now()) && workload.pods.get(pod.uid) === pod && !holdNow();
    try {
      // The usual wait for a replacement costs no request.
      if (holdNow()?.kind !== 'in-progress')
        healing.state = await readWorkload(kube, pod.owner, signal);
      healing.hold =
        holdNow() ?? (await this.#replace(pod, healing, isStillDue, signal).catch(ignoreChange));
    } catch (error) {
      healing.hold = { kind: 'refused', error: asKubeError(error).detail };
    }
    if (healing.hold && healing.hold.kind !== 'in-progress')
      healing.retryAt = clock.now() + RETRY_MS;
  }

  /** The deleted pod may have been the workload's only one, and then no pod is left to carry a warning. */
  async #reportIfOverdue(
    { owner }: Workload,
    healing: Healing,
    signal: AbortSignal,
  ): Promise<void> {
    const { kube, clock } = this.#deps;
    const { last } = healing;
    if (!last || last.replacedBy || healing.overdue === last || !isOverdue(last, clock.wallClock()))
      return;
    healing.overdue = last;
    const state = await readWorkload(kube, owner, signal).catch(asKubeError);
    if (!isKubeError(state) && state.lacksPods) reportNoReplacement(this.#deps, state.object);
  }

  /** @throws KubeError; the signal's reason */
  async #replace(
    pod: MissedReplica,
    healing: Healing,
    isStillDue: () => boolean,
    signal: AbortSignal,
  ): Promise<Hold | undefined> {
    const { kube, clock } = this.#deps;
    const budgets = isUp(pod, clock.wallClock()) ? await budgetsOf(kube, pod, signal) : [];
    const spent = budgets.find((one) => !one.allowsDisruption || this.#spentBudgets.has(one.state));
    if (spent) return { kind: 'budget', budget: spent.name };
    if (!(await isGuarded(kube, { namespace: pod.owner.namespace, name: pod.name }, signal)))
      return { kind: 'unguarded' };
    if (!isStillDue()) return undefined;

    // This comes first, because the watch can report the replacement before the answer arrives, or the answer can be lost.
    const before = healing.last;
    healing.last = { uid: pod.uid, at: clock.wallClock(), wasReady: pod.isReady };
    try {
      await deletePod(kube, pod, signal);
    } catch (error) {
      if (!asKubeError(error).retryable) healing.last = before;
      throw error;
    }
    for (const { state } of budgets) this.#spentBudgets.set(state, true);
    this.#deps.onReplace();
    if (healing.state) reportDeletion(this.#deps, pod, healing.state.object);
    return undefined;
  }
}

/** A pod that has changed or is gone needs no report, because the watch brings its new state. */
function ignoreChange(error: unknown): undefined {
  if (!['conflict', 'notFound'].includes(asKubeError(error).kind)) throw error;
}

function keyOf({ owner }: Replica): string {
  return `${owner.namespace}/${owner.kind}/${owner.name}`;
}
