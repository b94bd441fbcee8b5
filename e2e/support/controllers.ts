import { eventually } from './eventually.ts';
import { kubectlJson } from './kubectl.ts';
import { type PodSeen, podsOf, readyPods } from './pods.ts';

/** The controllers' namespace, and the names of their Service, Lease and Deployment. */
export const CONTROLLERS = 'kubernetes-vault';

interface KubeLease {
  readonly spec: { readonly holderIdentity?: string | null };
}

/** The leader's pod. */
export function leader(selector = `app=${CONTROLLERS}`): Promise<PodSeen> {
  return eventually('a controller leads', async () => {
    const where = `--namespace=${CONTROLLERS}`;
    const { spec } = await kubectlJson<KubeLease>('get', 'lease', where, CONTROLLERS);
    const pods = await podsOf(CONTROLLERS, selector);
    return pods.find(({ metadata }) => spec.holderIdentity?.startsWith(`${metadata.name}_`));
  });
}

/** Waits until this many controllers are ready, and there are no others. */
export function readyControllers(
  count: number,
  selector = `app=${CONTROLLERS}`,
): Promise<readonly PodSeen[]> {
  return readyPods(CONTROLLERS, selector, count);
}
