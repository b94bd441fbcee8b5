/** One writer serves many namespaces, and one team's problem stays with that team. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pause } from '../../../src/shared/base/clock.ts';
import { type Api, UnavailableError } from '../../../src/writer/api.ts';
import { type Entries, WriterWorld } from '../../support/writer/writer-world.ts';

const [ONE, TWO] = [{ password: 'one' }, { password: 'two' }];
const SHOP = { db: { from: ['secret/db'] } };

function aWorld(): WriterWorld {
  const world = new WriterWorld();
  world.vault.kv.set('db', ONE);
  return world;
}

function entriesIn(namespace: string, count: number, path = 'secret/db'): Entries {
  const entry = { namespaces: [namespace], from: [path] };
  return Object.fromEntries(Array.from({ length: count }, (_, n) => [`${namespace}-${n}`, entry]));
}

function beforeEachRequest({ api }: WriterWorld, hook: (...request: Parameters<Api>) => unknown) {
  const { send } = api;
  const hooked: Api = async (...request) => {
    await hook(...request);
    return await send(...request);
  };
  Object.assign(api, { send: hooked });
}

function hangWritesIn(world: WriterWorld, namespace: string): void {
  beforeEachRequest(world, async (path, patch) => {
    if (!patch || !path.startsWith(`${namespace}/`)) return;
    await pause(world.clock, 30_000);
    throw new UnavailableError('no answer');
  });
}

test('each namespace has its own db', async () => {
  using world = aWorld();
  world.vault.kv.set('web', TWO);
  const web = { name: 'db', key: 'web.db', namespaces: ['web'], from: ['secret/web'] };
  const pod = await world.start({ ...SHOP, web });
  assert.deepEqual([world.valuesOf('db'), world.valuesOf('db', 'web')], [ONE, TWO]);
  assert.deepEqual(Object.keys((await pod.changes()) ?? {}), ['shop/db', 'web/db']);
});

for (const [trouble, cause] of Object.entries<(world: WriterWorld) => unknown>({
  'a missing secret': ({ vault }) => vault.kv.delete('broken'),
  'a denied path': ({ vault }) => vault.denied.add('secret/data/broken'),
  'a deleted namespace': ({ api }) => api.forbidden.add('broken'),
  'rejected writes': ({ api }) => api.full.add('broken'),
  'a webhook that hangs': (world) => hangWritesIn(world, 'broken'),
})) {
  test(`200 entries with ${trouble} delay no other team, and cause few requests`, async () => {
    using world = aWorld();
    world.vault.kv.set('broken', ONE);
    cause(world);
    let gets = 0;
    beforeEachRequest(world, (_path, patch) => (gets += patch ? 0 : 1));
    const pod = await world.start({ ...entriesIn('broken', 200, 'secret/broken'), ...SHOP });
    assert.deepEqual(world.valuesOf('db'), ONE);
    world.vault.kv.set('db', TWO);
    await world.advanceSeconds(60);
    assert.deepEqual(world.valuesOf('db'), TWO);
    await world.advanceSeconds(60);
    assert.equal(await pod.probe('shared'), 'ok');
    assert.match(await pod.probe('secrets'), /^not written yet: .{100,200} and 190 more$/);
    // Two attempts for each entry, and then five retries and one check of the list a second.
    assert.ok(gets < 2 * 200 + 6 * 120 + 50, `${gets}`);
    assert.ok(world.vault.requests.filter((path) => path.startsWith('auth/')).length <= 15);
  });
}

test("a webhook that hangs does not delay an entry's other namespaces", async () => {
  using world = aWorld();
  hangWritesIn(world, 'broken');
  await world.start({ db: { ...SHOP.db, namespaces: ['broken', 'shop'] } });
  assert.deepEqual(world.valuesOf('db'), ONE);
});

test('a start is spread out, and a shared writer is ready only after it', async () => {
  using world = aWorld();
  const pod = await world.start(entriesIn('shop', 100));
  await world.advanceSeconds(1.01);
  assert.equal(await pod.probe('shared'), 'not tried yet: 30 of 100 entries');
  await world.advanceSeconds(1);
  assert.deepEqual([await pod.probe('shared'), world.api.secrets.size], ['ok', 100]);
});

test('the list is fetched once for all Secrets that a writer creates or changes', async () => {
  using world = aWorld();
  const counts = { metadata: 0, whole: 0 };
  beforeEachRequest(world, (path, _patch, only) => {
    if (path.includes('/configmaps/')) counts[only ?? 'whole'] += 1;
  });
  (await world.start(entriesIn('shop', 20))).kill();
  assert.deepEqual(counts, { metadata: 1, whole: 1 });
  await world.start(entriesIn('shop', 20, 'secret/data/db'));
  assert.deepEqual(counts, { metadata: 21, whole: 2 });
});

test('a shared writer that gets nothing from Vault is not ready, although its Secrets exist', async () => {
  using world = aWorld();
  const entries = { ...SHOP, plain: { constants: ONE } };
  const old = await world.start(entries);
  assert.equal(await old.probe('shared'), 'ok');
  world.vault.denied.add('secret/data/db');
  const pod = await world.start(entries);
  await world.advanceSeconds(300);
  assert.match(await pod.probe('shared'), /^no Secret has been written/);
  assert.equal(await old.probe('shared'), 'ok');
  world.vault.denied.clear();
  await world.advanceSeconds(30);
  assert.equal(await pod.probe('shared'), 'ok');
});

test('a shared writer whose writes all fail is not ready, unlike one that needs nothing from Vault', async () => {
  using world = aWorld();
  world.api.full.add('shop');
  assert.match(await (await world.start(SHOP)).probe('shared'), /^no Secret has been written/);
  for (const entries of [{}, { plain: { constants: ONE, namespaces: ['web'] } }])
    assert.equal(await (await world.start(entries)).probe('shared'), 'ok');
});
