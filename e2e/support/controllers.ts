import { kill } from '../cluster/harm.ts';
import { eventually } from './eventually.ts';
import { kubectlJson } from './kubectl.ts';
import { type PodSeen, podsOf, readyPods } from './pods.ts';

/** The controllers' namespace, and the names of their Service, Lease and Deployment. */
export const CONTROLLERS = 'kubernetes-vault';
export const DOCTOR = `kubectl -n ${CONTROLLERS} exec deploy/kubernetes-vault -- kubernetes-vault doctor`;

interface KubeLease {
  readonly spec: {
    readonly holderIdentity?: string | null;
    readonly leaseTransitions: number;
    readonly renewTime: string;
  };
}

export function leaderLease(): Promise<KubeLease> {
  return kubectlJson('get', 'lease', `--namespace=${CONTROLLERS}`, CONTROLLERS);
}

/** The leader's pod. */
export function leader(selector = `app=${CONTROLLERS}`): Promise<PodSeen> {
  return eventually('a controller leads', async () => {
    const { spec } = await leaderLease();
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

/** The leader is stopped first, so that it cannot react to what happens `meanwhile`. */
export async function killLeader(meanwhile?: () => Promise<void>): Promise<void> {
  const { metadata, spec } = await leader();
  const container = [CONTROLLERS, metadata.name, spec.containers[0]?.name ?? ''] as const;
  if (meanwhile) await kill(...container, 'SIGSTOP').then(meanwhile);
  await kill(...container, 'SIGKILL');
}

/** The metrics of each of the three controllers. */
export async function scrapeControllers(): Promise<string[]> {
  const scrape = async ({ status }: PodSeen) =>
    (await fetch(`http://${status.podIP}:9102/metrics`)).text();
  return await Promise.all((await readyControllers(3)).map(scrape));
}
