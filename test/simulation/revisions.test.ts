/** A revision keeps the versions that it has worked with, and `kubectl rollout undo` takes a value back. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { refusalError } from '../../src/shared/kube/api/kube-error.ts';
import { ANNOTATION } from '../../src/shared/wire/annotations.ts';
import { MAX_RECORD_BYTES, parseRecord } from '../../src/shared/wire/revision-record.ts';
import { adviceFor, messageFor } from '../support/messages.ts';
import { API, aRunningWorkload, RolloutWorld } from '../support/rollouts/rollout-world.ts';

const three = (value: string) => [value, value, value];
const HOUR = 3_600;
const revisionsOf = (world: RolloutWorld) =>
  [
    ...(parseRecord(world.records.get('shop') ?? '', world.clock.wallClock())?.workloads.values() ??
      []),
  ].flat();

/** The value has reached one pod, which has failed. */
async function stuckOn(value: string, kind = 'Deployment') {
  const running = await aRunningWorkload({ kind }, 5);
  running.kv.put(API, value);
  await running.advanceSeconds(90);
  return running;
}

for (const value of ['bad', 'unusable', 'silent']) {
  test(`while the value "${value}" is stuck, old pods come back with the old one, and undo keeps it`, async () => {
    const { world, web, kv, advanceSeconds } = await stuckOn(value);
    for (const disturb of [() => web.evict(), () => web.reboot(), () => world.newLeader()]) {
      disturb();
      await advanceSeconds(90);
      assert.deepEqual(web.serving(), three('first'));
    }
    web.undo();
    await advanceSeconds(value === 'bad' ? HOUR + 300 : 700);
    world.newLeader();
    web.reboot();
    await advanceSeconds(60);
    assert.deepEqual(
      [web.serving(), web.pods.length, world.patches.length],
      [three('first'), 3, 1],
    );
    assert.deepEqual(world.conditions(), ['outdated held-back']);
    assert.match(
      world.events().at(-1) ?? '',
      /Blocked .*version 2\b.*kv rollback -version=1 secret\/apps\/shop\/api;/,
    );
    kv.put(API, 'good');
    await advanceSeconds(60);
    assert.deepEqual([web.serving(), world.conditions()], [three('good'), ['current']]);
  });
}

for (const kind of ['Deployment', 'StatefulSet', 'DaemonSet']) {
  test(`the command in the Event takes a ${kind} back past two wrong values`, async () => {
    const { world, web, kv, advanceSeconds } = await stuckOn('bad', kind);
    const deleteFailedPods = async () => {
      await advanceSeconds(10);
      const [, name] =
        /kubectl delete pod (\S+) -n shop$/.exec(world.notices.at(-1)?.message ?? '') ?? [];
      assert.equal(name !== undefined, kind === 'StatefulSet');
      web.pods = web.pods.filter((pod) => pod.name !== name);
      await advanceSeconds(60);
    };
    kv.put(API, 'bad');
    await deleteFailedPods();
    const message = world.notices.at(-1)?.message ?? '';
    assert.match(
      message,
      messageFor(
        'VaultRolloutStuck',
        'pod-unready, new secret',
        /secret\/apps\/shop\/api .*version 3\b/,
      ),
    );
    web.undo(message);
    await deleteFailedPods();
    assert.deepEqual([web.serving(), world.conditions()], [three('first'), ['outdated held-back']]);
  });
}

test('a version that is held back is not named as the cause of another secret’s rollout', async () => {
  const MAIL = `${API}-mail`;
  const { world, web, kv, advanceSeconds } = await aRunningWorkload(
    { secrets: [API, `${MAIL}?`] },
    5,
  );
  kv.put(API, 'bad');
  await advanceSeconds(90);
  web.undo();
  await advanceSeconds(60);
  kv.put(MAIL, 'first');
  await advanceSeconds(30);
  assert.match(
    world.events().findLast((event) => event.includes('VaultRolloutStarted')) ?? '',
    adviceFor(
      'VaultRolloutStarted',
      'with a held-back version',
      /api-mail .*version 1\b.*\/api\b.*version 2\b/,
    ),
  );
});

