import { grantRemedy } from '../../../controller/delivery/explain/pod-failures.ts';
import type { PodFacts } from '../../../shared/kube/pod-facts.ts';
import { isConfigured } from '../../../shared/wire/grant.ts';
import type { KnownSetup } from '../../../shared/wire/setup-remedy.ts';

/**
 * Returns the message of the init container's last failure. A pod doesn't know the access file, so it also asks for a grant
 * that is already there. In that case, the Event's advice replaces the pod's.
 */
export function describeInitFailure(
  pod: PodFacts,
  setup: KnownSetup | undefined,
): string | undefined {
  const { message, diagnosis } = pod.failure ?? {};
  if (!diagnosis?.grant || !isConfigured(diagnosis.grant, setup?.grants ?? [])) return message;
  const remedy = grantRemedy(diagnosis, pod, setup);
  return remedy === undefined ? message : `${diagnosis.text}; ${remedy.text}`;
}
