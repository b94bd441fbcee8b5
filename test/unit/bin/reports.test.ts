import assert from 'node:assert/strict';
import { test } from 'node:test';
import { countWatchEnds, podsCheck } from '../../../src/bin/controller/delivery.ts';
import { logLeaseReport, logTokenReport } from '../../../src/bin/controller/log-reports.ts';
import {
  measureElection,
  measureToken,
  measureTokenTtl,
  measuringVault,
} from '../../../src/bin/controller/metrics.ts';
import type { LeaseReport } from '../../../src/election/lease/messages.ts';
import { FinalKubeError, RetryableKubeError } from '../../../src/kube/api/kube-error.ts';
import type { PodWatchReport } from '../../../src/kube/follow-pods.ts';
import { createMetrics } from '../../../src/telemetry/metrics/metrics.ts';
import { FinalVaultError, RetryableVaultError } from '../../../src/vault/client/vault-error.ts';
import type {
  TokenFailure,
  TokenReport,
  TokenStatus,
} from '../../../src/vault/own-token/status.ts';
import { sampleOf } from '../../support/telemetry/read-metrics.ts';
import { recordedLog } from '../../support/telemetry/recorded-log.ts';
import { virtualClock } from '../../support/virtual-clock.ts';

const USAGE = { residentBytes: () => 1, cpuSeconds: () => 1, openFiles: () => 1, startedAt: 1 };
const newMetrics = () => createMetrics({ version: '1', runtime: 'v24' }, USAGE);

const forbidden = new FinalKubeError('forbidden', 'get the Lease', '403 no');

const ELECTION_LINES: readonly [LeaseReport, ...lines: string[]][] = [
  [{ kind: 'holder', holder: 'a_1', isUs: false }, 'info: the leader is a_1'],
  [{ kind: 'holder', holder: undefined, isUs: false }, 'info: no controller holds the Lease'],
  [{ kind: 'holder', holder: 'b_2', isUs: true }],
  [
    { kind: 'term-began', cause: 'free' },
    'info: this controller became the leader: no controller held the Lease',
  ],
  [
    { kind: 'term-began', cause: 'probe' },
    'info: this controller became the leader: the previous leader has exited or is not responding',
  ],
  [
    { kind: 'term-ended', end: 'handed-over' },
    'info: this controller stopped leading: it is stopping',
  ],
  [
    { kind: 'term-ended', end: 'lapsed' },
    'warn: this controller stopped leading: it could not renew the Lease in time',
  ],
  [{ kind: 'renewed', ms: 12 }],
  [{ kind: 'renewed', ms: 800 }, 'warn: writing the Lease took 800ms'],
  [{ kind: 'failing', error: forbidden }, 'error: leader election: get the Lease: 403 no'],
  [{ kind: 'recovered' }, 'info: leader election has recovered'],
];

for (const [report, ...said] of ELECTION_LINES) {
  test(`S40 the log of the election says: ${said[0] ?? `nothing for ${report.kind}`}`, () => {
    const log = recordedLog();
    logLeaseReport(log.logger, report);
    assert.deepEqual(log.lines, said);
  });
}

test('S40 the metrics show the leader, whether this controller leads, and why', async () => {
  const metrics = newMetrics();
  const report = measureElection(metrics, virtualClock());
  const of = async (name: string, labels = {}) => sampleOf(await metrics.expose(), name, labels);

  report({ kind: 'holder', holder: 'a_1', isUs: false });
  assert.equal(await of('election_acting'), 0);
  assert.equal(await of('election_leader', { leader: 'a_1' }), 1);

  report({ kind: 'holder', holder: undefined, isUs: false });
  assert.equal(await of('election_leader', { leader: 'a_1' }), undefined);
  assert.equal(await of('election_leader_since_timestamp_seconds'), undefined);

  report({ kind: 'holder', holder: 'b_2', isUs: true });
  report({ kind: 'term-began', cause: 'expired' });
  report({ kind: 'renewed', ms: 20 });
  assert.equal(await of('election_acting'), 1);
  assert.equal(await of('election_terms_total', { cause: 'expired' }), 1);
  assert.equal(await of('raft_leader_changes_seen_total'), 2);
  assert.equal(await of('election_lease_renewal_seconds_count'), 1);

  report({ kind: 'term-ended', end: 'taken' });
  assert.equal(await of('election_acting'), 0);
  assert.equal(await of('election_terms_ended_total', { end: 'taken' }), 1);
});