test('restart takes a version that is held back at once', async () => {
  const { world, web, kv, advanceSeconds } = await aRunningWorkload({}, 5);
  kv.revoked.add('early');
  kv.put(API, 'early');
  await advanceSeconds(60);
  web.undo();
  kv.revoked.clear();
  await advanceSeconds(60);
  web.restart();
  await advanceSeconds(30);
  assert.deepEqual(
    [web.serving(), world.conditions(), world.patches.length],
    [three('early'), ['current'], 1],
  );
});

test('an app that crashes late is reported for as long as it does, and undo repairs it', async () => {
  const { world, web, kv, advanceSeconds } = await aRunningWorkload({ replicas: 2 }, 5);
  kv.put(API, 'late');
  await advanceSeconds(90);
  for (let second = 0; second < HOUR + 300; second += 7) {
    assert.deepEqual(world.conditions(), ['stuck pod-unready'], `after ${second} s`);
    await advanceSeconds(7);
  }
  assert.equal(world.events().filter((event) => event.includes('Complete')).length, 1);
  web.undo();
  await advanceSeconds(900);
  assert.deepEqual(
    [web.serving(), world.conditions()],
    [['first', 'first'], ['outdated held-back']],
  );
});

test('a first deployment with a wrong value heals when Vault is corrected', async () => {
  const world = new RolloutWorld(5);
  world.kv.put(API, 'bad');
  const web = world.add({ replicas: 0 });
  web.spec = { ...web.spec, replicas: 3 };
  await world.advanceSeconds(60);
  assert.deepEqual(
    revisionsOf(world).map(({ hasWorked }) => hasWorked),
    [false],
  );
  world.kv.put(API, 'good');
  await world.advanceSeconds(60);
  assert.deepEqual(web.serving(), three('good'));
});

test('a password that is revoked before its successor is written still gets that successor', async () => {
  const { world, web, kv, advanceSeconds } = await aRunningWorkload({}, 5);
  kv.revoked.add('first');
  await advanceSeconds(900);
  kv.put(API, 'second');
  await advanceSeconds(60);
  assert.deepEqual([web.serving(), world.conditions()], [three('second'), ['current']]);
});

test('a version that is held back is tried again when the earlier one stops working', async () => {
  const { web, kv, advanceSeconds } = await aRunningWorkload({}, 5);
  kv.revoked.add('early');
  kv.put(API, 'early');
  await advanceSeconds(60);
  web.undo();
  await advanceSeconds(700);
  kv.revoked.clear();
  kv.revoked.add('first');
  await advanceSeconds(700);
  assert.deepEqual(web.serving(), three('early'));
});

test('a revision is forgotten an hour after the next is complete, so undo brings no old password back', async () => {
  const { world, web, kv, advanceSeconds } = await aRunningWorkload({}, 5);
  kv.put(API, 'second');
  await advanceSeconds(HOUR - 60);
  assert.equal(revisionsOf(world).length, 2);
  await advanceSeconds(120);
  assert.equal(revisionsOf(world).length, 1);
  web.undo();
  await advanceSeconds(60);
  assert.deepEqual([web.serving(), world.patches.length], [three('second'), 1]);
});

test('without a leader, the record expires, and with one it does not', async () => {
  const { world, web, kv, advanceSeconds } = await aRunningWorkload({ replicas: 1 }, HOUR);
  for (let half = 0; half < 2; half += 1) {
    world.skippedMs += 13 * HOUR * 1_000;
    await advanceSeconds(310);
  }
  assert.equal(world.requests.filter((name) => name === 'apply a ConfigMap').length, 3);
  world.killLeader();
  kv.put(API, 'second');
  for (const expected of ['first', 'second']) {
    web.evict();
    await advanceSeconds(10);
    assert.deepEqual(web.serving(), [expected]);
    world.skippedMs += 24 * HOUR * 1_000;
  }
});

