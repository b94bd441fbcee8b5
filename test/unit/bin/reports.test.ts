import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startReporting } from '../../../src/bin/controller/delivery.ts';
import { podReadiness, reportPodWatch } from '../../../src/bin/controller/pod-watch.ts';
import { watchState } from '../../../src/bin/controller/watch-state.ts';
import type { LeaseReport } from '../../../src/controller/election/lease/messages.ts';
import { reportLease } from '../../../src/controller/election/lease/reporter.ts';
import { FinalKubeError, RetryableKubeError } from '../../../src/shared/kube/api/kube-error.ts';
import type { PodWatchReport } from '../../../src/shared/kube/follow-pods.ts';
import { createMetrics } from '../../../src/shared/telemetry/metrics/metrics.ts';
import { SECTIONS } from '../../../tools/messages/sections.ts';
import { atTheEnd } from '../../support/config/config-text.ts';
import { settingsOf } from '../../support/config/load.ts';
import { inMemoryKube } from '../../support/kube/in-memory-kube.ts';
import { sampleOf } from '../../support/telemetry/read-metrics.ts';
import { recordedLog } from '../../support/telemetry/recorded-log.ts';
import { answering, ownTokenRig, tokenOf } from '../../support/vault/own-token-rig.ts';
import { type VirtualClock, virtualClock } from '../../support/virtual-clock.ts';

const USAGE = { residentBytes: () => 1, cpuSeconds: () => 1, openFiles: () => 1, startedAt: 1 };
const newMetrics = () => createMetrics({ version: '1', runtime: 'v24' }, USAGE);

test('S40 a renewal of the Lease is logged only if it was slow', () => {
  const log = recordedLog();
  const outputs = { logger: log.logger, metrics: newMetrics(), clock: virtualClock() };
  reportLease(outputs, { kind: 'renewed', ms: 12 });
  assert.equal(log.lines.length, 0);
  reportLease(outputs, { kind: 'renewed', ms: 800 });
  assert.match(log.lines.join('\n'), /^warn: .*800ms$/);
});

