/** `kubectl rollout status` only says that it has timed out, so this asks the pods why. */
import { list, NAMESPACES } from './cluster.ts';

export const LOAD_IMAGES =
  'build and load the images as in docs/start/quick-start.md, or push them, and add --image-prefix REGISTRY/PATH';
const GET_VAULT = 'let them reach its registry, or choose another image: --vault-image IMAGE';

interface Container {
  readonly image: string;
  readonly state?: { readonly waiting?: { readonly reason?: string } };
}

interface Pod {
  readonly metadata: { readonly name: string; readonly namespace: string };
  readonly status: {
    readonly initContainerStatuses?: readonly Container[];
    readonly containerStatuses?: readonly Container[];
  };
}

/** One line for each image that can't be pulled. Otherwise, a command for the first pod that waits. */
export function adviceFromPods(kubectl: string): string[] {
  const waiting = NAMESPACES.flatMap((name) => list<Pod>(kubectl, `pods -n ${name}`)).flatMap(
    ({ metadata, status }) =>
      [...(status.initContainerStatuses ?? []), ...(status.containerStatuses ?? [])].flatMap(
        ({ image, state }) => (state?.waiting ? [{ ...metadata, ...state.waiting, image }] : []),
      ),
  );
  const pulls = waiting
    .filter(({ reason = '' }) => reason.includes('Image'))
    .map(
      ({ image, namespace }) =>
        `the nodes can't pull ${image}: ${namespace === 'vault' ? GET_VAULT : LOAD_IMAGES}`,
    );
  if (pulls.length > 0) return [...new Set(pulls)];
  return waiting
    .slice(0, 1)
    .map(({ name, namespace }) => `a pod waits: ${kubectl} describe pod -n ${namespace} ${name}`);
}