test('the record of a workload goes an hour after its last pod, also under a leader that never saw it', async () => {
  const { world, web, advanceSeconds } = await aRunningWorkload();
  Object.assign(web, { pods: [], isOverQuota: true });
  world.newLeader();
  await advanceSeconds(HOUR - 60);
  assert.equal(revisionsOf(world).length, 1);
  await advanceSeconds(600);
  assert.deepEqual(revisionsOf(world), []);
});

test('a good secret waits behind a failing release, and follows the return to the last good one', async () => {
  const { world, web, kv, advanceSeconds } = await aRunningWorkload({}, 5);
  web.deploy('broken');
  await advanceSeconds(30);
  assert.deepEqual([world.events(), world.conditions()], [[], ['current']]);
  kv.put(API, 'second');
  await advanceSeconds(900);
  const [event = '', ...more] = world.events();
  assert.match(
    event,
    messageFor(
      'VaultRolloutBlocked',
      'failing-release',
      'VaultRolloutBlocked',
      /version 2\b/,
      'rollout restart deployment/web -n shop',
    ),
  );
  assert.deepEqual([world.patches, more], [[], []]);
  web.undo(event);
  await advanceSeconds(60);
  assert.deepEqual([web.serving(), web.template.release], [three('second'), 'first']);
});

test('a secret waits for a release that is under way, or whose pods cannot be created', async () => {
  const { world, web, kv, advanceSeconds } = await aRunningWorkload({ readyAfterMs: 40_000 }, 5);
  web.deploy('slow');
  await advanceSeconds(10);
  kv.put(API, 'second');
  await advanceSeconds(20);
  assert.deepEqual([world.patches, world.conditions()], [[], ['waiting release']]);
  await advanceSeconds(300);
  assert.deepEqual(web.serving(), three('second'));
  web.isOverQuota = true;
  web.deploy('large');
  kv.put(API, 'third');
  await advanceSeconds(900);
  assert.deepEqual([world.patches.length, world.conditions()], [1, ['stuck no-new-pod']]);
});

test('a release that fails soon after a rotation is not blamed on the secret', async () => {
  const { world, web, kv, advanceSeconds } = await aRunningWorkload({}, 5);
  kv.put(API, 'second');
  await advanceSeconds(60);
  world.events();
  web.deploy('broken');
  await advanceSeconds(900);
  assert.deepEqual([world.events(), world.conditions()], [[], ['current']]);
});

test('if a release and a secret fail together, undo tries the secret by itself', async () => {
  const { world, web, kv, advanceSeconds } = await aRunningWorkload();
  kv.put(API, 'second');
  web.deploy('broken');
  await advanceSeconds(120);
  const event = world.events().at(-1) ?? '';
  assert.match(
    event,
    messageFor(
      'VaultRolloutStuck',
      'pod-unready, new release',
      'VaultRolloutStuck',
      /secret\/apps\/shop\/api .*version 2/,
    ),
  );
  assert.doesNotMatch(event, /kv rollback/);
  web.undo(event);
  await advanceSeconds(120);
  assert.deepEqual([web.serving(), world.conditions()], [three('second'), ['current']]);
});

test('the record of a deleted workload goes at once', async () => {
  const { world, advanceSeconds } = await aRunningWorkload();
  world.workloads.pop();
  await advanceSeconds(5);
  assert.deepEqual(revisionsOf(world), []);
});

test('a tool that removes the annotation at each sync does not bring the old version back for ever', async () => {
  const { world, web, kv, advanceSeconds } = await aRunningWorkload({}, 5);
  kv.put(API, 'second');
  for (let sync = 0; sync < 12; sync += 1) {
    await advanceSeconds(180);
    if (web.template.versionsAnnotation) web.setVersionsAnnotation(undefined);
  }
  assert.deepEqual([web.serving(), world.conditions()], [three('second'), ['current']]);
  assert.ok(world.patches.length <= 3, `${world.patches.length}`);
});

