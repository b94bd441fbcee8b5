import assert from 'node:assert/strict';
import { test } from 'node:test';
import { assertAllServed } from './controller/judgement.ts';
import type { Fleet, Member } from './fleet/fleet.ts';
import {
  actsOf,
  fleetOf,
  leaderOf,
  silenceAfter,
  underLoad,
  untilConnecting,
} from './fleet/fleet-driver.ts';
import { assertSound, leaders } from './fleet/fleet-judgement.ts';
import { forEachSeed } from './seeds.ts';

const SECOND = 1_000;
const MINUTE = 60 * SECOND;
const SEEDS = 7;

/** Three controllers under load, and faults of the leader. */
async function afterwards(
  seed: number,
  happen: (fleet: Fleet, leader: Member) => void,
  { controllers = 3, ms = 2 * SECOND } = {},
) {
  const fleet = await fleetOf(controllers, seed);
  const leader = leaderOf(fleet);
  const at = fleet.cluster.clock.now();
  happen(fleet, leader);
  await underLoad(fleet, ms);
  return { fleet, leader, at };
}

async function assertNothingLost(fleet: Fleet): Promise<void> {
  await fleet.cluster.untilAllServed(2 * MINUTE);
  assertAllServed(fleet.cluster);
  assertSound(fleet);
}

test('S41 when the leader is killed, another controller pushes within a second, and nothing is lost', async () => {
  await forEachSeed(SEEDS, async (seed) => {
    const { fleet, leader, at } = await afterwards(seed, (all, one) => all.kill(one));
    const silence = silenceAfter(fleet, at, leader);
    assert.ok(silence <= SECOND, `silent for ${silence} ms`);
    await assertNothingLost(fleet);
  });
});

test('S41 when the leader is killed and its container restarts at once, a standby pushes within a second', async () => {
  await forEachSeed(SEEDS, async (seed) => {
    const { fleet, leader, at } = await afterwards(seed, (all, one) => {
      all.kill(one);
      all.start(one.host);
    });
    const silence = silenceAfter(fleet, at, leader);
    assert.ok(silence <= SECOND, `silent for ${silence} ms`);
    await assertNothingLost(fleet);
  });
});

test('S41 when the leader is stopped, another controller pushes within 500 ms, and pushes in flight finish', async () => {
  await forEachSeed(SEEDS, async (seed) => {
    const { fleet, leader, at } = await afterwards(seed, (all, one) => all.terminate(one));
    const silence = silenceAfter(fleet, at, leader);
    assert.ok(silence <= SECOND / 2, `silent for ${silence} ms`);
    assert.equal(leader.process.state, 'dead', 'it exits');
    const begun = actsOf(fleet, leader, at).filter(({ kind }) => kind !== 'push');
    assert.deepEqual(begun, [], 'it starts nothing more');
    const own = fleet.cluster.sendings.filter(({ sender }) => sender === leader.sender);
    assert.deepEqual(
      own.filter(({ heard }) => heard === undefined),
      [],
      'no push is broken off',
    );
    await assertNothingLost(fleet);
  });
});

test('S41 a push that is still connecting is sent although the leader is being stopped', async () => {
  await forEachSeed(SEEDS, async (seed) => {
    const fleet = await fleetOf(3, seed);
    const leader = leaderOf(fleet);
    const pod = await untilConnecting(fleet, leader);
    const at = fleet.cluster.clock.now();
    fleet.terminate(leader);
    await underLoad(fleet, SECOND);
    const own = actsOf(fleet, leader, at).filter((act) => act.pod === pod);
    assert.deepEqual(
      own.map(({ kind }) => kind),
      ['push'],
    );
    await assertNothingLost(fleet);
  });
});

test("S41 when the leader's machine vanishes, another controller pushes within 2.5 s", async () => {
  await forEachSeed(SEEDS, async (seed) => {
    const { fleet, leader, at } = await afterwards(seed, (all, one) => all.vanish(one), {
      ms: 4 * SECOND,
    });
    const silence = silenceAfter(fleet, at, leader);
    assert.ok(silence <= 2.5 * SECOND, `silent for ${silence} ms`);
    await assertNothingLost(fleet);
  });
});

