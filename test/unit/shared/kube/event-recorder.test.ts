import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { fields } from '../../../../src/shared/base/json.ts';
import { RecentMap } from '../../../../src/shared/kube/events/event-queue.ts';
import type { PodNotice } from '../../../../src/shared/kube/events/events-api.ts';
import { EventRecorder } from '../../../../src/shared/kube/events/recorder.ts';
import { KINDS } from '../../../embedded/api-server/kinds.ts';
import type { Fault } from '../../../embedded/faults.ts';
import {
  DROP,
  HANG,
  inMemoryKube,
  kinds,
  refusal,
  throttled,
} from '../../../support/kube/in-memory-kube.ts';
import { namingLog } from '../../../support/telemetry/recorded-log.ts';

const SOURCE = { component: 'kubernetes-vault', host: 'kubernetes-vault-0' };
const SLOW: Fault = { kind: 'delay', ms: 100 };

function notice(reason: PodNotice['reason'], urgency: PodNotice['urgency'], topic: string) {
  return (name = 'web', namespace = 'default'): PodNotice => {
    const pod = { name, namespace, uid: `uid-${name}` };
    return { pod, urgency, topic, reason, message: `${name} ${topic}` };
  };
}

const served = notice('VaultSecretDelivered', 'usual', 'served');
const failed = notice('VaultSecretFailed', 'usual', 'failed');
const slow = notice('VaultSecretFailed', 'patient', 'slow');
const alarm = notice('VaultSecretFailed', 'urgent', 'alarm');
const many = (length: number, make: typeof served, namespace?: string) =>
  Array.from({ length }, (_, index) => make(`pod-${index}`, namespace));

function recording() {
  const kube = inMemoryKube();
  const { logger, reports } = namingLog({
    failing: /^warn: cannot write Events: /,
    recovered: /^info: can write Events again$/,
    forbidden: /^warn: the controller has no permission to write Events; /,
    'allowed-again': /^info: the controller may write Events again$/,
    refused: /^debug: the API server refused an Event$/,
    dropped: /^info: some Events were not written: /,
  });
  const recorder = new EventRecorder({ ...kube, source: SOURCE, logger });
  const events = () => kube.server.list(KINDS.events).items;
  return {
    ...kube,
    reports,
    recorder,
    events,
    async give(notices: readonly PodNotice[], thenMs = 0) {
      for (const one of notices) recorder.write(one);
      await kube.advanceMs(thenMs);
    },
    /** The messages in the order of their requests. */
    sent: () => kube.requests.map(({ body }) => String(fields(body?.value)['message'])),
    /** The messages and counts in the order of a list. */
    listed: () => events().map(({ message, count }) => [message, count].map(String).join(' x')),
  };
}

test('S14 a notice becomes an Event, which counts repetitions and is created again if it expires', async () => {
  const { give, events, listed, server } = recording();
  await give([failed()], 90_500);
  await give([failed(), { ...failed(), message: 'again' }]);
  const [event = assert.fail()] = events();
  assert.partialDeepStrictEqual(event, {
    involvedObject: { apiVersion: 'v1', kind: 'Pod', ...failed().pod },
    type: 'Warning',
    reason: 'VaultSecretFailed',
    source: SOURCE,
    reportingComponent: SOURCE.component,
    reportingInstance: SOURCE.host,
    firstTimestamp: '2026-01-01T00:00:00Z',
    lastTimestamp: '2026-01-01T00:01:30Z',
  });
  assert.deepEqual(listed(), ['again x3']);
  server.delete({ kind: KINDS.events, namespace: 'default', name: event.metadata.name }, {});
  await give([failed()]);
  assert.deepEqual(listed(), ['web failed x4']);
});

test('an Event’s name starts with that of its pod, as far as it fits', async () => {
  const { give, events } = recording();
  await give([failed(`${'a'.repeat(231)}.${'b'.repeat(21)}`)]);
  assert.match(events()[0]?.metadata.name ?? '', /^a{231}\.[0-9a-f]{20}$/);
});

