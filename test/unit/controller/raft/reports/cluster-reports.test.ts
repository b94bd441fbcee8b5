import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RaftWireError } from '../../../../../src/controller/raft/consensus/wire/header.ts';
import type {
  RaftElectionReport,
  ShapeReport,
} from '../../../../../src/controller/raft/election/reports.ts';
import type {
  SerfChange,
  SerfMember,
} from '../../../../../src/controller/raft/gossip/serf/serf-io.ts';
import { reportCluster } from '../../../../../src/controller/raft/reports/report-cluster.ts';
import { createMetrics } from '../../../../../src/shared/telemetry/metrics/metrics.ts';
import { otherMember } from '../../../../support/raft/raft-election.ts';
import { sampleOf } from '../../../../support/telemetry/read-metrics.ts';
import { recordedLog } from '../../../../support/telemetry/recorded-log.ts';
import { virtualClock } from '../../../../support/virtual-clock.ts';

const SHAPE: ShapeReport = {
  kind: 'shape',
  epoch: 2,
  term: 7,
  servers: 4,
  voters: 3,
  isLeader: true,
};
const NODE = otherMember().node;

function member(change: SerfChange, who: SerfMember = otherMember()): RaftElectionReport {
  return { kind: 'member', change, member: who };
}

test('a member with unreadable metadata is logged by its gossip name', () => {
  const { log, reporter } = reporting();
  reporter.election(member('joined', { ...otherMember(), meta: new Uint8Array([1]) }));
  assert.ok(log.lines.join().includes(NODE));
});

test('S46 the metrics have the state of the Raft cluster', async () => {
  const { metrics, reporter } = reporting();
  const names = ['cluster_epoch', 'raft_term', 'raft_nodes_total', 'raft_voters', 'raft_leading'];
  const samples = async () => {
    const text = await metrics.expose();
    return names.map((name) => sampleOf(text, name));
  };
  assert.deepEqual(new Set(await samples()), new Set([undefined]));
  reporter.election(SHAPE);
  assert.deepEqual(await samples(), [2, 7, 4, 3, 1]);
  reporter.election({ ...SHAPE, term: 8, isLeader: false });
  assert.deepEqual(await samples(), [2, 8, 4, 3, 0]);
});

test('S43 a server that does not run does not lead', async () => {
  const { metrics, reporter } = reporting();
  const leading = async () => sampleOf(await metrics.expose(), 'raft_leading');
  reporter.election(SHAPE);
  reporter.election({ kind: 'trouble', error: undefined });
  assert.equal(await leading(), 1);
  reporter.election({ kind: 'trouble', error: new Error('the disk is full') });
  assert.equal(await leading(), 0);
});

test('S46 the metrics count members that join, leave and fail', async () => {
  const { metrics, reporter } = reporting();
  const changes = ['joined', 'left', 'failed', 'reaped'] as const;
  for (const change of [...changes, 'failed', 'updated'] as const) {
    reporter.election(member(change));
  }
  const text = await metrics.expose();
  assert.deepEqual(
    changes.map((change) => sampleOf(text, `gossip_nodes_${change}_total`, { node: NODE })),
    [1, 1, 2, 1],
  );
});

/** The reports of each part, for the log and the metrics. */
function reporting() {
  const clock = virtualClock();
  const log = recordedLog(clock);
  const usage = { residentBytes: () => 1, cpuSeconds: () => 1, openFiles: () => 1, startedAt: 1 };
  const metrics = createMetrics({ version: '1', runtime: 'v24' }, usage);
  const reporter = reportCluster({ logger: log.logger, metrics, clock });
  const from = { host: '192.0.2.9', port: 7 };
  const dropped = async (protocol: string, reason: string) =>
    sampleOf(await metrics.expose(), 'cluster_dropped_total', { protocol, reason });
  const gossip = (reason: 'unreadable' | 'replayed' | 'cut') =>
    reporter.gossip({ kind: 'dropped', reason, from, error: new Error(reason) });
  return { clock, log, metrics, reporter, dropped, gossip, from };
}

test('counters that strangers can raise start at 0, others with the first event', async () => {
  const { dropped } = reporting();
  for (const reason of ['unreadable', 'label', 'replayed']) {
    assert.equal(await dropped('gossip', reason), 0);
  }
  assert.equal(await dropped('raft', 'stranger'), 0);
  assert.equal(await dropped('gossip', 'cut'), undefined);
});

test('S43 each dropped message is counted, and one of each kind is logged in a minute', async () => {
  const { clock, log, gossip, dropped, from } = reporting();
  for (let packets = 0; packets < 100; packets += 1) {
    gossip('unreadable');
    gossip('replayed');
    clock.advance(100);
  }
  const unreadable = 'warn: gossip: dropped an invalid message: unreadable';
  const replayed = 'warn: gossip: dropped an invalid message: replayed';
  assert.deepEqual(log.lines, [unreadable, replayed]);
  assert.deepEqual(JSON.parse(log.written[0] ?? '').from, from);
  assert.deepEqual(
    [await dropped('gossip', 'unreadable'), await dropped('gossip', 'cut')],
    [100, undefined],
  );
  clock.advance(49_999);
  gossip('unreadable');
  assert.equal(log.lines.length, 2);
  clock.advance(1);
  gossip('unreadable');
  gossip('unreadable');
  assert.deepEqual(log.lines.slice(2), [unreadable]);
  assert.equal(await dropped('gossip', 'unreadable'), 103);
});

test('S43 clients without a key are counted apart from malformed messages', async () => {
  const { reporter, log, dropped } = reporting();
  reporter.raft({ kind: 'stranger', error: new Error('no key') });
  reporter.raft({ kind: 'stranger', error: new Error('another key') });
  reporter.raft({ kind: 'malformed', error: new RaftWireError('no map') });
  assert.deepEqual([await dropped('raft', 'stranger'), await dropped('raft', 'malformed')], [2, 1]);
  assert.deepEqual(log.lines, [
    'warn: raft: dropped an invalid message: no key',
    'warn: raft: dropped an invalid message: no map',
  ]);
});

test('our own errors are logged, but not those that a cluster tolerates', () => {
  const { reporter, log, from } = reporting();
  const error = new Error('EMFILE');
  reporter.gossip({ kind: 'failed', error });
  reporter.raft({ kind: 'failed', error });
  for (let times = 0; times < 9; times += 1) {
    reporter.gossip({ kind: 'conflict', node: NODE, endpoint: from });
  }
  reporter.gossip({ kind: 'unreached', to: from, error });
  reporter.gossip({ kind: 'unsent', to: from, error });
  reporter.gossip({ kind: 'suspected', node: NODE, by: NODE });
  reporter.gossip({ kind: 'stalled', ms: 500 });
  reporter.raft({ kind: 'unanswered', to: 'x', error });
  assert.deepEqual(log.lines, [
    'error: gossip: EMFILE',
    'error: raft: a request could not be answered',
    `warn: two controllers have the same gossip name ${NODE}`,
  ]);
});
