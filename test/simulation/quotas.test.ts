import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ModelQuota, QuotaWorld } from '../support/quota-world.ts';

const BLOCKING = { rate: 50, blockMs: 30_000 };
const APPS = 'secret/metadata/apps/';
const secretsOf = (team: string, length: number) =>
  Array.from({ length }, (_, index) => `${APPS}${team}/${index}`);
const FIFTY_SECRETS = ['a', 'b', 'c', 'd', 'e'].flatMap((team) => secretsOf(team, 10));
const SIX_TOKENS = Array.from({ length: 6 }, (_, index) => `auth/token/lookup-accessor/${index}`);

function assertBetween(actual: number, least: number, most: number): void {
  assert.ok(actual >= least && actual <= most, `${actual} is not between ${least} and ${most}`);
}

for (const [where, prefix] of [
  ['all paths', ''],
  ['their mount', 'auth/pods/'],
] as const) {
  test(`2,000 pods get half the rate of a quota on ${where}, including its one block`, async () => {
    const quota = new ModelQuota({ ...BLOCKING, prefix });
    assertBetween(await new QuotaWorld(quota).deliver(2_000), 40, 80);
    assert.equal(quota.blocks, 1);
  });
}

test('a burst that spans two windows overstates the rate, which costs one more block', async () => {
  const quota = new ModelQuota({ ...BLOCKING, phaseMs: 980 });
  assertBetween(await new QuotaWorld(quota).deliver(2_000), 40, 115);
  assert.equal(quota.blocks, 2);
});

test('without a block, pods get the whole rate, and without a quota nothing waits', async () => {
  assertBetween(await new QuotaWorld(new ModelQuota({ rate: 50 })).deliver(2_000), 39, 40.5);
  const world = new QuotaWorld();
  world.keepChecking(FIFTY_SECRETS);
  assertBetween(await world.deliver(2_000), 0, 2.2);
  assert.equal(world.throttle.isLimiting, false);
});

test('a quota by the minute is used up in each minute', async () => {
  const quota = new ModelQuota({ rate: 600, intervalMs: 60_000, phaseMs: 20_000 });
  assertBetween(await new QuotaWorld(quota).deliver(2_000), 180, 185);
});

test('a later term starts with the pace that the last one has learned', async () => {
  const quota = new ModelQuota(BLOCKING);
  const world = new QuotaWorld(quota);
  await world.deliver(100);
  await world.rig.losesLeadership();
  await world.rig.advance(600_000);
  assertBetween(await world.deliver(500), 10, 15);
  assert.equal(quota.blocks, 1);
});

test('a backlog finds out that the quota is gone', async () => {
  const world = new QuotaWorld(new ModelQuota({ rate: 10, blockMs: 5_000 }));
  await world.deliver(20);
  world.quotas = [];
  assertBetween(await world.deliver(1_000), 0, 60);
});

test('a block that others have caused sets no pace, and is soon forgotten', async () => {
  const world = new QuotaWorld(new ModelQuota({ rate: 2, blockMs: 30_000 }));
  await world.deliver(3);
  world.quotas = [];
  assertBetween(await world.deliver(200), 0, 1);
  world.keepChecking(FIFTY_SECRETS);
  await world.rig.advance(120_500);
  assert.equal(world.rateOf('admitted', APPS, 10), 50);
});

for (const [paths, rate, otherRate] of [
  [500, 50, 60],
  [500, 50, 200],
  [2_000, 100, 200],
] as const) {
  test(`3 s of another client's ${otherRate} requests a second slow neither the checks of ${paths} paths nor pods`, async () => {
    // The phase decides how many of the leader's requests Vault admits just before the first refusal.
    for (let phaseMs = 40; phaseMs < 1_000; phaseMs += 166) {
      const world = new QuotaWorld(new ModelQuota({ rate, phaseMs }));
      world.keepPolling(paths);
      await world.rig.advance(400);
      world.keepChecking(SIX_TOKENS, 'tokens');
      await world.rig.advance(20_000 + 7 * phaseMs);
      world.addOtherClient(otherRate, 3);
      await world.rig.advance(170_000);
      assertBetween(60 * world.rateOf('admitted', APPS, 120), 0.92 * paths, 1.1 * paths);
      assertBetween(await world.deliver(2 * rate), 0, 3.5);
    }
  });
}

for (const rate of [3, 7]) {
  test(`pods go first under a new quota of ${rate} a second, which checks alone would use up`, async () => {
    const world = new QuotaWorld();
    world.keepPolling(500);
    await world.rig.advance(20_500);
    world.quotas = [new ModelQuota({ rate, phaseMs: 300 })];
    for (let pod = 0; pod < 10; pod += 1) {
      await world.rig.advance(10_300);
      assertBetween(await world.deliver(1), 0, 1.5);
    }
    assertBetween(world.rateOf('admitted', APPS, 60), 0.25 * rate, 0.6 * rate);
    assertBetween(await world.deliver(20 * rate), 19, 22);
  });
}

test('the log names no rate for refusals that another client has caused', async () => {
  const world = new QuotaWorld(new ModelQuota({ rate: 50, phaseMs: 500 }));
  world.keepPolling(500);
  await world.rig.advance(20_000);
  world.addOtherClient(200, 3);
  await world.rig.advance(70_000);
  assert.deepEqual(
    world.log.written.map((line) => JSON.parse(line).perSecond),
    [undefined],
  );
});

