/** The leader replaces pods that the admission policy has missed, and does no harm by it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FinalKubeError, RetryableKubeError } from '../../src/shared/kube/api/kube-error.ts';
import { ANNOTATION } from '../../src/shared/wire/annotations.ts';
import { type App, HealingWorld, START_MS } from '../support/healing-world.ts';
import { adviceFor, messageFor } from '../support/messages.ts';

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;
const DAY = 24 * HOUR;
const STATEFUL = 'apps/v1 StatefulSet';
const DAEMONS = 'apps/v1 DaemonSet';
const JOB = 'batch/v1 Job';
const REPLICAS = { kind: 'apps/v1 ReplicaSet' };
const OF_ARGO = { ...REPLICAS, name: 'web-abc', labels: { 'rollouts-pod-template-hash': 'abc' } };
const KINDS = [{}, { kind: STATEFUL }, { kind: DAEMONS }, REPLICAS, OF_ARGO];

/** The apps have run for `ageMs` without the policy, which takes effect now. */
async function missedFor(ageMs: number, ...apps: App[]): Promise<HealingWorld> {
  const world = new HealingWorld();
  for (const app of apps) world.deploy(app);
  await world.clock.advanceAsync(ageMs);
  world.hasPolicy = true;
  world.newLeader();
  return world;
}

const holdsBack = (hold: string, ...named: string[]) =>
  adviceFor('VaultSecretFailed', `healing-${hold}`, ...named);
const deletedNames = (world: HealingWorld) => world.deleted.map(({ pod }) => pod.name);

function budget(name: string, selector: object | undefined, disruptionsAllowed: number) {
  const metadata = { name, uid: name, resourceVersion: '1', generation: 1 };
  return { metadata, spec: { selector }, status: { observedGeneration: 1, disruptionsAllowed } };
}

test('each kind of workload heals one pod at a time, whether its pods run or are stuck', async () => {
  for (const kind of KINDS) {
    for (const state of [{}, { missed: 'stuck' }, { missed: 'unready' }] as const) {
      const app: App = { name: 'web', replicas: 3, ...kind, ...state };
      const world = await missedFor(DAY, app);
      await world.clock.advanceAsync(5 * MINUTE);
      assert.deepEqual(
        [world.missedOf(app), world.readyOf(app), await world.counted()],
        [[], 3, 3],
      );
      const [first = 0, second = 0, third = 0] = world.deleted.map(({ at }) => at - DAY);
      assert.ok(first < MINUTE && second - first >= START_MS && third - second >= START_MS);
    }
  }
});

test('the Event is on the workload, and names the pod', async () => {
  const world = await missedFor(MINUTE, { name: 'web' }, { name: 'db', kind: STATEFUL });
  await world.clock.advanceAsync(MINUTE);
  assert.deepEqual(
    world.notices.map(({ pod }) => pod),
    [
      { namespace: 'shop', kind: 'Deployment', name: 'web', uid: 'uid-of-web' },
      { namespace: 'shop', kind: 'StatefulSet', name: 'db', uid: 'uid-of-db' },
    ],
  );
  assert.match(
    world.notices[0]?.message ?? '',
    messageFor('VaultPodReplaced', 'replaced', 'web-0'),
  );
});

test('of 1,000 missed pods in 100 workloads, each first one goes within a minute, and no app loses two', async () => {
  const apps = Array.from({ length: 100 }, (_, at): App => {
    return { name: `app${at}`, namespace: `team${at}`, replicas: 10, ...KINDS[at % KINDS.length] };
  });
  const world = await missedFor(DAY, ...apps);
  world.latencyMs = 50;
  world.onChange = ({ app }) => assert.ok(world.readyOf(app) >= 9);
  await world.clock.advanceAsync(MINUTE);
  assert.equal(new Set(world.deleted.map(({ pod }) => pod.app)).size, 100);
  await world.clock.advanceAsync(9 * MINUTE);
  assert.deepEqual([world.deleted.length, apps.flatMap((app) => world.missedOf(app))], [1_000, []]);
  assert.equal(world.mostInFlight, 1);
  assert.ok(world.requests.length < 8_000, `${world.requests.length} requests`);

  world.requests.length = 0;
  await world.clock.advanceAsync(10 * MINUTE);
  assert.equal(world.requests.length, 0);
});

