import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { DeliveryReport } from '../../../../src/controller/delivery/reporters/delivery-report.ts';
import { eventForReport } from '../../../../src/controller/delivery/reporters/event-reporter.ts';
import { groupPods } from '../../../../src/controller/status/collect/groups.ts';
import { History } from '../../../../src/controller/status/collect/history.ts';
import { listOtherPods } from '../../../../src/controller/status/collect/other-pods.ts';
import { resolutionOf } from '../../../../src/controller/status/describe.ts';
import { headline } from '../../../../src/controller/status/headline.ts';
import { parseFilter } from '../../../../src/controller/status/status.ts';
import { inSentences } from '../../../../src/shared/base/explanation.ts';
import { WHOM_TO_ASK } from '../../../../src/shared/base/whom-to-ask.ts';
import { aPod, manyPods } from '../../../support/delivery/pods.ts';
import { answered, leading, type Rig } from '../../../support/delivery/rig.ts';
import { namedRole } from '../../../support/delivery/roles.ts';
import { listWaiting } from '../../../support/delivery/waiting.ts';
import { aPodStore } from '../../../support/leader.ts';
import { aStatus } from '../../../support/status.ts';

const WEB = aPod();
const ALL = parseFilter('');
const waiting = (rig: Rig) => groupPods(listWaiting(rig.controller.waitingPods(), rig.clock));
const causes = (rig: Rig) =>
  waiting(rig).groups.map((it) => `${it.severity} ${it.reason} ${it.count}`);

function historyOf({ clock }: Rig, reports: readonly DeliveryReport[]) {
  const history = new History(clock);
  for (const report of reports) {
    const notice = eventForReport(report);
    if (notice) history.record(report, notice);
  }
  return history;
}

test('a missing role is shown in the words of its Event, also during the next try, until Vault mints', async () => {
  const rig = await leading([WEB]);
  await rig.mintFails(WEB, 'missing');
  assert.deepEqual(
    waiting(rig).groups.map((group) => `${inSentences(group)} ${WHOM_TO_ASK}`),
    rig.reports('waiting').map((report) => eventForReport(report)?.message),
  );
  await rig.until('mint');
  assert.deepEqual(causes(rig), ['problem role-missing 1']);
  await rig.mints(WEB);
  assert.deepEqual(causes(rig), ['notice in-progress 1']);
});

test('a remedy names the way in which Vault is managed', async () => {
  const rig = await leading([]);
  const facts = { ...WEB.facts(), usesNamespaceRole: true };
  const grant = { namespace: facts.namespace, read: ['secret/a'], write: [] };
  const problem = { reason: 'write-failed', text: 'denied', grant } as const;
  const failure = { containerId: 'c', reason: 'secret-denied', text: 'denied', grant } as const;
  const pods = [
    { kind: 'ineligible', reason: 'namespace-not-allowed', detail: 'shop', facts, sinceMs: 0 },
    { kind: 'waiting', reason: 'write-failed', problem, facts, sinceMs: 0 },
    {
      kind: 'ineligible',
      reason: 'init-container-not-running',
      detail: '',
      facts: { ...facts, failure },
      sinceMs: 0,
    },
  ] as const;
  const remedies = listWaiting(pods, rig.clock, { managedBy: 'terraform' })
    .toArray()
    .map(({ remedy }) => remedy);
  assert.equal(remedies.filter((it) => String(it).includes('--output terraform')).length, 3);
});

test('what a pod has answered stays during the next try', async () => {
  const rig = await answered('login-refused');
  await rig.until('mint');
  assert.deepEqual(causes(rig), ['problem login-refused 1']);
});

test('between two starts, a pod is shown with the last words of its init container', async () => {
  const rig = await leading([WEB.ended(1).saying('secret-denied', 'no access to secret/db')]);
  assert.deepEqual(causes(rig), ['problem secret-denied 1']);
  assert.match(waiting(rig).groups.map(inSentences).join(), /no access to secret\/db/);
});

test('an init container that has not started becomes a problem after two minutes', async () => {
  const rig = await leading([WEB.waiting()]);
  await rig.advance(121_000);
  await rig.sees(WEB.waiting(), WEB.named('new').waiting());
  const reason = 'init-container-not-running';
  assert.deepEqual(causes(rig), [`problem ${reason} 1`, `notice ${reason} 1`]);
});

test('5,000 pods with 100 different mistakes make a small answer, with the largest group first', async () => {
  const rig = await leading([]);
  const role = (at: number) => `bad role ${Math.min(at, 99)}`;
  await rig.lists(...manyPods(5_000, (at) => aPod().named(`web-${at}`).asking(role(at))));
  const all = waiting(rig);
  assert.deepEqual([all.count, all.groups[0]?.count, all.omittedGroups], [5_000, 4_901, 88]);
  assert.ok(JSON.stringify(all).length < 20_000);
});

test('the last 500 deliveries are kept, with the time of each step', async () => {
  const rig = await leading([WEB]);
  const steps = [
    () => rig.mints(WEB),
    () => rig.connects(WEB),
    () => rig.answers(WEB, 'exchanged'),
    () => rig.sees(WEB.ended()),
  ];
  for (const step of steps) await rig.advance(10).then(async () => void (await step()));
  const all = historyOf(rig, Array(501).fill(rig.reported).flat()).deliveries(ALL);
  assert.equal(all.length, 500);
  assert.partialDeepStrictEqual(all[0], { mintedMs: 10, pushedMs: 20, exchangedMs: 30 });
});

