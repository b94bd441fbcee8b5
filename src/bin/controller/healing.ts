import type { PolicyStates } from '../../controller/delivery/missing-container.ts';
import { Healer } from '../../controller/healing/healer.ts';
import type { PodNotice } from '../../shared/kube/events/events-api.ts';
import type { ControllerContext } from './context.ts';
import type { ControllerVault } from './vault.ts';

/** Replaces pods that the admission policy has missed, while this controller leads. Undefined without `healing.enabled`. */
export function startHealing(
  context: ControllerContext,
  { contact }: ControllerVault,
  policy: PolicyStates,
  write: (notice: PodNotice) => void,
): Healer | undefined {
  if (!context.settings.healing.enabled) return undefined;
  return new Healer({
    ...context,
    policy,
    write,
    hasVault: () => contact.unfitness() === undefined,
    onReplace: () => context.metrics.delivery.replacedPods.inc(),
  });
}
