/** A revoked lease is replaced soon. But a restore of Vault looks the same, and then the pods still work. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OWN_TOKEN_PATH } from '../../src/shared/wire/versions.ts';
import { messageFor } from '../support/messages.ts';
import { CREDS, SPARE_CREDS } from '../support/rollouts/model-kv.ts';
import type { WorkloadSpec } from '../support/rollouts/model-workload.ts';
import { API } from '../support/rollouts/rollout-world.ts';
import { aLeasedWorkload, LIFE, ofExpiring, PAUSED } from './expiry/leased-workload.ts';

const LIST = `sys/leases/lookup/${CREDS}/`;

/** How many pods still serve, why they are kept, and whether they get new users unaided after the repair. */
const AFTER_RESTORE: Record<string, [Partial<WorkloadSpec>, number, string, boolean]> = {
  'a Deployment of one': [{ replicas: 1 }, 1, 'no-secrets', true],
  'a Deployment of two': [{}, 2, 'no-secrets', true],
  'an Argo Rollout': [{ kind: 'Rollout', replicas: 3 }, 3, 'no-secrets', true],
  'a StatefulSet of three': [{ kind: 'StatefulSet', replicas: 3 }, 2, 'no-secrets', true],
  'a StatefulSet of one': [{ kind: 'StatefulSet', replicas: 1 }, 1, 'last-pod', false],
  'a DaemonSet of one': [{ kind: 'DaemonSet', replicas: 1 }, 1, 'last-pod', false],
  'a paused Deployment of one': [{ ...PAUSED, replicas: 1 }, 1, 'last-pod', false],
};
for (const [title, [spec, serving, reason, recovers]] of Object.entries(AFTER_RESTORE)) {
  test(`after a restore that keeps Vault from creating users, ${title} serves on, and the alert says why`, async () => {
    const { world, web, kv, working, servesFor } = await aLeasedWorkload(spec);
    kv.restore();
    kv.isDatabaseDown = true;
    for (let leader = 0; leader < 3; leader += 1) {
      world.newLeader();
      await servesFor(900, serving);
    }
    const { obstacle, remedy } = world.problemOf(web, working()[0]) ?? assert.fail();
    assert.deepEqual([obstacle?.reason, world.deleted], [reason, []]);
    assert.match(String(remedy), ofExpiring(reason));
    kv.isDatabaseDown = false;
    await servesFor(200, serving);
    assert.equal(
      working().every(({ name }) => !kv.forgotten.has(name)),
      recovers,
    );
  });
}

test("a failing release's pod without secrets keeps the old pods after a restore, too", async () => {
  const { world, web, kv, servesFor } = await aLeasedWorkload();
  kv.restore();
  kv.isDatabaseDown = true;
  web.deploy('next');
  await servesFor(900, 2);
  assert.deepEqual(world.deleted, []);
});

test('after an engine is disabled, the pods stay, and their warnings name its lease', async () => {
  const { world, web, kv, servesFor } = await aLeasedWorkload({ hasSpareLease: true });
  kv.spareLeases = undefined;
  await servesFor(1_800, 2);
  for (const text of [world.events().join(), String(world.problemOf(web)?.message)])
    assert.deepEqual([text.includes(SPARE_CREDS), text.includes(CREDS)], [true, false]);
});

test('a lost token is advised like a lost lease', async () => {
  const { world, web, kv } = await aLeasedWorkload();
  kv.isDatabaseDown = true;
  world.lostTokens.add('shop/web-1');
  await world.advanceSeconds(200);
  const { reason, remedy } = world.problemOf(web) ?? assert.fail();
  assert.equal(reason, 'gone');
  assert.match(String(remedy), ofExpiring('no-secrets'));
});

test('neither healing nor a rollout overrides a budget for a revocation', async () => {
  for (const spec of [PAUSED, { kind: 'StatefulSet' }, { replicas: 4, maxUnavailable: 1 }]) {
    const { world, web, kv } = await aLeasedWorkload(spec);
    web.budget = 0;
    kv.restore();
    await world.advanceSeconds(900);
    assert.deepEqual([world.deleted, world.patches], [[], []]);
    assert.partialDeepStrictEqual(world.problemOf(web)?.obstacle, {
      reason: 'budget',
      subject: 'web',
    });
  }
});

test('if one of two members has lost its lease, only that one is replaced', async () => {
  const { world, kv, working } = await aLeasedWorkload({ kind: 'StatefulSet' });
  kv.leases.delete('web-2');
  await world.advanceSeconds(120);
  assert.deepEqual([world.patches, working().map(({ name }) => name)], [[], ['web-1', 'web-3']]);
});

test('a StatefulSet with a pod on a lost node keeps its other members', async () => {
  for (const podManagementPolicy of ['OrderedReady', 'Parallel']) {
    const spec = { podManagementPolicy };
    const { world, web, kv } = await aLeasedWorkload({ kind: 'StatefulSet', replicas: 3, spec });
    web.loseNodeOf();
    kv.restore();
    await world.advanceSeconds(900);
    assert.deepEqual(
      [world.deleted, world.patches.length],
      [[], Number(podManagementPolicy !== 'Parallel')],
    );
  }
});

test('a standby that lags makes neither a new lease look revoked, nor a new version outdated', async () => {
  for (const spec of [{}, { ...PAUSED, replicas: 1 }]) {
    const { world, web, kv } = await aLeasedWorkload(spec);
    kv.isStalled = true;
    await world.advanceSeconds(1);
    kv.put(API, 'second');
    if (web.spec.spec) web.evict();
    else web.deploy('next');
    await world.advanceSeconds(900);
    assert.deepEqual([world.patches, world.deleted, world.problemOf(web)], [[], [], undefined]);
    const lags = messageFor('VaultSecretNotFollowed', 'lease-unreadable', 'check its replication');
    assert.match(world.events().join('\n'), lags);
    kv.isStalled = false;
    await world.advanceSeconds(30);
    assert.doesNotMatch(world.conditions().join(), /lease-unreadable/);
  }
});

test('each lease that the leader does not watch has a warning', async () => {
  const leases = (path: string) => ({ leases: { paths: [path], seconds: LIFE } });
  const ofOther = [{ path: 'database/creds/other', digest: 'digest' }];
  const cases: [Partial<WorkloadSpec>, string][] = [
    [{ report: { leaseMarks: ofOther } }, 'unfollowed lease-not-granted'],
    [{ logsInAt: 'https://other.test' }, 'unfollowed lease-not-granted'],
    [{ report: { leaseMarks: [] } }, 'unfollowed lease-unreported'],
    [{ report: { ...leases(OWN_TOKEN_PATH), leaseMarks: [] } }, 'current'],
    [
      { report: { ...leases(OWN_TOKEN_PATH), leaseMarks: [] }, logsInAt: 'https://vault.test' },
      'unfollowed lease-unreported',
    ],
  ];
  for (const [spec, condition] of cases)
    assert.deepEqual((await aLeasedWorkload(spec)).world.conditions(), [condition]);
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
  assert.deepEqual([world.patches, world.deleted], [[], []]);
  const rule = `path "${LIST}" { capabilities = ["list", "sudo"] }`;
  assert.match(
    world.events().join(),
    messageFor('VaultSecretNotFollowed', 'lease-unreadable', rule),
  );
});