test('an operator’s workload gets one try, and deleting its pods gives them the new version', async () => {
  const metadata = { ownerReferences: [{ kind: 'Kafka', name: 'main', controller: true }] };
  const { world, web, kv, advanceSeconds } = await aRunningWorkload(
    { kind: 'DaemonSet', metadata },
    5,
  );
  kv.put(API, 'second');
  for (let second = 0; second < 1_300; second += 1) {
    await advanceSeconds(1);
    if (web.template.versionsAnnotation && web.pods.some(({ state }) => state !== 'ready'))
      web.undo();
  }
  assert.equal(world.patches.length, 1);
  assert.match(world.events().at(-1) ?? '', /Blocked .*Kafka\/main/);
  for (const pod of web.pods) web.evict(pod);
  await advanceSeconds(30);
  assert.deepEqual([web.serving(), world.conditions()], [three('second'), ['current']]);
});

const cannotRoll: Record<string, (running: Awaited<ReturnType<typeof aRunningWorkload>>) => void> =
  {
    'is paused': ({ web }) => Object.assign(web.spec, { spec: { paused: true } }),
    'has the strategy OnDelete': ({ web }) =>
      Object.assign(web.spec, {
        spec: { updateStrategy: { type: 'OnDelete' } },
      }),
    'has no guard': ({ world }) => Object.assign(world, { hasGuard: false }),
    'has a secret whose metadata is denied': ({ kv }) => kv.denied.add(`secret/metadata/${API}`),
  };
for (const [what, hinder] of Object.entries(cannotRoll)) {
  test(`in a workload that ${what}, a replaced pod reads the latest version`, async () => {
    const kind = what.endsWith('OnDelete') ? 'StatefulSet' : 'Deployment';
    const running = await aRunningWorkload({ kind, replicas: 1 }, 5);
    const { web, kv, advanceSeconds } = running;
    hinder(running);
    kv.put(API, 'second');
    await advanceSeconds(30);
    web.evict();
    await advanceSeconds(10);
    assert.deepEqual(web.serving(), ['second']);
  });
}

test('a Deployment that is paused because it fails keeps its old value', async () => {
  const { web, advanceSeconds } = await stuckOn('bad');
  web.spec = { ...web.spec, spec: { paused: true } };
  await advanceSeconds(60);
  web.reboot();
  await advanceSeconds(30);
  assert.deepEqual(web.serving(), three('first'));
});

const FROZEN = { annotations: { [ANNOTATION.keepPods]: 'true' } };

for (const kind of ['Deployment', 'StatefulSet', 'DaemonSet', 'Rollout']) {
  test(`a frozen ${kind} keeps its value, also under a new leader, until the freeze ends`, async () => {
    const { world, web, kv, advanceSeconds } = await aRunningWorkload({ kind, metadata: FROZEN });
    kv.put(API, 'second');
    await advanceSeconds(200);
    world.newLeader();
    await advanceSeconds(4_000);
    web.reboot();
    await advanceSeconds(60);
    assert.deepEqual(web.serving(), three('first'));
    web.spec = { ...web.spec, metadata: {} };
    await advanceSeconds(300);
    const withCanary = ['second', ...three('first')];
    assert.deepEqual(web.serving(), kind === 'Rollout' ? withCanary : three('second'));
  });
}

test('a freeze after a wrong value keeps the old one, and a release brings the correction', async () => {
  const { web, kv, advanceSeconds } = await stuckOn('bad');
  web.spec = { ...web.spec, metadata: FROZEN };
  await advanceSeconds(60);
  web.reboot();
  await advanceSeconds(30);
  assert.deepEqual(web.serving(), three('first'));
  kv.put(API, 'second');
  web.deploy('next');
  await advanceSeconds(200);
  assert.deepEqual(web.serving(), three('second'));
});