const HOUR = 3_600_000;
const AWAY: TokenFailure = { kind: 'unavailable', detail: 'renew the token: HTTP 503' };
const accepted = { kind: 'accepted', ttlMs: HOUR, lifetimeMs: HOUR } as const;

const TOKEN_LINES: readonly [TokenReport, ...lines: string[]][] = [
  [{ ...accepted, limits: [], replaces: false }, "info: the controller's token is valid for 1h"],
  [
    { ...accepted, limits: ['may be used only 3 more times'], replaces: true },
    'info: the controller has a new token, valid for 1h',
    "warn: the controller's token may be used only 3 more times",
  ],
  [
    { kind: 'renewed', ttlMs: HOUR, renewable: true, shrinks: false },
    "debug: renewed the controller's token for 1h",
  ],
  [
    { kind: 'renewed', ttlMs: 60_000, renewable: true, shrinks: true },
    "warn: renewed the controller's token for 1m, less than usual: it is close to its max TTL",
  ],
  [
    { kind: 'renewal-failed', failure: AWAY, leftMs: 90_000 },
    "error: cannot renew the controller's token, which expires in 1m30s: renew the token: HTTP 503",
  ],
  [
    { kind: 'not-obtained', step: 'check', failure: AWAY, keepsCurrent: false },
    "error: cannot check the controller's token: renew the token: HTTP 503; pods get no credentials until this works",
  ],
  [
    { kind: 'not-obtained', step: 'read', failure: AWAY, keepsCurrent: true },
    "warn: cannot read the controller's token: renew the token: HTTP 503; the current token stays in use",
  ],
  [
    { kind: 'lost', how: 'expired', detail: '' },
    "error: the controller's token has expired; pods get no credentials until there is a new one",
  ],
  [
    { kind: 'lost', how: 'denied', detail: 'HTTP 403' },
    "error: Vault has stopped accepting the controller's token (HTTP 403); pods get no credentials until there is a new one",
  ],
];

for (const [report, ...lines] of TOKEN_LINES) {
  test(`S30 the log says: ${lines[0]}`, () => {
    const log = recordedLog();
    logTokenReport(log.logger, report);
    assert.deepEqual(log.lines, lines);
  });
}

test('S30 each rule that a token breaks has its line, with the remedy', () => {
  const rules = [
    { wrong: 'has no TTL', remedy: 'vault token create' },
    { wrong: 'is not renewable', remedy: 'vault write' },
  ];
  for (const [keepsCurrent, end] of [
    [false, ''],
    [true, '; the current token stays in use'],
  ] as const) {
    const log = recordedLog();
    logTokenReport(log.logger, { kind: 'broken', rules, keepsCurrent });
    assert.deepEqual(log.lines, [
      `error: the controller's token has no TTL${end}`,
      `error: the controller's token is not renewable${end}`,
    ]);
    assert.deepEqual(
      log.written.map((line) => JSON.parse(line).remedy),
      ['vault token create', 'vault write'],
    );
  }
});

const REQUEST = { name: 'look', method: 'GET', path: 'auth/token/lookup-self' } as const;
const denied = new FinalVaultError('denied', 'look', 'permission denied');
const unreachable = new RetryableVaultError('unreachable', 'look', 'no route');

