/** What must hold while an app's login is rotated under load. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import type { KubeObject } from '../../../test/support/chart/rendered-chart.ts';
import { killLeader } from '../controllers.ts';
import { eventually } from '../eventually.ts';
import { kubectl, kubectlJson } from '../kubectl.ts';
import { SHOP } from '../shop.ts';
import type { Load } from './load.ts';
import { type App, appWithLease, appWithRealSecret, type RotationRig } from './rig.ts';
import { LEASE_SECONDS, REPLICAS } from './settings.ts';

export const LEASED = appWithLease('leased');
const COPIED = appWithRealSecret('copied');

interface Plan {
  readonly rounds: number;
  /** The round, counted from 1. */
  readonly leaderKilledIn?: number;
}

export async function rotatesUsers(
  t: TestContext,
  rig: RotationRig,
  { rounds, leaderKilledIn }: Plan,
): Promise<void> {
  // With a shorter lease, a busy machine's rollout is too slow, and healing rightly replaces pods as well.
  await rig.setLifetime(LEASED, LEASE_SECONDS);
  await using load = await rig.serve(LEASED);
  for (let rotation = 1; rotation <= rounds; rotation++) {
    await rollsOut(LEASED, rotation, rotation === leaderKilledIn ? killLeader : undefined);
    await hasOnlyAnswersOf(load, REPLICAS * (rotation + 1));
    const current = load.users().slice(-REPLICAS).toSorted();
    await eventually('only the running pods have users', async () => {
      assert.deepEqual(await rig.usersOf(LEASED), current);
      return true;
    });
  }
  await load.stop();
  assert.deepEqual(load.failures, []);
  t.diagnostic(`${load.answers.length} requests`);

  const created = await revisionTimes(LEASED);
  assert.equal(created.length, rounds + 1);
  // A rollout that was repeated would follow the former one at once. A busy machine only widens the gaps.
  for (const [former, at] of created.slice(1).entries()) {
    assert.ok(at - Number(created[former]) > LEASE_SECONDS * 500, created.join());
  }
  const restartPolicies = '-o=jsonpath={.items[*].spec.initContainers[*].restartPolicy}';
  assert.equal(await kubectl('get', 'pods', SHOP, '-l=app=leased', restartPolicies), '');

  // These leases have over a minute left, so only a revocation drops their users in time.
  await rig.remove(LEASED);
  await eventually('no user is left', async () => (await rig.usersOf(LEASED)).length === 0);
}

export async function rotatesRealSecret(
  t: TestContext,
  rig: RotationRig,
  { rounds, leaderKilledIn }: Plan,
): Promise<void> {
  const users = [await rig.changeLogin(COPIED.name)];
  await rig.installWriter(COPIED.name);
  await using load = await rig.serve(COPIED);
  for (let change = 1; change <= rounds; change++) {
    users.push(await rig.changeLogin(COPIED.name));
    await rollsOut(COPIED, change, change === leaderKilledIn ? killLeader : undefined);
    // From here on, a pod with the old value would fail its requests.
    await rig.dropUser(String(users.at(-2)));
    await hasOnlyAnswersOf(load, REPLICAS * (change + 1));
  }
  await load.stop();
  assert.deepEqual(load.failures, []);
  t.diagnostic(`${load.answers.length} requests`);
  assert.deepEqual(load.users(), users);
  assert.equal((await revisionTimes(COPIED)).length, rounds + 1);
  const containers = '-o=jsonpath={.items[*].spec.initContainers}';
  assert.equal(await kubectl('get', 'pods', SHOP, '-l=app=copied', containers), '');
}

/** Waits for the app's rollout with this number, until the old pods are gone. Fails if there has been another one. */
async function rollsOut({ name }: App, number: number, midway?: () => Promise<void>) {
  const until = (what: string, probe: () => Promise<boolean>) =>
    eventually(`${name}: rollout ${number} ${what}`, probe, LEASE_SECONDS * 1_000, 2_000);
  const deployment = () => kubectlJson<KubeObject>('get', SHOP, `deployment/${name}`);
  await until('has started', async () => (await deployment()).status.observedGeneration > number);
  await midway?.();
  await until('has ended', async () => {
    const { items } = await kubectlJson<KubeObject>('get', 'pods', SHOP, `-l=app=${name}`);
    const { status } = await deployment();
    const counts = [items.length, status.replicas, status.updatedReplicas, status.readyReplicas];
    return counts.every((count) => count === REPLICAS);
  });
  assert.equal(await generationOf(name), number + 1);
}

/** Each rollout raises it by one. */
export async function generationOf(name: string): Promise<number> {
  return (await kubectlJson<KubeObject>('get', SHOP, `deployment/${name}`)).metadata.generation;
}

/** Fails if a request has failed so far, or if not exactly so many pods have answered. */
async function hasOnlyAnswersOf({ answers, failures }: Load, pods: number): Promise<void> {
  const count = () => new Set(answers.map(({ pod }) => pod)).size;
  await eventually(
    'the new pods have answered',
    async () => count() >= pods || failures.length > 0,
  );
  assert.deepEqual(failures, []);
  assert.equal(count(), pods);
}

/** When each of the app's revisions was created, in milliseconds and in order. */
async function revisionTimes({ name }: App): Promise<number[]> {
  const times = '-o=jsonpath={.items[*].metadata.creationTimestamp}';
  const text = await kubectl('get', 'replicasets', SHOP, `-l=app=${name}`, times);
  return text.split(' ').toSorted().map(Date.parse);
}
