import assert from 'node:assert/strict';
import { test } from 'node:test';
import { assertAllServed } from './controller/judgement.ts';
import type { Fleet } from './fleet/fleet.ts';
import {
  actsSince,
  leaderOf,
  onFleets,
  silenceAfter,
  termsBegun,
  underLoad,
  untilConnecting,
} from './fleet/fleet-driver.ts';
import { assertSound, leaders } from './fleet/fleet-judgement.ts';

const SECOND = 1_000;
const MINUTE = 60 * SECOND;
const SEEDS = 7;

async function assertNothingLost(fleet: Fleet): Promise<void> {
  await fleet.untilAllServed(2 * MINUTE);
  assertAllServed(fleet);
  assertSound(fleet);
}

for (const [what, how, withinMs, loadMs] of [
  ['the leader is killed', 'kill', 1_000, 2_000],
  ['the leader is killed and its container restarts at once', 'restart', 1_000, 2_000],
  ['the leader’s machine vanishes', 'vanish', 2_500, 4_000],
] as const) {
  test(`S41 when ${what}, another controller pushes within ${withinMs} ms, and nothing is lost`, () =>
    onFleets(3, SEEDS, async (fleet, leader, at) => {
      leader[how]();
      await underLoad(fleet, loadMs);
      const silence = silenceAfter(fleet, at, leader);
      assert.ok(silence <= withinMs, `silent for ${silence} ms`);
      await assertNothingLost(fleet);
    }));
}

test('S41 when the leader is stopped, another controller pushes within 500 ms, and pushes in flight finish', () =>
  onFleets(3, SEEDS, async (fleet, leader, at) => {
    leader.terminate();
    await underLoad(fleet, 2 * SECOND);
    const silence = silenceAfter(fleet, at, leader);
    assert.ok(silence <= SECOND / 2, `silent for ${silence} ms`);
    assert.equal(leader.process.state, 'dead', 'it exits');
    const begun = actsSince(fleet, at, leader).filter(({ kind }) => kind !== 'push');
    assert.deepEqual(begun, [], 'it starts nothing more');
    const own = fleet.sendings.filter(({ sender }) => sender === leader.sender);
    assert.deepEqual(
      own.filter(({ heard }) => heard === undefined),
      [],
      'no push is broken off',
    );
    await assertNothingLost(fleet);
  }));

test('S41 a push that is still connecting is sent although the leader is being stopped', () =>
  onFleets(3, SEEDS, async (fleet, leader) => {
    const pod = await untilConnecting(fleet, leader);
    const at = fleet.clock.now();
    leader.terminate();
    await underLoad(fleet, SECOND);
    const own = actsSince(fleet, at, leader).filter((act) => act.pod === pod);
    assert.deepEqual(
      own.map(({ kind }) => kind),
      ['push'],
    );
    await assertNothingLost(fleet);
  }));

test('S41 when the machine of a leader whose peer port is blocked vanishes, another controller pushes within 6 s', () =>
  onFleets(3, SEEDS, async (fleet, first) => {
    // No standby ever gets a heartbeat from the next leader.
    fleet.peers.weather.silent = 1;
    first.terminate();
    await underLoad(fleet, 2 * SECOND);
    const [leader, at] = [leaderOf(fleet), fleet.clock.now()];
    leader.vanish();
    await underLoad(fleet, 7 * SECOND);
    const silence = silenceAfter(fleet, at, leader);
    assert.ok(silence > 2.5 * SECOND && silence <= 6 * SECOND, `silent for ${silence} ms`);
    await assertNothingLost(fleet);
  }));

test('S41 a single controller releases the Lease when it stops, and the next one leads at once', () =>
  onFleets(1, 1, async (fleet, leader) => {
    leader.terminate();
    await underLoad(fleet, 2 * SECOND);
    assert.equal(leader.process.state, 'dead');
    const at = fleet.clock.now();
    fleet.start();
    await underLoad(fleet, SECOND);
    const silence = silenceAfter(fleet, at);
    assert.ok(silence <= SECOND / 2, `silent for ${silence} ms`);
    await assertNothingLost(fleet);
  }));

test('S42 between its takeover and its first push, a standby only mints', async () => {
  for (const how of ['kill', 'terminate', 'vanish'] as const) {
    await onFleets(3, 3, async (fleet, leader, at) => {
      leader[how]();
      await underLoad(fleet, 7 * SECOND);
      const [began] = termsBegun(fleet, at);
      assert.ok(began !== undefined, 'another one takes over');
      const { identity, sender, asked } = began.member;
      const first = actsSince(fleet, began.at).find(({ kind }) => kind === 'push');
      assert.equal(first?.identity, identity, 'it pushes');
      const between = asked.filter((request) => request.at >= began.at && request.at <= first.at);
      assert.deepEqual(between, [], 'no list, no read');
      const [mint] = actsSince(fleet, 0, began.member);
      const seen = fleet.startsSeen.find((one) => one.sender === sender && one.pod === mint?.pod);
      const due = Math.max(began.at, seen?.at ?? 0);
      assert.equal(mint?.at, due, 'the first mint starts with the term, or with the first pod');
    });
  }
});

test('S45 while three controllers are restarted one after another, every pod is served, and 99 % of them within 2 s', () =>
  onFleets(3, 3, async (fleet) => {
    for (const old of fleet.alive()) {
      fleet.start();
      await underLoad(fleet, 2 * SECOND);
      old.terminate();
      await underLoad(fleet, 2 * SECOND);
    }
    await assertNothingLost(fleet);
    assert.equal(fleet.alive().length, 3);
    const waits = fleet.pods
      .map(({ startedAt, servedAt = Number.POSITIVE_INFINITY }) => servedAt - startedAt)
      .toSorted((a, b) => a - b);
    const p99 = waits[Math.floor(waits.length * 0.99)] ?? Number.POSITIVE_INFINITY;
    assert.ok(p99 < 2 * SECOND, `p99 ${p99} ms`);
  }));

test('S46 when one to seven controllers start at the same moment, one of them leads', async () => {
  for (const controllers of [1, 2, 3, 5, 7]) {
    await onFleets(controllers, 2, async (fleet) => {
      assert.equal(leaders(fleet).length, 1);
      await underLoad(fleet, 7 * SECOND);
      assert.equal(termsBegun(fleet, 0).length, 1, 'no other term starts');
      await assertNothingLost(fleet);
    });
  }
});

test('S46 while the number of controllers changes, there is one leader, except during hand-overs', () =>
  onFleets(1, 4, async (fleet) => {
    const { clock, random } = fleet;
    for (let change = 0; change < 20; change += 1) {
      const candidates = fleet.candidates();
      if (candidates.length < 2 || random() < 0.5) fleet.start();
      else fleet.pick(candidates).terminate();
      for (let step = 0; step < 10; step += 1) {
        await underLoad(fleet, 50);
        assert.ok(leaders(fleet).length <= 1, `${leaders(fleet).join()} lead at ${clock.now()}`);
      }
      assert.equal(leaders(fleet).length, 1, 'there is one leader within half a second');
    }
    await assertNothingLost(fleet);
  }));
