import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { EligibilityOptions } from '../../../../src/controller/delivery/eligibility.ts';
import {
  problemsWithoutSidecar,
  problemsWithSidecar,
  type TokenKeepAlive,
} from '../../../../src/controller/freshness/problems.ts';
import { decodeWatchedPod } from '../../../../src/controller/pods/watched-pod.ts';
import { ANNOTATION } from '../../../../src/shared/wire/annotations.ts';
import type { Expiry } from '../../../../src/shared/wire/expiry.ts';
import { PROBLEM_REASONS, type SecretProblem } from '../../../../src/shared/wire/secret-problem.ts';
import { encodeToken } from '../../../../src/shared/wire/termination.ts';
import { DAY, TokenWorld } from '../../../support/keep-alive.ts';
import { ENDED } from '../../../support/kube/pod-json.ts';
import { aPod, type PodBuilder } from '../../../support/kube/pods.ts';
import { virtualClock } from '../../../support/virtual-clock.ts';

type Rules = EligibilityOptions & { readonly tokens: TokenKeepAlive };

const RULES: Rules = { authorization: undefined, allowLoopback: false, tokens: undefined };
const started = (name: string) =>
  aPod({ name }).annotated('web').withIp('10.0.0.1').withInitRunning();
const sidecar = (name: string) => started(name).nativeSidecar().sidecarStarted().running();
const STARTED = started('pod');
const SIDECAR = sidecar('pod');
const ended = (more = {}) =>
  STARTED.withInitEnded(0, encodeToken({ accessor: 'a', ttlSeconds: 3_600, ...more })).running();

const CA_EXPIRES = {
  reason: 'ca-expires',
  names: ['tls.crt'],
  time: Date.parse(ENDED) + 31 * 86_400_000,
} as const;
const WITH_OLD_CA = ended({ use: 'none', problems: [CA_EXPIRES] });

function found(builder: PodBuilder, now: number, change: Partial<Rules> = {}) {
  const rules = { ...RULES, ...change };
  const pod = decodeWatchedPod(builder.build(), rules)?.running;
  if (typeof pod !== 'object') return pod;
  if (pod.kind === 'sidecar') return `ask ${pod.target?.ip}`;
  const problems = problemsWithoutSidecar(pod, rules.tokens, now);
  return problems === 'unknown' ? problems : problems.map((one) => one.reason).join() || undefined;
}