test('the Events of one pod are listed in their order, even within a millisecond', async () => {
  const { give, listed } = recording();
  await give([served(), failed(), slow(), alarm()]);
  assert.deepEqual(listed(), ['web served x1', 'web failed x1', 'web slow x1', 'web alarm x1']);
});

test('a warning that is held back is dropped when the true cause is known', async () => {
  const { give, listed } = recording();
  await give([slow(), failed()]);
  assert.deepEqual(listed(), ['web failed x1']);
});

test('S13 a problem that may be short is written only if it lasts for 5 s', async () => {
  const { give, sent } = recording();
  await give([slow('a'), slow('b')], 1_000);
  await give([served('a'), slow('b')], 3_999);
  assert.deepEqual(sent(), ['a served']);
  await give([], 1);
  assert.deepEqual(sent(), ['a served', 'b slow']);
});

test('a burst is written slowly and warnings first, and the oldest Normal Events are dropped', async () => {
  const { give, sent, reports, clock } = recording();
  await give([...many(1_500, served), failed()], 10_050);
  assert.deepEqual(sent().slice(0, 2), ['web failed', 'pod-501 served']);
  assert.equal(sent().length, 102);
  await give([], 100_000);
  assert.deepEqual(reports, [{ kind: 'dropped', normal: 501, warning: 0 }]);
  assert.deepEqual([sent().length, clock.nextWake()], [1_000, undefined]);
});

test('a few deliveries are reported at once, and many only once a second while they last', async () => {
  for (const [everyMs, least, most] of [
    [100, 100, 100],
    [10, 10, 25],
  ] as const) {
    const { give, requests } = recording();
    for (const one of many(10_000 / everyMs, served)) await give([one], everyMs);
    assert.ok(requests.length >= least && requests.length <= most, `${requests.length}`);
  }
});

test('a success after a warning goes first, and a full queue does not drop it', async () => {
  const { give, sent } = recording();
  await give([failed('a')]);
  await give([failed('b'), served('b'), ...many(1_100, failed), served('a')]);
  assert.deepEqual(sent().slice(1, 5), ['b failed', 'b served', 'a served', 'pod-100 failed']);
});

test('S14 repetitions obey the limit of their pod and are counted later; an alarm and a success pass', async () => {
  const { give, listed } = recording();
  for (let count = 0; count < 50; count += 1) await give([failed()], 500);
  for (const one of [alarm(), alarm(), served()]) await give([one]);
  assert.deepEqual(listed(), ['web failed x15', 'web alarm x1', 'web served x1']);
  await give([failed()]);
  assert.equal(listed()[0], 'web failed x51');
});

test('urgent notices overtake a retry and ignore the rate limit, one request at a time', async () => {
  const { give, sent, faults } = recording();
  faults.order({ fault: DROP, times: 1 });
  faults.order({ fault: { kind: 'delay', ms: 1 } });
  await give([failed()]);
  await give(many(100, alarm), 750 + 99);
  assert.deepEqual([sent().length, sent().at(-1)], [101, 'pod-99 alarm']);
});

test('an urgent Normal notice overtakes the warnings of a thousand pods, and can be about a Job', async () => {
  const { give, events } = recording();
  const replaced = notice('VaultPodReplaced', 'urgent', 'replaced')('migrate');
  await give(
    [...many(1_000, failed), { ...replaced, pod: { ...replaced.pod, kind: 'Job' } }],
    1_000,
  );
  const event = events().find(({ reason }) => reason === 'VaultPodReplaced');
  assert.partialDeepStrictEqual(event, { involvedObject: { apiVersion: 'batch/v1', kind: 'Job' } });
});

test('memory is limited, even for urgent notices', async () => {
  const { give, faults, reports } = recording();
  faults.order({ fault: HANG });
  await give(many(11_005, alarm), 60_000);
  assert.deepEqual(reports.at(-1), { kind: 'dropped', normal: 0, warning: 5 });
  const recent = new RecentMap<number>(2);
  for (const key of 'abac') recent.set(key, 1);
  assert.deepEqual([...recent.keys()], ['a', 'c']);
});

const TERMINATING = refusal(403, { details: { causes: [{ reason: 'NamespaceTerminating' }] } });

