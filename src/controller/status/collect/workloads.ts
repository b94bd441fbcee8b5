/** The problems of workloads that ask for rollouts, as the status shows them. */

import type { KnownSetup } from '../../../shared/wire/setup-remedy.ts';
import type { KnownWorkload } from '../../workloads/known-workload.ts';
import { problemsOf, workloadNameOf } from '../../workloads/report/problems.ts';
import type { PodFilter, Status } from '../status.ts';
import { groupPods } from './groups.ts';

/** Each change has a group of its own, and only some groups are shown, so the queue is counted separately. */
export function groupWorkloads(
  all: readonly KnownWorkload[],
  filter: PodFilter,
  setup?: KnownSetup,
): NonNullable<Status['rollouts']> {
  const listed = all
    .filter((workload) => matches(workload, filter))
    .flatMap((workload) => problemsOf(workload, setup));
  const waitingForTurn = listed.filter(({ reason }) => reason === 'turn').length;
  return { ...groupPods(listed), waitingForTurn };
}

/** A filter that names a pod also selects its workload, because an outdated secret shows only there. */
export function matches(workload: KnownWorkload, filter: PodFilter): boolean {
  const subject = workloadNameOf(workload);
  return filter(subject) || workload.pods.some(({ name }) => filter({ ...subject, name }));
}
