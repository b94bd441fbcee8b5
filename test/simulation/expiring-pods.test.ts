/** A pod's lease never ends under it if the pod can be replaced, and someone is told in time if it can't. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { adviceFor, messageFor } from '../support/messages.ts';
import { CREDS } from '../support/rollouts/model-kv.ts';
import type { ModelWorkload, WorkloadSpec } from '../support/rollouts/model-workload.ts';
import { API, RolloutWorld } from '../support/rollouts/rollout-world.ts';

const LIFE = 3_600;
const LIST = `sys/leases/lookup/${CREDS}/`;
const PAUSED = { spec: { paused: true } };
const ON_DELETE = { spec: { updateStrategy: { type: 'OnDelete' } } };

async function aLeasedWorkload(spec: Partial<WorkloadSpec> = {}) {
  const world = new RolloutWorld(60, { heals: true });
  const web = world.add({ replicas: 2, leaseSeconds: LIFE, ...spec });
  await world.advanceSeconds(100);
  const working = () =>
    web.pods.filter(({ name, state }) => state === 'ready' && world.kv.hasLease(name));
  /** No ready pod has a dead lease, and at most one pod is out of service. */
  const servesFor = async (seconds: number, atLeast = web.spec.replicas - 1) => {
    for (let second = 0; second < seconds; second += 4) {
      await world.advanceSeconds(4);
      assert.equal(working().length, web.serving().length, 'a lease has ended under its pod');
      assert.ok(working().length >= atLeast, `only ${working().length} pods serve`);
    }
  };
  const assertStranded = (advice: RegExp) => {
    const problem = world.problemOf(web, working()[0]);
    assert.partialDeepStrictEqual(problem, { isStranded: true, impact: 'at-risk' });
    assert.match(String(problem?.remedy), advice);
  };
  return { world, web, kv: world.kv, working, servesFor, assertStranded };
}

type Trouble = (web: ModelWorkload, world: RolloutWorld) => unknown;
const writeWrongValue: Trouble = (_, { kv }) => kv.put(API, 'bad');
const undoWrongValue: Trouble = async (web, world) => {
  world.kv.put(API, 'bad');
  await world.advanceSeconds(200);
  web.undo();
};
const breakRelease: Trouble = (web) => web.deploy('broken');

const BLOCKED: Record<string, [Partial<WorkloadSpec>, Trouble?]> = {
  'a release that crashes': [{}, breakRelease],
  'a release that crashes, and 40 replicas': [{ replicas: 40, readyAfterMs: 12_000 }, breakRelease],
  'no room for a surge pod': [{ replicas: 3 }, (web) => Object.assign(web, { room: 3 })],
  'a wrong value': [{}, writeWrongValue],
  'a wrong value that was undone': [{}, undoWrongValue],
  'a pause and a wrong value': [PAUSED, writeWrongValue],
  'Recreate and a wrong value': [{ spec: { strategy: { type: 'Recreate' } } }, writeWrongValue],
  'OnDelete in a StatefulSet': [{ kind: 'StatefulSet', ...ON_DELETE }, writeWrongValue],
  'OnDelete in a DaemonSet': [{ kind: 'DaemonSet', ...ON_DELETE }],
  'a lease below minLifetime': [{ leaseSeconds: 300 }],
};
for (const [title, [spec, trouble]] of Object.entries(BLOCKED)) {
  test(`with ${title}, the pods keep serving with their release and their values`, async () => {
    const { world, web, working, servesFor } = await aLeasedWorkload(spec);
    await trouble?.(web, world);
    const patches = world.patches.length + Number(title === 'a wrong value');
    await servesFor(LIFE);
    for (const { template, init } of working())
      assert.deepEqual([template.release, init?.values], ['first', 'first']);
    assert.match(world.events().join(), messageFor('VaultPodReplaced', 'expiring'));
    if (web.room === undefined) assert.equal(world.patches.length, patches);
  });
}

test('while rollouts work, nothing is deleted, not even after a revocation', async () => {
  for (const kind of ['Deployment', 'StatefulSet', 'DaemonSet']) {
    const { world, kv, servesFor } = await aLeasedWorkload({ kind, replicas: 20 });
    await servesFor(LIFE * 0.8);
    kv.leases.clear();
    await world.advanceSeconds(300);
    await servesFor(4, 20);
    assert.deepEqual([world.deleted, world.patches.length], [[], 2], kind);
  }
});

test("an app's only pod goes five minutes before the end, and its warning says so", async () => {
  const { world, web, servesFor } = await aLeasedWorkload({ replicas: 1, ...PAUSED });
  await servesFor(LIFE - 100 - 310, 1);
  const { isStranded, remedy } = world.problemOf(web) ?? assert.fail();
  assert.match(String(remedy), adviceFor('VaultSecretStale', 'healing-last-call'));
  await world.advanceSeconds(20);
  assert.deepEqual([isStranded, world.deleted.length], [undefined, 1]);
});

