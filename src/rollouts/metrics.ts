import type { Metrics } from '../telemetry/metrics/metrics.ts';
import { conditionsOf } from './conditions.ts';
import type { RolloutController } from './rollout-controller.ts';

const STATES = ['current', 'waiting', 'rolling', 'stuck', 'outdated', 'unfollowed'] as const;

/** Counts the workloads at each scrape, each in one state. Only the leader has samples. */
export function registerRolloutMetrics(
  metrics: Pick<Metrics, 'rollouts' | 'onScrape'>,
  rollouts: Pick<RolloutController, 'workloads'>,
): void {
  const { workloads } = metrics.rollouts;
  metrics.onScrape(() => {
    const all = rollouts.workloads();
    workloads.reset();
    if (all === undefined) return;
    const byState = Map.groupBy(all, (one) => conditionsOf(one)[0]?.state ?? 'current');
    for (const state of STATES) workloads.set({ state }, byState.get(state)?.length ?? 0);
  });
}
