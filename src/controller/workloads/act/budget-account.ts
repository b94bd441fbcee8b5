/**
 * The one account of what the leader's rollouts and deletions take from each PodDisruptionBudget. Several workloads can
 * share a budget, and its status shows only the pods that are down at that moment: not a request that is still on its way,
 * and not the next pod of a rollout.
 */

import type { Clock } from '../../../shared/base/clock.ts';
import { RecentMap } from '../../../shared/kube/events/event-queue.ts';
import { type Owner, ownerKey } from '../../../shared/kube/owner.ts';
import type { Replica } from '../../pods/replica.ts';
import { type Budget, coversLabels } from './limits.ts';

/** How many pods of a workload may be down because of the leader. */
export interface Share {
  readonly owner: Owner;
  readonly labels: Replica['labels'];
  readonly pods: number;
  /** A stuck rollout stops no further pod, and the budget's status counts those that it has left down. */
  readonly isStuck?: true;
}

/** After this time, the budget's status or the workload's shows what a request has done, even if its response was lost. */
const SETTLE_MS = 10_000;
const MAX_SPENT = 1_000;

export class BudgetAccount {
  readonly #clock: Clock;
  /** The shares of the latest requests, each with its end (ms, monotonic). */
  readonly #requests = new Map<Share, number>();
  /** The states of budgets that don't count one of our deletions yet. */
  readonly #spent = new RecentMap<true>(MAX_SPENT);

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Returns the budgets as they are for this workload now.
   * @param rollouts those that are under way in its namespace
   */
  balance(budgets: readonly Budget[], owner: Owner, rollouts: readonly Share[]): Budget[] {
    this.#dropSettled();
    const { stuck = [], moving = [] } = Object.groupBy(rollouts, ({ isStuck }) =>
      isStuck ? 'stuck' : 'moving',
    );
    const shares = [...stuck, ...this.#requests.keys(), ...moving].filter(
      (share) => share.owner.namespace === owner.namespace,
    );
    // Each workload counts once, with the last of these shares.
    const others = new Map(shares.map((share) => [ownerKey(share.owner), share]));
    others.delete(ownerKey(owner));
    return budgets.map((budget) => {
      const covered = [...others.values()].filter(({ labels }) =>
        coversLabels(budget.selector, labels),
      );
      return {
        ...budget,
        disruptionsAllowed: this.#spent.has(budget.state) ? 0 : budget.disruptionsAllowed,
        heldByOthers: covered.reduce((sum, { pods, isStuck }) => sum + (isStuck ? 0 : pods), 0),
        hasStuckRollout: covered.some(({ pods, isStuck }) => isStuck && pods > 0),
      };
    });
  }

  /** Holds the share while the request stops pods. */
  async holding(share: Share, request: () => Promise<void>): Promise<void> {
    this.#dropSettled();
    this.#requests.set(share, Infinity);
    try {
      await request();
    } finally {
      this.#requests.set(share, this.#clock.now() + SETTLE_MS);
    }
  }

  /** These budgets allow nothing more until their status has changed. */
  noteDeletion(budgets: readonly Budget[]): void {
    for (const { state } of budgets) this.#spent.set(state, true);
  }

  #dropSettled(): void {
    for (const [share, endsAt] of this.#requests)
      if (endsAt <= this.#clock.now()) this.#requests.delete(share);
  }
}
