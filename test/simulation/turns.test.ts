/** Each workload has its own turn, so trouble with the API server reaches only the workloads that it concerns. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { Starter } from '../../src/controller/workloads/act/roll-out.ts';
import { TrackedWorkload } from '../../src/controller/workloads/tracked-workload.ts';
import type { KubeRequest } from '../../src/shared/kube/api/kube-client.ts';
import { RetryableKubeError } from '../../src/shared/kube/api/kube-error.ts';
import { messageFor } from '../support/messages.ts';
import { API, RolloutWorld } from '../support/rollouts/rollout-world.ts';
import { aLeasedWorkload, LIFE, ON_DELETE, PAUSED } from './expiry/leased-workload.ts';

const HOUR_MS = 3_600_000;
const BANK = 'apps/bank/api';

/** By the name that the leader gives a request. */
for (const slow of ['get a', 'patch a', 'ConfigMap']) {
  test(`while "${slow}" hangs in one namespace, another's secret rolls out`, async () => {
    const world = new RolloutWorld();
    world.add();
    const other = world.add({ namespace: 'bank', secrets: [BANK] });
    await world.advanceSeconds(100);
    let hanging = 0;
    world.latencyMs = ({ name, path }) =>
      name.includes(slow) && path.includes('/shop/') && ++hanging ? HOUR_MS : 0;
    world.kv.put(API, 'second');
    await world.advanceSeconds(100);
    world.kv.put(BANK, 'second');
    await world.advanceSeconds(200);
    assert.deepEqual([hanging, other.serving()], [1, ['second', 'second', 'second']]);
  });
}

test("while the first fetch of a workload hangs, another's secret rolls out", async () => {
  const world = new RolloutWorld();
  const other = world.add({ namespace: 'bank', secrets: [BANK] });
  await world.advanceSeconds(100);
  let hanging = 0;
  world.latencyMs = ({ name, path }) =>
    name.startsWith('get a') && path.includes('/shop/') && ++hanging ? HOUR_MS : 0;
  world.add();
  await world.advanceSeconds(100);
  world.kv.put(BANK, 'second');
  await world.advanceSeconds(200);
  assert.deepEqual([hanging, other.serving()], [1, ['second', 'second', 'second']]);
});

test("while a deletion hangs, another workload's pods are replaced", async () => {
  const world = new RolloutWorld(60, { heals: true });
  const spec = { kind: 'StatefulSet', leaseSeconds: LIFE, ...ON_DELETE };
  world.add(spec);
  const other = world.add({ ...spec, namespace: 'bank', secrets: [BANK] });
  await world.advanceSeconds(100);
  world.latencyMs = ({ method, path }) =>
    method === 'DELETE' && path.includes('/shop/') ? HOUR_MS : 0;
  world.kv.leases.clear();
  await world.advanceSeconds(400);
  assert.deepEqual(
    other.pods.map(({ name }) => world.kv.hasLease(name)),
    [true, true, true],
  );
  assert.equal(world.deleted.length, 3);
});

/** From now on, each call of the method takes a whole slice of work, and so does each pause between two slices. */
function takesASlice(
  t: TestContext,
  { clock }: RolloutWorld,
  type: object,
  name: string,
  onCall = () => {},
) {
  const { now, callAt } = clock;
  const method = Reflect.get(type, name);
  let workedMs = 0;
  clock.now = () => now() + workedMs;
  clock.callAt = (at, wake) => callAt(at - workedMs > now() ? at - workedMs : now() + 21, wake);
  Reflect.set(type, name, function (this: object, ...args: unknown[]) {
    workedMs += 21;
    onCall();
    return method.apply(this, args);
  });
  t.after(() => Reflect.set(type, name, method));
}

for (const latencyMs of [1_000, 1_010, 4_000]) {
  test(`rollouts that take ${latencyMs} ms to patch keep their places, so a wrong value reaches no more workloads`, async (t) => {
    const world = new RolloutWorld();
    for (let team = 0; team < 30; team += 1)
      world.add({ namespace: `team-${team}`, secrets: ['shared/key'] });
    await world.advanceSeconds(100);
    takesASlice(t, world, TrackedWorkload.prototype, 'evaluate');
    world.latencyMs = ({ name }) => (name.startsWith('patch a') ? latencyMs : 0);
    world.kv.put('shared/key', 'bad');
    await world.advanceSeconds(200);
    assert.equal(world.patches.length, 5);
  });
}