test('failures are counted by namespace and role, for an hour', async () => {
  const bad = WEB.asking('a\nb');
  const rig = await leading([bad, bad.named('web-2'), bad.inNamespace('search')]);
  const history = historyOf(rig, rig.reported);
  const rows = (filter: string) =>
    history
      .failures(parseFilter(filter), () => 'waiting')
      .map((it) => `${it.namespace} ${it.role} ${it.count}`);
  assert.deepEqual(rows(''), ['search a\\x0ab 1', 'shop a\\x0ab 2']);
  assert.deepEqual(rows('web-2'), ['shop a\\x0ab 1']);
  await rig.advance(3_600_000);
  assert.deepEqual(rows(''), []);
});

test('an open failure comes before a later one that has ended', async () => {
  const [open, gone] = [WEB.asking('a\nb'), WEB.asking('a\nb').named('web-2')];
  const rig = await leading([open, gone]);
  const stateOf = (uid: string) => (uid === gone.facts().uid ? undefined : 'waiting');
  const rows = (filter: string) =>
    historyOf(rig, rig.reported).failures(parseFilter(filter), stateOf);
  assert.partialDeepStrictEqual(rows(''), [
    { name: open.facts().name, count: 2, resolution: null },
  ]);
  assert.partialDeepStrictEqual(rows('web-2'), [{ count: 1, resolution: 'gone' }]);
  // An evicted pod has this resolution too, and kubectl still lists it.
  assert.match(resolutionOf(rows('web-2')[0] ?? assert.fail())?.message ?? '', /has ended/);
});

test('a possible interception stays open when its pod starts', async () => {
  const rig = await leading([]);
  const [pod, role] = [WEB.facts(), namedRole('web')];
  const history = historyOf(rig, [
    { kind: 'interception', certainty: 'possible', pod, role, accessor: undefined },
  ]);
  assert.partialDeepStrictEqual(
    history.failures(ALL, () => 'started'),
    [{ resolution: null }],
  );
});

test('every pod that uses Vault has a state, until it is gone', async () => {
  const { clock } = await leading([]);
  const store = aPodStore();
  const pods = [
    WEB.named('new'),
    WEB.named('good').ended(),
    WEB.named('silent').ended(),
    WEB.named('stuck'),
  ].map((pod) => pod.facts());
  for (const facts of pods) store.take({ kind: 'pod', facts });
  const [first = '', good = '', , stuck = ''] = pods.map(({ uid }) => uid);
  const states = async () => {
    const isChecked = (uid: string) => uid === good;
    const { otherPods } = await listOtherPods(store.all(), ALL, new Set([stuck]), {
      clock,
      isChecked,
    });
    return otherPods.pods.map(({ name, state }) => `${name} ${state}`);
  };
  assert.deepEqual(await states(), ['new starting', 'silent unchecked', 'good healthy']);
  store.take({ kind: 'gone', uid: first });
  assert.deepEqual(await states(), ['silent unchecked', 'good healthy']);
});

test('a filter takes the names that kubectl prints', () => {
  const subjects = ['shop/web-0', 'shop/deployment/web', 'shop/migrate-x7k2p', 'deploy/cart-0'];
  const found = (text: string) =>
    subjects.filter((subject) => {
      const [namespace = '', ...name] = subject.split('/');
      return parseFilter(text)({ namespace, name: name.join('/'), role: '' });
    });
  for (const text of ['pod/web-0', 'Pod/web-0', 'pods/web-0', 'po/web-0', 'shop pod/web-0'])
    assert.deepEqual(found(text), ['shop/web-0'], text);
  for (const text of ['deployment.apps/web', 'Deployment/web', 'deploy/web'])
    assert.deepEqual(found(text), ['shop/web-0', 'shop/deployment/web'], text);
  for (const text of ['job.batch/migrate', 'cronjob.batch/migrate'])
    assert.deepEqual(found(text), ['shop/migrate-x7k2p'], text);
  for (const text of ['namespace/deploy', 'ns/deploy', 'deploy/cart-0', 'statefulset.apps/cart'])
    assert.deepEqual(found(text), ['deploy/cart-0'], text);
  for (const text of ['search/web-0', 'deployment.apps/shop', 'secret/web'])
    assert.deepEqual(found(text), [], text);
});

test("the line about Vault stays if a pod can't reach Vault, but not if the leader can't", async () => {
  const lines = (rig: Rig) =>
    headline(aStatus('a', 'a', { waiting: waiting(rig) }), false).more.map((it) => it.message);
  const cutOff = await leading([WEB.ended(1).saying('vault-unavailable', 'no answer from Vault')]);
  assert.deepEqual(causes(cutOff), ['problem vault-unavailable 1']);
  assert.deepEqual(lines(cutOff), ['Vault is reachable, and the leader is a']);
  const failing = await leading([WEB]);
  await failing.mintFails(WEB, 'unreachable');
  assert.match(causes(failing).join(), /vault-unavailable/);
  assert.deepEqual(lines(failing), []);
});

test('a filter takes parts of names, or whole names after a key', () => {
  const matches = (text: string) =>
    parseFilter(text)({ namespace: 'shop', name: 'cart-1', role: 'Web' });
  const yes = [
    '',
    ' CART ',
    'shop/cart',
    'role:web',
    'namespace: shop pod:cart-1',
    'pod:shop/cart-1',
  ];
  const no = ['namespace:sho', 'pod:cart', 'pod:search/cart-1', 'role:shop', 'shop search', '.*'];
  assert.deepEqual([...yes, ...no].filter(matches), yes);
});