test('nothing is deleted until the policy is in effect, however late that is', async () => {
  const app: App = { name: 'web', missed: 'stuck' };
  const world = await missedFor(MINUTE, app);
  world.hasPolicy = false;
  await world.clock.advanceAsync(2 * HOUR);
  assert.deepEqual(world.deleted, []);
  world.hasPolicy = true;
  await world.clock.advanceAsync(9_000);
  assert.deepEqual(world.deleted, [], 'another API server may not have loaded the policy yet');
  await world.clock.advanceAsync(MINUTE - 9_000);
  assert.equal(world.readyOf(app), 1);
});

test('a workload whose replacement is missed too loses one pod, and no more', async () => {
  for (const kind of KINDS) {
    for (const replicas of [1, 3]) {
      const app: App = { name: 'web', replicas, isAlwaysMissed: true, ...kind };
      const world = await missedFor(MINUTE, app);
      await world.clock.advanceAsync(20 * MINUTE);
      assert.equal(world.deleted.length, 1);
      assert.match(world.remedyOf(app), holdsBack('missed-again'));
    }
  }
});

test('that holds too if the answer to the deletion is lost', async () => {
  const world = await missedFor(MINUTE, { name: 'db', kind: STATEFUL, isAlwaysMissed: true });
  world.deletionError = new RetryableKubeError('unreachable', '', 'timed out');
  await world.clock.advanceAsync(20 * MINUTE);
  assert.equal(world.deleted.length, 1);
});

test('a replacement that was missed because the policy was gone again gets another try', async () => {
  const app: App = { name: 'web', kind: STATEFUL };
  const world = await missedFor(MINUTE, app);
  world.onChange = ({ endsAt }) => {
    if (endsAt && world.deleted.length === 1) world.hasPolicy = false;
  };
  await world.clock.advanceAsync(2 * MINUTE);
  world.hasPolicy = true;
  await world.clock.advanceAsync(2 * MINUTE);
  assert.deepEqual([world.deleted.length, world.missedOf(app)], [2, []]);
});

test('pods that have their secrets, ask for none, or would not be helped are never touched', async () => {
  const late: App = { name: 'late' };
  const world = await missedFor(
    MINUTE,
    late,
    { name: 'plain', annotations: {} },
    { name: 'blank', annotations: { [ANNOTATION.env]: '' } },
    { name: 'injector', annotations: { 'vault.hashicorp.com/agent-inject': 'true' } },
    {
      name: 'copied',
      annotations: { [ANNOTATION.env]: 'A = b#c', [ANNOTATION.initContainer]: 'x' },
    },
    { name: 'system', namespace: 'kube-system' },
    { name: 'a; reboot', kind: STATEFUL },
  );
  world.deploy({ name: 'served' });
  const annotated = { 'f:metadata': { 'f:annotations': { [`f:${ANNOTATION.env}`]: {} } } };
  const managedFields = [
    { fieldsV1: { 'f:spec': { 'f:containers': {} } } },
    { fieldsV1: annotated },
  ];
  world.change(world.podsOf(late)[0] ?? assert.fail(), { managedFields });
  await world.clock.advanceAsync(10 * MINUTE);
  assert.deepEqual(deletedNames(world), []);
  assert.equal(world.remedyOf(late), 'undefined');
});

test("a bare pod, an operator's pod and a Job at work are left alone, but a stuck Job is not", async () => {
  const bare: App = { name: 'bare', kind: 'Pod' };
  const operated: App = { name: 'db', kind: 'example.com/v1 StatefulSet' };
  const working: App = { name: 'working', kind: JOB };
  const world = await missedFor(MINUTE, bare, operated, working, {
    name: 'stuck',
    kind: JOB,
    missed: 'stuck',
  });
  await world.clock.advanceAsync(10 * MINUTE);
  assert.deepEqual(deletedNames(world), ['stuck-0']);
  assert.match(world.remedyOf(bare), holdsBack('not-recreated'));
  assert.match(world.remedyOf(operated), holdsBack('not-recreated'));
  assert.match(world.remedyOf(working), holdsBack('job-started'));
});

