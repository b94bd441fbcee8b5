import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Fleet } from './fleet/fleet.ts';
import { leaderOf, underLoad } from './fleet/fleet-driver.ts';
import { assertSound, leaders } from './fleet/fleet-judgement.ts';
import type { Member } from './fleet/sim-member.ts';
import { SimRaft } from './fleet/sim-raft.ts';
import { forEachSeed } from './seeds.ts';

async function threeByRaft(seed: number) {
  const fleet = new Fleet(seed);
  const raft = new SimRaft(fleet, 1);
  fleet.engines = [raft];
  for (let n = 0; n < 3; n += 1) fleet.start();
  await fleet.clock.advanceAsync(3_000);
  await underLoad(fleet, 300);
  return { fleet, raft, clock: fleet.clock };
}

/** The ways to lose a Raft leader, and the longest time until the next election. */
const LOSSES: readonly [string, number, (fleet: Fleet, leader: Member) => void][] = [
  ['vanishes', 2_100, (_, leader) => leader.vanish()],
  ['is paused', 2_100, (_, leader) => leader.process.stop()],
  ['is stopped', 2_500, (_, leader) => leader.terminate()],
  ['is killed, which its peers report', 200, (_, leader) => leader.kill()],
  ['is deposed', 0, ({ all }, old) => old.raft?.elect(all.find((one) => one !== old) ?? old)],
];

for (const [loss, withinMs, lose] of LOSSES) {
  test(`S41 when Raft’s leader ${loss}, the next one takes the Lease at once`, async () => {
    await forEachSeed(10, async (seed) => {
      const { fleet, raft, clock } = await threeByRaft(seed);
      const before = leaderOf(fleet);
      lose(fleet, before);
      for (let ms = 0; ms < withinMs && raft.leader === before; ms += 5)
        await clock.advanceAsync(5);
      const elected = raft.leader?.identity;
      assert.notEqual(elected, before.identity);
      await clock.advanceAsync(20);
      assert.equal(fleet.register.lease?.holder, elected);
      before.process.resume();
      await clock.advanceAsync(10_000);
      assert.deepEqual(leaders(fleet), [elected]);
      assertSound(fleet);
    });
  });
}

test('S43 forged resets change the Raft leader at most once in 30 seconds', async () => {
  await forEachSeed(10, async (seed) => {
    const { fleet, raft, clock } = await threeByRaft(seed);
    fleet.peers.weather.forged = 0.5;
    for (let second = 0; second < 120; second += 1) {
      fleet.peers.resetAll();
      await clock.advanceAsync(1_000);
    }
    assert.ok(raft.term >= 3 && raft.term <= 6, `${raft.term} terms`);
    assertSound(fleet);
  });
});
