/** The secrets and workloads that rollouts cannot handle, and the warnings about them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { renderStatus } from '../../../../src/cli/status/terminal.ts';
import { grantedVersions } from '../../../../src/controller/pods/granted-paths.ts';
import { groupWorkloads } from '../../../../src/controller/status/collect/workloads.ts';
import { problemsOf } from '../../../../src/controller/workloads/report/problems.ts';
import { reportVersions } from '../../../../src/pod/secrets/refresh/report-versions.ts';
import { ANNOTATION } from '../../../../src/shared/wire/annotations.ts';
import type { KnownSetup } from '../../../../src/shared/wire/setup-remedy.ts';
import { encodeToken, parseToken } from '../../../../src/shared/wire/termination.ts';
import { parseVersions, UNFOLLOWED_REASONS } from '../../../../src/shared/wire/versions.ts';
import { grants } from '../../../support/leader.ts';
import { messageFor } from '../../../support/messages.ts';
import { API, aRunningWorkload, RolloutWorld } from '../../../support/rollouts/rollout-world.ts';
import { aStatus } from '../../../support/status.ts';

const NOTHING = { vaultNamespace: undefined, replaceAfterSeconds: undefined, unfollowed: [] };
const held = (mount: string, name: string) => ({
  mount,
  name,
  version: 1,
  createdAt: 1,
  isOptional: false,
});
const names = (count: number, folder: string) =>
  Array.from({ length: count }, (_, at) => `${folder}/${at}`);

for (const [cause, on, spec] of [
  ['paused', 'Deployment/web', { spec: { paused: true } }],
  [
    'exempt',
    'Deployment/web',
    { metadata: { annotations: { [ANNOTATION.keepPods]: 'yes, please' } } },
  ],
  ['recreate', 'Deployment/web', { spec: { strategy: { type: 'Recreate' } } }],
  [
    'recreate',
    'StatefulSet/web',
    { kind: 'StatefulSet', spec: { updateStrategy: { type: 'Recreate' } } },
  ],
  [
    'on-delete',
    'DaemonSet/web',
    { kind: 'DaemonSet', spec: { updateStrategy: { type: 'OnDelete' } } },
  ],
  [
    'partition',
    'StatefulSet/web',
    { kind: 'StatefulSet', spec: { updateStrategy: { rollingUpdate: { partition: 1 } } } },
  ],
  ['no-workload', 'Pod/web-1', { kind: 'Pod', replicas: 1 }],
  ['no-workload', 'Pod/web-1', { kind: 'ReplicaSet' }],
] as const) {
  test(`${JSON.stringify(spec)} is not patched, and is warned before and after a change`, async () => {
    const { world, kv, advanceSeconds } = await aRunningWorkload(spec);
    kv.put(API);
    await advanceSeconds(300);
    const [before = '', after = '', ...more] = world.events();
    assert.match(
      before,
      messageFor('VaultSecretNotFollowed', cause, `${on} VaultSecretNotFollowed `),
    );
    assert.match(
      after,
      messageFor('VaultRolloutBlocked', cause, `${on} VaultRolloutBlocked `, 'version 2'),
    );
    assert.deepEqual([world.patches, more], [[], []]);
  });
}

test('a template without the annotation gets no warning while its pods are being replaced', async () => {
  const { world } = await aRunningWorkload();
  const [known = assert.fail()] = world.followed();
  const reasonsWith = (updatedPods: 'some' | 'all') =>
    problemsOf({
      ...known,
      blocker: { reason: 'not-asked' },
      facts: known.facts && { ...known.facts, updatedPods },
    }).map(({ reason }) => reason);
  assert.deepEqual([reasonsWith('some'), reasonsWith('all')], [[], ['not-asked']]);
});

test('a Job is told to remove the annotation, since restart would make it fail', async () => {
  const { world } = await aRunningWorkload({ kind: 'Job' });
  assert.match(world.events().join(), /^Pod\/web-1 VaultSecretNotFollowed .*Job/);
});

test('a Deployment that was paused in the meantime rolls when it is resumed', async () => {
  const { world, web, kv, advanceSeconds } = await aRunningWorkload();
  web.spec = { ...web.spec, spec: { paused: true } };
  kv.put(API);
  await advanceSeconds(100);
  assert.deepEqual([world.patches, world.conditions()], [[], ['outdated paused']]);
  web.spec = { ...web.spec, spec: {} };
  await advanceSeconds(60);
  assert.equal(world.patches.length, 1);
});

for (const reason of UNFOLLOWED_REASONS) {
  test(`a secret that is not followed (${reason}) gets an Event twice an hour, and the others roll`, async () => {
    const unfollowed = [{ reason, paths: ['other/path'] }];
    const { world, kv, advanceSeconds } = await aRunningWorkload({ report: { unfollowed } });
    await advanceSeconds(3_400);
    const events = world.events();
    assert.match(events[1] ?? '', /VaultSecretNotFollowed .*other\/path.*vault-on-change: restart/);
    assert.deepEqual([events.length, world.log.lines.length], [2, 1]);
    kv.put(API);
    await advanceSeconds(60);
    assert.equal(world.patches.length, 1);
  });
}

test('the init container reports a static role as such, however long its password lasts', () => {
  const request = { path: 'database/static-creds/web', query: '', args: undefined };
  const lifetime = { kind: 'rotated', ms: 86_400_000 } as const;
  const answer = { request, json: {}, namespace: '', lifetime, endsAt: 0 };
  const output = {
    name: 'a',
    isVariable: true,
    files: [],
    sources: [{ request, optional: false, answer }],
  };
  assert.deepEqual(
    reportVersions([output], { cached: () => undefined }, { fixedVault: undefined }, 0),
    {
      ...NOTHING,
      unfollowed: [{ reason: 'static-role', paths: [request.path] }],
      versions: [],
    },
  );
});

test('an init container that reports no versions gets a warning', async () => {
  const { world, web, advanceSeconds } = await aRunningWorkload();
  for (const pod of web.pods) pod.init = { at: 0, values: '', message: 'delivered: secret_id' };
  await advanceSeconds(2);
  assert.deepEqual(world.conditions(), ['unfollowed no-report']);
});

test("a path that the controllers' policy denies gets a warning, until it is allowed", async () => {
  const { world, kv, advanceSeconds } = await aRunningWorkload();
  kv.denied.add(`secret/metadata/${API}`);
  await advanceSeconds(60);
  assert.match(
    world.events().join(),
    messageFor(
      'VaultSecretNotFollowed',
      'unreadable',
      'secret/metadata/apps/shop/api',
      'permission denied',
    ),
  );
  kv.denied.clear();
  await advanceSeconds(60);
  assert.deepEqual(world.conditions(), ['current']);
});

test("another tenant's path gets one Event that does not name it, and no request", async () => {
  const { world, kv } = await aRunningWorkload({ secrets: ['apps/bank/key', 'apps/bank/pin'] });
  const events = world.events();
  assert.deepEqual([kv.requests, events.length], [[], 1]);
  assert.match(events.join(), /VaultSecretNotFollowed .* rollouts\.paths/);
  assert.doesNotMatch(events.join(), /bank/);
});

for (const [mount, name, ours, theirs, expected] of [
  ['secret/', 'apps/shop/a b', undefined, undefined, 'secret/metadata/apps/shop/a b'],
  ['secret/', 'shared', undefined, '', 'secret/metadata/shared'],
  ['secret/', 'shared/db', 'team', '/team/', 'secret/metadata/shared/db'],
  ['secret/', 'shared/db', 'root', 'team', 'team/secret/metadata/shared/db'],
  ['team/secret/', 'shared/db', undefined, undefined, 'team/secret/metadata/shared/db'],
  ['secret/', 'shared/db', 'team', ''],
  ['secret/', 'shared/db', 'team', 'teams'],
  ['secret/', 'shared/db', undefined, '../secret/shared'],
  ['secret/', 'apps/shopping/a'],
  ['secret/', 'apps/shop/../bank/a'],
  ['secret/', 'apps/shop//a'],
  ['secret/', 'apps/shop/'],
  ['secret/', 'apps/shop/a\nb'],
  ['secret/', `apps/shop/${'a'.repeat(200)}`],
  ['sec', 'ret/apps/shop/a'],
] as const) {
  test(`${JSON.stringify([mount, name.slice(0, 20), ours, theirs])} is ${expected ?? 'not followed'}`, () => {
    const report = { ...NOTHING, vaultNamespace: theirs, versions: [held(mount, name)] };
    assert.equal(grantedVersions(grants(ours), 'shop', report)[0]?.metadataPath, expected);
  });
}

test('a namespace with too many paths gets a warning, and does not delay other namespaces', async () => {
  const world = new RolloutWorld(5);
  for (let at = 0; at < 21; at += 1) {
    world.add({
      namespace: 'big',
      name: `web-${at}`,
      replicas: 1,
      secrets: names(50, `apps/big/${at}`),
    });
  }
  world.add();
  await world.advanceSeconds(20);
  world.kv.put(API);
  await world.advanceSeconds(5);
  assert.deepEqual(world.patches, ['shop/web']);
  assert.deepEqual(world.conditions().slice(19, 21), ['current', 'unfollowed too-many']);
});

test('a report that does not fit into the termination message says so, and the rest is followed', async () => {
  const { world, web, kv, advanceSeconds } = await aRunningWorkload({ secrets: names(100, API) });
  const { message = '' } = web.pods[0]?.init ?? {};
  assert.ok(Buffer.byteLength(message) <= 4_096 && message.length > 4_000);
  assert.equal(parseToken(message)?.accessor, 'a');
  assert.deepEqual(world.conditions(), ['unfollowed report-cut']);
  kv.put(`${API}/0`);
  await advanceSeconds(60);
  assert.equal(world.patches.length, 1);
});

test('wherever the kubelet cuts the message, the leader gets only whole versions, and knows of the cut', () => {
  const report = { ...NOTHING, versions: names(3, 'ü').map((name) => held('kv/', name)) };
  const message = encodeToken({ accessor: 'a', ttlSeconds: 1, expiring: ['tls.crt'] }, report);
  assert.deepEqual(parseVersions(message), { ...report, isComplete: true });
  assert.deepEqual(parseToken(message)?.expiring, ['tls.crt']);
  for (let length = 0; length < message.length; length += 1) {
    const { versions: got = [], isComplete = false } =
      parseVersions(message.slice(0, length)) ?? {};
    assert.deepEqual([got, isComplete], [report.versions.slice(0, got.length), false]);
  }
});

test('the status lists what is stuck, outdated and rolling', async () => {
  const world = new RolloutWorld(5);
  world.add({ name: 'quiet', secrets: ['shared/quiet'] });
  world.add({ name: 'slow', secrets: ['shared/db'], readyAfterMs: 90_000 });
  world.add({ name: 'held', secrets: ['shared/db'], spec: { paused: true } });
  world.add();
  await world.advanceSeconds(10);
  world.kv.put(API, 'bad');
  world.kv.put('shared/db');
  await world.advanceSeconds(30);
  const rollouts = groupWorkloads(world.followed(), () => true);
  const time = new Date(world.clock.wallClock()).toISOString();
  const text = renderStatus(aStatus('a', 'a', { rollouts, time }), {
    isFiltered: false,
    colours: false,
  });
  assert.match(text, /^✗ 2 workloads do not get the new version of a secret\n.*\n\nRollouts\n/);
  assert.match(
    text,
    /✗ 1 workload: .*stuck.*\n.*rollout undo .*\n +shop\/deployment\/web, role web, for \d+s/,
  );
  assert.match(
    text,
    messageFor('VaultRolloutBlocked', 'paused', '✗ 1 workload: ', 'secret/shared/db', 'version 2'),
  );
  assert.match(
    text,
    /… 1 workload: the pods are being replaced, because secret\/shared\/db has version 2/,
  );
  assert.doesNotMatch(text, /quiet/);
});

test('the remedy for a path that is not watched gives no pod access to it', async () => {
  const { world } = await aRunningWorkload({ secrets: ['apps/bank/key'] });
  const remedies = (setup?: KnownSetup) =>
    world
      .followed()
      .flatMap((workload) => problemsOf(workload, setup))
      .map(({ remedy }) => String(remedy))
      .join();
  for (const text of [world.events().join(), remedies({ managedBy: 'terraform' }), remedies()]) {
    assert.match(text, /rollouts\.paths .* metadata/);
    assert.doesNotMatch(text, /grants|access\.yaml/);
  }
});
