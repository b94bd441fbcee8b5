/** The leader's checks and rollouts when there is more to do than it may do at once. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pause } from '../../src/shared/base/clock.ts';
import { RetryableVaultError } from '../../src/shared/vault/client/vault-error.ts';
import { leaseListPath } from '../../src/shared/wire/versions.ts';
import { AT_SCALE } from '../support/brief.ts';
import { chargeForReadings } from '../support/busy-clock.ts';
import { CREDS } from '../support/rollouts/model-kv.ts';
import { API, aRunningWorkload, RolloutWorld } from '../support/rollouts/rollout-world.ts';

const LOW_CEILING = { settings: { maxChecksPerSecond: 9 } };
const SHARED = 'shared/key';

/** Adds namespaces that each have this many secrets. */
function addTeams(world: RolloutWorld, teams: number, paths: number, prefix = 'team') {
  for (let team = 0; team < teams; team += 1) {
    const namespace = `${prefix}-${team}`;
    const all = Array.from({ length: paths }, (_, at) => `apps/${namespace}/${at}`);
    while (all.length > 0)
      world.add({ namespace, name: `web-${all.length}`, replicas: 1, secrets: all.splice(0, 50) });
  }
}

/** By path, the longest time without a check so far, in seconds. */
function longestGaps({ kv, clock }: RolloutWorld): Map<string, number> {
  const byPath = Map.groupBy(kv.requests, ({ path }) => path);
  return new Map(
    [...kv.latest.keys()].map((name) => {
      const times = (byPath.get(`secret/metadata/${name}`) ?? []).map(({ at }) => at);
      const gaps = [...times, clock.now()].map((at, index) => at - (times[index - 1] ?? 0));
      return [name, Math.max(...gaps) / 1_000];
    }),
  );
}

const longestGap = (world: RolloutWorld) => Math.max(...longestGaps(world).values());
const pathsRead = ({ kv }: RolloutWorld) => new Set(kv.requests.map(({ path }) => path)).size;
const states = (world: RolloutWorld) => [...new Set(world.conditions())];

test('4,000 paths are all read in turn, although the term lapses every five minutes', async () => {
  const world = new RolloutWorld(60, LOW_CEILING);
  addTeams(world, 80, 50);
  await world.advanceSeconds(300);
  world.newTerm();
  await world.advanceSeconds(30);
  assert.deepEqual(states(world), ['unchecked check-overdue']);
  await world.advanceSeconds(130);
  assert.equal(pathsRead(world), 4_000);
});

test('leaders that each get through only half of the paths begin at different places', async () => {
  const world = new RolloutWorld(60, LOW_CEILING);
  addTeams(world, 4, 90);
  for (let term = 0; term < 15; term += 1) {
    await world.advanceSeconds(20);
    world.newLeader();
  }
  assert.equal(pathsRead(world), 360);
});

for (const [ceiling, seconds] of [
  [60, 300],
  [200, 60],
] as const) {
  test(`with a ceiling of ${ceiling}, 10,000 paths are each read within ${seconds} s`, async () => {
    const world = new RolloutWorld(60, { settings: { maxChecksPerSecond: ceiling } });
    addTeams(world, 180, 50);
    addTeams(world, 1, 1_000, 'large');
    // A secret that has only just been written would be read twice.
    world.skippedMs += 60_000;
    await world.advanceSeconds(seconds + 60);
    // The pods take a moment to appear.
    assert.ok(longestGap(world) <= seconds + 3, `${longestGap(world)} s`);
    const bySecond = Map.groupBy(world.kv.requests, ({ at }) => Math.floor(at / 1_000));
    assert.ok([...bySecond.values()].every(({ length }) => length <= ceiling));
  });
}

test('a namespace with one path is checked once an interval, beside ten with 200 each', async () => {
  const world = new RolloutWorld(60, LOW_CEILING);
  addTeams(world, 10, 200);
  world.add();
  await world.advanceSeconds(500);
  assert.ok(Number(longestGaps(world).get(API)) <= 60);
});

