/** The problems and rotations of workloads that ask for rollouts, as the status shows them. */

import type { KnownSetup } from '../../../shared/wire/setup-remedy.ts';
import { lifeOf } from '../../pods/verdict.ts';
import type { KnownWorkload } from '../../workloads/known-workload.ts';
import { problemsOf, workloadNameOf } from '../../workloads/report/problems.ts';
import { type PodFilter, type RotationList, type Status, timeText } from '../status.ts';
import { groupPods } from './groups.ts';

const MAX_ROTATIONS = 10;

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

/**
 * Says when the workloads' leases and certificates are rotated next, and when they would end.
 * @param now milliseconds since the Unix epoch
 */
export function listRotations(
  all: readonly KnownWorkload[],
  filter: PodFilter,
  now: number,
): RotationList {
  const listed = all
    .flatMap((workload) => {
      const name = workloadNameOf(workload);
      const lives = workload.pods.flatMap((pod) => (!pod.isTerminating && lifeOf(pod)) || []);
      const [first] = lives.sort((a, b) => a.endsAt - b.endsAt);
      return first && matches(workload, filter)
        ? { name, ...first, isDue: first.rotateAt <= now }
        : [];
    })
    .sort((a, b) => Number(b.isDue) - Number(a.isDue) || a.endsAt - b.endsAt);
  const workloads = listed.slice(0, MAX_ROTATIONS).map(({ name, rotateAt, endsAt }) => ({
    ...name,
    due: timeText(rotateAt),
    ends: timeText(endsAt),
  }));
  return { count: listed.length, healthy: listed.filter(({ isDue }) => !isDue).length, workloads };
}

/** A filter that names a pod also selects its workload, because an outdated secret shows only there. */
export function matches(workload: KnownWorkload, filter: PodFilter): boolean {
  const subject = workloadNameOf(workload);
  return filter(subject) || workload.pods.some(({ name }) => filter({ ...subject, name }));
}
