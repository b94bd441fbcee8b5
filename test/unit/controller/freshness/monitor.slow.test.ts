import assert from 'node:assert/strict';
import { test } from 'node:test';
import { listRunning } from '../../../../src/controller/status/collect/running.ts';
import { eventType } from '../../../../src/shared/kube/events/reasons.ts';
import { encodeToken } from '../../../../src/shared/wire/termination.ts';
import { AT_SCALE } from '../../../support/brief.ts';
import type { KubeObject } from '../../../support/chart/rendered-chart.ts';
import {
  aSidecarPod,
  FreshnessRig,
  ipOf,
  saying,
  sidecarPods,
} from '../../../support/freshness.ts';
import type { PodJson } from '../../../support/kube/pod-json.ts';
import { aPod, type PodBuilder } from '../../../support/kube/pods.ts';
import { messageFor } from '../../../support/messages.ts';

const WEB = aSidecarPod(0);
const DENIED = saying('denied', 'db.json');

async function leading(pods: readonly PodBuilder[], seconds: number, answer?: string) {
  const rig = new FreshnessRig(pods);
  if (answer !== undefined) rig.answer = () => answer;
  const term = rig.leads();
  await rig.advanceSeconds(seconds);
  return { rig, term };
}

function unready(pod: PodBuilder) {
  const json = pod.build();
  const [status] = json.status['initContainerStatuses'] as object[];
  json.status['initContainerStatuses'] = [{ ...status, ready: false }];
  return json;
}

test('a problem gets one Event, a log line and a sample, and its end gets an Event too', async () => {
  const { rig } = await leading([WEB], 600, DENIED);
  const [event = '', ...more] = rig.events();
  assert.match(event, /^web-0 Warning VaultSecretStale db\.json: Vault denies/);
  assert.deepEqual([more, rig.log.lines.length], [[], 1]);
  assert.deepEqual(await rig.samples(), [
    'with_stale_secrets{reason="denied",impact="at-risk"} 1',
    'unchecked 0',
  ]);
  rig.answer = () => '{}';
  await rig.advanceSeconds(35);
  assert.match(rig.events().join('\n'), /^web-0 Normal VaultSecretCurrent .*$/);
  assert.deepEqual(await rig.samples(), ['unchecked 0']);
  await rig.advanceSeconds(3_600);
  assert.deepEqual(rig.events(), []);
});

test('an Event is repeated before Kubernetes deletes it, unless it is a notice', async () => {
  const { rig } = await leading([WEB, aSidecarPod(1)], 0);
  rig.answer = (ip) => (ip === ipOf(0) ? DENIED : saying('variable-outdated', 'KEY'));
  await rig.advanceSeconds(3_500);
  assert.deepEqual(
    rig.notices.map(({ pod }) => pod.name),
    ['web-0', 'web-1', 'web-0'],
  );
  assert.deepEqual(
    rig.log.lines.map((line) => line.slice(0, 9)),
    ['warn: db.', 'info: KEY'],
  );
});

test('another secret with the same problem gets a new Event', async () => {
  const { rig } = await leading([WEB], 5, DENIED);
  rig.answer = () => saying('denied', 'db.json', 'tls.key');
  await rig.advanceSeconds(35);
  assert.match(rig.events().join('\n'), /^.* db\.json: .*\n.* db\.json, tls\.key: .*$/);
});

test('550 sidecars are covered within a minute without any signal', async () => {
  for (const number of [0, 300, 549]) {
    const { rig } = await leading(sidecarPods(550), 100);
    rig.answer = (ip) => (ip === ipOf(number) ? DENIED : '{}');
    await rig.advanceSeconds(60);
    assert.equal(rig.events().length, 1);
  }
});

const MANY = sidecarPods(10_000);
const LAST = aSidecarPod(9_999);

test('10,000 healthy sidecars are polled in turn, 10 a second', async () => {
  const { rig } = await leading(MANY, 1_000);
  assert.deepEqual([rig.questions.length, new Set(rig.questions).size], [10_000, 10_000]);
  await rig.advanceSeconds(100);
  assert.deepEqual([rig.questions.length, rig.notices], [11_000, []]);
});

