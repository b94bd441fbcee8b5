/** What a workload's rollout takes from the PodDisruptionBudgets that cover it. */

import { canRollOut } from '../../../shared/kube/workloads/kinds.ts';
import type { Share } from '../act/budget-account.ts';
import type { KnownWorkload } from '../known-workload.ts';
import { isPatchedSince } from '../observe/workload-facts.ts';
import { STUCK_AFTER_MS } from './revisions.ts';

/** The share that a rollout would hold. Until the workload has been fetched, one pod is assumed. */
export function shareOf({ owner, pods, facts }: KnownWorkload): Share {
  // Between a StatefulSet's only pod and its replacement, the selector has some of the labels.
  const selected = facts?.selector.split(',').map((label) => label.split('=') as [string, string]);
  return { owner, labels: pods.at(-1)?.labels ?? selected, pods: facts?.maxUnavailable ?? 1 };
}

/** Returns the share of the workload's rollout, if one is under way or stuck. */
export function heldShareOf(workload: KnownWorkload, now: number): Share | undefined {
  const { owner, status } = workload;
  if (!canRollOut(owner)) return undefined;
  const { state } = status.progress;
  if (state !== 'stuck' && isUnderWay(workload, now)) return shareOf(workload);
  return state === 'stuck' || status.isFailing
    ? { ...shareOf(workload), isStuck: true }
    : undefined;
}

/** Whether a rollout may stop another pod at any moment. */
function isUnderWay({ facts, blocker, status }: KnownWorkload, now: number): boolean {
  // A new leader doesn't know yet what its predecessor has started.
  if (facts === undefined) return blocker === undefined;
  // If the secret has changed again, the state is about the next rollout.
  const isUnfinished = !(status.isComplete || status.hasCompleted || status.isFailing);
  return (
    status.progress.state === 'rolling' ||
    (isUnfinished && isPatchedSince(facts, now - STUCK_AFTER_MS))
  );
}
