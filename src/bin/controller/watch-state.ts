import { WatchProgress } from '../../controller/election/fitness/watch-progress.ts';
import { type ConfirmPods, podConfirmer } from '../../controller/workloads/act/known-pods.ts';
import type { Clock } from '../../shared/base/clock.ts';
import type { Logger } from '../../shared/base/logger.ts';
import type { ControllerSettings } from '../../shared/config/settings.ts';
import type { KubeClient } from '../../shared/kube/api/kube-client.ts';
import { podScope } from '../../shared/kube/follow-pods.ts';
import type { Metrics } from '../../shared/telemetry/metrics/metrics.ts';

interface WatchStateDeps {
  readonly settings: ControllerSettings;
  readonly clock: Clock;
  readonly metrics: Metrics;
  readonly logger: Logger;
  readonly kube: KubeClient;
}

/** Whether the watch of pods is up to date. */
export interface WatchState {
  readonly progress: WatchProgress;
  readonly confirmPods: ConfirmPods;
}

export function watchState(deps: WatchStateDeps): WatchState {
  const { settings, clock, metrics } = deps;
  const { watch, podSelector } = settings.kubernetes;
  const progress = new WatchProgress(clock, `${podScope(watch).path} ${podSelector ?? ''}`);
  metrics.onScrape(() => metrics.cluster.watchBehind.set(progress.unfitness() ? 1 : 0));
  return { progress, confirmPods: podConfirmer({ ...deps, progress, podSelector }) };
}
