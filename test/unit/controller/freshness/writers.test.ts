import assert from 'node:assert/strict';
import { test } from 'node:test';
import { renderStatus } from '../../../../src/cli/status/terminal.ts';
import { listWriterStatuses } from '../../../../src/controller/status/collect/writers.ts';
import { parseFilter, timeText } from '../../../../src/controller/status/status.ts';
import { podScope } from '../../../../src/shared/kube/follow-pods.ts';
import { KINDS } from '../../../embedded/api-server/kinds.ts';
import { aSidecarPod, FreshnessRig, ipOf, sidecarPods } from '../../../support/freshness.ts';
import { refusal } from '../../../support/kube/in-memory-kube.ts';
import {
  aWriter,
  inWriter,
  unavailable,
  type WriterOptions,
} from '../../../support/kube/writers.ts';
import { messageFor } from '../../../support/messages.ts';
import { aStatus } from '../../../support/status.ts';

const QUOTA = 'pods "secrets-writer-x" is forbidden: exceeded quota: team';
const missing = (...names: string[]) => [{ reason: 'entry-missing', names, time: 0 }];
const BAD_ENTRY = JSON.stringify({
  problems: missing('Secret shop/registry', 'Secret shop/tls'),
  failing: { rows: ['shop/registry', 'shop/tls'].map((it) => [it, missing(`Secret ${it}`)]) },
});
const MISSING = [
  'with_stale_secrets{reason="writer-missing",impact="at-risk"} 1',
  'writers_missing{writer_release="shop/secrets"} 1',
];

class Rig extends FreshnessRig {
  put(options?: WriterOptions): void {
    this.kube.server.put(KINDS.deployments, aWriter(options));
  }

  losesPod(options?: WriterOptions, why?: string): void {
    this.put({ ...options, status: unavailable(this.clock.wallClock(), why) });
  }

  writers = (filter = '') => listWriterStatuses(this.foundWriters(), parseFilter(filter), true);
  states = () => this.writers().deployments.map(({ state }) => state);
  alarms = async () => (await this.samples()).filter((sample) => sample.includes('writer'));
  /** The Events on Deployments since the last call. */
  writerEvents = () => this.events().filter((event) => /^\S+-writer /.test(event));

  printed(): string {
    const more = { time: timeText(this.clock.wallClock()), writers: this.writers() };
    return renderStatus(aStatus('kv-0', 'kv-0', more), { isFiltered: false, colours: false });
  }
}

const writerPod = (number: number, deployment?: string) =>
  inWriter(aSidecarPod(number).build(), deployment);

/** A leader with one healthy writer. It has just listed the writers, so what happens now is noticed as late as possible. */
async function leading(): Promise<Rig> {
  const rig = new Rig([writerPod(0)]);
  rig.put();
  rig.leads();
  await rig.advanceSeconds(71);
  assert.deepEqual(rig.states(), ['ready']);
  return rig;
}

test('a writer that a quota keeps out is reported within three minutes, again every half hour, and when it is back', async () => {
  const rig = await leading();
  rig.lists([]);
  rig.losesPod({}, QUOTA);
  await rig.advanceSeconds(120);
  assert.deepEqual([rig.states(), rig.events(), await rig.alarms()], [['starting'], [], []]);

  await rig.advanceSeconds(60);
  assert.deepEqual(
    rig.notices.map(({ pod }) => pod),
    [{ kind: 'Deployment', namespace: 'shop', name: 'secrets-writer', uid: 'shop/secrets-writer' }],
  );
  assert.match(
    rig.events().join(),
    messageFor('VaultSecretStale', 'pod-refused', 'Warning VaultSecretStale', 'exceeded quota'),
  );
  assert.deepEqual(await rig.alarms(), MISSING);
  assert.match(
    rig.printed(),
    /^✗ 1 writer of real Secrets is missing\n.*✗ shop\/deployment\/secrets-writer: release secrets, missing for 2m.*exceeded quota.*→ /s,
  );
  assert.deepEqual(rig.writers().deployments[0]?.problems[0]?.commands, [
    'kubectl -n shop rollout restart deployment secrets-writer',
  ]);

  await rig.advanceSeconds(31 * 60);
  assert.equal(rig.events().length, 1);
  assert.equal(rig.log.lines.filter((line) => line.startsWith('warn')).length, 1);

  rig.put();
  await rig.advanceSeconds(61);
  assert.match(rig.events().join(), /^secrets-writer Normal VaultSecretCurrent [^,]*$/);
  assert.deepEqual(await rig.alarms(), []);
});