test('a lone replica is replaced while it is young, and never once it is established', async () => {
  const young = await missedFor(30 * MINUTE, { name: 'web' });
  await young.clock.advanceAsync(MINUTE);
  assert.deepEqual(deletedNames(young), ['web-0']);

  const [web, db]: [App, App] = [{ name: 'web' }, { name: 'db', kind: STATEFUL }];
  const world = await missedFor(DAY, web, db);
  // A failed probe is no reason either.
  world.change(world.podsOf(db)[0] ?? assert.fail(), { state: 'unready' });
  await world.clock.advanceAsync(30 * MINUTE);
  assert.deepEqual(deletedNames(world), []);
  assert.match(
    world.remedyOf(web),
    holdsBack('last-replica', 'shop rollout restart deployment/web'),
  );
  assert.match(world.remedyOf(db), holdsBack('last-replica', 'shop delete pod db-0'));
});

test('a replacement that never becomes ready stops the healing, under every later leader too', async () => {
  for (const kind of KINDS) {
    const app: App = { name: 'web', replicas: 4, served: 'unready', ...kind };
    const world = await missedFor(DAY, app);
    world.onChange = ({ endsAt }) =>
      endsAt && world.clock.callAt(world.clock.now(), () => world.newLeader());
    for (let round = 0; round < 5; round++) {
      await world.clock.advanceAsync(5 * MINUTE);
      world.newLeader();
    }
    await world.clock.advanceAsync(MINUTE);
    assert.deepEqual([world.deleted.length, world.readyOf(app)], [1, 3]);
    assert.match(world.remedyOf(app), holdsBack('not-ready', 'describe pod web-'));
  }
});

test('so does a replacement that is ready only for a moment before each crash', async () => {
  const app: App = { name: 'web', replicas: 2, served: 'unready' };
  const world = await missedFor(DAY, app);
  await world.clock.advanceAsync(2 * MINUTE);
  const replacement = world.podsOf(app).find(({ isServed }) => isServed) ?? assert.fail();
  for (const state of ['ready', 'stuck', 'ready', 'stuck'] as const) {
    world.change(replacement, { state });
    await world.clock.advanceAsync(5_000);
  }
  assert.equal(world.deleted.length, 1);
});

test('a new leader waits for a pod that its predecessor has deleted to end', async () => {
  const app: App = { name: 'web', kind: DAEMONS, replicas: 3 };
  const world = await missedFor(DAY, app);
  const slow = world.podsOf(app)[0] ?? assert.fail();
  world.change(slow, { endsAt: world.clock.wallClock() + 5 * MINUTE });
  await world.clock.advanceAsync(5 * MINUTE);
  assert.deepEqual(world.deleted, []);
});

test('a replacement that a quota forbids stops the healing, under every later leader too', async () => {
  const spec = { strategy: { type: 'RollingUpdate', rollingUpdate: { maxUnavailable: 1 } } };
  const app: App = { name: 'web', replicas: 4, isOverQuota: true, spec };
  const world = await missedFor(DAY, app);
  for (let leader = 0; leader < 3; leader++) {
    await world.clock.advanceAsync(2 * MINUTE);
    assert.equal(world.readyOf(app), 3);
    assert.match(world.remedyOf(app), holdsBack('no-replacement'));
    world.newLeader();
  }
});

test("a deleted pod is awaited even while its workload's status still counts it", async () => {
  const app: App = { name: 'web', replicas: 4, isOverQuota: true, spec: { replicas: 0 } };
  const world = await missedFor(DAY, app);
  await world.clock.advanceAsync(10 * MINUTE);
  assert.equal(world.readyOf(app), 3);
});

test('a workload whose only pod is not replaced gets a warning, and no other does', async () => {
  const apps = [
    { name: 'web', isOverQuota: true },
    { name: 'db', kind: STATEFUL },
  ];
  const world = await missedFor(MINUTE, ...apps);
  await world.clock.advanceAsync(10 * MINUTE);
  const warnings = world.notices.filter(({ reason }) => reason === 'VaultPodNotReplaced');
  assert.deepEqual(
    warnings.map(({ pod }) => pod.name),
    ['web'],
  );
});

