/** When the leases and certificates of workloads that ask for rollouts are rotated next, and when they would end. */
import { lifeOf } from '../../pods/verdict.ts';
import type { KnownWorkload } from '../../workloads/known-workload.ts';
import { workloadNameOf } from '../../workloads/report/problems.ts';
import { type PodFilter, type RotationList, timeText } from '../status.ts';
import { matches } from './workloads.ts';

const MAX_WORKLOADS = 10;

/** @param now milliseconds since the Unix epoch */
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
  const workloads = listed.slice(0, MAX_WORKLOADS).map(({ name, rotateAt, endsAt }) => ({
    ...name,
    due: timeText(rotateAt),
    ends: timeText(endsAt),
  }));
  return { count: listed.length, healthy: listed.filter(({ isDue }) => !isDue).length, workloads };
}
