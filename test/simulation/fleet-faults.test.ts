import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Fleet } from './fleet/fleet.ts';
import {
  actsSince,
  leaderOf,
  onFleets,
  silenceAfter,
  termsBegun,
  underLoad,
} from './fleet/fleet-driver.ts';
import {
  assertHeals,
  assertSound,
  lastHold,
  leaders,
  RENEW_DEADLINE_MS,
} from './fleet/fleet-judgement.ts';
import type { Member } from './fleet/sim-member.ts';

const SECOND = 1_000;
const SEEDS = 4;
/** Measured by a clock that is half a percent fast. */
const EXPIRY_MS = 5_000 / 1.005 - 1;

function lastWriteOf({ register }: Fleet, { identity }: Member): number {
  const hold = lastHold(register.commits, identity, Number.POSITIVE_INFINITY);
  assert.ok(hold !== undefined);
  return hold.startedAt;
}

async function healed(fleet: Fleet): Promise<void> {
  fleet.becomeGood();
  await assertHeals(fleet, 6 * SECOND);
  assertSound(fleet);
}

for (const state of ['cut', 'deaf', 'refused'] as const) {
  test(`S43 a leader whose connection to the API server is ${state} stops before another one starts, whatever peers report`, () =>
    onFleets(3, SEEDS, async (fleet, leader, at) => {
      leader.link.become(state);
      await underLoad(fleet, 8 * SECOND);
      const lastWrite = lastWriteOf(fleet, leader);
      const late = actsSince(fleet, lastWrite + RENEW_DEADLINE_MS, leader);
      assert.deepEqual(late, [], 'it does nothing after its term');
      const [begun] = termsBegun(fleet, at);
      // Its peer port answers, which does not delay a takeover.
      assert.equal(begun?.cause, 'expired');
      assert.ok(begun.at >= lastWrite + EXPIRY_MS, 'no other term starts before it has stopped');
      assert.ok(silenceAfter(fleet, at, leader) <= 6.5 * SECOND);
      await healed(fleet);
    }));
}

test('S43 forged resets change the leader at most once in 30 seconds, and never delay a takeover', () =>
  onFleets(3, 3, async (fleet, _, at) => {
    const { clock } = fleet;
    for (let second = 0; second < 120; second += 1) {
      // A refusal counts only if the process had said hello.
      fleet.peers.weather.forged = second % 3 === 2 ? 1 : 0;
      if (fleet.peers.weather.forged > 0) fleet.peers.resetAll();
      fleet.createPod();
      await clock.advanceAsync(SECOND);
    }
    const changes = termsBegun(fleet, at);
    assert.ok(changes.length >= 2 && changes.length <= 5, `${changes.length} changes`);
    assert.ok(changes.every(({ cause }) => cause === 'probe'));
    assertSound(fleet);
    fleet.peers.weather.forged = 1;
    fleet.peers.resetAll();
    await underLoad(fleet, SECOND);
    const vanishedAt = clock.now();
    const leader = leaderOf(fleet);
    leader.vanish();
    await underLoad(fleet, 7 * SECOND);
    assert.ok(silenceAfter(fleet, vanishedAt, leader) <= 6 * SECOND, 'the Lease expires as usual');
    await healed(fleet);
  }));

test('S43 a leader whose heartbeats are blocked continues to lead', () =>
  onFleets(3, SEEDS, async (fleet, _, at) => {
    fleet.peers.weather.heartbeats = 'blocked';
    await underLoad(fleet, 60 * SECOND);
    assert.deepEqual(termsBegun(fleet, at), []);
    await healed(fleet);
  }));

test('S43 a leader whose peer port was never reachable continues to lead', () =>
  onFleets(1, SEEDS, async (fleet, _, at) => {
    fleet.peers.weather.forged = 1;
    fleet.start();
    fleet.start();
    await fleet.clock.advanceAsync(60 * SECOND);
    assert.deepEqual(termsBegun(fleet, at), [], 'a refusal counts only after a hello');
    await healed(fleet);
  }));

test('S43 standbys wait for their own duration, not for the one in the Lease', () =>
  onFleets(3, 1, async (fleet, leader) => {
    const { clock } = fleet;
    fleet.editLease({
      spec: { leaseDurationSeconds: 86_400, renewTime: '2999-01-01T00:00:00.000000Z' },
    });
    await clock.advanceAsync(20);
    const at = clock.now();
    leader.vanish();
    await underLoad(fleet, 7 * SECOND);
    assert.ok(silenceAfter(fleet, at, leader) <= 6 * SECOND);
    await healed(fleet);
  }));

