/**
 * The one place that asks whether a pod may be stopped, by a rollout or by a deletion. It fetches what the table of rules
 * needs, and keeps the account of the disruption budgets.
 */

import { asKubeError, type FinalKubeError } from '../../../shared/kube/api/kube-error.ts';
import type { Owner } from '../../../shared/kube/owner.ts';
import type { Replica } from '../../pods/replica.ts';
import { asksForRollout } from '../../pods/rollout-pod.ts';
import { heldShareOf } from '../decide/budget-share.ts';
import type { Disruption } from '../decide/disruption/disruption.ts';
import type { Hold } from '../decide/disruption/holds.ts';
import { findHold } from '../decide/disruption/rules.ts';
import type { RolloutLimits } from '../decide/situation.ts';
import type { TermDeps } from '../deps.ts';
import type { Observer } from '../observe/observer.ts';
import type { ObsoletePods } from '../observe/obsolete-pods.ts';
import type { WorkloadFacts } from '../observe/workload-facts.ts';
import { explainRefusedPatch } from '../report/refusals.ts';
import type { TrackedWorkloads } from '../tracked-workloads.ts';
import type { BudgetAccount, Share } from './budget-account.ts';
import {
  type Budget,
  budgetsOf,
  exceededQuotasOf,
  isNodeTainted,
  type Limits,
  lacksPolicy,
  otherAddressOf,
} from './limits.ts';
import { isGuarded } from './pods-api.ts';

interface MayStopDeps extends TermDeps {
  readonly workloads: TrackedWorkloads;
  readonly observer: Observer;
  readonly obsoletePods: ObsoletePods;
  readonly account: BudgetAccount;
}

/** A pod that is about to be stopped, among the pods of its workload. */
interface Subject {
  readonly pod: Replica;
  readonly pods: readonly Replica[];
  readonly facts: WorkloadFacts | undefined;
}

export class MayStop {
  readonly #deps: MayStopDeps;
  /** The shares of the rollouts under way, by namespace. The account has those that have started since they were counted. */
  readonly #rollouts = new Map<string, Share[]>();

  constructor(deps: MayStopDeps) {
    this.#deps = deps;
  }

  /** Returns why the pod must stay, going by the limits that are known. */
  findHold(disruption: Disruption): Hold | undefined {
    const { limits, pod } = disruption;
    const budgets = limits.budgets && this.balance(limits.budgets, pod.owner);
    return findHold(budgets ? { ...disruption, limits: { ...limits, budgets } } : disruption);
  }

  /** Returns the budgets as they are for this workload, while the leader stops pods of others. */
  balance(budgets: readonly Budget[], owner: Owner): readonly Budget[] {
    if (budgets.length === 0) return budgets;
    const rollouts = this.#rollouts.getOrInsertComputed(owner.namespace, () =>
      this.#sharesIn(owner.namespace),
    );
    return this.#deps.account.balance(budgets, owner, rollouts);
  }

  /** Call this once in each tick. */
  recountRollouts(): void {
    this.#rollouts.clear();
  }

  /** The cluster shows the rollouts that are under way, so a new leader knows them too. */
  #sharesIn(namespace: string): Share[] {
    const { workloads, clock } = this.#deps;
    const now = clock.wallClock();
    const neighbours = workloads.inNamespace(namespace).map(({ known }) => known);
    return neighbours.flatMap((one) => heldShareOf(one, now) ?? []);
  }

  /** @throws KubeError; the signal's reason */
  read<Name extends keyof Limits>(
    limit: Name,
    { pod, pods, facts }: Subject,
    signal: AbortSignal,
  ): Promise<Limits[Name]> {
    const { kube, policy, hasVault, confirmPods, obsoletePods, observer } = this.#deps;
    const { initImages, logins } = this.#deps.pods;
    const { namespace } = pod.owner;
    const readers: { [One in keyof Limits]: () => Promise<Limits[One]> } = {
      hasVault,
      namedVersions: () => observer.checkNamedVersions(podsWithPathsOf(pod, pods), signal),
      lacksPolicy: () => lacksPolicy(policy, pod, facts),
      otherAddress: () => otherAddressOf(policy, pod, facts),
      podWithBadInitImage: async () =>
        initImages.findFailedPod(pod, facts?.declaredInitImage, obsoletePods),
      isLoginRefused: async () => logins.isRefused(pod),
      isNodeTainted: () => isNodeTainted(kube, pod),
      exceededQuotas: () => exceededQuotasOf(kube, pod, signal),
      budgets: () => budgetsOf(kube, pod, signal),
      isGuarded: () => isGuarded(kube, { namespace, name: pod.name }, signal),
      arePodsConfirmed: () =>
        confirmPods({ namespace, selector: facts?.selector ?? '', pods }, signal),
    };
    return readers[limit]();
  }

  /**
   * Reads the limits of a rollout that stops pods first. They are read together, because the rules for a rollout run
   * each second, as part of its status.
   * @throws KubeError if a request may succeed later; the signal's reason
   */
  async readForRollout(subject: Subject, signal: AbortSignal): Promise<RolloutLimits> {
    const read = <Name extends keyof Limits>(limit: Name) => this.read(limit, subject, signal);
    const denials: FinalKubeError[] = [];
    const noteDenial = (error: unknown): [] => {
      const failure = asKubeError(error);
      if (failure.retryable) throw failure;
      denials.push(failure);
      return [];
    };
    const found = {
      // The probe is an Event, and a rotation must not depend on the storage or the webhooks of Events.
      lacksPolicy: (await read('lacksPolicy').catch(asKubeError)) === true,
      exceededQuotas: await read('exceededQuotas').catch(noteDenial),
      budgets: await read('budgets').catch(noteDenial),
      podWithBadInitImage: await read('podWithBadInitImage'),
      isLoginRefused: await read('isLoginRefused'),
    };
    if (denials[0] === undefined) return found;
    // A denial holds only this rollout. A failed fetch would block the workload, and so unpin its pods' versions.
    const rules = denials.flatMap(({ missingRule }) => missingRule ?? []);
    if (rules.length > 0) return { denial: { state: 'outdated', reason: 'no-permission', rules } };
    const refusal = explainRefusedPatch(denials[0], subject.pod.owner);
    return { denial: { state: 'outdated', reason: 'refused', refusal } };
  }

  /**
   * Sends the request that stops pods, unless the term has ended, and holds their share of each budget meanwhile. Call it
   * right after the rules have allowed that, with no `await` between.
   * @param spent the budgets that allow nothing more until their status has changed
   */
  async stop(
    share: Share,
    request: () => Promise<void>,
    spent: readonly Budget[] = [],
  ): Promise<boolean> {
    const { account, term, clock } = this.#deps;
    if (!term.isValid(clock.now())) return false;
    await account.holding(share, request);
    account.noteDeletion(spent);
    return true;
  }
}

/** A pod that was missed, or whose init container fails, has no report. The other pods of its workload may have one. */
function podsWithPathsOf(pod: Replica, pods: readonly Replica[]) {
  if (!asksForRollout(pod)) return [];
  return pod.held ? [pod] : pods.filter(asksForRollout);
}
