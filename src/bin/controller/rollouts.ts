import { registerRolloutMetrics } from '../../controller/rollouts/report/metrics.ts';
import { RolloutController } from '../../controller/rollouts/rollout-controller.ts';
import type { PodNotice } from '../../shared/kube/events/events-api.ts';
import type { ControllerContext } from './context.ts';
import type { ControllerVault } from './vault.ts';

/** Rolls out workloads whose secrets have changed, while this controller leads. Undefined without `rollouts.enabled`. */
export function startRollouts(
  context: ControllerContext,
  { client: vault }: ControllerVault,
  write: (notice: PodNotice) => void,
): RolloutController | undefined {
  const { settings, metrics } = context;
  const { enabled, intervalMs } = settings.rollouts;
  if (!enabled) return undefined;
  const { watch } = settings.kubernetes;
  const onStart = (cause: string) => metrics.rollouts.started.inc({ cause });
  const rollouts = new RolloutController({ ...context, vault, watch, intervalMs, write, onStart });
  registerRolloutMetrics(metrics, rollouts);
  return rollouts;
}
