import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  type ExpiryRules,
  ExpirySurvey,
  findExpiry,
} from '../../../src/status/collect/expiring.ts';
import { decodeClaimingPod, KEEP_ALIVE } from '../../../src/tokens/claim.ts';
import { parseExpiry } from '../../../src/wire/expiry.ts';
import { encodeToken } from '../../../src/wire/termination.ts';
import { DAY, TokenWorld } from '../../support/keep-alive.ts';
import { inMemoryKube } from '../../support/kube/in-memory-kube.ts';
import { ENDED } from '../../support/kube/pod-json.ts';
import { aPod, type PodBuilder } from '../../support/kube/pods.ts';
import { virtualClock } from '../../support/virtual-clock.ts';

const RULES: ExpiryRules = { authorization: undefined, allowLoopback: false, tokens: undefined };
const started = (name: string) =>
  aPod({ name }).annotated('web').withIp('10.0.0.1').withInitRunning();
const sidecar = (name: string) => started(name).nativeSidecar().sidecarStarted().running();
const STARTED = started('pod');
const SIDECAR = sidecar('pod');
const ended = (more = {}) =>
  STARTED.withInitEnded(0, encodeToken({ accessor: 'a', ttlSeconds: 3_600, ...more })).running();

function found(pod: PodBuilder, now: number, rules: Partial<ExpiryRules> = {}) {
  const json = pod.build();
  const it = findExpiry(
    decodeClaimingPod(json) ?? assert.fail(),
    json,
    { ...RULES, ...rules },
    now,
  );
  if (typeof it !== 'object') return it;
  return 'cause' in it ? it.cause.reason : `ask ${it.ip}`;
}

for (const [what, pod, minutes, expected] of [
  ['a young token', ended(), 39, undefined],
  ['a token in its last third', ended(), 41, 'token-not-renewed'],
  ['a token that its app has long outlived', ended(), 81, undefined],
  ['a token that nothing uses', ended({ use: 'none' }), 59, undefined],
  ['leases whose token has expired', ended({ use: 'leases' }), 999, 'secret-not-renewed'],
  ['an older init container', STARTED.withInitEnded(0).running(), 0, 'unknown'],
  ['a token that the app renews', ended().withAnnotation(KEEP_ALIVE, 'false'), 59, undefined],
  ['a pod that is being deleted', ended().deleting(), 59, undefined],
  ['a young secret', ended({ secretTtlSeconds: 900 }), 9, undefined],
  ['a secret in its last third', ended({ secretTtlSeconds: 900 }), 11, 'secret-not-renewed'],
  ['a secret long after its end', ended({ secretTtlSeconds: 900 }), 999, 'secret-not-renewed'],
  ['a sidecar', SIDECAR, 0, 'ask 10.0.0.1'],
  ['a sidecar on loopback', SIDECAR.withIp('127.0.0.1'), 0, 'unknown'],
] as const) {
  test(`${what}: ${expected ?? 'not listed'}`, () => {
    assert.equal(found(pod, Date.parse(ENDED) + minutes * 60_000), expected);
  });
}

test('a sidecar that no rule allows is not asked', () => {
  assert.equal(found(SIDECAR, 0, { authorization: [] }), 'unknown');
});

test('with keepAlive, a token is listed only when its renewals have failed for long', async () => {
  const clock = virtualClock();
  const world = new TokenWorld(clock);
  const pod = world.pod('web');
  const { tokens, lead } = world.controller([pod]);
  const after = (ms: number) =>
    clock.advanceAsync(ms).then(() => found(pod, clock.wallClock(), { tokens }));
  lead();
  assert.equal(await after(DAY), undefined);
  world.isDown = true;
  assert.equal(await after(world.left('web') - DAY * 0.4), undefined);
  assert.equal(await after(DAY * 0.1), 'failing');
});

/** Of its sidecars, the first has an overdue secret, the second is silent, and the third answers nonsense. */
function surveying(sidecars: number) {
  const { clock, pods, putPod, requests } = inMemoryKube();
  const counts = { decoded: 0, questions: 0 };
  const answers = ['{"secretMs":5000}', '', '{"tokenMs":1e300,"secretMs":"<b>"}'];
  putPod(aPod({ name: 'plain' }).running());
  for (let at = 0; at < sidecars; at += 1) putPod(sidecar(`web-${at}`));
  const decode = (json: unknown) => {
    counts.decoded += 1;
    return pods.decode(json);
  };
  const survey = new ExpirySurvey({
    ...RULES,
    clock,
    pods: { ...pods, decode },
    async ask() {
      const answer = answers[counts.questions++] ?? '{}';
      return answer ? parseExpiry(answer) : undefined;
    },
  });
  const watch = async (seconds: number, isBusy = false) => {
    for (let passed = 0; passed < seconds; passed += 1) {
      survey.refresh(isBusy);
      await clock.advanceAsync(1_000);
    }
    survey.refresh(isBusy);
    return survey.findings;
  };
  const lists = () => requests.filter(({ query }) => !query?.['continue']).length;
  return { clock, counts, lists, watch };
}

test('the survey asks 50 sidecars a second, and says what it has not covered', async () => {
  const { counts, lists, watch } = surveying(500);
  assert.match((await watch(4)).gap ?? '', /291 sidecars to go/);
  const { listed, checked, gap } = await watch(7);
  assert.deepEqual(
    listed.map(({ cause }) => cause.reason),
    ['secret-renewal-failing'],
  );
  assert.ok(checked);
  assert.match(gap ?? '', /^1 pod could not be checked/);
  assert.deepEqual([lists(), counts], [1, { decoded: 500, questions: 500 }]);
});

test('the survey lets deliveries go first, and ends when its reader leaves', async () => {
  const { clock, counts, lists, watch } = surveying(1_000);
  await watch(5, true);
  assert.equal(lists(), 0);
  await watch(1);
  const { questions } = counts;
  await watch(5, true);
  assert.equal(counts.questions, questions);
  await watch(1);
  await clock.advanceAsync(70_000);
  assert.ok(counts.questions < 400);
  assert.equal(clock.nextWake(), undefined);
  assert.equal((await watch(0)).checked, null);
  assert.equal(lists(), 2);
});
