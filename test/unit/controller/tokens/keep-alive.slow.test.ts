import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ANNOTATION } from '../../../../src/shared/wire/annotations.ts';
import { TOKEN_RISKS } from '../../../../src/shared/wire/problems/running-pods.ts';
import { NO_TOKEN } from '../../../../src/shared/wire/termination.ts';
import { chargeForReadings } from '../../../support/busy-clock.ts';
import { DAY, TokenWorld } from '../../../support/keep-alive.ts';
import type { PodBuilder } from '../../../support/kube/pods.ts';
import { sampleOf } from '../../../support/telemetry/read-metrics.ts';
import { virtualClock } from '../../../support/virtual-clock.ts';

const HOUR = DAY / 24;

/** Unused tokens are renewed but not checked, which spares tests that span days a check a minute. */
const UNUSED = 'none';

function setUp(count = 1, use?: typeof UNUSED) {
  const clock = virtualClock();
  const world = new TokenWorld(clock);
  const names = Array.from({ length: count }, (_, at) => `web-${at}`);
  const pods = names.map((name) => world.pod(name, name, use));
  const [leader, standby] = [world.controller(pods), world.controller(pods)];
  const valid = () => names.filter((name) => world.left(name) > 0).length;
  const pod = pods[0] ?? assert.fail();
  return {
    world,
    clock,
    pod,
    leader,
    standby,
    term: leader.lead(),
    valid,
    pass: clock.advanceAsync,
  };
}

test('renewals are spread evenly, and a takeover does not move them', async () => {
  const renewals = async (takesOver: boolean) => {
    const { world, standby, term, valid, pass } = setUp(480, UNUSED);
    await pass(DAY);
    if (takesOver) {
      term.abort();
      standby.lead();
    }
    await pass(DAY);
    assert.equal(valid(), 480);
    const byMinute = Map.groupBy(world.requests, ({ at }) => Math.floor(at / 60_000));
    assert.ok([...byMinute.values()].every(({ length }) => length < 30));
    const later = world.requests.filter(({ verb, at }) => verb === 'renew' && at > DAY + HOUR);
    return later.map(({ name }) => name);
  };
  const undisturbed = await renewals(false);
  assert.equal(Math.round(undisturbed.length / 480), 3);
  assert.deepEqual(await renewals(true), undisturbed);
});

test('half a period without Vault costs no token, and shows in the metric until it is over', async () => {
  const { world, leader, valid, pass } = setUp(30, UNUSED);
  const failing = async () =>
    sampleOf(await leader.metrics.expose(), 'pod_tokens_at_risk', { reason: 'failing' });
  await pass(DAY);
  world.isDown = true;
  await pass(DAY / 2);
  assert.deepEqual([await failing(), leader.lines.length], [30, 30]);
  world.isDown = false;
  await pass(DAY);
  assert.deepEqual([await failing(), valid()], [undefined, 30]);
});

test('after half a period without a leader, the next one makes up for the missed renewals', async () => {
  const { world, standby, term, valid, pass } = setUp(30, UNUSED);
  await pass(DAY);
  term.abort();
  const before = world.requests.length;
  await pass(DAY / 2);
  assert.equal(world.requests.length, before);
  standby.lead();
  await pass(DAY);
  assert.equal(valid(), 30);
});

const STILL_RENEWED: Record<string, (pod: PodBuilder) => PodBuilder> = {
  'is terminating': (pod) => pod.deleting(),
  'loses its annotation': (pod) => pod.withAnnotation(ANNOTATION.approle, undefined),
  'loses its termination message': (pod) => pod.withInitEnded(0, ''),
  'runs its init container again': (pod) => pod.withNewSandbox(),
};
for (const [what, change] of Object.entries(STILL_RENEWED)) {
  test(`a pod that ${what} keeps its token until it ends`, async () => {
    const { pod, leader, valid, pass } = setUp();
    leader.see(change(pod));
    await pass(2 * DAY);
    assert.equal(valid(), 1);
    leader.see(change(pod).succeeded());
    await pass(0);
    assert.equal(valid(), 0);
  });
}

test('a second token of a pod is renewed, and the first is revoked', async () => {
  const { world, leader, valid, pass } = setUp();
  leader.see(world.pod('web-0', 'second'));
  await pass(1_000);
  assert.equal(valid(), 0);
  await pass(2 * DAY);
  assert.deepEqual([valid(), world.left('second') > 0], [0, true]);
});

