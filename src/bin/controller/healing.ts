import { Healer } from '../../controller/healing/healer.ts';
import type { RolloutController } from '../../controller/rollouts/rollout-controller.ts';
import type { PodNotice } from '../../shared/kube/events/events-api.ts';
import type { ControllerContext } from './context.ts';
import type { InjectionWatch } from './injection.ts';
import type { ControllerVault } from './vault.ts';

/** Replaces missed, obsolete, expiring and failed pods while this controller leads. Undefined without `healing.enabled`. */
export function startHealing(
  context: ControllerContext,
  { contact }: ControllerVault,
  { policy, obsoletePods, initImages }: InjectionWatch,
  write: (notice: PodNotice) => void,
  rollouts: RolloutController | undefined,
): Healer | undefined {
  if (!context.settings.healing.enabled) return undefined;
  const { replacedPods, replacedObsoletePods, replacedExpiringPods, replacedFailedPods } =
    context.metrics.delivery;
  return new Healer({
    ...context,
    policy,
    initImages,
    obsoletePods: () => obsoletePods.found(),
    write,
    hasVault: () => contact.confirmUsable(),
    deadlines: () => rollouts?.deadlines() ?? new Map(),
    corrections: () => rollouts?.corrections() ?? new Map(),
    checkNamedVersions: async (uid, signal) =>
      (await rollouts?.checkNamedVersions(uid, signal)) ?? 'readable',
    onOutdated: (workload) => rollouts?.refetch(workload),
    onReplace(cause) {
      if (cause === 'missed') replacedPods.inc();
      else if (cause === 'obsolete') replacedObsoletePods.inc();
      else if (cause === 'correction') replacedFailedPods.inc();
      else replacedExpiringPods.inc();
    },
  });
}