test('an optional secret stays missing in the revision that has worked without it', async () => {
  const { web, kv, advanceSeconds } = await aRunningWorkload({ secrets: [API, 'shared/flag?'] }, 5);
  kv.put('shared/flag', 'bad');
  await advanceSeconds(60);
  web.reboot();
  await advanceSeconds(30);
  assert.deepEqual(web.serving(), three('first,missing'));
});

test('a report that was cut is not pinned', async () => {
  const secrets = Array.from({ length: 100 }, (_, at) => `${API}/${at}`);
  const { world } = await aRunningWorkload({ secrets });
  assert.deepEqual(
    revisionsOf(world).map(({ hasWorked }) => hasWorked),
    [false],
  );
});

for (const [code, message, remedy] of [
  [
    403,
    'configmaps is forbidden: exceeded quota: objects',
    adviceFor('VaultVersionsNotRecorded', 'not-recorded, quota'),
  ],
  [
    403,
    'configmaps is forbidden: User "x" cannot patch resource "configmaps"',
    /resourceNames: .kubernetes-vault-versions/,
  ],
] as const) {
  test(`if the record is refused (${message}), rollouts go on with a warning, until it is allowed`, async () => {
    const world = new RolloutWorld(5);
    world.intercept = ({ name, path }) => {
      if (path.includes('configmaps')) throw refusalError(name, { code, status: { message } });
    };
    world.newLeader();
    const web = world.add();
    await world.advanceSeconds(20);
    const [event = '', ...more] = world.events();
    assert.match(event, /^Deployment\/web VaultVersionsNotRecorded /);
    assert.match(event, remedy);
    assert.deepEqual(more, []);
    world.kv.put(API, 'second');
    await world.advanceSeconds(60);
    assert.deepEqual(web.serving(), three('second'));
    world.intercept = () => {};
    await world.advanceSeconds(10);
    assert.deepEqual([world.conditions(), revisionsOf(world).length], [['current'], 2]);
  });
}

test('a new leader that cannot list the records yet starts no rollout', async () => {
  const { world, web, advanceSeconds } = await stuckOn('bad');
  web.undo();
  await advanceSeconds(10);
  world.intercept = ({ name }) => {
    if (name === 'list configmaps') throw refusalError(name, { code: 503, status: {} });
  };
  world.newLeader();
  await advanceSeconds(60);
  world.intercept = () => {};
  await advanceSeconds(60);
  assert.deepEqual([world.patches.length, world.conditions()], [1, ['outdated held-back']]);
});

test('a record that someone has deleted or damaged is written again', async () => {
  const { world, advanceSeconds } = await aRunningWorkload();
  const before = revisionsOf(world);
  for (const damaged of [
    '',
    'x'.repeat(MAX_RECORD_BYTES + 1),
    `${world.records.get('shop')}{"workload":"a","revision":"b"}`,
  ]) {
    world.records.set('shop', damaged);
    await advanceSeconds(310);
    assert.deepEqual(revisionsOf(world), before);
  }
});

test('a namespace with more revisions than a record holds gets a warning for the rest', async () => {
  const world = new RolloutWorld(HOUR);
  const secrets = Array.from({ length: 17 }, (_, at) => `apps/shop/${String(at).repeat(90)}`);
  for (let at = 0; at < 220; at += 1) world.add({ name: `web-${at}`, replicas: 1, secrets });
  await world.advanceSeconds(30);
  assert.ok(Buffer.byteLength(world.records.get('shop') ?? '') <= MAX_RECORD_BYTES);
  const full = world.conditions().filter((one) => one === 'unfollowed record-full').length;
  assert.ok(full > 0);
  assert.equal(revisionsOf(world).length + full, 220);
});

