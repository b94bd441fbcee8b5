import { registerRolloutMetrics } from '../../controller/rollouts/report/metrics.ts';
import { RolloutController } from '../../controller/rollouts/rollout-controller.ts';
import type { KeepAlive } from '../../controller/tokens/keep-alive.ts';
import type { PodNotice } from '../../shared/kube/events/events-api.ts';
import type { ControllerContext } from './context.ts';
import type { InjectionWatch } from './injection.ts';
import type { ControllerVault } from './vault.ts';

/** Rolls out workloads whose secrets have changed, while this controller leads. Undefined without `rollouts.enabled`. */
export function startRollouts(
  context: ControllerContext,
  { client: vault, throttle }: ControllerVault,
  tokens: KeepAlive | undefined,
  { policy, initImages }: InjectionWatch,
  write: (notice: PodNotice) => void,
): RolloutController | undefined {
  const { settings, metrics } = context;
  const { enabled, intervalMs } = settings.rollouts;
  if (!enabled) return undefined;
  const { watch } = settings.kubernetes;
  const onStart = (cause: string) => metrics.rollouts.started.inc({ cause });
  const isTokenGone = (uid: string) => tokens?.isGone(uid) ?? false;
  const mayCheck = (path: string) => throttle.takePermit('secrets', path);
  const deps = { vault, policy, watch, intervalMs, write, onStart, isTokenGone, mayCheck };
  const rollouts = new RolloutController({
    ...context,
    ...deps,
    initImages,
    hasHealing: settings.healing.enabled,
  });
  registerRolloutMetrics(metrics, rollouts);
  return rollouts;
}