test('S41 when the machine of a leader without heartbeats vanishes, another controller pushes within 6 s', async () => {
  await forEachSeed(SEEDS, async (seed) => {
    const fleet = await fleetOf(3, seed);
    fleet.peers.weather.heartbeats = 'none';
    fleet.peers.resetAll();
    await underLoad(fleet, 2 * SECOND);
    const [leader, at] = [leaderOf(fleet), fleet.cluster.clock.now()];
    fleet.vanish(leader);
    await underLoad(fleet, 7 * SECOND);
    const silence = silenceAfter(fleet, at, leader);
    assert.ok(silence > 2.5 * SECOND && silence <= 6 * SECOND, `silent for ${silence} ms`);
    await assertNothingLost(fleet);
  });
});

test('S41 a single controller releases the Lease when it stops, and the next one leads at once', async () => {
  const { fleet, leader } = await afterwards(1, (all, one) => all.terminate(one), {
    controllers: 1,
  });
  assert.equal(leader.process.state, 'dead');
  const at = fleet.cluster.clock.now();
  fleet.start();
  await underLoad(fleet, SECOND);
  const silence = silenceAfter(fleet, at);
  assert.ok(silence <= SECOND / 2, `silent for ${silence} ms`);
  await assertNothingLost(fleet);
});

test('S42 between its takeover and its first push, a standby only mints', async () => {
  for (const how of ['kill', 'terminate', 'vanish'] as const) {
    await forEachSeed(3, async (seed) => {
      const { fleet, at } = await afterwards(seed, (all, one) => all[how](one), {
        ms: 7 * SECOND,
      });
      const began = fleet.reports.find((one) => one.at > at && one.report.kind === 'term-began');
      assert.ok(began !== undefined, 'another one takes over');
      const first = fleet.acts.find((act) => act.kind === 'push' && act.at > began.at);
      assert.ok(first?.identity === began.identity, 'it pushes');
      const asked = fleet.asked.filter(
        ({ identity, at: when }) =>
          identity === began.identity && when >= began.at && when <= first.at,
      );
      assert.deepEqual(
        asked.map(({ request }) => request.name),
        [],
        'no list, no read',
      );
      const mint = fleet.acts.find((act) => act.identity === began.identity);
      const { sender } = fleet.all.find(({ identity }) => identity === began.identity) ?? {};
      const seen = fleet.cluster.startsSeen.find(
        (one) => one.sender === sender && one.pod === mint?.pod,
      );
      const due = Math.max(began.at, seen?.at ?? 0);
      assert.equal(mint?.at, due, 'the first mint starts with the term, or with the first pod');
    });
  }
});

test('S45 while three controllers are restarted one after another, every pod is served, and 99 % of them within 2 s', async () => {
  await forEachSeed(3, async (seed) => {
    const fleet = await fleetOf(3, seed);
    for (const old of fleet.alive()) {
      fleet.start();
      await underLoad(fleet, 2 * SECOND);
      fleet.terminate(old);
      await underLoad(fleet, 2 * SECOND);
    }
    await assertNothingLost(fleet);
    assert.equal(fleet.alive().length, 3);
    const waits = fleet.cluster.nodes.pods
      .map(({ startedAt, servedAt = Number.POSITIVE_INFINITY }) => servedAt - startedAt)
      .toSorted((a, b) => a - b);
    const p99 = waits[Math.floor(waits.length * 0.99)] ?? Number.POSITIVE_INFINITY;
    assert.ok(p99 < 2 * SECOND, `p99 ${p99} ms`);
  });
});

test('S46 when one to seven controllers start at the same moment, one of them leads', async () => {
  for (const controllers of [1, 2, 3, 5, 7]) {
    await forEachSeed(2, async (seed) => {
      const fleet = await fleetOf(controllers, seed);
      assert.equal(leaders(fleet).length, 1);
      await underLoad(fleet, 7 * SECOND);
      const terms = fleet.reports.filter(({ report }) => report.kind === 'term-began');
      assert.equal(terms.length, 1, 'no other term starts');
      await assertNothingLost(fleet);
    });
  }
});

test('S46 while the number of controllers changes, there is one leader, except during hand-overs', async () => {
  await forEachSeed(4, async (seed) => {
    const fleet = await fleetOf(1, seed);
    const { clock, random } = fleet.cluster;
    for (let change = 0; change < 20; change += 1) {
      const candidates = fleet.candidates();
      if (candidates.length < 2 || random() < 0.5) fleet.start();
      else fleet.terminate(fleet.cluster.pick(candidates));
      for (let step = 0; step < 10; step += 1) {
        await underLoad(fleet, 50);
        assert.ok(leaders(fleet).length <= 1, `${leaders(fleet).join()} lead at ${clock.now()}`);
      }
      assert.equal(leaders(fleet).length, 1, 'there is one leader within half a second');
    }
    await assertNothingLost(fleet);
  });
});