const ofMissed = (hold: string) => adviceFor('VaultSecretFailed', `healing-${hold}`);
const ofExpiring = (hold: string) => adviceFor('VaultSecretStale', `healing-${hold}`);
const setInWorld =
  (fields: Partial<RolloutWorld>): Trouble =>
  (_, world) =>
    Object.assign(world, fields);
const NO_DISRUPTION = { metadata: { name: 'web' }, spec: { selector: {} }, status: {} };
const HARMFUL: Record<string, [Partial<WorkloadSpec>, Trouble, RegExp]> = {
  'a bare pod': [{ kind: 'Pod' }, () => {}, ofMissed('not-recreated')],
  "a Job's pod": [{ kind: 'Job' }, () => {}, ofMissed('job-started')],
  'a StatefulSet with a broken release': [
    { kind: 'StatefulSet' },
    breakRelease,
    ofExpiring('other-release'),
  ],
  'a release that OnDelete holds back': [
    { kind: 'StatefulSet', ...ON_DELETE },
    async (web, world) => {
      // The leader's last look at the workload is older than this change.
      await world.advanceSeconds((LIFE * 5) / 6 - 102);
      web.deploy('next');
    },
    ofExpiring('other-release'),
  ],
  'a release that OnDelete holds back, along with a rotation': [
    { kind: 'StatefulSet', ...ON_DELETE },
    (web) => web.setTemplate({ release: 'next', versionsAnnotation: 'lease' }),
    ofExpiring('other-release'),
  ],
  'a StatefulSet that has a pod on a lost node': [
    { kind: 'StatefulSet', replicas: 3 },
    (web) => web.loseNodeOf(),
    /describe pod web-1$/,
  ],
  'a DaemonSet with a wrong value': [
    { kind: 'DaemonSet' },
    writeWrongValue,
    ofExpiring('bad-version'),
  ],
  'a good version that is destroyed': [
    {},
    async (web, world) => {
      await undoWrongValue(web, world);
      world.kv.destroyEarlier(API);
    },
    ofExpiring('bad-version'),
  ],
  'a database that is down': [
    {},
    (_, { kv }) => Object.assign(kv, { isDatabaseDown: true }),
    ofMissed('not-ready'),
  ],
  'a sealed Vault': [{}, (_, { kv }) => Object.assign(kv, { isDown: true }), ofMissed('no-vault')],
  'a spent budget': [
    PAUSED,
    setInWorld({ budgets: [NO_DISRUPTION] }),
    /PodDisruptionBudget web .* delete pod web-1$/,
  ],
  'a spent budget, and a new pod of a release that never starts': [
    {},
    async (web, world) => {
      world.budgets = [NO_DISRUPTION];
      web.hasNoNode = true;
      web.deploy('next');
      await world.advanceSeconds(LIFE - 100 - 8 * 60 - 10);
      web.evict(web.pods.at(-1));
    },
    /PodDisruptionBudget web/,
  ],
  'a missing guard': [
    { replicas: 1 },
    setInWorld({ hasGuard: false }),
    /ValidatingAdmissionPolicy .* delete pod web-1$/,
  ],
  'a missing admission policy': [PAUSED, setInWorld({ hasPolicy: false }), ofExpiring('no-policy')],
};
for (const [title, [spec, trouble, advice]] of Object.entries(HARMFUL)) {
  test(`with ${title}, no working pod is deleted, and the alert comes in time`, async () => {
    const { world, web, assertStranded } = await aLeasedWorkload(spec);
    await trouble(web, world);
    await world.advanceSeconds(LIFE - 8 * 60 - world.clock.now() / 1_000);
    assertStranded(advice);
    await world.advanceSeconds(8 * 60 - 5);
    assert.deepEqual(
      world.deleted.filter(({ state }) => state === 'ready'),
      [],
    );
  });
}

test('a replacement that gets no node, no quota or no user costs one pod, even across leaders', async () => {
  for (const trouble of [{ hasNoNode: true }, { isOverQuota: true }, undefined]) {
    const { world, web, kv } = await aLeasedWorkload({ replicas: 4, ...PAUSED });
    Object.assign(web, trouble);
    kv.isDatabaseDown = trouble === undefined;
    await world.advanceSeconds(LIFE - 100 - 490);
    for (let leader = 0; leader < 4; leader += 1) {
      world.newLeader();
      await world.advanceSeconds(120);
    }
    assert.deepEqual([world.deleted.length, world.problemOf(web)?.isStranded], [1, true]);
  }
});