for (const [signal, send] of Object.entries<(rig: FreshnessRig) => void>({
  'a warning of its probe': (rig) => rig.warns(LAST),
  'turning unready': (rig) => rig.sees(unready(LAST)),
  'a restart': (rig) => rig.sees(LAST.withInitRestarted().sidecarStarted()),
  'being unready when the leader changes': (rig) => {
    rig.leader[Symbol.dispose]();
    rig.sees(unready(LAST));
    rig.leads();
  },
})) {
  test(`among 10,000 sidecars, ${signal} brings the Event in 2 s`, async () => {
    const { rig } = await leading(MANY, 10);
    rig.answer = (ip) => (ip === ipOf(9_999) ? saying('revoked', 'DB_PASSWORD') : '{}');
    send(rig);
    await rig.advanceSeconds(2);
    assert.match(
      rig.events().join(),
      messageFor('VaultSecretStale', 'revoked', /^web-9999 Warning VaultSecretStale DB_PASSWORD: /),
    );
    rig.answer = () => '{}';
    await rig.advanceSeconds(35);
    assert.match(rig.events().join(), /^web-9999 Normal/);
  });
}

test(
  'an outage for 10,000 pods is paced, loses no Event, and does not hide another namespace',
  AT_SCALE,
  async () => {
    const other = aSidecarPod(10_000, 'billing');
    const { rig } = await leading([...MANY, other], 0);
    rig.answer = (ip) => saying(ip === ipOf(10_000) ? 'expired' : 'vault-unavailable', 'db.json');
    for (const pod of MANY) rig.warns(pod);
    await rig.advanceSeconds(100);
    assert.ok(rig.questions.length <= 100 * 50 && rig.notices.length <= 100 * 4);
    rig.warns(other);
    await rig.advanceSeconds(2);
    assert.ok(rig.notices.some(({ pod }) => pod.namespace === 'billing'));
    await rig.advanceSeconds(2_450);
    assert.equal(new Set(rig.notices.map(({ pod }) => pod.uid)).size, 10_001);
    assert.equal(rig.log.lines.length, 10_001);
  },
);

test('a problem that is over before its turn gets no Event at all', async () => {
  const { rig } = await leading(sidecarPods(1_000), 100, DENIED);
  rig.answer = () => '{}';
  await rig.advanceSeconds(600);
  const { Warning = [], Normal = [] } = Object.groupBy(rig.notices, ({ reason }) =>
    eventType(reason),
  );
  assert.ok(Warning.length < 800);
  assert.deepEqual(
    Normal.map(({ pod }) => pod.name).sort(),
    Warning.map(({ pod }) => pod.name).sort(),
  );
});

test('a problem stays while its sidecar is silent or restarts', async () => {
  const { rig } = await leading([WEB], 5, DENIED);
  const sample = 'with_stale_secrets{reason="denied",impact="at-risk"} 1';
  rig.answer = () => undefined;
  await rig.advanceSeconds(60);
  assert.deepEqual(await rig.samples(), [sample, 'unchecked 1']);
  rig.answer = () => '{}';
  rig.sees(WEB.withInitRestarted());
  await rig.advanceSeconds(120);
  assert.deepEqual([(await rig.samples())[0], rig.events().length], [sample, 1]);
});

for (const [how, end] of Object.entries<(rig: FreshnessRig) => void>({
  'is deleted': (rig) => rig.pods.take({ kind: 'gone', uid: WEB.build().metadata.uid }),
  'is terminating': (rig) => rig.sees(WEB.deleting()),
  'has succeeded': (rig) => rig.sees(WEB.succeeded()),
  'is missing from a new list': (rig) => rig.lists([]),
})) {
  test(`a pod that ${how} leaves no sample, and is no longer polled`, async () => {
    const { rig } = await leading([WEB], 5, DENIED);
    end(rig);
    await rig.advanceSeconds(3_600);
    assert.deepEqual(await rig.samples(), ['unchecked 0']);
    assert.deepEqual([rig.questions.length, rig.events().length], [1, 1]);
  });
}

test('only the leader asks, writes and has samples, and its successor writes the same Event', async () => {
  const standby = new FreshnessRig([WEB]);
  standby.answer = () => DENIED;
  await standby.advanceSeconds(100);
  assert.deepEqual([standby.questions, await standby.samples()], [[], []]);
  const { rig, term } = await leading([WEB], 5, DENIED);
  term.abort();
  assert.deepEqual([rig.clock.nextWake(), await rig.samples()], [undefined, []]);
  standby.leads();
  await standby.advanceSeconds(2);
  assert.ok(rig.notices[0]?.sharedId);
  assert.deepEqual(standby.notices, rig.notices);
});

