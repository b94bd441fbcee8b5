/** What can happen to a workload with leases. Each trouble is done to two worlds, so it must not name a pod. */
import type { ModelWorkload } from '../../support/rollouts/model-workload.ts';
import { API, type RolloutWorld } from '../../support/rollouts/rollout-world.ts';
import { ON_DELETE, PAUSED } from './leased-workload.ts';

/** @param id differs for each trouble of a history, and is the same in both worlds */
type Trouble = (web: ModelWorkload, world: RolloutWorld, id: number) => unknown;

export const EVERYDAY_TROUBLES: Record<string, Trouble> = {
  'a broken release': (web, _, id) => web.deploy(`broken-${id}`),
  'a good release': (web, _, id) => web.deploy(`good-${id}`),
  'a wrong value': (_, { kv }) => kv.put(API, 'bad'),
  'a good value': (_, { kv }, id) => kv.put(API, `good-${id}`),
  'an undo': undo,
  'a pause begins or ends': ({ spec }) => {
    const pause = (spec.kind === 'Deployment' ? PAUSED : ON_DELETE).spec;
    Object.assign(spec, { spec: spec.spec ? undefined : pause });
  },
  'the nodes fill up': (web) => Object.assign(web, { room: web.spec.replicas }),
  'the nodes have room': (web) => Object.assign(web, { room: Infinity }),
  'one revocation': (web, { kv }, id) => {
    const working = web.pods.filter(({ name, state }) => state === 'ready' && kv.hasLease(name));
    kv.leases.delete(working[id % working.length]?.name ?? '');
  },
  'a revocation by prefix': (_, { kv }) => kv.leases.clear(),
  'Vault is down': (_, { kv }) => Object.assign(kv, { isDown: true }),
  'the database refuses new users': (_, { kv }) => Object.assign(kv, { isDatabaseDown: true }),
  'a new leader': (_, world) => world.newLeader(),
};

/** In most of these, the running pods work, and a new one would not. */
export const TREACHEROUS_TROUBLES: Record<string, Trouble> = {
  'a restore': restore,
  'a restore, after which Vault cannot create users': (web, world) => {
    restore(web, world);
    world.kv.isDatabaseDown = true;
  },
  'an engine is disabled': (_, { kv }) => Object.assign(kv, { spareLeases: undefined }),
  'a standby stalls': (_, { kv }) => Object.assign(kv, { isStalled: true }),
  'new pods are refused': (web) => Object.assign(web, { isRefused: true }),
  'the quota is exceeded': (web) => Object.assign(web, { isOverQuota: true }),
  'the ConfigMap is changed': (web) => Object.assign(web, { hasBrokenConfig: true }),
  'a broken release changes the ConfigMap': (web, _, id) => {
    web.deploy(`broken-${id}`);
    web.hasBrokenConfig = true;
  },
  'the budget changes': (web, _, id) => Object.assign(web, { budget: [0, 1, undefined][id % 3] }),
  'the term lapses': (_, world) => world.newTerm(),
};

/** Ends the troubles that keep new pods from starting, or the leader from seeing. */
export function repair(web: ModelWorkload, { kv }: RolloutWorld): void {
  Object.assign(kv, { isDown: false, isDatabaseDown: false, isStalled: false });
  Object.assign(web, { isRefused: false, isOverQuota: false, hasBrokenConfig: false });
  kv.spareLeases ??= new Set();
}

function undo(web: ModelWorkload): void {
  if (web.history.length > 0) web.undo();
}

function restore(web: ModelWorkload, world: RolloutWorld): void {
  world.kv.restore();
  for (const { name, init } of web.pods) if (init) world.lostTokens.add(`shop/${name}`);
}
