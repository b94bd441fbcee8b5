/** The conditions of workloads that ask for rollouts, as the status shows them. */

import { sanitize } from '../../../shared/base/sanitize.ts';
import type { Problem, Severity, Subject } from '../../../shared/wire/problems/problem.ts';
import type { KnownSetup } from '../../../shared/wire/setup-remedy.ts';
import { type Condition, conditionsOf } from '../../rollouts/report/conditions.ts';
import type { TrackedWorkload } from '../../rollouts/tracked-workload.ts';
import type { PodFilter, Status } from '../status.ts';
import { groupPods } from './groups.ts';

const SEVERITY: Readonly<Record<Condition['state'], Severity>> = {
  stuck: 'problem',
  outdated: 'problem',
  unfollowed: 'warning',
  unchecked: 'warning',
  rolling: 'notice',
  waiting: 'notice',
};

export function listWorkloads(all: readonly TrackedWorkload[], setup?: KnownSetup): Problem[] {
  return all.flatMap((workload) => {
    const pod = workloadNameOf(workload);
    return conditionsOf(workload, setup).map(({ state, reason, message, remedy }) => {
      // A group shows one remedy, and a remedy may have commands that name its workload.
      const topic = `${message} ${String(remedy)}`;
      const severity = reason === 'not-checked-yet' ? 'notice' : SEVERITY[state];
      const since = workload.lastTransitionAt;
      return { reason, subject: pod, since, severity, owner: 'app', topic, message, remedy };
    });
  });
}

/** Each change has a group of its own, and only some groups are shown, so the queue is counted separately. */
export function groupWorkloads(
  all: readonly TrackedWorkload[],
  filter: PodFilter,
  setup?: KnownSetup,
): NonNullable<Status['rollouts']> {
  const listed = listWorkloads(all, setup).filter(({ subject }) => filter(subject));
  const waitingForTurn = listed.filter(({ reason }) => reason === 'turn').length;
  return { ...groupPods(listed), waitingForTurn };
}

export function workloadNameOf({ owner, pods }: TrackedWorkload): Subject {
  // An unknown kind keeps its API group, which tells it from a built-in namesake.
  const name = sanitize(`${owner.kind.toLowerCase()}/${owner.name}`);
  return { namespace: owner.namespace, name, role: pods[0]?.role ?? '' };
}
