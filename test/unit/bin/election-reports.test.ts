import assert from 'node:assert/strict';
import { test } from 'node:test';
import { logLeaseReport } from '../../../src/bin/controller/log-reports.ts';
import { measureElection } from '../../../src/bin/controller/metrics.ts';
import type { LeaseReport } from '../../../src/election/lease/messages.ts';
import { FinalKubeError } from '../../../src/kube/api/kube-error.ts';
import { createMetrics } from '../../../src/telemetry/metrics/metrics.ts';
import { sampleOf } from '../../support/telemetry/read-metrics.ts';
import { recordedLog } from '../../support/telemetry/recorded-log.ts';
import { virtualClock } from '../../support/virtual-clock.ts';

const forbidden = new FinalKubeError('forbidden', 'get the Lease', '403 no');

const LINES: readonly [LeaseReport, readonly string[]][] = [
  [{ kind: 'holder', holder: 'a_1', isUs: false }, ['info: the leader is a_1']],
  [{ kind: 'holder', holder: undefined, isUs: false }, ['info: no controller holds the Lease']],
  [{ kind: 'holder', holder: 'b_2', isUs: true }, []],
  [
    { kind: 'term-began', cause: 'free' },
    ['info: this controller became the leader: no controller held the Lease'],
  ],
  [
    { kind: 'term-began', cause: 'probe' },
    [
      'info: this controller became the leader: the previous leader has exited or is not responding',
    ],
  ],
  [
    { kind: 'term-ended', end: 'handed-over' },
    ['info: this controller stopped leading: it is stopping'],
  ],
  [
    { kind: 'term-ended', end: 'lapsed' },
    ['warn: this controller stopped leading: it could not renew the Lease in time'],
  ],
  [{ kind: 'renewed', ms: 12 }, []],
  [{ kind: 'renewed', ms: 800 }, ['warn: writing the Lease took 800ms']],
  [{ kind: 'failing', error: forbidden }, ['error: leader election: get the Lease: 403 no']],
  [{ kind: 'recovered' }, ['info: leader election has recovered']],
];

for (const [report, said] of LINES) {
  test(`S40 the log of the election says: ${said[0] ?? `nothing for ${report.kind}`}`, () => {
    const log = recordedLog();
    logLeaseReport(log.logger, report);
    assert.deepEqual(log.lines, said);
  });
}

test('S40 the metrics show the leader, whether this controller leads, and why', async () => {
  const usage = { residentBytes: () => 1, cpuSeconds: () => 1, openFiles: () => 1, startedAt: 1 };
  const metrics = createMetrics({ version: '1', runtime: 'v24' }, usage);
  const report = measureElection(metrics, virtualClock());
  const samples = async (...names: [string, Record<string, string>?][]) => {
    const text = await metrics.expose();
    return names.map(([name, labels]) => sampleOf(text, name, labels));
  };
  report({ kind: 'holder', holder: 'a_1', isUs: false });
  assert.deepEqual(
    await samples(['election_acting'], ['election_leader', { leader: 'a_1' }]),
    [0, 1],
  );
  report({ kind: 'holder', holder: undefined, isUs: false });
  assert.deepEqual(
    await samples(
      ['election_leader', { leader: 'a_1' }],
      ['election_leader_since_timestamp_seconds'],
    ),
    [undefined, undefined],
  );
  report({ kind: 'holder', holder: 'b_2', isUs: true });
  report({ kind: 'term-began', cause: 'expired' });
  report({ kind: 'renewed', ms: 20 });
  assert.deepEqual(
    await samples(
      ['election_acting'],
      ['election_terms_total', { cause: 'expired' }],
      ['raft_leader_changes_seen_total'],
      ['election_lease_renewal_seconds_count'],
    ),
    [1, 1, 2, 1],
  );
  report({ kind: 'term-ended', end: 'taken' });
  assert.deepEqual(
    await samples(['election_acting'], ['election_terms_ended_total', { end: 'taken' }]),
    [0, 1],
  );
});
