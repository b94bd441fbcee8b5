import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ANNOTATION } from '../../../src/kube/pod-facts.ts';
import { KEEP_ALIVE } from '../../../src/tokens/claim.ts';
import { NO_TOKEN } from '../../../src/wire/termination.ts';
import { DAY, TokenWorld } from '../../support/keep-alive.ts';
import type { PodBuilder } from '../../support/kube/pods.ts';
import { sampleOf } from '../../support/telemetry/read-metrics.ts';
import { virtualClock } from '../../support/virtual-clock.ts';

const HOUR = DAY / 24;

function setUp(count = 1) {
  const clock = virtualClock();
  const world = new TokenWorld(clock);
  const names = Array.from({ length: count }, (_, at) => `web-${at}`);
  const pods = names.map((name) => world.pod(name));
  const [leader, standby] = [world.controller(pods), world.controller(pods)];
  const valid = () => names.filter((name) => world.left(name) > 0).length;
  const pod = pods[0] ?? assert.fail();
  return { world, pod, leader, standby, term: leader.lead(), valid, pass: clock.advanceAsync };
}

test('renewals are spread evenly, and a takeover does not move them', async () => {
  const renewals = async (takesOver: boolean) => {
    const { world, standby, term, valid, pass } = setUp(480);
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
  const { world, leader, valid, pass } = setUp(30);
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
  const { world, standby, term, valid, pass } = setUp(30);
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

test('a second token of a pod is renewed instead of the first', async () => {
  const { world, leader, valid, pass } = setUp();
  leader.see(world.pod('web-0', 'second'));
  await pass(2 * DAY);
  assert.deepEqual([valid(), world.left('second') > 0], [0, true]);
});

test('pods that opt out, have a sidecar or log in by themselves cause no request', async () => {
  const { world, pod, leader, pass } = setUp();
  leader.see(pod.withAnnotation(KEEP_ALIVE, 'false'));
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
