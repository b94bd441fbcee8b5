/** Which Secrets the writer takes for its own, and what it leaves alone when something changes during a write. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Api } from '../../../src/writer/api.ts';
import { WriterWorld } from '../../support/writer/writer-world.ts';

const DB = { db: { from: ['secret/db'] } };
const [OURS, THEIRS] = [{ password: 'ours' }, { password: 'theirs' }];
const ownerReferences = [{ kind: 'ExternalSecret' }];

function aWorld(): WriterWorld {
  const world = new WriterWorld();
  world.vault.kv.set('db', OURS);
  world.vault.kv.set('theirs', THEIRS);
  return world;
}

test('a Secret of another release stays as it is', async () => {
  using world = aWorld();
  (await world.start({ db: { from: ['secret/theirs'] } }, 'first')).kill();
  const pod = await world.start(DB, 'second');
  await world.advanceSeconds(120);
  assert.deepEqual(world.valuesOf('db'), THEIRS);
  assert.deepEqual(await pod.problems(), ['secret-not-owned shop/db']);
});

test("a Secret that another tool creates in the place of the writer's stays as it is", async () => {
  using world = aWorld();
  const pod = await world.start(DB);
  world.api.secrets.delete('shop/db');
  world.api.edit('shop/db', 'external-secrets', { values: THEIRS });
  await world.advanceSeconds(120);
  assert.deepEqual(world.valuesOf('db'), THEIRS);
  assert.deepEqual(await pod.problems(), ['secret-not-owned shop/db']);
});

for (const [what, change] of [
  ['its other keys', { values: { extra: 'x' } }],
  ['its owners', { ownerReferences }],
] as const) {
  test(`a Secret that another release takes during a write keeps ${what}`, async () => {
    using world = aWorld();
    await world.start(DB);
    world.api.edit('shop/db', 'operator', change);
    const { send } = world.api;
    const annotations = { 'secret.boostport.com/written-by': 'shop/other' };
    const overtaken: Api = (path, patch) => {
      if (patch?.type === 'merge-patch+json') world.api.edit('shop/db', 'other', { annotations });
      return send(path, patch);
    };
    Object.assign(world.api, { send: overtaken });
    await world.advanceSeconds(120);
    assert.partialDeepStrictEqual(world.api.secrets.get('shop/db'), { ...change, annotations });
  });
}

test("a writer that can't tell whether its list was replaced does not undo the entry of a newer one", async () => {
  using world = aWorld();
  await world.start(DB);
  (await world.start({ db: { from: ['secret/theirs'] } })).kill();
  const { send } = world.api;
  const failing: Api = async (path, patch) =>
    path.includes('/configmaps/') ? { status: 500, object: {} } : await send(path, patch);
  Object.assign(world.api, { send: failing });
  await world.advanceSeconds(120);
  assert.deepEqual(world.valuesOf('db'), THEIRS);
});
