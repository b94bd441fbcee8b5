import type { Metrics } from '../../../shared/telemetry/metrics/metrics.ts';
import type { RolloutController } from '../rollout-controller.ts';
import { conditionsOf } from './conditions.ts';

/**
 * `unfollowed` means that a change to one of the workload's secrets would start no rollout, or that a secret is
 * deleted.
 */
const STATES = ['current', 'waiting', 'rolling', 'stuck', 'outdated', 'unfollowed'] as const;

/**
 * Counts the workloads by rollout state at each scrape. A workload with several conditions counts only under the first.
 * Only the leading controller exports samples.
 */
export function registerRolloutMetrics(
  metrics: Pick<Metrics, 'rollouts' | 'onScrape'>,
  rollouts: Pick<RolloutController, 'workloads'>,
): void {
  const gauge = metrics.rollouts.workloads;
  metrics.onScrape(() => {
    const workloads = rollouts.workloads();
    gauge.reset();
    if (workloads === undefined) return;
    const byState = Map.groupBy(
      workloads,
      (workload) => conditionsOf(workload)[0]?.state ?? 'current',
    );
    for (const state of STATES) gauge.set({ state }, byState.get(state)?.length ?? 0);
  });
}