test('a replacement must have been ready for minReadySeconds', async () => {
  const world = await missedFor(DAY, { name: 'web', replicas: 2, spec: { minReadySeconds: 600 } });
  await world.clock.advanceAsync(15 * MINUTE);
  const [first = 0, second = 0] = world.deleted.map(({ at }) => at);
  assert.ok(second - first >= 10 * MINUTE);
});

test('a stuck Job without another attempt is not made to fail', async () => {
  const app: App = { name: 'migrate', kind: JOB, missed: 'stuck', spec: { backoffLimit: 0 } };
  const world = await missedFor(MINUTE, app);
  await world.clock.advanceAsync(2 * MINUTE);
  assert.deepEqual(world.deleted, []);
  assert.match(world.remedyOf(app), holdsBack('last-attempt', 'delete job migrate'));
});

test('a pod is replaced only after Velero has restored its volumes', async () => {
  const app: App = { name: 'db', kind: STATEFUL, missed: 'stuck' };
  const world = await missedFor(MINUTE, app);
  const [pod = assert.fail()] = world.podsOf(app);
  world.change(pod, { isBeingRestored: true });
  await world.clock.advanceAsync(2 * MINUTE);
  assert.deepEqual(deletedNames(world), []);
  assert.match(world.remedyOf(app), holdsBack('restoring', 'db-0'));
  world.change(pod, { isBeingRestored: false });
  await world.clock.advanceAsync(2 * MINUTE);
  assert.deepEqual(deletedNames(world), ['db-0']);
});

test('a restart is advised only if it keeps the app up', async () => {
  const noSurge = { type: 'RollingUpdate', rollingUpdate: { maxSurge: 0 } };
  for (const spec of [{ paused: true }, { strategy: noSurge }]) {
    const app: App = { name: 'web', spec };
    const world = await missedFor(DAY, app);
    await world.clock.advanceAsync(MINUTE);
    assert.match(world.remedyOf(app), /delete pod web-0$/);
  }
});

test('with Recreate, a lone pod is deleted only if its app has never started', async () => {
  const spec = { strategy: { type: 'Recreate' } };
  const running: App = { name: 'web', spec };
  const world = await missedFor(
    MINUTE,
    running,
    { name: 'unready', spec, missed: 'unready' },
    { name: 'stuck', spec, missed: 'stuck' },
  );
  await world.clock.advanceAsync(5 * MINUTE);
  assert.deepEqual(deletedNames(world), ['stuck-0']);
  assert.match(world.remedyOf(running), holdsBack('recreate', 'rollout restart deployment/web'));
});

test('an exceeded quota keeps the pods that it covers, for each resource that they request', async () => {
  const using = (resources: object) => ({ containers: [{ name: 'app', resources }] });
  const ofClass = { scopeName: 'PriorityClass', operator: 'In', values: ['high'] };
  for (const [resource, podSpec, spec] of [
    ['requests.nvidia.com/gpu', using({ requests: { 'nvidia.com/gpu': '1' } })],
    ['ephemeral-storage', using({ requests: { 'ephemeral-storage': '1Gi' } })],
    ['limits.ephemeral-storage', using({ limits: { 'ephemeral-storage': '1Gi' } })],
    ['hugepages-2Mi', { resources: { requests: { 'hugepages-2Mi': '2Mi' } } }],
    ['pods', { priorityClassName: 'high' }, { scopeSelector: { matchExpressions: [ofClass] } }],
    ['cpu', { activeDeadlineSeconds: 600 }, { scopes: ['Terminating', 'NotBestEffort'] }],
  ] as const) {
    const app: App = { name: 'web', podSpec };
    const world = await missedFor(MINUTE, app, { name: 'other' });
    const status = { hard: { [resource]: '1' }, used: { [resource]: '2' } };
    world.quotas = [{ metadata: { name: 'compute' }, spec, status }];
    await world.clock.advanceAsync(2 * MINUTE);
    assert.deepEqual(deletedNames(world), ['other-0'], resource);
    assert.match(world.remedyOf(app), holdsBack('over-quota'));
    status.hard[resource] = resource === 'cpu' ? '3' : '2';
    await world.clock.advanceAsync(MINUTE);
    assert.deepEqual(world.missedOf(app), []);
  }
});

