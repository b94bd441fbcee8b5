/** One of a storm's two worlds, and what is true of its pods, whatever the controllers believe. */
import { areWorking, type ModelWorkload } from '../../support/rollouts/model-workload.ts';
import type { RolloutWorld } from '../../support/rollouts/rollout-world.ts';

/** The workload's second secret. */
export const USER = 'apps/shop/user';
/** A lone pod may be stopped this long before the end of its secret. */
export const LAST_CALL_MS = 300_000;
export const HOUR_MS = 3_600_000;

export interface Side {
  readonly world: RolloutWorld;
  readonly web: ModelWorkload;
  readonly heals: boolean;
}

export type Pod = ModelWorkload['pods'][number];

export function readyPods({ web }: Side): Pod[] {
  return web.pods.filter(({ state }) => state === 'ready');
}

/** A pod works if it is ready, or will be after a brief failure of its probe, and the database accepts its login. */
export function works(side: Side, pod: Pod): boolean {
  const isUp = pod.state === 'ready' || side.world.clock.wallClock() <= (pod.probeFailsUntil ?? 0);
  return isUp && (!isLeased(side, pod) || side.world.kv.hasLease(pod.name));
}

export function workingPods(side: Side): Pod[] {
  return side.web.pods.filter((pod) => works(side, pod));
}

export function isLeased({ web }: Side, { init }: Pod): boolean {
  return web.spec.leaseSeconds !== undefined && init !== undefined;
}

export function endOf({ web }: Side, { init }: Pod): number {
  return (init?.at ?? Infinity) + (web.spec.leaseSeconds ?? Infinity) * 1_000;
}

/** Vault doesn't list one of the pod's leases. The pod may still work. */
export function looksRevoked(side: Side, pod: Pod): boolean {
  const { kv } = side.world;
  const isListed = kv.hasLease(pod.name) && kv.spareLeases?.has(`spare-${pod.name}`);
  return isLeased(side, pod) && (!isListed || kv.forgotten.has(pod.name));
}

/** Its app, or else its init container, fails with what it has read. */
export function hasWrongValue({ init, state }: Pod): boolean {
  return init ? !areWorking(init.values.split(',')) : state === 'crashing';
}

export function latestValues({ world, web }: Side): string[] {
  return web.spec.secrets.map((name) => world.kv.read(name).value);
}

export function isEstablished({ world }: Side, pods: readonly Pod[]): boolean {
  return pods.some(({ createdAt }) => createdAt + HOUR_MS < world.clock.wallClock());
}