test('a revocation among 1,800 paths is acted on within an interval, even if they are behind', async () => {
  const world = new RolloutWorld(60, LOW_CEILING);
  addTeams(world, 36, 50);
  world.add({ namespace: 'team-0', secrets: [], leaseSeconds: 86_400 });
  await world.advanceSeconds(200);
  // The worst moment is just after a check.
  world.kv.requests.length = 0;
  while (!world.kv.requests.some(({ path }) => path === leaseListPath(CREDS)))
    await world.advanceSeconds(1);
  world.kv.leases.clear();
  await world.advanceSeconds(63);
  assert.deepEqual(world.patches, ['team-0/web']);
});

test('a path that hangs delays no other', async () => {
  const world = new RolloutWorld();
  addTeams(world, 4, 100);
  const { send } = world.kv.client;
  world.kv.client.send = async (request, options) => {
    if (!request.path.endsWith('team-0/0')) return await send(request, options);
    await pause(world.clock, 10_000);
    throw new RetryableVaultError('unavailable', request.name, 'no answer');
  };
  await world.advanceSeconds(200);
  assert.equal([...longestGaps(world).values()].filter((gap) => gap > 61).length, 1);
});

test('a workload is not current on a check that is missing or overdue', async () => {
  const world = new RolloutWorld();
  world.add();
  world.add({ name: 'db', secrets: [], leaseSeconds: 86_400 });
  const after = async (seconds: number, isDown: boolean) => {
    world.kv.isDown = isDown;
    await world.advanceSeconds(seconds);
    return world.conditions();
  };
  assert.deepEqual(await after(30, true), Array(2).fill('unchecked not-checked-yet'));
  assert.deepEqual(await after(10, false), ['current', 'current']);
  assert.deepEqual(await after(200, true), ['current', 'unchecked check-overdue']);
  assert.partialDeepStrictEqual(world.oldestChecks(), {
    secrets: { isOverdue: false },
    leases: { isOverdue: true },
  });
  assert.deepEqual(await after(120, true), Array(2).fill('unchecked check-overdue'));
  assert.match((await world.samples()).join(), /state="unchecked"} 2/);
  assert.deepEqual(await after(7, false), ['current', 'current']);
});

test('a leader that returns after an hour trusts none of its results, and is not behind', async () => {
  const { world, advanceSeconds } = await aRunningWorkload();
  world.killLeader();
  await advanceSeconds(3_600);
  world.mayCheck = () => false;
  world.newTerm();
  await advanceSeconds(20);
  assert.deepEqual(world.conditions(), ['unchecked not-checked-yet']);
});

test('a workload is not current while the writer of its real Secret is silent', async () => {
  const world = new RolloutWorld();
  world.secrets.write('shop/db', 'first');
  world.add({ secrets: [], realSecret: 'db' });
  await world.advanceSeconds(20);
  assert.deepEqual(world.conditions(), ['unchecked not-checked-yet']);
  await world.advanceSeconds(400);
  assert.deepEqual(world.conditions(), ['current']);
  world.secrets.isReporting = false;
  world.secrets.claims.push([{ namespace: 'other', serviceAccount: 'app' }, world.secrets.changes]);
  await world.advanceSeconds(400);
  assert.deepEqual(world.conditions(), ['unchecked writer-silent']);
  world.newTerm();
  await world.advanceSeconds(5);
  assert.deepEqual(world.conditions(), ['unchecked writer-silent']);
  world.secrets.isReporting = true;
  await world.advanceSeconds(31);
  assert.deepEqual([world.conditions(), world.patches], [['current'], []]);
});

test('a role whose list of leases outgrows the limit gets a warning', async () => {
  const { world, kv, advanceSeconds } = await aRunningWorkload({ leaseSeconds: 86_400 });
  const { send } = kv.client;
  kv.client.send = async (request, options) => {
    if (request.path !== leaseListPath(CREDS)) return await send(request, options);
    throw new RetryableVaultError('malformed', request.name, 'the answer is larger than 1 MiB');
  };
  await advanceSeconds(60);
  assert.match(world.events().join(), /VaultSecretNotFollowed .*1 MiB.*30,000 leases/);
});

