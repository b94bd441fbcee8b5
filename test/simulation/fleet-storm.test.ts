import { test } from 'node:test';
import { storm } from './controller/storm.ts';
import { Fleet } from './fleet/fleet.ts';
import {
  assertHeals,
  assertLeaderStays,
  assertSound,
  assertTermsEndInTime,
} from './fleet/fleet-judgement.ts';
import { stormOfFleet } from './fleet/fleet-storm.ts';
import { SimRaft } from './fleet/sim-raft.ts';
import { forEachSeed } from './seeds.ts';

const SEEDS = Number(process.env['SEEDS'] ?? 100);
/** 3 s until a hung watch is opened again, and 5 s until the Lease that it shows has expired. */
const HEALED_WITHIN_MS = 8_500;

test('S40 S41 S43 S46 a fleet with both elections has one leader during and after any series of faults', async () => {
  await forEachSeed(SEEDS, async (seed) => {
    const fleet = new Fleet(seed);
    // Two Raft clusters, as after a new one replaced one that still runs.
    fleet.engines = [undefined, new SimRaft(fleet, 1), new SimRaft(fleet, 2)];
    await stormOfFleet(fleet, seed, async () => {
      await fleet.clock.advanceAsync(1_000 * fleet.random());
      for (const one of fleet.alive()) if (fleet.random() < 0.1) one.raft?.elect(one);
    });
    // Time for one more Raft election.
    await assertHeals(fleet, HEALED_WITHIN_MS + 2_000);
    await assertLeaderStays(fleet);
    assertSound(fleet);
  });
});

test('S7 S12 S40 S41 S43 S44 S46 during any series of faults, every pod is served, and the time with two leaders is limited', async () => {
  await forEachSeed(SEEDS, async (seed) => {
    const fleet = new Fleet(seed);
    await stormOfFleet(fleet, seed, () => storm(fleet, 1));
    await assertHeals(fleet, HEALED_WITHIN_MS);
    assertSound(fleet);
  });
});

test('S40 S46 each time etcd is restored from a backup, there is one leader again', async () => {
  await forEachSeed(SEEDS / 2, async (seed) => {
    const fleet = new Fleet(seed);
    const { api, clock, random } = fleet;
    const backups = [api.backUp()];
    await stormOfFleet(fleet, seed, async () => {
      await clock.advanceAsync(1_000 * random());
      backups.push(api.backUp());
      if (random() < 0.02) fleet.pick(backups.slice(-30)).restore();
    });
    // The Lease may have to expire twice, because only a conflict shows that the known version is outdated.
    await assertHeals(fleet, HEALED_WITHIN_MS + 5_500);
    await assertLeaderStays(fleet);
    assertTermsEndInTime(fleet);
  });
});
