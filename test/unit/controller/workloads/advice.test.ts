/** The commands in Events, in `status` and in the outage metric do no harm, and leave out no step. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { listRevisions } from '../../../../src/controller/status/collect/revisions.ts';
import { problemsOf } from '../../../../src/controller/workloads/report/problems.ts';
import { ModelRollout } from '../../../support/rollouts/model-rollout.ts';
import {
  API,
  aRunningWorkload,
  type RolloutWorld,
} from '../../../support/rollouts/rollout-world.ts';

const LONE = { kind: 'StatefulSet', replicas: 1 };
const SECRET = `secret/${API}`;
const checkFor = (version: number) =>
  `vault kv metadata get ${SECRET} still shows current_version ${version}`;

function remedies(world: RolloutWorld): string {
  const conditions = world.followed().flatMap((workload) => problemsOf(workload));
  return conditions.map(({ remedy }) => remedy).join('\n');
}

/** The commands with which `status` returns to the last good revision, without their flags. */
function stepsBack(world: RolloutWorld): string[] {
  const [workload] = listRevisions(world.followed(), () => true).workloads;
  return (workload?.lastGood?.steps ?? []).map(({ command }) => command.replace(/ -n .*/, ''));
}

test('a rollback comes after its check, which names the version that has failed last', async () => {
  const { world, kv } = await aRunningWorkload({ replicas: 1, maxUnavailable: 1 }, 5);
  for (const version of [2, 3]) {
    kv.put(API, 'bad');
    await world.advanceSeconds(40);
    const rollback = `vault kv rollback -version=1 ${SECRET}`;
    assert.match(world.events().at(-1) ?? '', new RegExp(`${checkFor(version)}, run ${rollback}`));
    assert.match(
      (await world.samples()).join('\n'),
      new RegExp(`command="${rollback}",check="${checkFor(version)}"`),
    );
  }
});

test('the rollback of a deleted version comes after its check too', async () => {
  const { world, kv } = await aRunningWorkload({}, 5);
  kv.put(API, 'bad');
  kv.delete(API);
  await world.advanceSeconds(20);
  assert.match(remedies(world), new RegExp(`${checkFor(2)}, run vault kv rollback -version=1 `));
});

for (const value of ['bad', 'unusable']) {
  test(`after "${value}", no rollback is offered once the leader knows of a correction`, async () => {
    const { world, kv } = await aRunningWorkload(LONE, 5);
    kv.put(API, value);
    await world.advanceSeconds(100);
    assert.match(remedies(world), /kv rollback/);
    kv.put(API, 'good');
    for (let second = 0; second < 40; second += 1) {
      await world.advanceSeconds(1);
      if (world.followed()[0]?.status.vault.get(SECRET)?.version === 3)
        assert.doesNotMatch(remedies(world) + (await world.samples()), /kv rollback/);
    }
  });
}

test('a rollback never names the version of a pod that has failed', async () => {
  const { world, web, kv } = await aRunningWorkload(LONE, 5);
  for (const value of ['bad', 'bad']) {
    kv.put(API, value);
    await world.advanceSeconds(20);
  }
  web.undo();
  await world.advanceSeconds(10);
  assert.deepEqual(world.conditions(), ['outdated undone']);
  assert.doesNotMatch(remedies(world), /-version=2/);
});

test("the commands name the pod's Vault namespace if it isn't the controllers'", async () => {
  const spec = { secrets: ['shared/db'], report: { vaultNamespace: 'team' } };
  const { world, kv } = await aRunningWorkload(spec, 5);
  kv.put('shared/db', 'bad');
  await world.advanceSeconds(40);
  assert.match(
    remedies(world),
    /metadata get -namespace=team secret\/shared\/db .* rollback -namespace=team -version=1 secret\/shared\/db/,
  );
});

test('the way back of a StatefulSet includes the deletion of its failed pod', async () => {
  const { world, web, kv } = await aRunningWorkload(LONE, 5);
  kv.put(API, 'bad');
  await world.advanceSeconds(40);
  const event = world.events().at(-1) ?? '';
  assert.match(event, /rollout undo .*still not ready, run kubectl delete pod web-2 -n shop$/);
  assert.deepEqual(stepsBack(world), [
    'kubectl rollout undo statefulset/web',
    'kubectl delete pod web-2',
  ]);
  web.undo(event);
  web.delete(web.pods[0] ?? assert.fail());
  await world.advanceSeconds(30);
  assert.deepEqual([web.serving(), world.conditions()], [['first'], ['outdated held-back']]);
});

test("a StatefulSet's failing release needs that deletion too, also if Git reverts it", async () => {
  const { world, web, kv } = await aRunningWorkload({ ...LONE, replicas: 2 }, 5);
  web.isSyncedByFlux = true;
  web.deploy('broken');
  await world.advanceSeconds(30);
  kv.put(API, 'second');
  await world.advanceSeconds(30);
  assert.match(remedies(world), /\bGit\b.* run kubectl delete pod web-3 -n shop$/);
});

for (const spec of [
  { kind: 'Deployment' },
  { kind: 'DaemonSet' },
  { kind: 'StatefulSet', spec: { podManagementPolicy: 'Parallel' } },
]) {
  test(`the way back is a single command for ${JSON.stringify(spec)}`, async () => {
    const { world, kv } = await aRunningWorkload(spec, 5);
    kv.put(API, 'bad');
    await world.advanceSeconds(40);
    assert.match(remedies(world), /rollout undo .*\)$/);
    assert.equal(stepsBack(world).length, 1);
  });
}

test('a paused Deployment is resumed first, because kubectl refuses to undo it', async () => {
  const { world, web, kv } = await aRunningWorkload({}, 5);
  kv.put(API, 'bad');
  await world.advanceSeconds(40);
  web.spec = { ...web.spec, spec: { paused: true } };
  await world.advanceSeconds(10);
  assert.deepEqual(stepsBack(world), [
    'kubectl rollout resume deployment/web',
    'kubectl rollout undo deployment/web',
  ]);
});

test('an Argo Rollout that fails after its promotion goes back without its pauses', async () => {
  const { world, web, kv } = await aRunningWorkload({ kind: 'Rollout' }, 5);
  assert.ok(web instanceof ModelRollout);
  kv.put(API, 'second');
  await world.advanceSeconds(30);
  web.promote();
  await world.advanceSeconds(30);
  kv.revoked.add('second');
  await world.advanceSeconds(30);
  assert.match(remedies(world), /rollouts undo .* rollouts promote web -n shop --full$/);
  assert.equal(stepsBack(world).at(-1), 'kubectl argo rollouts promote web');
});
