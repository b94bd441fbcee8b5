/** A pod's lease never ends under it if the pod can be replaced, and someone is told in time if it can't. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ANNOTATION } from '../../src/shared/wire/annotations.ts';
import { adviceFor, messageFor } from '../support/messages.ts';
import type { WorkloadSpec } from '../support/rollouts/model-workload.ts';
import { API, RolloutWorld } from '../support/rollouts/rollout-world.ts';
import {
  aLeasedWorkload,
  LIFE,
  ON_DELETE,
  ofExpiring,
  ofMissed,
  PAUSED,
  type Trouble,
} from './expiry/leased-workload.ts';

const RECREATE = { spec: { strategy: { type: 'Recreate' } } };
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
  'Recreate and a wrong value': [RECREATE, writeWrongValue],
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
  const { obstacle, remedy } = world.problemOf(web) ?? assert.fail();
  assert.match(String(remedy), adviceFor('VaultSecretStale', 'healing-last-call'));
  await world.advanceSeconds(20);
  assert.deepEqual([obstacle, world.deleted.length], [undefined, 1]);
});

const setInWorld =
  (fields: Partial<RolloutWorld>): Trouble =>
  (_, world) =>
    Object.assign(world, fields);

const exceedQuota: Trouble = (web) => Object.assign(web, { isOverQuota: true });
const EXEMPT = { metadata: { annotations: { [ANNOTATION.keepPods]: 'true' } } };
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
    ofExpiring('no-secrets'),
  ],
  'a sealed Vault': [{}, (_, { kv }) => Object.assign(kv, { isDown: true }), ofMissed('no-vault')],
  'a spent budget': [
    PAUSED,
    (web) => Object.assign(web, { budget: 0 }),
    /PodDisruptionBudget web .* delete pod web-1$/,
  ],
  'a spent budget, and a new pod of a release that never starts': [
    {},
    async (web, world) => {
      web.budget = 0;
      web.hasNoNode = true;
      web.deploy('next');
      await world.advanceSeconds(LIFE - 100 - 8 * 60 - 10);
      web.evict(web.pods.at(-1));
    },
    /PodDisruptionBudget web/,
  ],
  'a failing release that has spent the budget': [
    { replicas: 4, maxUnavailable: 1 },
    (web) => Object.assign(web, { budget: 1 }).deploy('broken'),
    /PodDisruptionBudget web /,
  ],
  "Pod Security, which has refused the rollout's pod": [
    {},
    (web) => Object.assign(web, { isRefused: true }),
    ofExpiring('pod-refused'),
  ],
  'an exceeded quota and a pause': [PAUSED, exceedQuota, ofExpiring('over-quota')],
  'an exceeded quota and a StatefulSet': [
    { kind: 'StatefulSet' },
    exceedQuota,
    ofExpiring('over-quota'),
  ],
  'an exceeded quota and a StatefulSet of one': [
    { kind: 'StatefulSet', replicas: 1 },
    exceedQuota,
    ofExpiring('over-quota'),
  ],
  'a parallel StatefulSet that has a pod on a lost node': [
    { kind: 'StatefulSet', replicas: 3, spec: { podManagementPolicy: 'Parallel' } },
    (web) => web.loseNodeOf(),
    /describe pod web-1$/,
  ],
  'the annotation vault-keep-pods': [EXEMPT, () => {}, ofMissed('exempt')],
  'the annotation vault-keep-pods on an Argo Rollout': [
    { ...EXEMPT, kind: 'Rollout' },
    () => {},
    ofMissed('exempt'),
  ],
  'Recreate, one replica and a pause': [
    { replicas: 1, spec: { ...RECREATE.spec, paused: true } },
    () => {},
    ofExpiring('recreate'),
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
    const [serving, patches] = [web.serving().length, world.patches.length];
    await world.advanceSeconds(8 * 60 - 5);
    assert.deepEqual([web.serving().length, world.patches.length], [serving, patches]);
    assert.deepEqual(
      world.deleted.filter(({ state }) => state === 'ready'),
      [],
    );
  });
}

test('a replacement that gets no node or no user, or is refused costs one pod, even across leaders and after the end', async () => {
  for (const trouble of [{ hasNoNode: true }, { isRefused: true }, undefined]) {
    const { world, web, kv } = await aLeasedWorkload({ replicas: 4, ...PAUSED });
    Object.assign(web, trouble);
    kv.isDatabaseDown = trouble === undefined;
    await world.advanceSeconds(LIFE - 100 - 490);
    for (let leader = 0; leader < 10; leader += 1) {
      world.newLeader();
      await world.advanceSeconds(120);
    }
    assert.deepEqual([world.deleted.length, !!world.problemOf(web)?.obstacle], [1, true]);
  }
});

test('a pod is deleted as late as is safe, because nothing shows a ConfigMap that a release has broken', async () => {
  const { world, web, servesFor } = await aLeasedWorkload({ leaseSeconds: 4 * LIFE });
  Object.assign(web, { hasBrokenConfig: true }).deploy('broken');
  await servesFor(4 * LIFE - 100 - 8 * 60, 2);
  assert.match(String(world.problemOf(web)?.remedy), ofExpiring('later'));
  await world.advanceSeconds(LIFE);
  assert.equal(web.serving().length, 1);
});

test("a pod that is down doesn't hold up an older one that serves", async () => {
  const { world, web, servesFor } = await aLeasedWorkload({
    ...PAUSED,
    replicas: 3,
    leaseSeconds: 4 * LIFE,
  });
  await world.advanceSeconds(1_200);
  web.evict();
  await world.advanceSeconds(10);
  const newer = web.pods.at(-1) ?? assert.fail();
  newer.state = 'crashing';
  await servesFor(4 * LIFE - 1_200, 1);
});

test('a pod that a failing release has taken the place of still counts as lost', async () => {
  const { world, web } = await aLeasedWorkload({ replicas: 3 });
  Object.assign(web, { hasBrokenConfig: true }).deploy('broken');
  while (world.deleted.length === 0) await world.advanceSeconds(10);
  await world.advanceSeconds(10);
  web.deploy('broken-again');
  await world.advanceSeconds(LIFE - 5 - world.clock.now() / 1_000);
  assert.equal(web.serving().length, 2);
});

for (const [title, spec] of Object.entries({
  'a StatefulSet': { kind: 'StatefulSet' },
  'a DaemonSet': { kind: 'DaemonSet' },
  'a Deployment with maxUnavailable: 1': { maxUnavailable: 1 },
  'a Deployment with Recreate': RECREATE,
})) {
  test(`the only pod of ${title} gets its rollout five minutes before the end, and no alert`, async () => {
    const { world, web, servesFor } = await aLeasedWorkload({ replicas: 1, ...spec });
    await servesFor(LIFE - 100 - 310, 1);
    const { impact, remedy } = world.problemOf(web) ?? assert.fail();
    assert.match(String(remedy), adviceFor('VaultSecretStale', 'rollout planned'));
    assert.deepEqual([impact, world.patches], ['notice', []]);
    await world.advanceSeconds(40);
    await servesFor(600, 1);
    assert.deepEqual([world.deleted, world.patches.length], [[], 1]);
  });
}

test('a lone pod whose workload has just been resumed gets a rollout, and is not deleted', async () => {
  const { world, web, servesFor } = await aLeasedWorkload({ replicas: 1, ...PAUSED });
  await servesFor(LIFE - 100 - 304, 1);
  web.spec = { ...web.spec, spec: {} };
  web.resourceVersion += 1;
  await servesFor(400, 1);
  assert.deepEqual([world.deleted, world.patches.length], [[], 1]);
});

test('a refused release keeps the pods only until one of them has been recreated', async () => {
  const { world, web, servesFor, assertStranded } = await aLeasedWorkload({ replicas: 3 });
  web.deploy('privileged');
  await servesFor(LIFE - 100 - 200, 3);
  assertStranded(ofExpiring('pod-refused'));
  web.delete(web.pods[0] ?? assert.fail());
  await servesFor(400);
  assert.equal(world.deleted.length, 2);
});

test('if the CA cuts each certificate off at the same time, only one pod is deleted', async () => {
  for (const replicas of [1, 3]) {
    const world = new RolloutWorld(60, { heals: true });
    const web = world.add({
      ...PAUSED,
      replicas,
      caEndsAt: world.clock.wallClock() + LIFE * 1_000,
    });
    await world.advanceSeconds(LIFE - 10);
    assert.match(String(world.problemOf(web)?.remedy), ofExpiring('same-end'));
    await world.advanceSeconds(600);
    assert.equal(world.deleted.length, 1);
  }
});

test('below a partition, a pod is replaced only if it comes back with its release', async () => {
  const { world, web } = await aLeasedWorkload({ kind: 'StatefulSet', replicas: 3 });
  const partition = (ordinal: number) => ({
    ordinals: { start: 1 },
    updateStrategy: { rollingUpdate: { partition: ordinal } },
  });
  web.currentRevision = web.hashOf(web.template);
  web.isWithheld = true;
  web.spec = { ...web.spec, spec: partition(2) };
  web.deploy('next');
  const updated = Object.assign(web.pods[2] ?? assert.fail(), { template: web.template });
  world.relist();
  await world.advanceSeconds(100);
  web.spec = { ...web.spec, spec: partition(3) };
  await world.advanceSeconds(LIFE - 200 - 10);
  assert.match(String(world.problemOf(web, updated)?.remedy), ofExpiring('other-release'));
  assert.deepEqual(
    world.deleted.map(({ name }) => name),
    ['web-1', 'web-2'],
  );
  web.spec = { ...web.spec, spec: partition(2) };
  await world.advanceSeconds(70);
  assert.equal(world.deleted.at(-1), updated);
});

test('with ordinals.start, a partition covers the last pod too', async () => {
  const spec = { ordinals: { start: 1 }, updateStrategy: { rollingUpdate: { partition: 3 } } };
  const { world, web } = await aLeasedWorkload({ kind: 'StatefulSet', replicas: 3, spec });
  Object.assign(web, { currentRevision: web.hashOf(web.template), isWithheld: true }).deploy(
    'next',
  );
  await world.advanceSeconds(LIFE - 100 - 10);
  assert.deepEqual(
    world.deleted.map(({ name }) => name),
    ['web-1', 'web-2', 'web-3'],
  );
});

test("after the leader's term has lapsed, a warning keeps its reason, and the status says that it is incomplete", async () => {
  const { world, web, assertStranded } = await aLeasedWorkload(PAUSED);
  web.budget = 0;
  await world.advanceSeconds(LIFE - 100 - 400);
  world.newTerm();
  assert.deepEqual([world.problemOf(web), world.hasCheckedAll()], [undefined, false]);
  for (let second = 0; !world.problemOf(web); second += 1) {
    assert.ok(second < 5);
    await world.advanceSeconds(1);
  }
  assertStranded(/PodDisruptionBudget web /);
  assert.ok(world.hasCheckedAll());
});

test('with a short lease, a new pod that is stuck is named before the end', async () => {
  const { world, kv, assertStranded } = await aLeasedWorkload({ leaseSeconds: 300, ...PAUSED });
  kv.isDatabaseDown = true;
  await world.advanceSeconds(180);
  assertStranded(ofExpiring('no-secrets'));
});

test("a budget doesn't keep a pod whose lease has expired", async () => {
  const { world, web, working } = await aLeasedWorkload(PAUSED);
  web.budget = 0;
  await world.advanceSeconds(LIFE - 100 + 60);
  assert.equal(working().length, 2);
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
  world.add({ ...PAUSED, caEndsAt: Infinity });
  await world.advanceSeconds(LIFE - 8 * 60);
  assert.equal(world.deleted.length, 0);
  await world.advanceSeconds(120);
  assert.equal(world.deleted.length, 3);
});

test('a pod whose workload is missing is kept, with no advice to delete it', async () => {
  const world = new RolloutWorld(60, { heals: true });
  const web = Object.assign(world.add({ leaseSeconds: 600 }), { isMissing: true });
  await world.advanceSeconds(550);
  assert.deepEqual([world.deleted, world.problemOf(web)?.obstacle?.reason], [[], 'not-recreated']);
});