test('a full quota for CPU or memory keeps a running pod, because its replacement is larger', async () => {
  for (const resource of ['cpu', 'requests.memory', 'limits.cpu']) {
    const app: App = { name: 'web' };
    const world = await missedFor(
      MINUTE,
      app,
      { name: 'stuck', missed: 'stuck' },
      { name: 'uncovered', podSpec: { activeDeadlineSeconds: 600 } },
    );
    const status = { hard: { [resource]: '1' }, used: { [resource]: '1000m' } };
    world.quotas = [
      { metadata: { name: 'compute' }, spec: { scopes: ['NotTerminating'] }, status },
    ];
    await world.clock.advanceAsync(2 * MINUTE);
    assert.deepEqual(deletedNames(world).sort(), ['stuck-0', 'uncovered-0'], resource);
    assert.match(world.remedyOf(app), holdsBack('over-quota', 'compute'));
    status.hard[resource] = '2';
    await world.clock.advanceAsync(MINUTE);
    assert.deepEqual(world.missedOf(app), []);
  }
});

test('a deferred release is never applied, but a pod that comes back with its own release heals', async () => {
  const onDelete = { updateStrategy: { type: 'OnDelete' } };
  const partition = { updateStrategy: { rollingUpdate: { partition: 1 } } };
  const labels = {
    'pod-template-hash': '',
    'controller-revision-hash': '1',
    'pod-template-generation': '1',
  };
  for (const next of ['1', '2']) {
    const annotations = { 'deprecated.daemonset.template.generation': next };
    for (const fields of [
      { kind: STATEFUL, spec: onDelete, status: { updateRevision: next } },
      { kind: STATEFUL, spec: partition, status: { currentRevision: next } },
      { kind: DAEMONS, spec: onDelete, metadata: { annotations } },
    ]) {
      const app: App = { name: 'db', labels, missed: 'stuck', ...fields };
      const world = await missedFor(MINUTE, app);
      await world.clock.advanceAsync(2 * MINUTE);
      assert.deepEqual(deletedNames(world), next === '1' ? ['db-0'] : []);
      if (next === '2') assert.match(world.remedyOf(app), /different release.* delete pod db-0$/);
    }
  }
});

test('a pod is kept while the controllers may not look at what could be in its way', async () => {
  for (const forbidden of ['resourcequotas', 'poddisruptionbudgets', 'nodes']) {
    const app: App = { name: 'agent', kind: DAEMONS };
    const world = Object.assign(await missedFor(MINUTE, app), { forbidden });
    await world.clock.advanceAsync(2 * MINUTE);
    assert.deepEqual(world.deleted, [], forbidden);
    assert.ok(world.remedyOf(app).includes(`resources: [${forbidden}], verbs: [list]`), forbidden);
  }
});

test('stuck members that become ready only together follow each other, in the order of their numbers', async () => {
  const app: App = { name: 'db', kind: STATEFUL, replicas: 11, missed: 'stuck', served: 'unready' };
  const world = await missedFor(MINUTE, app);
  await world.clock.advanceAsync(10 * MINUTE);
  assert.deepEqual(deletedNames(world).slice(-3), ['db-8', 'db-9', 'db-10']);

  const waiting = await missedFor(MINUTE, { ...app, served: 'waiting' });
  await waiting.clock.advanceAsync(10 * MINUTE);
  assert.deepEqual(deletedNames(waiting), ['db-0'], 'its replacement gets no secrets');
});

test("a lost node doesn't keep the rest of a DaemonSet from healing", async () => {
  const app: App = { name: 'agent', kind: DAEMONS, replicas: 4 };
  for (const ageMs of [MINUTE, DAY]) {
    const world = await missedFor(ageMs, app);
    world.change(world.podsOf(app)[2] ?? assert.fail(), { state: 'unready', isOnLostNode: true });
    await world.clock.advanceAsync(10 * MINUTE);
    assert.deepEqual([world.missedOf(app), world.readyOf(app)], [[], 3]);
  }
});

