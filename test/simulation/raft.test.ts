import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Cluster } from './raft/cluster.ts';
import { assertRecovers } from './raft/good-weather.ts';
import { stormOver } from './raft/storm.ts';
import { forEachSeed } from './seeds.ts';

const SEEDS = Number(process.env['SEEDS'] ?? 500);
/** For the shorter tests, with one event each. */
const STORIES = Math.ceil(SEEDS / 10);

test('a Raft cluster keeps every rule during any series of faults, and recovers afterwards', async () => {
  const seen = { leaderChanges: 0, installs: 0, changes: 0 };
  await forEachSeed(SEEDS, async (seed) => {
    const cluster = new Cluster(seed);
    for (let n = 0; n < seed % 5; n += 1) cluster.join();
    cluster.world.advance(2_000);
    stormOver(cluster, 25);
    assertRecovers(cluster);
    seen.leaderChanges += cluster.judge.leaderChanges;
    seen.installs += cluster.judge.installs;
    seen.changes += cluster.judge.changes;
  });
  // A storm without events would prove nothing.
  assert.ok(seen.leaderChanges > 3 && seen.installs > 0 && seen.changes > 3, JSON.stringify(seen));
});

test('a Raft server that comes back after a partition does not disturb the leader', () =>
  forEachSeed(STORIES, (seed) => {
    const cluster = Cluster.settled(seed, 3);
    const leader = cluster.theLeader();
    const term = leader.raft?.status().term;
    const follower = cluster.world.pick(cluster.all.filter((one) => one !== leader));
    assert.ok(follower);
    cluster.cutOff(follower, 'both');
    cluster.world.advance(10_000);
    cluster.network.heal();
    cluster.world.advance(3_000);
    assert.equal(cluster.theLeader(), leader);
    assert.equal(leader.raft?.status().term, term);
  }));

test('a Raft server that receives nothing and asks for votes does not disturb the leader', () =>
  forEachSeed(STORIES, (seed) => {
    const cluster = Cluster.settled(seed, 3, 1);
    const leader = cluster.theLeader();
    const others = cluster.all.filter((one) => one !== leader);
    const deaf = cluster.world.pick(others);
    assert.ok(deaf);
    const term = leader.raft?.status().term;
    cluster.cutOff(deaf, 'in');
    cluster.world.advance(10_000);
    assert.ok((deaf.raft?.status().term ?? 0) > (term ?? 0), 'it asks');
    assert.equal(cluster.theLeader(), leader);
    assert.equal(leader.raft?.status().term, term);
  }));

test('a Raft leader that receives nothing steps down, and another one leads', () =>
  forEachSeed(STORIES, (seed) => {
    const cluster = Cluster.settled(seed, 3);
    const leader = cluster.theLeader();
    // Its followers still receive its messages.
    cluster.cutOff(leader, 'in');
    cluster.world.advance(700);
    assert.ok(!leader.isLeader(), 'it has stepped down');
    cluster.until('another leads', 3_000, () => cluster.leaders().length === 1);
  }));

test('a Raft leader hands over within 100 ms, and no committed entry is lost', () =>
  forEachSeed(STORIES, (seed) => {
    const cluster = Cluster.settled(seed, 3);
    const leader = cluster.theLeader();
    for (let n = 0; n < 20; n += 1) cluster.propose(leader);
    const last = leader.raft?.status().lastIndex ?? 0;
    leader.feed({ kind: 'transfer' });
    cluster.propose(leader);
    assert.equal(leader.raft?.status().lastIndex, last, 'it accepts no entry while it hands over');
    const next = () => cluster.leaders().find((one) => one !== leader);
    cluster.until('another leads', 100, () => next() !== undefined && !leader.isLeader());
    const term = next()?.raft?.status().term;
    cluster.until('all is committed', 200, () => (next()?.appliedIndex ?? 0) > last);
    assert.equal(next()?.raft?.status().term, term, 'one election is enough');
  }));

test('after a Raft leader has ended, another one leads within a second, or much sooner if peers report it', async () => {
  const untold: number[] = [];
  const told: number[] = [];
  await forEachSeed(STORIES, async (seed) => {
    untold.push(timeWithoutLeader(seed, { isTold: false }));
    told.push(timeWithoutLeader(seed, { isTold: true }));
  });
  assert.ok(Math.max(...untold) <= 1_000, `the longest took ${Math.max(...untold)} ms`);
  const quick = told.filter((ms) => ms <= 200);
  assert.ok(quick.length >= 0.9 * told.length, `told, they took ${told.join()} ms`);
});

/** Two split votes, which are rare, take as long as an election without a report. */
function timeWithoutLeader(seed: number, { isTold }: { readonly isTold: boolean }): number {
  const cluster = Cluster.settled(seed, 3);
  const leader = cluster.theLeader();
  const killedAt = cluster.world.now;
  leader.crash();
  if (isTold) for (const one of cluster.up()) one.feed({ kind: 'leader-gone', leader: leader.id });
  cluster.until('another leads', 3_000, () => cluster.leaders().length === 1);
  return cluster.world.now - killedAt;
}