test('a workload’s share of the record is bounded, and keeps the last good revision', async () => {
  const { world, web, advanceSeconds } = await aRunningWorkload({}, 5);
  for (let release = 0; release < 20; release += 1) {
    web.deploy(`broken-${release}`);
    await advanceSeconds(10);
  }
  assert.deepEqual(
    revisionsOf(world).map(({ hasWorked }) => hasWorked),
    [true, ...Array(7).fill(false)],
  );
});

test('idle workloads cost the API server one list in five minutes', async () => {
  const world = new RolloutWorld();
  for (let at = 0; at < 50; at += 1)
    world.add({ namespace: `team-${at % 10}`, name: `web-${at}`, secrets: ['shared/db'] });
  await world.advanceSeconds(60);
  world.requests.length = 0;
  await world.advanceSeconds(600);
  assert.deepEqual(world.requests, ['list configmaps', 'list configmaps']);
});

test('each pod that a StatefulSet does not replace is named as soon as the one before it is deleted', async () => {
  const { world, web, kv, advanceSeconds } = await stuckOn('bad', 'StatefulSet');
  web.spec = { ...web.spec, replicas: 4 };
  await advanceSeconds(20);
  kv.put(API, 'good');
  for (let failed = 0; failed < 2; failed += 1) {
    await advanceSeconds(20);
    const [, name] = /delete pod (\S+)/.exec(world.events().at(-1) ?? '') ?? assert.fail();
    web.pods = web.pods.filter((pod) => pod.name !== name);
  }
  await advanceSeconds(60);
  assert.deepEqual(web.serving(), [...three('good'), 'good']);
});

test('a reboot of the pods that serve lets no rollout start on top of a failing release', async () => {
  const { world, web, kv, advanceSeconds } = await aRunningWorkload({ readyAfterMs: 20_000 }, 5);
  web.deploy('broken');
  await advanceSeconds(30);
  kv.put(API, 'second');
  await advanceSeconds(30);
  web.evict(web.pods[0]);
  for (const pod of web.pods.filter(({ state }) => state === 'ready')) web.evict(pod);
  await advanceSeconds(60);
  assert.deepEqual([world.patches, world.conditions()], [[], ['outdated failing-release']]);
  kv.revoked.add('first');
  await advanceSeconds(30);
  assert.equal(world.patches.length, 1);
});

test('a restart that fails again with a version that was held back is reported as stuck', async () => {
  const { world, web, advanceSeconds } = await stuckOn('unusable');
  web.undo();
  await advanceSeconds(30);
  web.restart();
  await advanceSeconds(30);
  assert.deepEqual([world.patches.length, world.conditions()], [1, ['stuck pod-unready']]);
});

test('a release whose init container fails on a new version is not said to lack it', async () => {
  const { world, web, kv, advanceSeconds } = await aRunningWorkload({}, 5);
  kv.put(API, 'second');
  await advanceSeconds(60);
  kv.put(API, 'unusable');
  web.deploy('next');
  await advanceSeconds(30);
  assert.match(
    world.events().at(-1) ?? '',
    messageFor('VaultRolloutStuck', 'pod-unready, new release', 'VaultRolloutStuck', 'version 3'),
  );
});

test('the old pods are not taken for a release whose first pod comes late', async () => {
  const { world, web, advanceSeconds } = await aRunningWorkload({}, 5);
  world.records.clear();
  web.isOverQuota = true;
  web.deploy('broken');
  world.newLeader();
  await advanceSeconds(10);
  web.isOverQuota = false;
  await advanceSeconds(30);
  const { hash, hasFailed } = revisionsOf(world).at(-1) ?? assert.fail();
  assert.deepEqual([hash, hasFailed], [web.hashOf(web.template), true]);
});