test('a short block sets a pace if a burst of pods has caused it', async () => {
  const world = new QuotaWorld(new ModelQuota({ rate: 50, blockMs: 5_000 }));
  world.keepPolling(500);
  await world.rig.advance(20_500);
  assertBetween(await world.deliver(500), 10, 25);
});

test('a long block sets a pace even if a few pods on top of the checks have caused it', async () => {
  const quota = new ModelQuota({ ...BLOCKING, rate: 55 });
  const world = new QuotaWorld(quota);
  world.keepChecking(FIFTY_SECRETS);
  for (let wave = 0; wave < 3; wave += 1) {
    await world.rig.advance(20_500);
    await world.deliver(10);
  }
  assert.equal(quota.blocks, 1);
});

for (const [blockMs, seconds] of [
  [0, 26.5],
  [30_000, 32],
] as const) {
  test(`checks give way to pods without starving, with a block of ${blockMs} ms`, async () => {
    const world = new QuotaWorld(new ModelQuota({ rate: 40, blockMs, phaseMs: 300 }));
    world.keepChecking(FIFTY_SECRETS);
    world.keepChecking(['auth/token/lookup-accessor'], 'tokens');
    await world.rig.advance(60_000);
    assertBetween(world.rateOf('admitted', APPS, 20), 15, 20);
    assert.equal(world.rateOf('refused', '', 20), 0);
    assertBetween(await world.deliver(1), 0, 0.1);
    assertBetween(await world.deliver(1_000), 0, seconds);
    assertBetween(world.rateOf('admitted', APPS, 20), 0.1, 1);
    assertBetween(world.rateOf('admitted', 'auth/token/lookup-accessor', 20), 0.1, 1);
    await world.rig.advance(10_000);
    assertBetween(world.rateOf('admitted', APPS, 5), 15, 40);
  });
}

test('checks all but stop during a block, and afterwards leave room for renewals', async () => {
  const quota = new ModelQuota({ ...BLOCKING, rate: 40 });
  const world = new QuotaWorld(new ModelQuota({ rate: Infinity, prefix: 'sys/health' }), quota);
  world.keepChecking(FIFTY_SECRETS);
  await world.rig.advance(2_500);
  void world.send('sys/health');
  await world.rig.advance(22_500);
  assertBetween(world.rateOf('refused', '', 20), 0.1, 1);
  await world.rig.advance(15_000);
  for (let wave = 0; wave < 2; wave += 1) {
    const renewals = Array.from({ length: 400 }, () => world.send('auth/token/renew-accessor'));
    await world.rig.advance(20_000);
    assert.deepEqual((await Promise.all(renewals)).filter(Boolean), []);
  }
  assert.equal(quota.blocks, 1);
});

for (const [teams, least] of [
  [['a'], 10],
  [['a', 'b'], 1.5],
] as const) {
  test(`quotas on the folders of ${teams.join(' and ')} leave the others' checks and pods going`, async () => {
    const quotaOf = (team: string) =>
      new ModelQuota({ ...BLOCKING, rate: 3, prefix: `${APPS}${team}/` });
    const world = new QuotaWorld(...teams.map(quotaOf));
    world.keepChecking(FIFTY_SECRETS);
    await world.rig.advance(90_000);
    assertBetween(world.rateOf('admitted', `${APPS}e/`, 80), least, 10);
    await world.rig.advance(210_000);
    assertBetween(world.rateOf('admitted', `${APPS}e/`, 60), least, 10);
    assertBetween(world.rateOf('admitted', `${APPS}a/`, 60), 0.05, 3);
    assertBetween(await world.deliver(200), 0, 0.4);
  });
}

test('the log names the paths and the rate, and checks recover once the quota is gone', async () => {
  const world = new QuotaWorld(new ModelQuota({ rate: 20, prefix: 'secret/' }));
  world.keepChecking(FIFTY_SECRETS);
  await world.rig.advance(50_000);
  const warnings = world.log.written.map((line) => JSON.parse(line));
  assert.partialDeepStrictEqual(warnings, [{ level: 'warn', paths: `${APPS}*`, perSecond: 20 }]);
  assert.equal(warnings.length, 1);
  assert.equal(world.throttle.isLimiting, true);
  world.quotas = [];
  await world.rig.advance(120_000);
  assert.equal(world.rateOf('admitted', APPS, 60), 50);
  assert.equal(world.throttle.isLimiting, false);
});

for (const [source, errors, request, isLimiting] of [
  ['a proxy', [], {}, true],
  ['a standby that lags', [], { index: 'written' }, false],
  ['a lease count quota', ['lease count quota exceeded'], {}, false],
] as const) {
  test(`the 429 of ${source} is ${isLimiting ? 'a' : 'no'} rate limit`, async () => {
    const world = new QuotaWorld(new ModelQuota({ rate: 0 }));
    world.refusalErrors = [...errors];
    void world.send(`${APPS}a/db`, request);
    await world.rig.advance(1_000);
    assert.equal(world.throttle.isLimiting, isLimiting);
  });
}