test('a writer on a dead node is reported, although its pod is still listed and had named a problem', async () => {
  const rig = await leading();
  rig.answer = () => BAD_ENTRY;
  await rig.advanceSeconds(60);
  rig.answer = () => undefined;
  await rig.advanceSeconds(50);
  rig.losesPod();
  await rig.advanceSeconds(180);
  assert.match(
    rig.writerEvents().join(),
    messageFor('VaultSecretStale', 'no-ready-pod', 'describe pods -l ', ' --show-events'),
  );
  assert.deepEqual(await rig.alarms(), MISSING);
});

test('a writer whose pod stays unready is reported if its sidecar names no problem', async () => {
  const rig = await leading();
  rig.losesPod();
  await rig.advanceSeconds(180);
  assert.deepEqual(rig.states(), ['missing']);
});

test('a writer that is scaled to zero is reported at once', async () => {
  const rig = new Rig([]);
  rig.put({ replicas: 0, status: {} });
  rig.leads();
  await rig.advanceSeconds(1);
  assert.match(
    rig.events().join(),
    /kubectl -n shop scale deployment secrets-writer --replicas=1$/,
  );
});

test('a writer that is away for less than two minutes is not reported, however often', async () => {
  const rig = await leading();
  for (let round = 0; round < 10; round += 1) {
    rig.losesPod();
    await rig.advanceSeconds(119);
    rig.put();
    await rig.advanceSeconds(67);
  }
  assert.deepEqual(rig.events(), []);
});

test('an uninstalled release is not reported, and its alert ends', async () => {
  const rig = await leading();
  rig.losesPod();
  rig.losesPod({ release: 'slow' });
  await rig.advanceSeconds(190);
  assert.equal(rig.events().length, 2);
  rig.kube.server.remove(KINDS.deployments, 'shop', 'secrets-writer');
  const slow = aWriter({ release: 'slow', replicas: 0, status: {} });
  const metadata = { ...slow.metadata, deletionTimestamp: timeText(rig.clock.wallClock()) };
  rig.kube.server.put(KINDS.deployments, { ...slow, metadata });
  await rig.advanceSeconds(60);
  assert.deepEqual([rig.states(), await rig.alarms()], [[], []]);
  await rig.advanceSeconds(3_600);
  assert.deepEqual(rig.events(), []);
});

for (const [where, pods] of [
  ['has no pod', []],
  ['is on a dead node', [writerPod(5_000)]],
] as const) {
  test(`a new leader with many sidecars to poll reports within seconds a writer that ${where}, and the old one stops`, async () => {
    const rig = new Rig([...sidecarPods(500), ...pods]);
    rig.answer = (ip) => (ip === ipOf(5_000) ? undefined : '{}');
    rig.losesPod();
    await rig.advanceSeconds(120);
    assert.deepEqual(rig.kube.requests, []);
    const term = rig.leads();
    await rig.advanceSeconds(11);
    assert.deepEqual([await rig.alarms(), rig.events().length], [MISSING, 1]);

    term.abort();
    rig.kube.requests.length = 0;
    await rig.advanceSeconds(3_600);
    assert.deepEqual([await rig.alarms(), rig.events(), rig.kube.requests], [[], [], []]);
  });
}

