/** The status answers "is it the secret or the release?". */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { renderStatus } from '../../../../src/cli/status/terminal.ts';
import { listRevisions } from '../../../../src/controller/status/collect/revisions.ts';
import { groupWorkloads } from '../../../../src/controller/status/collect/workloads.ts';
import { parseFilter } from '../../../../src/controller/status/status.ts';
import { API, aRunningWorkload, RolloutWorld } from '../../../support/rollouts/rollout-world.ts';
import { aStatus } from '../../../support/status.ts';

const listOf = (world: RolloutWorld, filter = '') =>
  listRevisions(world.followed(), parseFilter(filter));
const textOf = (world: RolloutWorld) =>
  renderStatus(aStatus('a', 'a', { revisions: listOf(world) }), {
    isFiltered: false,
    colours: false,
  });

test('a wrong value is shown with both revisions, and its command returns to the good one', async () => {
  const { world, web, kv, advanceSeconds } = await aRunningWorkload({}, 5);
  assert.doesNotMatch(textOf(world), /Revisions/);
  const good = web.hashOf(web.template);
  kv.put(API, 'bad');
  await advanceSeconds(30);
  const lines = textOf(world).split('\n\n')[1]?.split('\n') ?? [];
  assert.deepEqual(lines.slice(0, -1), [
    'Revisions',
    '✗ shop/deployment/web: the current revision has failed, and only its secrets differ from the last good one',
    `    ${web.hashOf(web.template)}  current, has failed, release A, 0 of 1 pod ready`,
    '      secret/apps/shop/api version 2',
    `    ${good}  has worked, release A, 3 of 3 pods ready`,
    '      secret/apps/shop/api version 1',
    `  → To return to the last good revision (${good}, release A):`,
  ]);
  web.undo(lines.at(-1));
  await advanceSeconds(30);
  assert.match(textOf(world), /✓ .*has worked, and only its secrets differ from the one before it/);
  assert.doesNotMatch(textOf(world), /To return/);
});

test('while a new value is rolling out, there is no command, because the rollout would start again', async () => {
  const { world, kv, advanceSeconds } = await aRunningWorkload({ readsAfterMs: 60_000 }, 5);
  kv.put(API, 'second');
  await advanceSeconds(30);
  assert.match(textOf(world), /has not worked yet/);
  assert.doesNotMatch(textOf(world), /To return/);
});

test('a failing release with the same secrets has no condition, and is shown all the same', async () => {
  const { world, web, advanceSeconds } = await aRunningWorkload({}, 5);
  web.deploy('broken');
  await advanceSeconds(30);
  assert.deepEqual(world.conditions(), ['current']);
  assert.match(textOf(world), /^! 1 workload has a failing revision\n/);
  assert.match(textOf(world), /only its release differs from the last good one\n.*release B/);
  assert.doesNotMatch(textOf(world), /previous release/);
});

test('a release that comes with a new version differs in both, and a restart in neither', async () => {
  const { world, web, kv, advanceSeconds } = await aRunningWorkload();
  web.restart();
  await advanceSeconds(60);
  assert.match(textOf(world), /has worked, and neither the versions .* nor its release differ/);
  kv.put(API, 'second');
  web.deploy('broken');
  await advanceSeconds(30);
  assert.match(textOf(world), /has failed, and both its secrets and its release differ/);
});

test('after a faulty release and a rotation, the only command returns to the previous release', async () => {
  const { world, web, kv, advanceSeconds } = await aRunningWorkload({}, 5);
  web.deploy('faulty');
  await advanceSeconds(60);
  kv.put(API, 'second');
  await advanceSeconds(60);
  assert.doesNotMatch(textOf(world), /To return to .*release B/);
  web.undo(/the previous release \(\w+, release A\):\n(.*)/.exec(textOf(world))?.[1] ?? '');
  await advanceSeconds(700);
  assert.deepEqual([web.template.release, web.serving()[0]], ['first', 'second']);
});

test('what the leader does not know is not guessed', async () => {
  const { world, web, advanceSeconds } = await aRunningWorkload({ readsAfterMs: 20_000 }, 5);
  web.deploy('broken');
  await advanceSeconds(2);
  world.records.clear();
  world.newLeader();
  await advanceSeconds(10);
  assert.match(textOf(world), /has not worked yet, and it cannot be compared/);
  await advanceSeconds(30);
  assert.match(textOf(world), /same secrets as the last good one, whose release is unknown/);
  assert.match(textOf(world), /has worked, release unknown, 3 of 3/);
});

test('a workload whose only revision fails is shown without a command', async () => {
  const { world, kv, advanceSeconds } = await aRunningWorkload({}, 5);
  kv.revoked.add('first');
  await advanceSeconds(30);
  assert.match(textOf(world), /has failed, and no earlier one is known\n.*0 of 3.*\n.*\n\n/);
});

test('failing workloads and differing versions come first, the lists are bounded, and the filter finds the rest', async () => {
  const world = new RolloutWorld(5);
  const secrets = Array.from({ length: 6 }, (_, at) => `${API}/${at}`);
  const web = world.add({ secrets });
  const others = Array.from({ length: 12 }, (_, at) => world.add({ name: `other-${at}` }));
  await world.advanceSeconds(20);
  world.kv.put(`${API}/5`, 'bad');
  await world.advanceSeconds(30);
  for (const other of others) other.deploy('next');
  await world.advanceSeconds(30);
  const { count, failing, workloads } = listOf(world);
  assert.deepEqual([count, failing, workloads.length], [13, 1, 10]);
  const { hash, versions, omittedVersions } = workloads[0]?.revisions[0] ?? assert.fail();
  assert.deepEqual(
    [hash, versions[0], omittedVersions],
    [web.hashOf(web.template), { path: `secret/${API}/5`, version: 2, differs: true }, 2],
  );
  assert.match(
    textOf(world),
    /and 2 more secrets.*12 workloads have a current revision that works/s,
  );
  const found = listOf(world, 'other-11');
  assert.deepEqual(
    [found.failing, found.workloads.map(({ name }) => name)],
    [0, ['deployment/other-11']],
  );
});

test('workloads whose remedies differ are not grouped', async () => {
  const world = new RolloutWorld(5);
  const both = [world.add(), world.add({ name: 'api' })];
  await world.advanceSeconds(20);
  world.kv.put(API, 'bad');
  await world.advanceSeconds(30);
  for (const one of both) one.undo();
  await world.advanceSeconds(30);
  const { groups } = groupWorkloads(world.followed(), () => true);
  assert.equal(groups.length, 2);
  for (const group of groups) {
    assert.ok(group.remedy.includes(`restart ${group.pods[0]?.name} `), group.remedy);
  }
});
