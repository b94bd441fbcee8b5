/** Describes a pod as a NetworkPolicy sees it. */
import { text } from '../../../shared/base/json.ts';
import type { Namespace, Pod, StringMap } from '../../../shared/wire/kubernetes.ts';
import type { Endpoint } from './policy-rules.ts';

export const NAMESPACE_LABEL = 'kubernetes.io/metadata.name';

/** The chart and the manifests give this label to the controllers. */
export const CONTROLLER_LABELS = { app: 'kubernetes-vault' };

export function endpointOf(
  pod: Pod | undefined,
  namespace: string,
  home: Namespace | undefined,
  knownLabels: StringMap = {},
): Endpoint {
  const labelsOf = (object: Pod | Namespace | undefined, known: StringMap) => ({
    known: { ...known, ...object?.metadata?.labels },
    isComplete: object !== undefined,
  });
  return {
    ip: text(pod?.status?.podIP),
    pod: {
      namespace,
      namespaceLabels: labelsOf(home, { [NAMESPACE_LABEL]: namespace }),
      labels: labelsOf(pod, knownLabels),
      hostNetwork: pod?.spec?.hostNetwork === true,
      // Not all plugins resolve the names of an init container's ports, so those don't count.
      ports: pod && (pod.spec?.containers ?? []).flatMap(({ ports }) => ports ?? []),
    },
  };
}