test('a revision is recognised even if the workload’s status is late to count its first pod', async () => {
  const { world, web, advanceSeconds } = await aRunningWorkload();
  const json = web.json.bind(web);
  web.json = () => ({ ...json(), status: { replicas: 3 } });
  web.deploy('broken');
  await advanceSeconds(3);
  web.json = json;
  await advanceSeconds(10);
  assert.equal(revisionsOf(world).at(-1)?.hasFailed, true);
});

test('the leader notices the undo of a failing release, even if no pod changes', async () => {
  const { world, web, advanceSeconds } = await aRunningWorkload({ kind: 'StatefulSet' }, 5);
  web.deploy('broken');
  await advanceSeconds(30);
  web.undo();
  await advanceSeconds(10);
  assert.equal(revisionsOf(world).at(-1)?.hash, web.hashOf(web.template));
});

test('pods of more revisions than are kept do not make the leader write the record again and again', async () => {
  const { world, web, advanceSeconds } = await aRunningWorkload({ kind: 'StatefulSet' }, 5);
  const good = web.hashOf(web.template);
  web.deploy('broken');
  await advanceSeconds(30);
  web.spec = { ...web.spec, replicas: 20 };
  web.isOverQuota = true;
  for (let release = 0; release < 10; release += 1) web.addPod({ release: `broken-${release}` });
  await advanceSeconds(30);
  const record = world.records.get('shop');
  await advanceSeconds(60);
  assert.equal(world.records.get('shop'), record);
  assert.equal(revisionsOf(world)[0]?.hash, good);
});

test('an owner’s name that a tenant has made up does not get into a command', async () => {
  const world = new RolloutWorld(5);
  world.intercept = ({ name }) => {
    if (name === 'get a DaemonSet') throw refusalError(name, { code: 403, status: {} });
  };
  world.add({ kind: 'DaemonSet', name: 'web$(id)' });
  await world.advanceSeconds(20);
  assert.match(world.events().at(-1) ?? '', /kubectl rollout restart daemonset\/NAME -n shop$/);
});

test('an undo to a revision that has never worked is not said to keep the earlier value', async () => {
  const { world, web, kv, advanceSeconds } = await stuckOn('unusable');
  kv.put(API, 'unusable');
  await advanceSeconds(30);
  web.undo();
  await advanceSeconds(30);
  assert.deepEqual([world.patches.length, world.conditions()], [2, ['stuck pod-unready']]);
});

test('whoever corrects a value behind a failing release is told that the correction waits too', async () => {
  const { world, web, kv, advanceSeconds } = await aRunningWorkload({}, 5);
  web.deploy('broken');
  await advanceSeconds(30);
  for (const version of [2, 3]) {
    kv.put(API, 'good');
    await advanceSeconds(30);
    assert.match(
      world.events().join(),
      messageFor('VaultRolloutBlocked', 'failing-release', `version ${version}`),
    );
  }
});

test('a workload that is deleted and created again soon after a rollout does not wait for the new version', async () => {
  const { world, web, kv, advanceSeconds } = await aRunningWorkload({}, 5);
  kv.put(API, 'second');
  await advanceSeconds(60);
  web.pods = [];
  await advanceSeconds(5);
  web.spec = { ...web.spec, metadata: { uid: 'another' } };
  web.setTemplate({ release: 'first' });
  await advanceSeconds(90);
  assert.deepEqual([web.serving(), world.conditions()], [three('second'), ['current']]);
});

test('an undo is no success, although its pods are newer than the last poll', async () => {
  const { world, web, kv, advanceSeconds } = await aRunningWorkload();
  kv.put(API, 'late');
  // The leader has just polled Vault, so the undo is over before the next poll.
  await advanceSeconds(215);
  world.events();
  web.undo();
  await advanceSeconds(10);
  for (let second = 0; second < 120; second += 1) {
    assert.deepEqual(world.conditions(), ['outdated held-back']);
    await advanceSeconds(1);
  }
  assert.doesNotMatch(world.events().join(), /VaultRolloutComplete/);
});