test('a writer that is unready because of an entry is not missing, even to a new leader, and the status names the entry', async () => {
  const rig = new Rig([writerPod(0), writerPod(1)]);
  rig.answer = () => BAD_ENTRY;
  rig.losesPod();
  await rig.advanceSeconds(600);
  rig.leads();
  await rig.advanceSeconds(600);
  assert.deepEqual([rig.writerEvents(), await rig.alarms()], [[], []]);
  const [{ state, release, problems } = assert.fail()] = rig.writers().deployments;
  assert.deepEqual(
    [state, release, problems.map(({ reason, entries }) => [reason, entries])],
    ['failing', 'secrets', [['entry-missing', ['shop/registry', 'shop/tls']]]],
  );
  assert.match(
    rig.printed(),
    /! shop\/\S+ release secrets, running, with problems\n +Secret shop\/regis/,
  );
});

test('a writer that comes back with a bad entry is no longer missing, and is not called current', async () => {
  const rig = new Rig([]);
  rig.losesPod();
  rig.leads();
  await rig.advanceSeconds(140);
  assert.equal(rig.events().length, 1);
  rig.answer = () => BAD_ENTRY;
  rig.sees(writerPod(0));
  await rig.advanceSeconds(61);
  assert.deepEqual([rig.states(), rig.writerEvents()], [['failing'], []]);
});

test('of two writers in one release, each is judged by its own pods', async () => {
  const rig = new Rig([writerPod(0, 'secrets-a-writer')]);
  rig.answer = () => BAD_ENTRY;
  rig.losesPod({ name: 'secrets-a-writer' });
  rig.losesPod({ name: 'secrets-b-writer' });
  rig.losesPod({ name: 'secrets-a-writer', namespace: 'billing' });
  rig.leads();
  await rig.advanceSeconds(180);
  const listed = (filter: string) =>
    rig.writers(filter).deployments.map(({ name, state }) => `${name} ${state}`);
  assert.deepEqual(listed('namespace:shop'), [
    'deployment/secrets-b-writer missing',
    'deployment/secrets-a-writer failing',
  ]);
  assert.deepEqual(listed('billing'), ['deployment/secrets-a-writer missing']);
});

for (const [annotated, release] of [
  ['app', 'app'],
  ['not a name', 'app-tls'],
  [undefined, 'app-tls'],
] as const) {
  test(`a subchart's writer with the Helm annotation "${annotated}" is reported as ${release}, with a command that finds its pods`, async () => {
    const rig = new Rig([]);
    const writer = aWriter({ release: 'app-tls', status: {} });
    const labels = { ...writer.metadata.labels, 'app.kubernetes.io/instance': 'set-by-argo-cd' };
    const annotations = annotated === undefined ? {} : { 'meta.helm.sh/release-name': annotated };
    const metadata = { ...writer.metadata, labels, annotations };
    rig.kube.server.put(KINDS.deployments, { ...writer, metadata });
    rig.leads();
    await rig.advanceSeconds(180);
    assert.match(rig.events().join(), new RegExp(` ${release} .*/instance=app-tls --show-events$`));
  });
}

test('a ready writer whose sidecar is out of reach gets no check mark, and no alarm', async () => {
  const rig = await leading();
  rig.answer = () => undefined;
  await rig.advanceSeconds(600);
  assert.deepEqual([rig.states(), rig.events()], [['unchecked'], []]);
});

for (const watched of [
  { kind: 'one', name: 'shop' },
  { kind: 'matching', regex: /^sh/ },
] as const) {
  test(`only our writers in the watched namespaces count (${watched.kind}), at one request a minute`, async () => {
    const rig = new Rig([]);
    rig.scope = podScope(watched);
    rig.put();
    rig.losesPod({ namespace: 'billing' });
    const foreign = aWriter({ release: 'foreign', status: {} });
    foreign.spec.template.metadata.annotations = {};
    const app = aWriter({ release: 'app', status: {} });
    app.metadata.labels['app.kubernetes.io/name'] = 'web';
    for (const one of [foreign, app]) rig.kube.server.put(KINDS.deployments, one);
    rig.leads();
    await rig.advanceSeconds(200);
    assert.deepEqual([rig.writers().count, rig.events()], [1, []]);
    assert.deepEqual(rig.kube.pauses('list deployments'), [10_000, 60_000, 60_000, 60_000]);
    assert.equal(rig.kube.requests[0]?.path.includes('/namespaces/shop/'), watched.kind === 'one');
  });
}