for (const [what, pod, minutes, expected] of [
  ['a young token', ended(), 39, undefined],
  ['a token in its last third', ended(), 41, 'token-not-renewed'],
  ['a token that its app has long outlived', ended(), 81, undefined],
  ['a token that nothing uses', ended({ use: 'none' }), 59, undefined],
  ['leases whose token has expired', ended({ use: 'leases' }), 999, 'secret-not-renewed'],
  ['an older init container', STARTED.withInitEnded(0).running(), 0, 'unknown'],
  [
    'a token that the app renews',
    ended().withAnnotation(ANNOTATION.keepAlive, 'false'),
    59,
    undefined,
  ],
  ['a pod that is being deleted', ended().deleting(), 59, undefined],
  ['a young secret', ended({ secretTtlSeconds: 900 }), 9, 'secret-expires'],
  ['young leases', ended({ use: 'leases', secretTtlSeconds: 86_400 }), 9, 'secret-expires'],
  [
    'an empty variable',
    ended({ problems: [{ reason: 'variable-empty', names: ['A'], time: 0 }] }),
    0,
    'variable-empty',
  ],
  ['a CA with over 30 days left', WITH_OLD_CA, 0, undefined],
  ['a CA with under 30 days left', WITH_OLD_CA, 48 * 60, 'ca-expires'],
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

function problemsFrom(answer: Expiry, json: object = SIDECAR.build()) {
  const pod = decodeWatchedPod(json, RULES)?.running;
  assert.ok(typeof pod === 'object' && pod.kind === 'sidecar');
  return problemsWithSidecar(pod, { ...answer, at: 0 });
}

const problem = (reason: SecretProblem['reason'], time = 0, names = ['DB_PASSWORD']) => ({
  reason,
  names,
  time,
});

test('only a secret that no longer works counts as broken, and a consequence of the configuration is a notice', () => {
  const problems = problemsFrom({
    problems: PROBLEM_REASONS.map((reason) => problem(reason, 8e15)),
  });
  const having = (impact: string) =>
    problems.filter((one) => one.impact === impact).map((one) => one.reason);
  assert.deepEqual(having('broken'), [
    'expired',
    'revoked',
    'replacement-has-quote',
    'variable-expired',
  ]);
  assert.deepEqual(having('notice'), [
    'restart-postponed',
    'variable-outdated',
    'variable-expires',
    'variable-empty',
  ]);
});

test('an overdue renewal gets an Event only if the sidecar does not name the cause', () => {
  const loud = (answer: Expiry) =>
    problemsFrom(answer).flatMap(({ reason, impact, skipsEventsAndMetrics }) =>
      skipsEventsAndMetrics ? [] : `${reason} ${impact}`,
    );
  assert.deepEqual(loud({ secretMs: 5_000 }), ['secret-renewal-failing at-risk']);
  assert.deepEqual(loud({ secretMs: -1, tokenMs: -2 }), ['secret-renewal-failing broken']);
  assert.deepEqual(loud({ tokenMs: -1 }), ['token-renewal-failing at-risk']);
  assert.deepEqual(loud({ secretMs: 5_000, problems: [problem('denied')] }), ['denied at-risk']);
  assert.deepEqual(loud({ tokenMs: -1, problems: [problem('expired')] }), ['expired broken']);
});

test('many long names leave room for the remedy in an Event', () => {
  const names = Array.from({ length: 20 }, (_, at) => `${at}`.padEnd(90, 'x'));
  for (const reason of PROBLEM_REASONS) {
    const [{ message, remedy } = assert.fail()] = problemsFrom({
      problems: [problem(reason, 8e15, names)],
    });
    assert.match(message, /^0x+, .*, 15 more: /);
    assert.ok(message.length + String(remedy).length < 1_000, reason);
  }
});

/** Each container is given by its start time in seconds, if it runs, and by the volume that its variable comes from. */
function podWith(containers: Record<string, readonly [number | undefined, string?]>) {
  const json = SIDECAR.build();
  const all = Object.entries(containers);
  const [own] = json.spec['initContainers'] as object[];
  json.spec['initContainers'] = [{ ...own, volumeMounts: [{ name: 'vault' }] }];
  json.spec['containers'] = all.map(([name, [, volumeName]]) => ({
    name,
    env: [volumeName ? { name: 'A', valueFrom: { fileKeyRef: { volumeName } } } : { name: 'A' }],
  }));
  json.status['containerStatuses'] = all.map(([name, [at]]) => ({
    name,
    state:
      at === undefined
        ? { waiting: {} }
        : { running: { startedAt: new Date(at * 1_000).toISOString() } },
  }));
  return json;
}

for (const [what, containers, holdsOldValue] of [
  ['the app has not restarted', { app: [50, 'vault'] }, true],
  ['the app has restarted', { app: [150, 'vault'] }, false],
  ['one of two has restarted', { app: [150, 'vault'], worker: [50, 'vault'] }, true],
  ['the other one takes no variables', { app: [150, 'vault'], proxy: [50] }, false],
  ['the other one reads another volume', { app: [150, 'vault'], proxy: [50, 'own'] }, false],
  ['the other one does not run', { app: [150, 'vault'], worker: [undefined, 'vault'] }, false],
  ['the app loads the variables itself', { app: [50] }, true],
] as const) {
  test(`a changed variable is ${holdsOldValue ? 'reported' : 'dropped'} if ${what}`, () => {
    const reasons = ['expired', 'variable-expired', 'variable-outdated'] as const;
    const problems = reasons.map((reason) => problem(reason, 100_000));
    const left = problemsFrom({ problems }, podWith(containers)).map(({ reason }) => reason);
    assert.deepEqual(left, holdsOldValue ? reasons : ['expired']);
  });
}

test('a pod that rollouts replace is warned of its certificate only when the rollout is late', () => {
  const token = { accessor: 'a', ttlSeconds: 60, secretTtlSeconds: 3_600, use: 'none' } as const;
  const report = { vaultNamespace: '', replaceAfterSeconds: 2_400, unfollowed: [], versions: [] };
  const pod = STARTED.withInitEnded(0, encodeToken(token, report)).running();
  assert.deepEqual(
    [1, 49, 51].map((minutes) => found(pod, Date.parse(ENDED) + minutes * 60_000)),
    [undefined, undefined, 'secret-not-renewed'],
  );
});

test('a lease that ends with an unconfirmed token gets advice about that token', () => {
  const token = { accessor: 'a', ttlSeconds: 150, secretTtlSeconds: 3_600, use: 'leases' } as const;
  const report = {
    vaultNamespace: '',
    replaceAfterSeconds: undefined,
    unfollowed: [],
    versions: [],
  };
  const pod = decodeWatchedPod(
    STARTED.withInitEnded(0, encodeToken(token, report)).running().build(),
    RULES,
  )?.running;
  assert.ok(typeof pod === 'object' && pod.kind === 'no-sidecar');
  const tokens = { outlook: () => ({ risk: 'unconfirmed' as const }) };
  const problems = problemsWithoutSidecar(pod, tokens, Date.parse(ENDED) + 140_000);
  assert.match(JSON.stringify(problems), /secret-not-renewed.*tokens\.keepAlive/);
});

test("a CA's expiry doesn't hide an overdue renewal", () => {
  const pod = decodeWatchedPod(SIDECAR.build(), RULES)?.running;
  assert.ok(typeof pod === 'object' && pod.kind === 'sidecar');
  const problems = problemsWithSidecar(pod, { problems: [CA_EXPIRES], tokenMs: 1, at: 0 });
  assert.equal(problems.filter((one) => !one.skipsEventsAndMetrics).length, 2);
});
