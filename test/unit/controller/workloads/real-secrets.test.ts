/** Rollouts of workloads that use a writer's Secret. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RealSecrets } from '../../../../src/controller/workloads/observe/real-secrets.ts';
import { refusalError } from '../../../../src/shared/kube/api/kube-error.ts';
import {
  encodeChanges,
  namespaceOf,
  parseChanges,
} from '../../../../src/shared/wire/secret-changes.ts';
import { messageFor } from '../../../support/messages.ts';
import type { WorkloadSpec } from '../../../support/rollouts/model-workload.ts';
import { API, RolloutWorld } from '../../../support/rollouts/rollout-world.ts';
import { virtualClock } from '../../../support/virtual-clock.ts';

const REVIEW = 'review whether a writer may write a Secret';

async function aWorkload(
  spec: Partial<WorkloadSpec> = {},
  prepare?: (world: RolloutWorld) => void,
) {
  const world = new RolloutWorld();
  prepare?.(world);
  world.secrets.write('shop/db', 'first');
  const web = world.add({ secrets: [], realSecret: 'db', ...spec });
  await world.advanceSeconds(100);
  return { world, web, secrets: world.secrets, advanceSeconds: world.advanceSeconds };
}

for (const kind of ['Deployment', 'StatefulSet', 'DaemonSet']) {
  test(`a ${kind} without our container is rolled once, within a minute of the change`, async () => {
    const { world, web, secrets, advanceSeconds } = await aWorkload({ kind });
    await advanceSeconds(600);
    assert.deepEqual([world.patches, world.events()], [[], []]);
    secrets.write('shop/db', 'second');
    await advanceSeconds(40);
    assert.equal(world.patches.length, 1);
    await advanceSeconds(600);
    assert.deepEqual([world.patches.length, web.serving()], [1, ['second', 'second', 'second']]);
    const [started = '', completed = '', ...more] = world.events();
    assert.match(started, messageFor('VaultRolloutStarted', 'real Secret', 'shop/db'));
    assert.deepEqual([completed.split(' ')[1], more], ['VaultRolloutComplete', []]);
    assert.equal(world.requests.filter((name) => name === REVIEW).length, 2);
  });
}

test('a StatefulSet whose replicas all fail with the old value gets one command for all of them', async () => {
  const { world, secrets, advanceSeconds } = await aWorkload({ kind: 'StatefulSet' });
  world.kv.revoked.add('first');
  secrets.write('shop/db', 'second');
  await advanceSeconds(120);
  assert.match(world.events().join(), /kubectl delete pod web-1 web-2 web-3 -n shop/);
});

test("a real Secret's change doesn't wait for a version that is held back", async () => {
  const { world, web, secrets, advanceSeconds } = await aWorkload({ secrets: [API] });
  world.kv.put(API, 'bad');
  await advanceSeconds(200);
  web.undo();
  await advanceSeconds(200);
  assert.equal(world.patches.length, 1);
  secrets.write('shop/db', 'second');
  await advanceSeconds(60);
  assert.equal(world.patches.length, 2);
});

test('a pod follows a real Secret and a path in Vault, and each rolls it only when it has changed', async () => {
  const { world, web, secrets, advanceSeconds } = await aWorkload({ secrets: [API] });
  world.kv.put(API, 'new');
  await advanceSeconds(120);
  assert.equal(web.serving()[0], 'new,first');
  secrets.write('shop/db', 'second');
  await advanceSeconds(120);
  assert.deepEqual([world.patches.length, web.serving()[0]], [2, 'new,second']);
});

test('pods that have waited for the Secret, or are newer than its change, are left alone', async () => {
  const world = new RolloutWorld();
  const web = world.add({ secrets: [], realSecret: 'db' });
  await world.advanceSeconds(50);
  world.secrets.write('shop/db', 'first');
  world.secrets.write('shop/other', 'first');
  world.secrets.write('shop/other', 'second');
  await world.advanceSeconds(10);
  world.add({ name: 'later', secrets: [], realSecret: 'other' });
  await world.advanceSeconds(600);
  assert.deepEqual([world.patches, web.serving().length], [[], 3]);
});

test('a Secret that is created under running pods rolls them', async () => {
  const { world, secrets, advanceSeconds } = await aWorkload();
  secrets.values.clear();
  secrets.write('shop/db', 'second');
  await advanceSeconds(40);
  assert.equal(world.patches.length, 1);
});

test('a wrong value stops at the first pod, and a corrected one repairs the workload', async () => {
  const { world, web, secrets, advanceSeconds } = await aWorkload();
  secrets.write('shop/db', 'bad');
  await advanceSeconds(120);
  assert.deepEqual(web.serving(), ['first', 'first', 'first']);
  assert.match(
    world.events().join(),
    messageFor('VaultRolloutStuck', 'pod-unready, real Secret', 'shop/db'),
  );
  secrets.write('shop/db', 'good');
  await advanceSeconds(120);
  assert.deepEqual([web.serving(), world.conditions()], [['good', 'good', 'good'], ['current']]);
});

test('an undo is told that it restores no Secret', async () => {
  const { world, web, secrets, advanceSeconds } = await aWorkload();
  secrets.write('shop/db', 'bad');
  await advanceSeconds(120);
  web.undo();
  await advanceSeconds(70);
  assert.match(world.events().join(), messageFor('VaultRolloutBlocked', 'secret-undone'));
});

test('a writer that has lost its Role in one namespace still rolls the others', async () => {
  const { world, secrets, advanceSeconds } = await aWorkload({}, (it) => {
    it.secrets.write('gone/db', 'first');
    it.add({ namespace: 'gone', secrets: [], realSecret: 'db' });
  });
  secrets.withoutRole.add('gone');
  for (const secret of ['gone/db', 'shop/db']) secrets.write(secret, 'second');
  await advanceSeconds(40);
  assert.deepEqual(world.patches, ['shop/web']);
});

test('a new leader repeats no rollout, and misses no change', async () => {
  const { world, web, secrets, advanceSeconds } = await aWorkload({ readyAfterMs: 30_000 });
  secrets.write('shop/db', 'second');
  await advanceSeconds(60);
  world.newLeader();
  await advanceSeconds(300);
  assert.equal(world.patches.length, 1);
  world.killLeader();
  secrets.write('shop/db', 'third');
  await advanceSeconds(60);
  world.newLeader();
  await advanceSeconds(300);
  assert.deepEqual([world.patches.length, web.serving()[0]], [2, 'third']);
});

test("another tenant's claims start no rollout, hide none, and cost one request for each namespace and poll", async () => {
  const { world, secrets, advanceSeconds } = await aWorkload();
  world.add({ name: 'other', secrets: [], realSecret: 'other' });
  const change = { changedAt: world.clock.wallClock(), isNew: false };
  const claimed = new Map(['shop/unused', 'shop/db', 'shop/other'].map((name) => [name, change]));
  secrets.claims.push([{ namespace: 'bank', serviceAccount: 'writer' }, claimed]);
  world.requests.length = 0;
  await advanceSeconds(90);
  assert.deepEqual(world.patches, []);
  assert.equal(world.requests.filter((name) => name === REVIEW).length, 3);
  change.changedAt += 1e9;
  secrets.write('shop/db', 'second');
  await advanceSeconds(40);
  assert.deepEqual(world.patches, ['shop/web']);
});

test('a workload whose writer is too old, or that has none, is told so', async () => {
  const { world, secrets, advanceSeconds } = await aWorkload({}, (it) => {
    it.secrets.isReporting = false;
  });
  assert.deepEqual(world.events(), []);
  await advanceSeconds(120);
  assert.match(world.events().join(), messageFor('VaultSecretNotFollowed', 'no-writer'));
  secrets.isReporting = true;
  await advanceSeconds(40);
  assert.deepEqual([world.conditions(), world.patches], [['current'], []]);
});

for (const secrets of [[], [API]]) {
  test(`without the right to check a writer, the Event names the rule (${secrets.length} paths)`, async () => {
    const { world } = await aWorkload({ secrets }, (it) => {
      it.intercept = ({ name }) => {
        if (name === REVIEW) throw refusalError(name, { code: 403, status: { message: 'no' } });
      };
    });
    assert.match(
      world.events().join(),
      messageFor('VaultSecretNotFollowed', 'writer-unverified', 'localsubjectaccessreviews'),
    );
  });
}

test('one report of 1,500 Secrets in 300 namespaces is followed in full, and then costs a review for each change', async () => {
  let reviews = 0;
  const json = async () => {
    reviews += 1;
    return { status: { allowed: true } } as never;
  };
  const names = Array.from(
    { length: 1_500 },
    (_, at) => `${'n'.repeat(50)}${at % 300}/${'s'.repeat(50)}${at}`,
  );
  const used = Map.groupBy(names, namespaceOf);
  const pods = { rolloutPodsIn: (name: string) => [{ realSecrets: used.get(name) ?? [] }] };
  const secrets = new RealSecrets({ kube: { json }, clock: virtualClock(), pods });
  const changes = new Map(names.map((name) => [name, { changedAt: 1e12, isNew: false }]));
  const report = () =>
    secrets
      .take(
        { namespace: 'platform', serviceAccount: 'writer' },
        parseChanges(encodeChanges(changes, 'short')),
      )
      .then(() => secrets.takeNews().size > 0);
  await report();
  assert.ok(names.every((name) => secrets.lastChange(name)));
  changes.set(names.at(-1) ?? '', { changedAt: 2e12, isNew: false });
  assert.deepEqual([await report(), await report(), reviews], [true, false, 1_501]);
});