test('S40 the metrics show the leader, whether this controller leads, and why', async () => {
  const metrics = newMetrics();
  const outputs = { logger: recordedLog().logger, metrics, clock: virtualClock() };
  const report = (one: LeaseReport) => reportLease(outputs, one);
  const of = async (name: string, labels = {}) => sampleOf(await metrics.expose(), name, labels);

  report({ kind: 'holder', holder: 'a_1', isUs: false });
  assert.equal(await of('election_acting'), 0);
  assert.equal(await of('election_terms_total', { cause: 'expired' }), 0);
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

test('a value that the metrics reject is logged, and the delivery still gets its Event', ({
  mock,
}) => {
  const { logger, lines } = recordedLog();
  const { client: kube, clock } = inMemoryKube();
  const settings = settingsOf(atTheEnd(''));
  const context = {
    settings,
    variables: {},
    logger,
    kube,
    clock,
    random: () => 0,
    metrics: newMetrics(),
  };
  using reporting = startReporting({ ...context, ...watchState(context) });
  const reports = SECTIONS.flatMap(({ messages }) => messages).map(({ report }) => report);
  const delivered = reports.find((report) => report?.kind === 'delivered') ?? assert.fail();
  const record = mock.method(reporting.history, 'record');
  reporting.report({ ...delivered, containerStartedAt: Number.NaN });
  assert.equal(lines.at(-1), 'error: cannot count a delivery in the metrics');
  assert.equal(record.mock.calls[0]?.arguments[1].reason, 'VaultSecretDelivered');
});

const ANSWERED = 'from https://vault.test:8200';
const granting = (seconds: number) =>
  answering(/renew-self$/, 200, { auth: { lease_duration: seconds, renewable: true } });

test('S30 the log follows a token from its first check to its expiry', async () => {
  const before = answering(/lookup-self$/, 503, { errors: [] });
  const rig = ownTokenRig({ source: 'fixed', seconds: 3_600, before });
  await rig.advanceMs(1_801_000);
  granting(180)(rig.vault);
  await rig.advanceMs(1_800_000);
  answering(/-self$/, 503, { errors: [] }, 100)(rig.vault);
  await rig.advanceMs(180_000);
  const failure = `renew the token: HTTP 503 ${ANSWERED}`;
  assert.deepEqual(rig.lines.slice(0, 5), [
    `error: cannot check the controller's token: look up the token: HTTP 503 ${ANSWERED}; pods get no credentials until this works`,
    "info: the controller's token is valid for 59m59s",
    "debug: renewed the controller's token for 1h",
    "warn: renewed the controller's token for 3m, less than usual: it is close to its max TTL",
    `error: cannot renew the controller's token, which expires in 1m30s: ${failure}`,
  ]);
  const expired = `error: the controller's token has expired (${failure}); pods get no credentials until there is a new one`;
  assert.ok(rig.lines.includes(expired), rig.lines.join('\n'));
});

test('S30 the log follows the tokens in a file', async () => {
  const rig = ownTokenRig({ source: 'file', seconds: 3_600 });
  await rig.advanceMs(0);
  rig.writeToken('');
  await rig.advanceMs(2_000);
  rig.writeToken(rig.newToken({ num_uses: 4 }));
  await rig.advanceMs(4_000);
  rig.revoke();
  rig.keeper.recheck();
  await rig.advanceMs(0);
  assert.deepEqual(rig.lines.slice(1), [
    "warn: cannot read the controller's token: the file /run/token is empty; the current token stays in use",
    'info: the controller has a new token, valid for 59m58s',
    "warn: the controller's token may be used only 3 more times",
    `error: Vault has stopped accepting the controller's token (look up the token: HTTP 403 ${ANSWERED}: permission denied); pods get no credentials until there is a new one`,
  ]);
});

test('S30 a token that expires before a renewal has failed is logged without a reason', async () => {
  const rig = ownTokenRig({ source: 'fixed', seconds: 1 });
  rig.vault.faults.order({ url: /renew-self$/, fault: { kind: 'hang' } });
  await rig.advanceMs(1_000);
  assert.deepEqual(rig.lines.slice(1), [
    "error: the controller's token has expired; pods get no credentials until there is a new one",
  ]);
});

test('S30 each rule that a token breaks has its line, with the remedy', async () => {
  for (const [validMs, end] of [
    [undefined, ''],
    [1_000, '; the current token stays in use'],
  ] as const) {
    const rig = ownTokenRig({ source: 'file', seconds: 3_600 });
    if (validMs !== undefined) await rig.advanceMs(validMs);
    rig.writeToken(tokenOf(rig.vault, 'auth/token/create', { ttl: '1h', renewable: false }));
    rig.keeper.recheck();
    await rig.advanceMs(0);
    assert.deepEqual(rig.lines.slice(-2), [
      `error: the controller's token is not renewable${end}`,
      `error: the controller's token was not created from a token role${end}`,
    ]);
    const [first, second] = rig.written.slice(-2).map((line) => JSON.parse(line).remedy);
    assert.match(first, /^vault write .*, then vault token create -role=kubernetes-vault$/);
    assert.match(second, /^vault write .*; or set vault\.skipTokenRoleNameValidation/);
  }
});

test('S30 the metrics count renewals, and show the granted and the remaining TTL', async () => {
  const before = (_: unknown, clock: VirtualClock) => clock.advance(600_000);
  const rig = ownTokenRig({ source: 'fixed', seconds: 3_600, before });
  rig.metrics.onScrape(() => rig.keeper.measure());
  const of = async (name: string) => sampleOf(await rig.metrics.expose(), name);
  assert.equal(await of('vault_token_ttl_seconds'), undefined);
  await rig.advanceMs(500);
  assert.equal(await of('vault_token_ttl_seconds'), 2_999.5);
  assert.equal(await of('vault_token_lifetime_seconds'), 3_600);
  granting(1_800)(rig.vault);
  await rig.advanceMs(1_199_500);
  rig.vault.server.seal();
  await rig.advanceMs(900_000);
  // The renewal has not extended the token, so the alert must see its last quarter.
  assert.equal(await of('vault_token_lifetime_seconds'), 3_600);
  assert.equal(await of('vault_token_renewal_requests_total'), 2);
  assert.equal(await of('vault_token_renewal_request_failures_total'), 1);
  await rig.advanceMs(900_000);
  assert.equal(await of('vault_token_ttl_seconds'), 0);
});

const noRoute = new RetryableKubeError('unreachable', 'watch pods', 'no route');

const tooOld = new FinalKubeError('gone', 'watch pods', 'too old');

function podWatch() {
  const outputs = { logger: recordedLog().logger, metrics: newMetrics() };
  const readiness = podReadiness();
  const stateAfter = (report: PodWatchReport) => {
    reportPodWatch(outputs, readiness, report);
    return readiness.state();
  };
  return { ...outputs, stateAfter };
}

test('not ready until all pods are listed, and while they cannot be watched', () => {
  const { stateAfter } = podWatch();
  const unlisted = { reason: 'not all pods have been listed yet' };
  assert.deepEqual(stateAfter({ kind: 'watch-ended', error: undefined }), unlisted);
  assert.equal(stateAfter({ kind: 'synced', pods: 1, ms: 1 }), 'ok');
  const failing = stateAfter({ kind: 'failing', verb: 'watch', error: noRoute, retryInMs: 1 });
  assert.deepEqual(failing, { reason: noRoute.message });
  assert.equal(stateAfter({ kind: 'recovered', verb: 'watch' }), 'ok');
  assert.equal(stateAfter({ kind: 'relisting', error: tooOld }), 'ok', 'the old list stays good');
});

const WATCH_ENDS: readonly [PodWatchReport, ...causes: string[]][] = [
  [{ kind: 'watch-ended', error: undefined }, 'timeout'],
  [{ kind: 'watch-ended', error: noRoute }, 'error'],
  [{ kind: 'watch-ended', error: tooOld }, 'expired'],
  [{ kind: 'relisting', error: tooOld }],
  [{ kind: 'failing', verb: 'watch', error: noRoute, retryInMs: 1 }],
  [{ kind: 'recovered', verb: 'watch' }],
  [{ kind: 'synced', pods: 1, ms: 1 }],
];

test('a watch that ends is counted by how it ended, and nothing else is', async () => {
  for (const [report, ...causes] of WATCH_ENDS) {
    const { stateAfter, metrics } = podWatch();
    stateAfter(report);
    const counted = (await metrics.expose()).match(/(?<=restarts_total\{cause=")\w+(?="\} 1$)/gm);
    assert.deepEqual(counted ?? [], causes);
  }
});

test("a shorter period becomes the token's lifetime, so that no alert fires", async () => {
  const rig = ownTokenRig({ source: 'fixed', seconds: 3_600 });
  await rig.advanceMs(500);
  granting(600)(rig.vault);
  await rig.advanceMs(1_800_000);
  assert.equal(sampleOf(await rig.metrics.expose(), 'vault_token_lifetime_seconds'), 600);
  assert.equal(rig.keeper.lifetimeMs(), 600_000);
});