/** Workloads that share a secret which has just changed. A rollout takes a minute. */
async function sharing(count: number, namespaces: number, maxConcurrent: number) {
  const world = new RolloutWorld(60, { settings: { maxConcurrent } });
  for (let at = 0; at < count; at += 1) {
    const place = { namespace: `team-${at % namespaces}`, name: `web-${at}` };
    world.add({ ...place, replicas: 1, secrets: [SHARED], readyAfterMs: 60_000 });
  }
  await world.advanceSeconds(90);
  world.kv.put(SHARED, 'new');
  const updated = () => world.workloads.filter((one) => one.serving().join() === 'new');
  const rolling = () => world.conditions().filter((one) => one === 'rolling rolling').length;
  return { world, updated, rolling };
}

test(
  'a shared secret reaches 2,000 workloads in 400 namespaces in 30 minutes',
  AT_SCALE,
  async (t) => {
    const { world, updated, rolling } = await sharing(2_000, 400, 150);
    let minutes = 0;
    for (; updated().length < 2_000; minutes += 1) {
      assert.ok(minutes < 30 && rolling() <= 150);
      await world.advanceSeconds(60);
    }
    t.diagnostic(`it took ${minutes} minutes`);
    assert.equal(world.patches.length, 2_000);
  },
);

test('the pace stays at five while only two namespaces have shown that the value works', async () => {
  const { world, rolling } = await sharing(40, 2, 100);
  await world.advanceSeconds(300);
  assert.equal(rolling(), 5);
});

for (const event of ['a workload that had finished fails', 'the leader changes', 'a term lapses']) {
  test(`the pace grows to the maximum, and returns to five when ${event}`, async () => {
    const { world, updated, rolling } = await sharing(140, 70, 20);
    await world.advanceSeconds(90);
    assert.equal(rolling(), 5);
    await world.advanceSeconds(240);
    assert.equal(rolling(), 20);
    if (event === 'the leader changes') world.newLeader();
    else if (event === 'a term lapses') world.newTerm();
    else {
      world.kv.revoked.add('rejected');
      Object.assign(updated()[0]?.pods[0]?.init ?? assert.fail(), { values: 'rejected' });
    }
    await world.advanceSeconds(90);
    assert.equal(rolling(), 5);
    await world.advanceSeconds(150);
    assert.ok(rolling() > 5);
  });
}

test("700 workloads that wait for their turn don't keep a new one from being recorded", async () => {
  const { world } = await sharing(700, 70, 5);
  await world.advanceSeconds(90);
  world.add();
  await world.advanceSeconds(10);
  assert.match(world.records.get('shop') ?? '', /Deployment\/web/);
});

for (const [what, most] of [
  ['a wrong version', 5],
  ['a deletion', 0],
] as const) {
  test(`${what} does not spread at the pace that the last version has earned`, async () => {
    const { world } = await sharing(100, 50, 100);
    await world.advanceSeconds(240);
    // The worst moment is just after a check.
    const { length } = world.kv.requests;
    while (!world.kv.requests.slice(length).some(({ path }) => path.endsWith(SHARED)))
      await world.advanceSeconds(1);
    if (most > 0) world.kv.put(SHARED, 'bad');
    else world.kv.delete(SHARED);
    await world.advanceSeconds(1);
    const before = world.patches.length;
    await world.advanceSeconds(58);
    assert.equal(world.patches.length - before, most);
  });
}

test('a shared secret goes on rolling out although no term lasts until all workloads are fetched', async () => {
  const { world, updated } = await sharing(150, 50, 5);
  for (let term = 0; term < 15; term += 1) {
    world.newTerm();
    await world.advanceSeconds(10);
  }
  assert.deepEqual([updated().length, world.patches.length], [10, 15]);
});

test('a term that begins with 500 namespaces leaves time to renew the Lease', async () => {
  const world = new RolloutWorld();
  for (let team = 0; team < 500; team += 1)
    world.add({ namespace: `team-${team}`, replicas: 1, secrets: [SHARED] });
  await world.advanceSeconds(10);
  // Only the leader's work should take time.
  for (const workload of world.workloads) workload.step = () => {};
  const longestStallMs = chargeForReadings(world.clock, 1);
  world.newTerm();
  await world.advanceSeconds(0.5);
  assert.equal(world.followed().length, 500);
  assert.ok(longestStallMs() < 200, `${longestStallMs()} ms`);
});
