import type { PodFacts } from '../../../shared/kube/pod-facts.ts';
import { grantRemedy } from '../../../shared/wire/problems/starting/grant-remedy.ts';
import type { KnownSetup } from '../../../shared/wire/setup-remedy.ts';

/**
 * Returns the message of the init container's last failure. A pod knows neither the access file nor the command that
 * applies it, so the Event's advice about a grant replaces the pod's.
 */
export function describeInitFailure(
  pod: PodFacts,
  setup: KnownSetup | undefined,
): string | undefined {
  const { failure } = pod;
  if (failure === undefined) return undefined;
  const remedy = grantRemedy(failure, { pod, setup });
  return remedy ? `${failure.text}; ${remedy.text}` : failure.text;
}