test('without the right to list Deployments, only the status and one line of the log say so', async () => {
  const rig = await leading();
  rig.losesPod();
  await rig.advanceSeconds(180);
  rig.events();
  rig.log.lines.length = 0;
  const grant = rig.kube.faults.order({ fault: refusal(403) });
  await rig.advanceSeconds(3_600);
  assert.deepEqual([rig.events(), await rig.alarms()], [[], []]);
  assert.match(rig.log.lines.join('\n'), /^info: cannot list Deployments.*$/);
  assert.match(rig.printed(), /^✓ .*could not be checked.*permission to list Deployments/s);
  grant();
  await rig.advanceSeconds(60);
  assert.deepEqual([rig.states(), rig.writers().gap], [['missing'], null]);
});

test('an outage of the API server neither ends an alert nor starts one', async () => {
  const rig = await leading();
  rig.losesPod();
  await rig.advanceSeconds(120);
  rig.losesPod({ release: 'starting' });
  await rig.advanceSeconds(60);
  rig.kube.faults.order({ fault: refusal(503) });
  await rig.advanceSeconds(600);
  assert.deepEqual(await rig.alarms(), MISSING);
  assert.match(rig.writers().gap ?? '', /could not be checked: 503/);
});

test("a tenant's many writers with long texts do not hide other tenants' writers, and fill neither the status nor the metrics", async () => {
  const rig = new Rig([]);
  for (let number = 0; number < 130; number += 1)
    rig.losesPod({ namespace: 'greedy', release: `r${number}` }, '\u001b'.repeat(10_000));
  rig.losesPod();
  rig.leads();
  await rig.advanceSeconds(135);
  const { count, missing, deployments, gap } = rig.writers();
  assert.deepEqual([count, missing, deployments.length], [101, 101, 50]);
  assert.match(gap ?? '', /^30 writers could not be checked/);
  assert.match(rig.printed(), /51 more writers/);
  assert.equal((await rig.alarms()).length, 1 + 10);
  const events = rig.events();
  assert.ok(events.some((event) => event.startsWith('secrets-writer ')));
  assert.ok(events.every((event) => event.length < 550 && !event.includes('\u001b')));
});

test("a writer's list of Secrets reaches rollouts twice a minute, however many sidecars there are", async () => {
  const writer = inWriter(aSidecarPod(2_000).build());
  const status = { ...writer.status, conditions: [{ type: 'Ready', status: 'True' }] };
  const rig = new Rig([...sidecarPods(2_000), { ...writer, status }]);
  rig.answer = () => JSON.stringify({ secrets: [['shop/db', 1, 0], ['shop/odd', -1], 7] });
  rig.leads();
  await rig.advanceSeconds(70);
  assert.deepEqual(rig.reports, Array(3).fill('shop/default shop/db'));

  const annotations = { ...writer.metadata.annotations, 'pod.boostport.com/vault-refresh-at': '1' };
  rig.sees({ ...writer, status, metadata: { ...writer.metadata, annotations } });
  await rig.advanceSeconds(7);
  assert.equal(rig.reports.length, 4, 'and soon after a request to refresh');
});

test('among many writers, the status lists those with a problem and counts the healthy ones', async () => {
  const releases = Array.from({ length: 60 }, (_, at) => `app-${at}`);
  const rig = new Rig(releases.map((release, at) => writerPod(at, `${release}-writer`)));
  for (const release of releases) rig.put({ release });
  rig.answer = (ip) => (ip === ipOf(42) ? BAD_ENTRY : '{}');
  rig.leads();
  await rig.advanceSeconds(71);
  assert.match(
    rig.printed(),
    /Secrets\n! .*app-42-writer.*\n.*\n.*→.*\n {2}59 writers are ready.*\n\n/,
  );
  assert.equal(rig.writers().deployments.length, 50);
});
