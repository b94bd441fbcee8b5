import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DEFAULT_SETTINGS } from '../../../../../../src/controller/raft/consensus/core/raft-io.ts';
import { heartbeatOf } from '../../../../../../src/controller/raft/consensus/core/replicating.ts';
import { aLeader, aNode, SlowDisk, type TestNode, World } from './rig.ts';

test('S46 a cluster grows from one to three servers, and all agree on the leader', async () => {
  const { nodes } = await aCluster(['a', 'b', 'c']);
  for (const { node } of nodes) {
    const { leader, configuration } = node.status();
    assert.equal(leader, 'a');
    assert.deepEqual(
      configuration.servers.map(({ id, suffrage }) => `${id} ${suffrage}`),
      ['a voter', 'b voter', 'c voter'],
    );
  }
});

test('S41 when the leader stops another one leads, and after a restart it follows', async () => {
  const { world, nodes } = await aCluster(['a', 'b', 'c']);
  const [old, ...others] = nodes;
  await old?.node.stop();
  await world.clock.advanceAsync(2_000);
  const leader = leaderOf(others);
  assert.ok((leader?.node.status().leadsUntil ?? 0) > world.clock.now());
  const again = await world.node('a', old && { disk: new SlowDisk(old.disk.folder) });
  await world.clock.advanceAsync(1_000);
  assert.equal(again.node.status().leader, leader?.node.id);
  assert.equal(again.node.status().commit, leader?.node.status().commit);
});

test('S41 if the leader is known to have ended, the election starts at once', async () => {
  const { world, nodes } = await aCluster(['a', 'b', 'c']);
  const [old, ...others] = nodes;
  await old?.node.stop();
  for (const { node } of others) node.onLeaderExit('a');
  await world.clock.advanceAsync(DEFAULT_SETTINGS.heartbeatMs);
  assert.ok(leaderOf(others) !== undefined);
});

test('S41 a leader hands over to the given server at once', async () => {
  const { world, nodes } = await aCluster(['a', 'b', 'c']);
  const [old] = nodes;
  assert.deepEqual(old?.node.transfer('c'), { kind: 'begun' });
  await world.clock.advanceAsync(0);
  assert.equal(leaderOf(nodes)?.node.id, 'c');
  assert.equal(old.node.status().leadsUntil, undefined);
});

test('a vote is kept after a restart', async () => {
  const { world, node, disk } = await aNode();
  const vote = { kind: 'request-vote', term: 5 } as const;
  const request = { ...vote, lastIndex: 0, lastTerm: 0, leadershipTransfer: false };
  assert.deepEqual(await world.client('b')(request), { ...vote, granted: true });
  await node.stop();
  await world.node('a', { disk: new SlowDisk(disk.folder.restarted(() => 0)) });
  assert.deepEqual(await world.client('c')(request), { ...vote, granted: false });
});

test('a cluster is bootstrapped only on an empty disk', async () => {
  const { world, node, disk } = await aLeader();
  await node.stop();
  const term = node.status().term;
  const again = await world.node('a', { disk, bootstrap: true });
  await world.clock.advanceAsync(0);
  assert.equal(again.node.status().term, term + 1);
});

test('a server that knows of a term does not bootstrap a cluster', async () => {
  const { world, node, disk } = await aNode();
  await world.client('b')(heartbeatOf(7));
  await node.stop();
  const again = await world.node('a', { disk, bootstrap: true });
  await world.clock.advanceAsync(5_000);
  assert.equal(again.node.status().role, 'follower');
  assert.equal(again.node.status().term, 7);
});

test('a long log is compacted, and a new server gets a snapshot', async () => {
  const settings = { ...DEFAULT_SETTINGS, trailingEntries: 2 };
  const world = new World();
  const first = await world.node('a', { bootstrap: true, settings });
  await world.clock.advanceAsync(0);
  for (let port = 1; port <= 10; port += 1) await change(world, first, 'x', `x:${port}`);
  const { snapshotIndex, lastIndex } = first.node.status();
  assert.ok(lastIndex - snapshotIndex <= 5, `a snapshot of ${snapshotIndex}, of ${lastIndex}`);
  const { node: joined } = await world.node('b', { settings });
  await change(world, first, 'b', 'b:1');
  await world.clock.advanceAsync(500);
  assert.equal(joined.status().snapshotIndex, first.node.status().snapshotIndex);
  assert.equal(joined.status().commit, first.node.status().commit);
  await first.node.stop();
  const again = await world.node('a', { disk: new SlowDisk(first.disk.folder), settings });
  assert.deepEqual(again.node.status().configuration, first.node.status().configuration);
  assert.ok(again.node.status().snapshotIndex >= snapshotIndex);
});

test('a server that sends no id is identified by its address', async () => {
  const { world, node } = await aNode();
  await world.client('', 'old:1')(heartbeatOf(1));
  assert.equal(node.status().leader, 'old:1');
});

/** The first server has bootstrapped the cluster, and leads. The others were added as voters. */
async function aCluster(names: readonly string[]) {
  const world = new World();
  const nodes: TestNode[] = [];
  for (const name of names) {
    const [first] = nodes;
    // Each server has another election timeout.
    const random = () => (nodes.length + 1) / 10;
    const added = await world.node(name, { bootstrap: first === undefined, random });
    nodes.push(added);
    await world.clock.advanceAsync(0);
    if (first === undefined) continue;
    await change(world, first, name, added.address);
    await world.clock.advanceAsync(500);
    assert.equal(first.node.change({ kind: 'promote', id: name }).kind, 'appended');
    await world.clock.advanceAsync(500);
  }
  return { world, nodes };
}

async function change(world: World, { node }: TestNode, id: string, address: string) {
  assert.equal(node.change({ kind: 'add', id, address }).kind, 'appended');
  await world.clock.advanceAsync(0);
}

function leaderOf(nodes: readonly TestNode[]): TestNode | undefined {
  const leaders = nodes.filter(({ node }) => node.status().role === 'leader');
  assert.ok(leaders.length < 2, `${leaders.length} lead`);
  return leaders[0];
}