test('S44 a leader that was paused for 30 s during mints and pushes does not continue', () =>
  onFleets(3, 10, async (fleet) => {
    const { clock, random } = fleet;
    for (let n = 0; n < 10; n += 1) fleet.createPod();
    await clock.advanceAsync(random() * 300);
    const leader = leaderOf(fleet);
    leader.process.stop();
    await underLoad(fleet, 8 * SECOND);
    await clock.advanceAsync(22 * SECOND);
    const wokenAt = clock.now();
    leader.process.resume();
    await underLoad(fleet, 2 * SECOND);
    assert.deepEqual(actsSince(fleet, wokenAt, leader), [], 'it does nothing');
    assert.equal(leaders(fleet).length, 1);
    await healed(fleet);
  }));

test('S44 a leader that was paused for less than 0.8 s continues', () =>
  onFleets(3, SEEDS, async (fleet, leader) => {
    const { clock } = fleet;
    leader.process.stop();
    await clock.advanceAsync(0.75 * SECOND);
    leader.process.resume();
    const at = clock.now();
    await underLoad(fleet, 2 * SECOND);
    assert.deepEqual(leaders(fleet), [leader.identity]);
    assert.deepEqual(termsBegun(fleet, at), [], 'it is the same term');
    await healed(fleet);
  }));

for (const [detail, holderIdentity] of Object.entries({ empties: '', 'gives away': 'someone' })) {
  test(`S40 when someone ${detail} the Lease, the leader stops as soon as it sees that, and another takes the Lease`, () =>
    onFleets(3, SEEDS, async (fleet, leader, at) => {
      fleet.editLease({ spec: { holderIdentity } });
      await underLoad(fleet, 6 * SECOND);
      const ended = fleet.leaseReports.find(
        (one) => one.at > at && one.report.kind === 'term-ended',
      );
      assert.equal(ended?.member.identity, leader.identity);
      assert.ok((ended?.at ?? 0) - at <= 10, 'at once');
      const [begun] = termsBegun(fleet, at);
      assert.ok((begun?.at ?? 0) > (ended?.at ?? 0) - 10, 'they overlap by no more than its watch');
      await healed(fleet);
    }));
}

test('S40 S46 when someone deletes the Lease, the leader recreates it, and its term continues', () =>
  onFleets(3, SEEDS, async (fleet, leader, at) => {
    fleet.deleteLease();
    await underLoad(fleet, 6 * SECOND);
    assert.deepEqual(leaders(fleet), [leader.identity]);
    assert.deepEqual(termsBegun(fleet, at), []);
    await healed(fleet);
  }));

test('S7 S43 while the API server is unavailable for 30 s, no term is extended, and afterwards there is one leader', () =>
  onFleets(3, SEEDS, async (fleet, leader) => {
    for (const { link } of fleet.alive()) link.become('refused');
    await underLoad(fleet, 5 * SECOND);
    const restsAt = fleet.clock.now();
    await fleet.clock.advanceAsync(25 * SECOND);
    const lastWrite = lastWriteOf(fleet, leader);
    assert.deepEqual(actsSince(fleet, lastWrite + RENEW_DEADLINE_MS, leader), []);
    assert.deepEqual(actsSince(fleet, restsAt), []);
    await healed(fleet);
  }));

test('S40 S46 while no controller can access the Lease, there is no leader, and afterwards there is one', () =>
  onFleets(3, SEEDS, async (fleet) => {
    const { clock } = fleet;
    const answer = { kind: 'answer', status: 403, body: '{"message":"forbidden"}' } as const;
    for (const { faults } of fleet.alive()) faults.order({ fault: answer, url: /leases/ });
    await underLoad(fleet, 5 * SECOND);
    assert.deepEqual(leaders(fleet), []);
    const at = clock.now();
    await underLoad(fleet, 2 * SECOND);
    assert.deepEqual(actsSince(fleet, at), []);
    await healed(fleet);
  }));

test('S15 S41 after a takeover while Vault is unavailable, every pod is served once Vault is back', () =>
  onFleets(3, SEEDS, async (fleet) => {
    fleet.vault.isAway = true;
    await underLoad(fleet, SECOND);
    const leader = leaderOf(fleet);
    leader.kill();
    await underLoad(fleet, 2 * SECOND);
    assert.equal(leaders(fleet).length, 1, 'a standby that was ready once takes over');
    await healed(fleet);
  }));

test('S41 S44 a standby whose watch of the Lease hangs still takes over', () =>
  onFleets(2, SEEDS, async (fleet, leader) => {
    const standby = fleet.alive().find((one) => one !== leader);
    standby?.link.become('deaf');
    await fleet.clock.advanceAsync(100);
    leader.vanish();
    await underLoad(fleet, 2 * SECOND);
    fleet.becomeGood();
    await assertHeals(fleet, 8.5 * SECOND);
    assertSound(fleet);
  }));