test('pods that opt out, have a sidecar or log in by themselves cause no request', async () => {
  const { world, pod, leader, pass } = setUp();
  leader.see(pod.withAnnotation(ANNOTATION.keepAlive, 'false'));
  leader.see(world.pod('sidecar').nativeSidecar());
  leader.see(world.pod('own-login').withInitEnded(0, NO_TOKEN));
  await pass(DAY);
  leader.miss(pod);
  await pass(HOUR);
  assert.deepEqual(world.requests, []);
});

for (const [minutes, left] of [
  [9, 0],
  [11, 1],
] as const) {
  test(`a standby ${left ? 'has forgotten' : 'remembers'} the end of a pod after ${minutes} minutes`, async () => {
    const { pod, standby, term, valid, pass } = setUp();
    term.abort();
    standby.miss(pod);
    await pass(minutes * 60_000);
    assert.equal(valid(), 1);
    standby.lead();
    await pass(0);
    assert.equal(valid(), left);
  });
}

test('a pod that a new list lacks loses its token only when the API server confirms its end', async () => {
  const { world, pod, leader, valid, pass } = setUp(2);
  leader.tokens.take({ kind: 'sync-started' });
  await pass(2 * DAY);
  world.isAlive = () => Promise.reject(new Error('the API server is unreachable'));
  leader.see(pod);
  leader.tokens.take({ kind: 'sync-finished' });
  await pass(HOUR);
  assert.equal(valid(), 2);
  world.isAlive = async () => false;
  await pass(HOUR);
  assert.deepEqual([valid(), world.left('web-1')], [1, 0]);
});

test('a leader whose term ends during its checks does not revoke', async () => {
  const { world, pod, leader, term, valid, pass } = setUp();
  world.isAlive = async () => {
    term.abort();
    return false;
  };
  leader.miss(pod);
  await pass(HOUR);
  assert.equal(valid(), 1);
});

const MINUTE = 60_000;

async function atRisk({ metrics }: ReturnType<TokenWorld['controller']>, reason = 'gone') {
  return sampleOf(await metrics.expose(), 'pod_tokens_at_risk', { reason });
}

for (const [pods, seconds, aSecond] of [
  [100, 60, 2],
  [5_000, 300, 17],
  [7_200, 360, 20],
] as const) {
  test(`among ${pods} pods, ${aSecond} checks a second find a revoked token in ${seconds} s`, async () => {
    const { world, leader, pass } = setUp(pods);
    await pass(2 * MINUTE);
    const checks = () => world.requests.filter(({ verb }) => verb === 'check');
    const { name } = checks().at(-1) ?? assert.fail();
    world.lose(name);
    await pass((seconds + 1) * 1_000);
    assert.equal(await atRisk(leader), 1);
    assert.equal(leader.lines.length, 1);
    const bySecond = Map.groupBy(checks(), ({ at }) => Math.floor(at / 1_000));
    assert.equal(Math.max(...[...bySecond.values()].map(({ length }) => length)), aSecond);
  });
}

test('after a restore, all of 5,000 dead tokens are found within minutes, by a new leader too', async () => {
  const { world, leader, standby, term, pass } = setUp(5_000);
  await pass(2 * MINUTE);
  for (let at = 0; at < 5_000; at += 1) world.lose(`web-${at}`);
  const before = world.requests.length;
  await pass(5.5 * MINUTE);
  assert.equal(await atRisk(leader), 5_000);
  assert.ok(world.requests.length - before < 2.3 * 5_000);
  assert.ok(world.requests.filter(({ verb }) => verb === 'write').length <= (5.5 * MINUTE) / 5_000);
  term.abort();
  standby.lead();
  await pass(5.5 * MINUTE);
  assert.deepEqual([await atRisk(leader), await atRisk(standby)], [undefined, 5_000]);
});

test('a sealed Vault, and then a node that lags for 25 s, raise no alarm about a dead token', async () => {
  const { world, leader, valid, pass } = setUp(100);
  await pass(HOUR);
  world.isDown = true;
  await pass(10 * MINUTE);
  const renewing = new Set(
    world.requests.filter(({ verb, at }) => verb === 'lookup' && at > HOUR).map(({ name }) => name),
  );
  assert.equal((await atRisk(leader, 'failing')) ?? 0, renewing.size);
  [world.isDown, world.lags] = [false, true];
  await pass(25_000);
  world.lags = false;
  await pass(HOUR);
  assert.ok(!leader.lines.join().includes(TOKEN_RISKS.gone.explain().message));
  assert.equal(valid(), 100);
});