test("if a broken release takes a deleted pod's room, the next pod makes room when its lease ends", async () => {
  const { world, web, working } = await aLeasedWorkload();
  web.room = 2;
  web.deploy('broken');
  await world.advanceSeconds(LIFE - 100 + 30);
  assert.equal(working().length, 1);
});

test('a lost pod keeps those with dead leases only if their StatefulSet would not recreate them', async () => {
  for (const [podManagementPolicy, count] of Object.entries({ OrderedReady: 0, Parallel: 2 })) {
    const spec = { podManagementPolicy };
    const { world, web, kv } = await aLeasedWorkload({ kind: 'StatefulSet', replicas: 3, spec });
    web.loseNodeOf();
    kv.leases.clear();
    await world.advanceSeconds(400);
    assert.equal(world.deleted.length, count, podManagementPolicy);
  }
});

test('with a short lease, a new pod that is stuck is named before the end', async () => {
  const { world, kv, assertStranded } = await aLeasedWorkload({ leaseSeconds: 300, ...PAUSED });
  kv.isDatabaseDown = true;
  await world.advanceSeconds(180);
  assertStranded(ofMissed('not-ready'));
});

test("a budget doesn't keep a pod whose lease is dead", async () => {
  const { world, kv, working } = await aLeasedWorkload(PAUSED);
  world.budgets = [NO_DISRUPTION];
  kv.leases.clear();
  await world.advanceSeconds(120);
  assert.equal(working().length, 2);
});

test('a StatefulSet whose readiness needs the database recovers from a revocation', async () => {
  const { world, kv, working } = await aLeasedWorkload({
    kind: 'StatefulSet',
    replicas: 3,
    probesDatabase: true,
  });
  kv.leases.clear();
  await world.advanceSeconds(120);
  assert.deepEqual([working().length, world.conditions()], [3, ['current']]);
});

test('after vault-refresh-at, the replacement for a revoked lease starts within 15 seconds', async () => {
  for (const spec of [{}, PAUSED]) {
    const { world, web, kv } = await aLeasedWorkload(spec);
    await world.advanceSeconds(25);
    kv.leases.delete('web-2');
    web.setRefreshAt('now');
    await world.advanceSeconds(15);
    const started = [...world.patches, ...world.deleted.map(({ name }) => name)];
    assert.deepEqual(started, [spec === PAUSED ? 'web-2' : 'shop/web']);
  }
});

test("a pod with vault-role is replaced after a revocation, unless the controllers' Vault may not be its own", async () => {
  const rollouts = { 'https://vault.test/': 1, 'https://other.test': 0, '$(ADDRESS)': 0 };
  for (const [logsInAt, count] of Object.entries(rollouts)) {
    const { world, kv } = await aLeasedWorkload({ logsInAt });
    kv.leases.clear();
    await world.advanceSeconds(120);
    assert.equal(world.patches.length, count, logsInAt);
  }
});

test('Vault gets one request for each role, and neither a refusal nor an outage counts as a revocation', async () => {
  const { world, kv } = await aLeasedWorkload({ replicas: 50 });
  world.add({ name: 'api', namespace: 'other', leaseSeconds: LIFE, secrets: [] });
  kv.requests.length = 0;
  await world.advanceSeconds(590);
  assert.equal(kv.requests.filter(({ path }) => path === LIST).length, 10);
  kv.isDown = true;
  await world.advanceSeconds(200);
  kv.isDown = false;
  kv.denied.add(LIST);
  await world.advanceSeconds(200);
  assert.deepEqual([world.patches, world.deleted, world.events()], [[], [], []]);
});

test('neither a lease of seconds nor endless revocations cause endless deletions', async () => {
  const brief = await aLeasedWorkload({ leaseSeconds: 30 });
  assert.deepEqual(brief.world.deleted, []);
  assert.match(String(brief.world.problemOf(brief.web)?.remedy), ofExpiring('too-short'));

  const { world, kv } = await aLeasedWorkload(PAUSED);
  for (let second = 0; second < LIFE; second += 5) {
    kv.leases.clear();
    await world.advanceSeconds(5);
  }
  assert.ok(world.deleted.length <= 20 + 3 * 6, `${world.deleted.length} deletions`);
});

test('a certificate counts like a lease', async () => {
  const world = new RolloutWorld(60, { heals: true });
  world.add({ ...PAUSED, report: { replaceAfterSeconds: (LIFE * 2) / 3 } });
  await world.advanceSeconds((LIFE * 5) / 6 - 5);
  assert.equal(world.deleted.length, 0);
  await world.advanceSeconds(120);
  assert.equal(world.deleted.length, 3);
});
