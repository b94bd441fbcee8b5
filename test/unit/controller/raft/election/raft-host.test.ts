import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RaftNode } from '../../../../../src/controller/raft/consensus/node/raft-node.ts';
import { NOTHING_KEPT } from '../../../../../src/controller/raft/consensus/storage/kept-state.ts';
import type { Storage } from '../../../../../src/controller/raft/consensus/storage/storage.ts';
import { StorageError } from '../../../../../src/controller/raft/consensus/storage/storage-error.ts';
import {
  createRaftHost,
  type NodeRun,
} from '../../../../../src/controller/raft/election/raft-host.ts';
import { aRaftStatus } from '../../../../support/raft/raft-status.ts';
import { virtualClock } from '../../../../support/virtual-clock.ts';

const ONE = { id: 'one', epoch: 1 };
const TWO = { id: 'one', epoch: 2 };
const FULL = new StorageError('full', 'there is no space left');

/** A host with a disk and a port that can fail, and a log of what it did. */
function aHost() {
  const clock = virtualClock();
  const did: string[] = [];
  const failures: Error[] = [];
  let running: NodeRun | undefined;
  const attempt = <T>(what: string, value: T): T => {
    const failure = failures.shift();
    did.push(failure === undefined ? what : `${what} failed`);
    if (failure !== undefined) throw failure;
    return value;
  };
  const storageOf = (name: string): Storage => ({
    serverId: `server of ${name}`,
    restored: NOTHING_KEPT,
    save: async () => {},
    close: async () => attempt(`close ${name}`, undefined),
  });
  const host = createRaftHost({
    clock,
    open: async ({ epoch }) => attempt(`open ${epoch}`, storageOf(`${epoch}`)),
    async start(run) {
      const node = aNode(() => void did.push(`stop ${run.cluster.epoch}`));
      running = attempt(`start ${run.cluster.epoch}${run.bootstrap ? ' as holder' : ''}`, run);
      return node;
    },
    started: () => void did.push('started'),
    opened: ({ epoch }, serverId, isEmpty) =>
      void did.push(`opened ${epoch}: ${serverId}${isEmpty ? ', empty' : ''}`),
    trouble: (error) => void did.push(`trouble: ${error?.message ?? 'none'}`),
  });
  const settle = () => clock.advanceAsync(0);
  return {
    host,
    clock,
    did,
    settle,
    fail: (...errors: Error[]) => failures.push(...errors),
    run: () => running,
  };
}

function aNode(stop: () => void): RaftNode {
  const refused = { kind: 'refused', why: 'not-leader' } as const;
  return {
    id: 'node',
    status: () => aRaftStatus(),
    change: () => refused,
    transfer: () => refused,
    onLeaderExit() {},
    stop: async () => stop(),
  };
}

test('S46 an opened folder is reported, and its server runs on request', async () => {
  const { host, did, settle } = aHost();
  host.open(ONE);
  await settle();
  assert.equal(host.node(), undefined);
  host.run(ONE, true);
  await settle();
  assert.notEqual(host.node(), undefined);
  assert.deepEqual(did, ['open 1', 'opened 1: server of 1, empty', 'start 1 as holder', 'started']);
});

test('S46 another cluster is opened after the previous server has stopped', async () => {
  const { host, did, settle } = aHost();
  host.open(ONE);
  host.run(ONE, false);
  await settle();
  host.open(TWO);
  host.run(TWO, false);
  await settle();
  assert.deepEqual(
    did.filter((one) => /stop|start |open 2/.test(one)),
    ['start 1', 'stop 1', 'open 2', 'start 2'],
  );
});

test('S46 an opened folder without a server is closed, too', async () => {
  const { host, did, settle } = aHost();
  host.open(ONE);
  await settle();
  await host.stop();
  assert.deepEqual(did.at(-1), 'close 1');
});

test('S43 a folder that cannot be closed does not block the next one', async () => {
  const { host, did, settle, fail } = aHost();
  host.open(ONE);
  await settle();
  fail(FULL);
  host.open(TWO);
  await settle();
  assert.deepEqual(did.slice(2), ['close 1 failed', 'open 2', 'opened 2: server of 2, empty']);
});

test('S43 a full disk is tried again after a while, and its recovery is reported', async () => {
  const { host, clock, did, settle, fail } = aHost();
  fail(FULL, FULL);
  host.open(ONE);
  await settle();
  assert.deepEqual(did, ['open 1 failed', `trouble: ${FULL.message}`]);
  await clock.advanceAsync(60_000);
  assert.deepEqual(did.slice(-2), ['open 1', 'opened 1: server of 1, empty']);
  host.run(ONE, false);
  await settle();
  assert.deepEqual(did.slice(-3), ['start 1', 'trouble: none', 'started']);
});

test('S43 after a disk failure the folder is opened again, and the server runs on request', async () => {
  const { host, clock, did, settle, run } = aHost();
  host.open(ONE);
  host.run(ONE, false);
  await settle();
  run()?.failed(FULL);
  assert.equal(host.node(), undefined);
  await clock.advanceAsync(60_000);
  assert.deepEqual(did.slice(4), [
    `trouble: ${FULL.message}`,
    'open 1',
    'opened 1: server of 1, empty',
  ]);
  host.run(ONE, false);
  await settle();
  assert.deepEqual(did.slice(-3), ['start 1', 'trouble: none', 'started']);
  assert.notEqual(host.node(), undefined);
});

test('S43 after a failed start the folder is opened again', async () => {
  const { host, clock, did, settle, fail } = aHost();
  host.open(ONE);
  await settle();
  fail(FULL);
  host.run(ONE, false);
  await clock.advanceAsync(60_000);
  assert.deepEqual(did.slice(2), [
    'start 1 failed',
    `trouble: ${FULL.message}`,
    'open 1',
    'opened 1: server of 1, empty',
  ]);
  assert.equal(host.node(), undefined);
});

test('S46 a failing cluster is abandoned as soon as another one is requested', async () => {
  const { host, clock, did, settle, fail } = aHost();
  fail(FULL);
  host.open(ONE);
  await settle();
  host.open(TWO);
  await settle();
  assert.deepEqual(did.slice(2), ['open 2', 'opened 2: server of 2, empty']);
  await clock.advanceAsync(60_000);
  assert.equal(did.length, 4);
});

test('S41 after a stop nothing runs, whatever has failed before', async () => {
  const { host, clock, did, settle, run } = aHost();
  host.open(ONE);
  host.run(ONE, false);
  await settle();
  run()?.failed(FULL);
  await host.stop();
  await clock.advanceAsync(60_000);
  assert.equal(host.node(), undefined);
  assert.deepEqual(did.at(-1), `trouble: ${FULL.message}`);
});
