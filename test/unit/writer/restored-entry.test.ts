/** The writer runs in `shop`, with a list that the chart has rendered for `prod`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Entries, WriterWorld } from '../../support/writer/writer-world.ts';

const WRITTEN_BY = 'secret.boostport.com/written-by';
const [OWN, ORIGINAL] = [{ password: 'own' }, { password: 'original' }];
const annotations = { [WRITTEN_BY]: 'prod/secrets' };

function renderedForProd(...namespaces: string[]): Entries {
  return { db: { from: ['./db'], namespaces, annotations, list: 'prod/secrets-writer' } };
}

function aWorld(): WriterWorld {
  const world = new WriterWorld();
  world.vault.kv.set('apps/shop/db', OWN);
  for (const namespace of ['prod', 'shop', 'third'])
    world.api.edit(`${namespace}/db`, 'velero', { values: ORIGINAL, annotations });
  return world;
}

test("a restored writer takes its copy of a Secret, and leaves the original's Secrets alone", async () => {
  using world = aWorld();
  const pod = await world.start(renderedForProd('prod', 'third'));
  await world.advanceSeconds(120);
  assert.deepEqual(
    ['shop', 'prod', 'third'].map((namespace) => world.valuesOf('db', namespace)),
    [OWN, ORIGINAL, ORIGINAL],
  );
  assert.deepEqual(await pod.problems(), ['secret-not-owned third/db']);
});

test("a restored writer doesn't take another release's Secret", async () => {
  using world = aWorld();
  world.api.edit('shop/db', 'velero', { annotations: { [WRITTEN_BY]: 'prod/other' } });
  const pod = await world.start(renderedForProd('prod'));
  await world.advanceSeconds(120);
  assert.deepEqual(await pod.problems(), ['secret-not-owned shop/db']);
});

test('a release of the same name in another namespace keeps its Secret until takeOver is set', async () => {
  using world = aWorld();
  (await world.start({ db: { from: ['./db'] } })).kill();
  assert.deepEqual(world.valuesOf('db'), ORIGINAL);
  await world.start({ db: { from: ['./db'], takeOver: true } });
  assert.deepEqual(world.valuesOf('db'), OWN);
});

for (const namespace of ['shop', 'third']) {
  test(`an entry for ${namespace} stays as it was rendered, so no certificate is issued again`, async () => {
    using world = aWorld();
    await world.start({ db: { from: ['./db'], namespaces: [namespace], annotations } });
    const written = world.api.secrets.get(`${namespace}/db`);
    assert.partialDeepStrictEqual(written, { values: OWN, annotations });
  });
}

test("a writer that is restored into a namespace which it serves keeps that namespace's entry", async () => {
  using world = aWorld();
  world.vault.kv.set('own', { from: 'its entry' });
  const own = { name: 'db', from: ['secret/own'], annotations };
  await world.start({ ...renderedForProd('prod'), 'shop.db': own });
  await world.advanceSeconds(120);
  assert.deepEqual(world.valuesOf('db'), { from: 'its entry' });
});