test('a node that lags for hours gets no token called dead, and the renewals go on afterwards', async () => {
  const { world, leader, valid, pass } = setUp(20);
  world.lags = true;
  await pass(10 * HOUR);
  assert.deepEqual([await atRisk(leader), await atRisk(leader, 'failing')], [undefined, 20]);
  assert.doesNotMatch(JSON.stringify(leader.lines), /recreate/);
  world.lags = false;
  await pass(6 * MINUTE);
  assert.equal(await atRisk(leader, 'failing'), undefined);
  await pass(DAY);
  assert.equal(valid(), 20);
});

test('the token of a pod that ends while a node lags is revoked afterwards', async () => {
  const { world, pod, leader, valid, pass } = setUp();
  world.lags = true;
  leader.see(pod.succeeded());
  await pass(HOUR);
  world.lags = false;
  await pass(6 * MINUTE);
  assert.equal(valid(), 0);
});

test('a token is confirmed dead only by a write that is newer than its report, and writes are 5 s apart', async () => {
  const { world, leader, pass } = setUp();
  for (const name of ['first', 'second', 'third']) {
    const pod = world.pod(name).succeeded();
    world.lose(name);
    leader.see(pod);
    await pass(1_000);
  }
  await pass(10_000);
  const [first = 0, ...later] = world.requests
    .filter(({ verb }) => verb === 'write')
    .map(({ at }) => at);
  assert.deepEqual(later, [first + 5_000]);
  const lastLookup = world.requests.findLast(({ name }) => name === 'second');
  assert.ok(lastLookup && lastLookup.at > first + 5_000);
});

test('a dead token that a restore brings back is renewed again', async () => {
  const { world, leader, valid, pass } = setUp();
  world.lose('web-0');
  await pass(2 * HOUR);
  assert.equal(await atRisk(leader), 1);
  world.lose('web-0', HOUR);
  await pass(MINUTE + 1_000);
  assert.equal(await atRisk(leader), undefined);
  await pass(2 * DAY);
  assert.equal(valid(), 1);
});

test('a token whose last renewals a restore has undone is renewed before it expires', async () => {
  const { world, pass } = setUp();
  await pass(2 * HOUR);
  world.lose('web-0', 5 * MINUTE);
  await pass(2 * MINUTE);
  assert.ok(world.left('web-0') > DAY / 2);
});

test('a slow Vault gets no backlog of checks', async () => {
  const { world, pass } = setUp(6_000);
  const { timeLeft } = world;
  const answer = Promise.withResolvers<void>();
  world.timeLeft = (accessor) => answer.promise.then(() => timeLeft(accessor));
  await pass(5 * MINUTE);
  answer.resolve();
  await pass(0);
  assert.equal(world.requests.filter(({ verb }) => verb === 'check').length, 20);
});

test('a token that nothing depends on is not checked, and its end is no risk', async () => {
  const { world, leader, pass } = setUp(1, UNUSED);
  world.lose('web-0');
  await pass(DAY);
  assert.deepEqual([await atRisk(leader), leader.lines], [undefined, []]);
  assert.ok(world.requests.every(({ verb }) => verb === 'lookup' || verb === 'write'));
});

test("checks wait for room in Vault's quota and keep their turns, while renewals go on", async () => {
  const { world, pass } = setUp(2);
  const namesOf = (wanted: string) =>
    world.requests.filter(({ verb }) => verb === wanted).map(({ name }) => name);
  world.hasRoomForChecks = false;
  await pass(9 * HOUR);
  assert.deepEqual(namesOf('check'), []);
  assert.equal(new Set(namesOf('renew')).size, 2);
  world.hasRoomForChecks = true;
  await pass(1_000);
  assert.deepEqual(namesOf('check'), ['web-0', 'web-1']);
});

test('a takeover with many tokens leaves time to renew the Lease, and reaches them all', async () => {
  const { world, clock, standby, term, pass } = setUp(480, UNUSED);
  term.abort();
  const longestStallMs = chargeForReadings(clock, 1);
  standby.lead();
  await pass(HOUR);
  assert.equal(new Set(world.requests.map(({ name }) => name)).size, 480);
  assert.ok(longestStallMs() < 200, `${longestStallMs()} ms`);
});
