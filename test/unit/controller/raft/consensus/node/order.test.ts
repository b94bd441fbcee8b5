import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  heartbeatOf,
  isHeartbeat,
} from '../../../../../../src/controller/raft/consensus/core/replicating.ts';
import type {
  AppendEntries,
  Request,
  Response,
} from '../../../../../../src/controller/raft/consensus/raft-messages.ts';
import { openStorage } from '../../../../../../src/controller/raft/consensus/storage/storage.ts';
import { toConfiguration } from '../../../../../support/rules/raft.ts';
import { agreeTo } from '../transport/rig.ts';
import { aNode, SlowDisk, watched } from './rig.ts';

test('S46 the only voter is confirmed as leader only when its first entry is on the disk', async () => {
  const { world, disk, node } = await aVoterOf('a');
  disk.hold();
  await world.clock.advanceAsync(1);
  assert.equal(node.status().role, 'leader');
  assert.equal(node.status().leadsUntil, undefined);
  disk.release();
  await world.clock.advanceAsync(0);
  assert.equal(node.status().leadsUntil, Number.POSITIVE_INFINITY);
});

test('a vote is sent only when it is on the disk', async () => {
  const { world, disk, ask } = await aFollower();
  disk.hold();
  const vote = { kind: 'request-vote', term: 2, lastIndex: 9, lastTerm: 1 } as const;
  const answer = watched(ask({ ...vote, leadershipTransfer: true }));
  await world.clock.advanceAsync(100);
  assert.equal(answer.value, undefined);
  disk.release();
  await world.clock.advanceAsync(0);
  assert.deepEqual(answer.value, { kind: 'request-vote', term: 2, granted: true });
  assert.deepEqual((await kept(disk)).hardState, { term: 2, votedFor: 'b' });
});

test('entries are acknowledged only when they are on the disk, but heartbeats at once', async () => {
  const { world, disk, ask } = await aFollower();
  disk.hold();
  const append = watched(ask(firstEntry));
  const heartbeat = watched(ask(heartbeatOf(1)));
  await world.clock.advanceAsync(100);
  assert.equal(append.value, undefined);
  assert.ok(isSuccess(heartbeat.value), 'the heartbeat is answered');
  disk.release();
  await world.clock.advanceAsync(0);
  assert.ok(isSuccess(append.value), 'the append is answered');
});

test('the answer to a heartbeat waits until its term is on the disk', async () => {
  const { world, disk, ask } = await aFollower();
  disk.hold();
  const heartbeat = watched(ask(heartbeatOf(7)));
  await world.clock.advanceAsync(100);
  assert.equal(heartbeat.value, undefined);
  disk.release();
  await world.clock.advanceAsync(0);
  assert.ok(isSuccess(heartbeat.value), 'it is answered');
  assert.equal((await kept(disk)).hardState.term, 7);
});

test('answers stay in order, even if a later one needs no write', async () => {
  const { world, disk, ask } = await aFollower();
  disk.hold();
  const answers: string[] = [];
  void ask(firstEntry).then(() => answers.push('the append'));
  void ask({ kind: 'timeout-now' }).then(() => answers.push('the other'));
  await world.clock.advanceAsync(100);
  assert.deepEqual(answers, []);
  disk.release();
  await world.clock.advanceAsync(0);
  assert.deepEqual(answers, ['the append', 'the other']);
});

test('a candidate asks for votes only when its own vote is on the disk', async () => {
  const { world, disk } = await aVoterOf('a,b');
  const asked = await world.peer('b', agreeTo);
  disk.hold();
  await world.clock.advanceAsync(900);
  assert.deepEqual(kindsOf(asked), ['request-pre-vote']);
  disk.release();
  await world.clock.advanceAsync(0);
  assert.deepEqual(kindsOf(asked).slice(0, 2), ['request-pre-vote', 'request-vote']);
});

test('a leader with a slow disk sends heartbeats, but no entries', async () => {
  const { world, disk, node } = await aVoterOf('a,b');
  const asked = await world.peer('b', agreeTo);
  await world.clock.advanceAsync(1_000);
  assert.equal(node.status().role, 'leader');
  disk.hold();
  asked.length = 0;
  assert.equal(node.change({ kind: 'add', id: 'c', address: 'c:1' }).kind, 'appended');
  await world.clock.advanceAsync(1_000);
  assert.ok(asked.length >= 6, `${asked.length} heartbeats`);
  assert.ok(asked.every(isHeartbeat));
  assert.equal(node.status().role, 'leader');
  disk.release();
  await world.clock.advanceAsync(0);
  assert.ok(asked.some((request) => hasEntries(request)));
});

/** Server `a`, a follower of b in term 1, with a connection from b. */
async function aFollower() {
  const { world, disk } = await aNode();
  const ask = world.client('b');
  await ask(heartbeatOf(1));
  return { world, disk, ask };
}

/** Server `a`, with this configuration on its disk. */
async function aVoterOf(configuration: string) {
  const disk = new SlowDisk();
  const storage = await disk.open('a');
  await storage.save({
    hardState: { term: 1, votedFor: undefined },
    append: [
      { kind: 'configuration', index: 1, term: 1, configuration: toConfiguration(configuration) },
    ],
  });
  await storage.close();
  return aNode({ disk });
}

async function kept({ folder }: SlowDisk) {
  const storage = await openStorage(folder, () => assert.fail('it is not there'));
  await storage.close();
  return storage.restored;
}

const firstEntry: AppendEntries = {
  ...heartbeatOf(1),
  entries: [{ kind: 'noop', index: 1, term: 1, data: new Uint8Array() }],
};

function isSuccess(response: Response | undefined): boolean {
  return response?.kind === 'append-entries' && response.success;
}

function hasEntries(request: Request): boolean {
  return request.kind === 'append-entries' && request.entries.length > 0;
}

function kindsOf(requests: readonly Request[]): string[] {
  return requests.map(({ kind }) => kind);
}