test('a pod without a sidecar gets an Event at its start about an expiring secret, and another when it has expired', async () => {
  const message = encodeToken({
    accessor: 'a',
    ttlSeconds: 3_600,
    secretTtlSeconds: 900,
    use: 'leases',
  });
  const pod = aPod({ name: 'once' }).annotated('web').withInitRunning().withInitEnded(0, message);
  const { rig } = await leading([pod.running()], 2);
  const words = (verb: string) =>
    new RegExp(`^once Warning .*\\b${verb}\\b.*2026-01-01T00:15:30Z.*vault-renew.*$`);
  for (const [seconds, verb, labels] of [
    [0, 'expires', 'reason="secret-expires",impact="notice"'],
    [700, 'expires', 'reason="secret-not-renewed",impact="at-risk"'],
    [250, 'expired', 'reason="secret-not-renewed",impact="broken"'],
  ] as const) {
    await rig.advanceSeconds(seconds);
    assert.match(rig.events().join('\n'), words(verb));
    assert.equal((await rig.samples())[0], `with_stale_secrets{${labels}} 1`);
  }
});

test('the leader wakes up every second only while there are sidecars to poll', async () => {
  const { rig } = await leading([], 15);
  const msAsleep = () => (rig.clock.nextWake() ?? Infinity) - rig.clock.now();
  assert.equal(msAsleep(), 15_000);
  rig.sees(WEB);
  assert.notEqual(rig.findings()?.checkedAt, undefined);
  await rig.advanceSeconds(1);
  assert.deepEqual([rig.questions, msAsleep()], [[ipOf(0)], 1_000]);
  rig.lists([]);
  await rig.advanceSeconds(14);
  assert.equal(msAsleep(), 15_000);
});

test('a pod with nothing that expires is evaluated only once', async (context) => {
  const message = encodeToken({ accessor: 'a', ttlSeconds: 3_600, use: 'none' });
  const pod = aPod().annotated('web').withInitRunning().withInitEnded(0, message).running();
  const rig = new FreshnessRig([pod]);
  rig.leads();
  // Each evaluation reads the time of day.
  const { mock } = context.mock.method(rig.clock, 'wallClock');
  await rig.advanceSeconds(60);
  assert.equal(mock.callCount(), 0);
});

test('an app that may be renewing its own token is shown, but gets no Event and no sample', async () => {
  const message = encodeToken({ accessor: 'a', ttlSeconds: 3_600 });
  const pod = aPod().annotated('web').withInitRunning().withInitEnded(0, message).running();
  const { rig } = await leading([pod], 3_000);
  const [cause = assert.fail()] = listRunning(rig.findings(), true).expiring;
  assert.deepEqual([cause.reason, cause.severity], ['token-not-renewed', 'warning']);
  assert.deepEqual([rig.events(), await rig.samples()], [[], ['unchecked 0']]);
});

test('the status says what the first round has not covered yet, and what cannot be checked', async () => {
  const { rig } = await leading([aPod({ name: 'plain' }).running(), ...sidecarPods(500)], 0);
  const answers = ['{"secretMs":5000}', undefined, '{"tokenMs":1e300,"secretMs":"<b>"}', DENIED];
  rig.answer = (ip) => answers.concat('{}').at([0, 1, 2, 3].map(ipOf).indexOf(ip));
  const shown = () => listRunning(rig.findings(), true);
  await rig.advanceSeconds(20);
  assert.deepEqual(shown().survey, {
    checked: null,
    gap: 'Checking the running pods: 300 sidecars to go…',
  });
  await rig.advanceSeconds(31);
  const { expiring, stale, survey } = shown();
  const reasons = [expiring, stale].map((list) => list.map(({ reason }) => reason));
  assert.deepEqual(reasons, [['secret-renewal-failing'], ['denied']]);
  assert.ok(survey.checked);
  assert.match(survey.gap ?? '', /^1 pod could not be checked/);
});

test('a sidecar that would open a reverse connection for a problem may be silent', async () => {
  const rig = new FreshnessRig([WEB.withNamespaceRole().connectingTo('kv.home.svc:28200')]);
  rig.answer = () => undefined;
  rig.leads();
  await rig.advanceSeconds(10);
  assert.deepEqual([rig.questions.length, await rig.samples()], [1, ['unchecked 0']]);
});

function aPodWithRollouts(name: string): PodBuilder {
  const token = { accessor: 'a', ttlSeconds: 3_600, secretTtlSeconds: 900, use: 'none' } as const;
  const report = {
    vaultNamespace: undefined,
    replaceAfterSeconds: undefined,
    unfollowed: [],
    versions: [],
  };
  const pod = aPod({ name, namespace: 'shop' }).annotated('web').withInitRunning();
  const asking = pod.withAnnotation('pod.boostport.com/vault-on-change', 'rollout');
  return asking.withInitEnded(0, encodeToken(token, report)).running();
}