test('S15 Vault is up while it answers, even with a refusal, and down while it does not', async () => {
  const metrics = newMetrics();
  const up = async () => sampleOf(await metrics.expose(), 'vault_up');
  const send = (outcome: string | Error) => {
    const plain = async () => (typeof outcome === 'string' ? outcome : Promise.reject(outcome));
    return measuringVault({ send: plain, close() {} }, metrics.credentials).send(REQUEST);
  };
  assert.equal(await up(), undefined);
  assert.equal(await send('{}'), '{}');
  assert.equal(await up(), 1);
  await assert.rejects(send(unreachable), unreachable);
  assert.equal(await up(), 0);
  await assert.rejects(send(denied), denied);
  assert.equal(await up(), 1);
  await assert.rejects(send(unreachable), unreachable);
  await assert.rejects(send(new Error('broken off')), /broken off/);
  assert.equal(await up(), 0, 'other errors change nothing');
});

test('S30 the metrics count renewals, and show the granted and the remaining TTL', async () => {
  const metrics = newMetrics();
  const of = async (name: string) => sampleOf(await metrics.expose(), name);
  let status: TokenStatus = { kind: 'waiting', reason: '', leftMs: 0 };
  measureTokenTtl(metrics, { status: () => status });
  assert.equal(await of('vault_token_ttl_seconds'), undefined);
  const { credentials } = metrics;
  const accepted = { ttlMs: 600_000, lifetimeMs: 3_600_000, limits: [], replaces: false };
  measureToken(credentials, { kind: 'accepted', ...accepted });
  status = { kind: 'valid', reason: '', leftMs: 599_500 };
  assert.equal(await of('vault_token_ttl_seconds'), 599.5);
  assert.equal(await of('vault_token_lifetime_seconds'), 3_600);
  measureToken(credentials, { kind: 'renewed', ttlMs: 1_800_000, renewable: true, shrinks: true });
  const failure = { kind: 'refused', detail: 'no' } as const;
  measureToken(credentials, { kind: 'renewal-failed', failure, leftMs: 1 });
  assert.equal(await of('vault_token_lifetime_seconds'), 1_800);
  assert.equal(await of('vault_token_renewal_requests_total'), 2);
  assert.equal(await of('vault_token_renewal_request_failures_total'), 1);
  status = { kind: 'expired', reason: '', leftMs: 0 };
  assert.equal(await of('vault_token_ttl_seconds'), 0);
});

const noRoute = new RetryableKubeError('unreachable', 'watch pods', 'no route');

test('not ready until all pods are listed, and while they cannot be watched', () => {
  const check = podsCheck();
  check.heard({ kind: 'sync-started' });
  check.heard({ kind: 'pending-listed' });
  assert.deepEqual(check.state(), { reason: 'not all pods have been listed yet' });
  check.heard({ kind: 'sync-finished' });
  assert.equal(check.state(), 'ok');
  check.reported({ kind: 'failing', verb: 'watch', error: noRoute, retryInMs: 1 });
  assert.deepEqual(check.state(), { reason: noRoute.message });
  check.reported({ kind: 'recovered', verb: 'watch' });
  assert.equal(check.state(), 'ok');
  check.heard({ kind: 'sync-started' });
  assert.equal(check.state(), 'ok', 'while a later list goes on, the old one is good');
});

test('a watch that ends is counted by how it ended, and nothing else is', () => {
  const counted: unknown[] = [];
  const watchRestarts = { inc: (labels: { cause: string }) => void counted.push(labels.cause) };
  const reports: PodWatchReport[] = [
    { kind: 'watch-ended', error: undefined },
    { kind: 'watch-ended', error: noRoute },
    { kind: 'watch-ended', error: new FinalKubeError('gone', 'watch pods', 'too old') },
    { kind: 'relisting', error: new FinalKubeError('gone', 'watch pods', 'too old') },
    { kind: 'failing', verb: 'watch', error: noRoute, retryInMs: 1 },
    { kind: 'recovered', verb: 'watch' },
    { kind: 'synced', pods: 1, ms: 1 },
  ];
  for (const report of reports) countWatchEnds({ watchRestarts }, report);
  assert.deepEqual(counted, ['timeout', 'error', 'expired']);
});
