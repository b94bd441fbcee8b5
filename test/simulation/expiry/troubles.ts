/** What can happen to a workload. Each trouble is done to two worlds, so it must not name a pod. */
import type { ModelWorkload } from '../../support/rollouts/model-workload.ts';
import { API, type RolloutWorld } from '../../support/rollouts/rollout-world.ts';
import { ON_DELETE, PAUSED, RECREATE } from './leased-workload.ts';
import { USER } from './side.ts';

/** @param id differs for each trouble of a history, and is the same in both worlds */
type Trouble = (web: ModelWorkload, world: RolloutWorld, id: number) => unknown;

export const NEW_VALUES = {
  'a wrong value': (_, { kv }, id) => kv.put(API, ['bad', 'silent', 'unusable'][id % 3]),
  'a good value': (_, { kv }, id) => kv.put(API, `good-${id}`),
  'a password, and minutes later its user': (_, { kv, clock }, id) => {
    kv.put(API, `password-of-user-${id}`);
    clock.callAt(clock.now() + (2 + (id % 3)) * 60_000, () => kv.put(USER, `user-${id}`));
  },
} satisfies Record<string, Trouble>;

export const EVERYDAY_TROUBLES = {
  'a broken release': (web, _, id) => web.deploy(`broken-${id}`),
  'a good release': (web, _, id) => web.deploy(`good-${id}`),
  ...NEW_VALUES,
  'an undo': undo,
  'a pause begins or ends': ({ spec }) => {
    const pause = (spec.kind === 'Deployment' ? PAUSED : ON_DELETE).spec;
    if (spec.spec !== RECREATE.spec) Object.assign(spec, { spec: spec.spec ? undefined : pause });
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
  'all probes fail briefly': (web, _, id) => web.failProbes(20 + (id % 3) * 40),
  'one probe fails briefly': (web) => web.failProbes(20, web.pods.slice(-1)),
  'all pods were missed': (web, world) => miss(web, world, 'running'),
  'all pods were missed, and are stuck': (web, world) => miss(web, world, 'stuck'),
  'one pod was missed': (web, world) => miss(web, world, 'running', 1),
} satisfies Record<string, Trouble>;

/** In most of these, the running pods work, and a new one would not. */
export const TREACHEROUS_TROUBLES = {
  'a restore': restore,
  'a restore, after which Vault cannot create users': (web, world) => {
    restore(web, world);
    world.kv.isDatabaseDown = true;
  },
  'a restore that takes a version back': restoreOlder,
  'a restore that takes a version back, after which Vault cannot create users': (web, world) => {
    restoreOlder(web, world);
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
  'an upgrade to a missing init image': (_, world, id) => {
    world.installation.upgrade({ image: `registry.test/init:missing-${id}` });
    // Nothing replaces this pod, so it is still stuck after the rollback.
    if (id % 4 < 3) world.add({ kind: 'Pod', name: `report-${id}`, replicas: 1 });
  },
  'an upgrade to a wrong address': (_, { installation }) =>
    installation.upgrade({ address: 'https://valut.test' }),
  'the budget changes': (web, _, id) => Object.assign(web, { budget: [0, 1, undefined][id % 3] }),
  'the term lapses': (_, world) => world.newTerm(),
} satisfies Record<string, Trouble>;

export type TroubleName = keyof typeof EVERYDAY_TROUBLES | keyof typeof TREACHEROUS_TROUBLES;
export const TROUBLES: Record<TroubleName, Trouble> = {
  ...EVERYDAY_TROUBLES,
  ...TREACHEROUS_TROUBLES,
};

/** Ends the troubles that keep new pods from starting, or the leader from seeing. */
export function repair(web: ModelWorkload, { kv, installation, heals }: RolloutWorld): void {
  Object.assign(kv, { isDown: false, isDatabaseDown: false, isStalled: false });
  Object.assign(web, { isRefused: false, isOverQuota: false, hasBrokenConfig: false });
  kv.spareLeases ??= new Set();
  installation.rollBack();
  // Without healing, the pods' Events tell their owner to do this.
  for (const pod of web.pods) if (!heals && web.hasBrokenInit(pod)) web.delete(pod);
}

function undo(web: ModelWorkload): void {
  if (web.history.length > 0) web.undo();
}

/** Pods are missed while the chart is being installed, so the leader is new too. */
function miss(
  web: ModelWorkload,
  world: RolloutWorld,
  how: 'running' | 'stuck',
  count = Infinity,
): void {
  const pods = web.pods.filter(({ state }) =>
    how === 'stuck' ? state !== 'pending' : state === 'ready',
  );
  for (const pod of pods.slice(0, count)) web.miss(pod, how);
  world.newLeader();
}

/** A standby can't show the snapshot's versions together with the leases from before the restore. */
function restoreOlder(web: ModelWorkload, world: RolloutWorld): void {
  restore(web, world);
  world.kv.takeBack(API);
  world.kv.isStalled = false;
}

function restore(web: ModelWorkload, world: RolloutWorld): void {
  world.kv.restore();
  for (const { name, init } of web.pods)
    if (init && web.spec.leaseSeconds) world.lostTokens.add(`shop/${name}`);
}