test('a term can end between two slices of work while a rollout starts', async (t) => {
  const world = new RolloutWorld();
  world.add();
  await world.advanceSeconds(100);
  takesASlice(t, world, Starter.prototype, 'start', () => {
    world.latencyMs = () => 200;
    world.clock.callAt(world.clock.now(), world.killLeader);
  });
  world.kv.put(API, 'second');
  await world.advanceSeconds(100);
  assert.deepEqual([world.followed(), world.patches], [[], []]);
});

function failing(isAffected: (request: KubeRequest) => boolean) {
  return (request: KubeRequest) => {
    if (isAffected(request)) throw new RetryableKubeError('unreachable', request.name, 'timed out');
  };
}

test("rollouts whose patches keep timing out say so, and leave their namespace's turns to the others", async () => {
  const world = new RolloutWorld();
  const apps = ['a', 'b', 'c', 'z'].map((name) => world.add({ name }));
  await world.advanceSeconds(100);
  world.intercept = failing(({ name, path }) => name.startsWith('patch a') && !path.endsWith('/z'));
  world.kv.put(API, 'second');
  await world.advanceSeconds(150);
  assert.deepEqual(world.patches, ['shop/z']);
  const warnings = world.events().filter((one) => /timed out.*admission webhook/.test(one));
  assert.equal(new Set(warnings).size, 3);
  world.intercept = () => {};
  await world.advanceSeconds(150);
  assert.deepEqual(new Set(apps.flatMap((one) => one.serving())), new Set(['second']));
});

for (const [what, isAffected] of [
  ['fetch its workload', ({ name }: KubeRequest) => name.startsWith('get a')],
  ['list the records', ({ path }: KubeRequest) => path === '/api/v1/configmaps'],
] as const) {
  test(`a new leader that can't ${what} doesn't guess, and then says that an expiring pod is not checked`, async () => {
    const { world, web } = await aLeasedWorkload(PAUSED);
    web.budget = 0;
    await world.advanceSeconds(LIFE - 100 - 400);
    world.podNotices.length = 0;
    world.intercept = failing(isAffected);
    world.newLeader();
    await world.advanceSeconds(25);
    assert.deepEqual(world.podNotices, []);
    await world.advanceSeconds(25);
    const messages = world.podNotices.map(({ message }) => message);
    assert.equal(messages.length, 2);
    for (const one of messages) assert.match(one, messageFor('VaultSecretStale', 'not checked'));
  });
}

test('a revoked lease does not count as current while the leader cannot check its workload', async () => {
  const { world, web } = await aLeasedWorkload(PAUSED);
  web.budget = 0;
  world.kv.leases.clear();
  await world.advanceSeconds(200);
  assert.equal(world.problemOf(web)?.obstacle?.reason, 'budget');
  world.intercept = failing(({ name }) => name.startsWith('get a'));
  await world.advanceSeconds(120);
  const { isRevoked, obstacle } = world.problemOf(web) ?? {};
  assert.deepEqual([isRevoked, obstacle?.reason], [true, 'not-checked']);
  assert.ok(world.podNotices.every(({ reason }) => reason === 'VaultSecretStale'));
});

test('records that are slow to write and keep changing leave time for rollouts and deletions', async () => {
  const world = new RolloutWorld(60, { heals: true });
  world.add({ kind: 'StatefulSet', name: 'db', leaseSeconds: LIFE, secrets: [], ...ON_DELETE });
  const web = world.add();
  const others = Array.from({ length: 100 }, (_, at) =>
    world.add({ name: `app${at}`, replicas: 1, secrets: ['apps/shop/other'] }),
  );
  await world.advanceSeconds(100);
  world.latencyMs = ({ name }) => (name.includes('ConfigMap') ? 1_500 : 0);
  world.kv.put(API, 'second');
  world.kv.leases.clear();
  for (let second = 0; second < 200; second += 1) {
    others[second % others.length]?.deploy(`release ${second}`);
    await world.advanceSeconds(1);
  }
  assert.deepEqual([world.deleted.length, web.serving()], [3, ['second', 'second', 'second']]);
});