const TROUBLES: readonly (readonly [string, Fault, number, number[], string])[] = [
  ['an outage', DROP, 3, [750, 1_500, 3_000], 'failing recovered'],
  ['a 401', refusal(401), 1, [750], 'failing recovered'],
  ['a lost answer', { kind: 'lose' }, 1, [750], 'failing recovered'],
  ['a 429', throttled(90), 1, [90_750], 'failing recovered'],
  ['twelve errors', refusal(500), 12, [750, 1_500, 3_000], 'failing dropped'],
  ['a 422', refusal(422), 1, [], 'refused dropped'],
  ['the deletion of its namespace', TERMINATING, 1, [], 'refused dropped'],
];

for (const [title, fault, times, firstPauses, reported] of TROUBLES) {
  test(`an Event after ${title}: ${reported}`, async () => {
    const { give, faults, pauses, reports, listed } = recording();
    faults.order({ fault, times });
    await give([failed()], 500_000);
    assert.deepEqual(pauses('create an Event').slice(0, 3), firstPauses);
    assert.equal(kinds(reports).join(' '), reported);
    await give([failed('a')]);
    const written = reported.endsWith('dropped') ? [] : ['web failed x1'];
    assert.deepEqual(listed(), ['a failed x1', ...written]);
  });
}

test('a namespace that forbids Events is reported once, tried every ten minutes, and delays no other', async () => {
  const { give, faults, reports, sent } = recording();
  faults.order({ url: /kube-system/, fault: refusal(403), times: 2 });
  await give([...many(500, failed, 'kube-system'), failed()]);
  assert.deepEqual(sent(), ['pod-0 failed', 'web failed']);
  for (const one of many(21, failed, 'kube-system')) await give([one], 60_000);
  assert.deepEqual(sent().slice(2), ['pod-10 failed', 'pod-20 failed']);
  assert.deepEqual(kinds(reports), ['forbidden', 'allowed-again']);
});

for (const [title, fault, pods, written, tookMs] of [
  ['writes all successes to a slow server, but nothing that is held back', SLOW, 200, 200, 1_300],
  ['waits no longer than its limit', HANG, 1, 0, 2_000],
  ['does not wait if there is nothing to write', SLOW, 0, 0, 0],
] as const) {
  test(`S41 a handover ${title}`, async () => {
    const { give, faults, recorder, clock, events } = recording();
    faults.order({ fault });
    await give([slow()], 4_900);
    for (const one of many(pods, served)) recorder.write(one);
    const took = recorder.finish(2_000).then(() => clock.now() - 4_900);
    await give([], 2_000);
    recorder.stop();
    await give([failed()]);
    assert.deepEqual([events().length, await took, clock.nextWake()], [written, tookMs, undefined]);
  });
}

test('in any history, every alarm is written, and each pod’s last Event says whether it was served', async () => {
  const move = fc.record({
    name: fc.constantFrom('a', 'b', 'c'),
    make: fc.constantFrom(served, failed, slow, alarm),
    thenMs: fc.constantFrom(0, 0, 50, 6_000),
  });
  const faulty = fc.record({
    fault: fc.constantFrom<Fault>(DROP, HANG, SLOW, { kind: 'lose' }),
    after: fc.nat(9),
  });
  const history = fc.array(move, { maxLength: 100, size: 'max' });
  await fc.assert(
    fc.asyncProperty(history, fc.array(faulty, { maxLength: 10 }), async (moves, orders) => {
      const { give, faults, sent, listed, clock } = recording();
      for (const order of orders) faults.order({ ...order, times: 1 });
      for (const { name, make, thenMs } of moves) await give([make(name)], thenMs);
      await give([], 3_600_000);
      for (const [name, own] of Map.groupBy(moves, (one) => one.name)) {
        const last = sent().findLast((message) => message.startsWith(name));
        assert.equal(last === `${name} served`, own.at(-1)?.make === served);
        const hasAlarm = own.some(({ make }) => make === alarm);
        assert.equal(listed().join().includes(`${name} alarm`), hasAlarm);
      }
      assert.equal(clock.nextWake(), undefined);
    }),
    { numRuns: 40 },
  );
});