test("a DaemonSet's pod stays while its node has a taint that it doesn't tolerate, and the others heal", async () => {
  const app: App = { name: 'agent', kind: DAEMONS, replicas: 3 };
  const world = await missedFor(DAY, app);
  world.taints = {
    'agent-0': [{ key: 'gpu', effect: 'NoSchedule' }],
    'agent-1': [{ key: 'tolerated', effect: 'NoSchedule' }],
    'agent-2': [{ key: 'gpu', effect: 'PreferNoSchedule' }],
  };
  await world.clock.advanceAsync(10 * MINUTE);
  assert.deepEqual(deletedNames(world), ['agent-1', 'agent-2']);
  assert.match(world.remedyOf(app), holdsBack('tainted-node'));
  world.taints = {};
  await world.clock.advanceAsync(6 * MINUTE);
  assert.deepEqual(world.missedOf(app), []);
});

test('a StatefulSet keeps its ready pods while it would not recreate them', async () => {
  const app: App = { name: 'db', kind: STATEFUL, replicas: 3 };
  const world = await missedFor(DAY, app);
  const first = world.podsOf(app)[0] ?? assert.fail();
  world.change(first, { isServed: true, state: 'unready', createdAt: first.createdAt - DAY });
  await world.clock.advanceAsync(10 * MINUTE);
  assert.deepEqual(world.deleted, []);
});

test('a member that has ended counts as down, even while the status of its StatefulSet still counts it', async () => {
  const app: App = { name: 'db', kind: STATEFUL, replicas: 3 };
  const world = await missedFor(DAY, app);
  world.store.take({ kind: 'gone', uid: world.podsOf(app)[1]?.uid ?? assert.fail() });
  await world.clock.advanceAsync(MINUTE);
  assert.deepEqual(world.deleted, []);
});

test('a disruption budget is kept, also one that two workloads share', async () => {
  const [web, api]: [App, App] = [
    { name: 'web', replicas: 2 },
    { name: 'api', replicas: 2 },
  ];
  const world = await missedFor(DAY, web, api);
  const shared = { matchExpressions: [{ key: 'app', operator: 'In', values: ['web', 'api'] }] };
  const others = [budget('none', undefined, 0), budget('other', { matchLabels: { app: 'x' } }, 0)];
  world.budgets = [...others, budget('shared', shared, 0)];
  await world.clock.advanceAsync(5 * MINUTE);
  assert.deepEqual(world.deleted, []);
  assert.match(world.remedyOf(api), holdsBack('budget', 'PodDisruptionBudget shared'));

  // Its status doesn't change after the deletion, as when its controller is slow.
  world.budgets = [...others, budget('shared', shared, 1)];
  await world.clock.advanceAsync(5 * MINUTE);
  assert.equal(world.deleted.length, 1);
});

test('without the guard, the right or Vault, nothing is deleted, until they are back', async () => {
  const refusal = new FinalKubeError('forbidden', '', '403 User "a" cannot delete resource');
  for (const [hold, fault] of [
    ['unguarded', { hasGuard: false }],
    ['no-vault', { hasVault: false }],
    ['refused', { deletionError: refusal }],
  ] as const) {
    const app: App = { name: 'web' };
    const world = await missedFor(MINUTE, app);
    Object.assign(world, fault);
    await world.clock.advanceAsync(10 * MINUTE);
    assert.deepEqual([world.deleted, await world.counted()], [[], 0]);
    assert.match(world.remedyOf(app), holdsBack(hold));
    assert.ok(world.requests.length < 360);
    Object.assign(world, { hasGuard: true, hasVault: true, deletionError: undefined });
    await world.clock.advanceAsync(MINUTE);
    assert.deepEqual(world.missedOf(app), []);
  }
});

test('a pod is kept if the only other replica fails while the API server answers', async () => {
  const app: App = { name: 'web', replicas: 2 };
  const world = await missedFor(DAY, app);
  world.latencyMs = 2_000;
  while (!world.requests.some(({ method }) => method === 'DELETE'))
    await world.clock.advanceAsync(500);
  world.change(world.podsOf(app)[1] ?? assert.fail(), { state: 'stuck' });
  await world.clock.advanceAsync(MINUTE);
  assert.equal(deletedNames(world)[0], 'web-1');
});
