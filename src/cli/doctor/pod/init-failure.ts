import { grantRemedy } from '../../../controller/delivery/explain/pod-failures.ts';
import type { PodFacts } from '../../../shared/kube/pod-facts.ts';
import type { KnownSetup } from '../../../shared/wire/setup-remedy.ts';

/**
 * Returns the message of the init container's last failure. A pod knows neither the access file nor the command that
 * applies it, so the Event's advice about a grant replaces the pod's.
 */
export function describeInitFailure(
  pod: PodFacts,
  setup: KnownSetup | undefined,
): string | undefined {
  const { message, diagnosis } = pod.failure ?? {};
  if (diagnosis === undefined) return message;
  const remedy = grantRemedy(diagnosis, pod, setup);
  return remedy === undefined ? message : `${diagnosis.text}; ${remedy.text}`;
}