function keptFor(reason: string, revokedPaths: string[] = []) {
  const obstacle = { workload: 'deployment/web', reason, subject: 'web' };
  return { revokedPaths, noticedAt: 0, obstacle, remedy: `mend the ${reason}` };
}

test("a kept pod's warning follows what is in its way", async () => {
  const rig = new FreshnessRig([aPodWithRollouts('web-0')]);
  rig.replacement = keptFor('budget');
  rig.leads();
  await rig.advanceSeconds(800);
  rig.replacement = keptFor('quota');
  await rig.advanceSeconds(20);
  assert.match(rig.events().join('\n'), /^.*Mend the budget.*\n.*Mend the quota.*$/);
  const labels = 'app_namespace="shop",workload="deployment/web",secret="expiring"';
  assert.ok(
    (await rig.samples()).includes(`not_replaced{${labels},reason="quota",subject="web"} 1`),
  );
});

for (const [when, replacement, canUseVault, isAlerted] of [
  ['a budget keeps it', keptFor('budget'), true, true],
  ['Vault is down', keptFor('no-rollout'), false, false],
  ['healing waits for Vault', keptFor('no-vault'), true, false],
  ['the API server is down', keptFor('not-checked'), true, false],
  ['a new pod waits', { ...keptFor('no-rollout'), hasWaitingPod: true }, true, false],
  ['it is being replaced', { revokedPaths: [], noticedAt: 0, remedy: 'wait' }, true, false],
] as const) {
  test(`an expiring pod ${isAlerted ? 'alerts' : "doesn't alert"} its app's team if ${when}`, async () => {
    const rig = new FreshnessRig([aPodWithRollouts('web-0')]);
    Object.assign(rig, { replacement, canUseVault });
    rig.leads();
    await rig.advanceSeconds(850);
    assert.match((await rig.samples()).join(), /with_stale_secrets\{reason="secret-not-renewed"/);
    assert.deepEqual(await rig.appAlerts(), isAlerted ? ['shop secret-not-renewed'] : []);
  });
}

test('only 50 workloads with kept pods are named in the metric', async () => {
  const rig = new FreshnessRig(
    Array.from({ length: 60 }, (_, at) => aPodWithRollouts(`web-${at}`)),
  );
  let made = 0;
  Object.defineProperty(rig, 'replacement', {
    get() {
      const kept = keptFor('budget', ['database/creds/web']);
      return { ...kept, obstacle: { ...kept.obstacle, workload: `deployment/web-${made++}` } };
    },
  });
  rig.leads();
  const samples = (await rig.samples()).filter((line) => line.startsWith('not_replaced'));
  assert.equal(samples.length, 51);
  assert.ok(
    samples.includes(
      'not_replaced{app_namespace="",workload="",secret="revoked",reason="budget",subject=""} 10',
    ),
  );
});

test("names that look like labels don't merge the series of two workloads", async () => {
  const rig = new FreshnessRig([aPodWithRollouts('web-0'), aPodWithRollouts('web-1')]);
  const obstacles = [
    { reason: 'budget', subject: 'a,workload:deployment/b', workload: 'deployment/c' },
    { reason: 'budget', subject: 'a', workload: 'deployment/b,workload:deployment/c' },
  ];
  let made = 0;
  Object.defineProperty(rig, 'replacement', {
    get: () => ({ ...keptFor('budget', ['database/creds/web']), obstacle: obstacles[made++ % 2] }),
  });
  rig.leads();
  const samples = (await rig.samples()).filter((line) => line.startsWith('not_replaced'));
  assert.deepEqual(samples.map((line) => line.replace(/^.*?workload=/, '')).sort(), [
    '"deployment/b workload:deployment/c",secret="revoked",reason="budget",subject="a"} 1',
    '"deployment/c",secret="revoked",reason="budget",subject="a,workload:deployment/b"} 1',
  ]);
});

test("a node's slow clock doesn't make a new pod's secret look expired", async () => {
  const pod: KubeObject = aPodWithRollouts('web-0').build();
  pod.status.initContainerStatuses[0].state.terminated.finishedAt = '2025-01-01T00:00:00Z';
  const rig = new FreshnessRig([pod as PodJson]);
  rig.leads();
  await rig.advanceSeconds(600);
  assert.deepEqual(rig.events(), []);
});
