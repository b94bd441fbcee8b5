import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { DEFAULT_SETTINGS } from '../../../../../../src/controller/raft/consensus/core/raft-io.ts';
import { heartbeatOf } from '../../../../../../src/controller/raft/consensus/core/replicating.ts';
import { TransportError } from '../../../../../../src/controller/raft/consensus/transport/connection.ts';
import { agreeTo } from '../transport/rig.ts';
import { aLeader, aNode, SlowDisk, watched } from './rig.ts';

const PROBLEMS = [
  ['ENOSPC', 'full'],
  ['EROFS', 'read-only'],
  ['EIO', 'failed'],
] as const;
for (const [code, problem] of PROBLEMS) {
  test(`after ${code} the node sends nothing more, and reports: ${problem}`, async () => {
    const { world, node, disk, failures } = await aNode();
    const ask = world.client('b');
    await ask(heartbeatOf(1));
    disk.folder.failWith(code, 'write');
    const vote = { kind: 'request-vote', term: 2, lastIndex: 0, lastTerm: 0 } as const;
    const answer = watched(ask({ ...vote, leadershipTransfer: true }));
    await world.clock.advanceAsync(0);
    assert.deepEqual(
      failures.map((failure) => failure.problem),
      [problem],
    );
    assert.ok(answer.error instanceof TransportError, 'its connection is closed');
    const after = watched(ask(heartbeatOf(1)));
    await world.clock.advanceAsync(10_000);
    assert.ok(after.error instanceof TransportError, 'its port is closed');
    assert.deepEqual(node.change({ kind: 'remove', id: 'b' }), {
      kind: 'refused',
      why: 'not-leader',
    });
    assert.ok(disk.isClosed);
    assert.equal(failures.length, 1);
  });
}

test('S40 a leader whose disk fails stops leading', async () => {
  const { world, node, disk, failures } = await aLeader();
  assert.equal(node.status().role, 'leader');
  disk.folder.failWith('ENOSPC', 'write');
  node.change({ kind: 'add', id: 'b', address: 'b:1' });
  await world.clock.advanceAsync(0);
  assert.equal(failures.length, 1);
  const { role, leader, leadsUntil, canChange, peers } = node.status();
  assert.deepEqual(
    { role, leader, leadsUntil, canChange, peers },
    { role: 'follower', leader: undefined, leadsUntil: undefined, canChange: false, peers: [] },
  );
});

test('messages that wait for the disk when the node stops are never sent', async () => {
  const { world, node, disk, failures, reports } = await aNode();
  const ask = world.client('b');
  disk.hold();
  const answer = watched(ask(heartbeatOf(3)));
  await world.clock.advanceAsync(0);
  const stopped = watched(node.stop().then(() => 'stopped'));
  disk.release();
  await world.clock.advanceAsync(1_000);
  assert.equal(stopped.value, 'stopped');
  assert.ok(answer.error instanceof TransportError);
  assert.deepEqual([failures, reports], [[], []]);
});

test('a node that has stopped sends nothing, and can be stopped again', async () => {
  const { world, node, disk } = await aLeader();
  await world.peer('b', agreeTo);
  node.change({ kind: 'add', id: 'b', address: 'b:1' });
  await world.clock.advanceAsync(500);
  await node.stop();
  assert.equal(world.clock.nextWake(), undefined);
  await node.stop();
  const dialled = world.network.dialled.length;
  node.onLeaderExit('a');
  assert.deepEqual(node.transfer(), { kind: 'refused', why: 'not-leader' });
  await world.clock.advanceAsync(10_000);
  assert.equal(world.network.dialled.length, dialled);
  assert.ok(disk.isClosed);
});

test('a node that cannot listen does not start, and closes its storage', async () => {
  const disk = new SlowDisk();
  const listen = () => Promise.reject(new Error('the port is taken'));
  await assert.rejects(aNode({ disk, listen }), /the port is taken/);
  assert.ok(disk.isClosed);
});

test('a node that cannot write the new cluster to the disk does not start', async () => {
  const { world, node, disk } = await aNode();
  await node.stop();
  disk.folder.failWith('ENOSPC', 'write');
  await assert.rejects(world.node('a', { disk, bootstrap: true }), /no space is left/);
});

test('S41 a request to a server that has vanished ends after an election timeout', async () => {
  const { world, node, reports } = await aLeader();
  world.network.silence('b:1');
  node.change({ kind: 'add', id: 'b', address: 'b:1' });
  await world.clock.advanceAsync(DEFAULT_SETTINGS.electionMaxMs);
  const problems = reports.map((report) =>
    report.kind === 'unanswered' && report.error instanceof TransportError
      ? `${report.to} ${report.error.problem}`
      : report.kind,
  );
  assert.deepEqual(new Set(problems), new Set(['b late']));
});

test('a malformed message is reported, and ends only its connection', async () => {
  const { world, node, reports } = await aNode();
  const stream = await world.network.streams.dial('a:1', new AbortController().signal);
  stream.write(Buffer.from('GET / HTTP/1.1\r\n\r\n'));
  await once(stream, 'close');
  assert.deepEqual(
    reports.map(({ kind }) => kind),
    ['malformed'],
  );
  await world.client('b')(heartbeatOf(1));
  assert.equal(node.status().leader, 'b');
});
