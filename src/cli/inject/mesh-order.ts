import type { PodTemplate } from '../../shared/wire/kubernetes.ts';

/**
 * The init containers that show that a mesh has been added to a manifest, with the command that adds each. The proxy
 * does not show that, because an author can declare `istio-proxy` to give settings to Istio's webhook.
 */
const COMMAND_BY_CONTAINER = new Map([
  ['istio-init', 'istioctl kube-inject'],
  ['istio-validation', 'istioctl kube-inject'],
  ['linkerd-init', 'linkerd inject --manual'],
  ['linkerd-network-validator', 'linkerd inject --manual'],
]);

/**
 * Warns if a mesh's command has changed the pod before us. That command copies the excluded ports into the arguments
 * of its container, and puts a native proxy first, so it has to see our container and our annotations.
 */
export function meshOrderWarnings(pod: PodTemplate): string[] {
  return (pod.spec?.initContainers ?? []).flatMap(({ name }) => {
    const command = COMMAND_BY_CONTAINER.get(name);
    if (command === undefined) return [];
    const problem = `it already has the mesh's container ${name}, so our container starts before the proxy, and the mesh might not exclude its ports`;
    return [
      `${problem}: pass the original manifest through inject first, and then through ${command}`,
    ];
  });
}
