/** Secrets that another tool or release writes too. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Change } from '../../support/writer/model-api.ts';
import { WriterWorld } from '../../support/writer/writer-world.ts';

const IN_VAULT = { user: 'shop', password: 'swordfish' };
const DB = { from: ['secret/db'] };
const IF_EQUAL = { db: { ...DB, takeOverIfEqual: true } };
const ownerReferences = [{ kind: 'ExternalSecret' }];

function worldWith(theirs?: Change): WriterWorld {
  const world = new WriterWorld();
  world.vault.kv.set('db', IN_VAULT);
  if (theirs) world.api.edit('shop/db', 'external-secrets', theirs);
  return world;
}

test('if-equal takes a Secret whose keys keep their bytes, in place, and then follows Vault', async () => {
  using world = worldWith({ values: { user: 'shop' }, ownerReferences });
  const { uid } = world.api.secrets.get('shop/db') ?? assert.fail();
  const pod = await world.start(IF_EQUAL);
  assert.partialDeepStrictEqual(world.api.secrets.get('shop/db'), {
    uid,
    values: IN_VAULT,
    ownerReferences: undefined,
  });
  world.vault.kv.set('db', { password: 'new' });
  await world.advanceSeconds(60);
  assert.deepEqual([world.valuesOf('db'), await pod.isReady()], [{ password: 'new' }, true]);
});

for (const [what, theirs, entries, problem] of [
  [
    'other bytes',
    { values: { ...IN_VAULT, password: 'swordfish\n' } },
    IF_EQUAL,
    'secret-not-equal shop/db password',
  ],
  [
    'more keys',
    { values: { ...IN_VAULT, _raw: '{}', a: '' } },
    IF_EQUAL,
    'secret-not-equal shop/db _raw a',
  ],
  [
    'another type',
    { values: IN_VAULT, type: 'kubernetes.io/basic-auth' },
    IF_EQUAL,
    'secret-type-differs shop/db',
  ],
  ['no permission to take it', { values: IN_VAULT }, { db: DB }, 'secret-not-owned shop/db'],
] as const) {
  test(`a Secret with ${what} stays untouched, and the warning says why`, async () => {
    using world = worldWith({ ...theirs, ownerReferences });
    const before = world.api.secrets.get('shop/db');
    const pod = await world.start(entries);
    await world.advanceSeconds(120);
    assert.equal(world.api.secrets.get('shop/db'), before);
    assert.deepEqual([await pod.isReady(), await pod.problems()], [false, [problem]]);
    assert.doesNotMatch(pod.log, /swordfish/);
  });
}

test('an owner that the writer may not remove is reported, and the new value stays', async () => {
  using world = worldWith();
  world.api.protectsOwners = true;
  const pod = await world.start({ db: DB });
  world.api.edit('shop/db', 'operator', { ownerReferences, values: { added: 'x' } });
  world.vault.kv.set('db', { password: 'new' });
  const passwords = new Set<unknown>();
  world.api.onChange = (_name, { values }) => passwords.add(values['password']);
  await world.advanceSeconds(600);
  assert.deepEqual([[...passwords], world.valuesOf('db')], [['new'], { password: 'new' }]);
  assert.deepEqual(
    [await pod.isReady(), await pod.problems()],
    [true, ['secret-has-owner shop/db']],
  );
  world.api.edit('shop/db', 'kubectl-edit', { ownerReferences: null });
  await world.advanceSeconds(60);
  assert.deepEqual(await pod.problems(), []);
});

test('one edit is only repaired, but an operator that keeps adding a key is named, until it stops', async () => {
  using world = worldWith();
  const pod = await world.start({ db: DB });
  for (const expected of [[], ['secret-contested shop/db uri operator']]) {
    world.api.edit('shop/db', 'operator', { values: { uri: 'postgres://db' } });
    await world.advanceSeconds(60);
    assert.deepEqual([world.valuesOf('db'), await pod.problems()], [IN_VAULT, expected]);
  }
  await world.advanceSeconds(180);
  assert.deepEqual(await pod.problems(), []);
});

test('two releases that take the same Secret name each other, and the keys that differ', async () => {
  using world = worldWith();
  const first = await world.start({ db: { ...DB, takeOver: true } }, 'first');
  await world.advanceSeconds(30);
  const second = await world.start(
    { db: { ...DB, takeOver: true, constants: { user: 'x' } } },
    'second',
  );
  await world.advanceSeconds(300);
  assert.deepEqual(await first.problems(), ['secret-contested shop/db user shop/second']);
  assert.deepEqual(await second.problems(), ['secret-contested shop/db user shop/first']);
});

test('two subcharts of one release that list the same Secret report that', async () => {
  using world = worldWith();
  const annotations = { 'secret.boostport.com/written-by': 'shop/app' };
  const first = await world.start({ db: { ...DB, annotations } }, 'first');
  await world.advanceSeconds(30);
  await world.start({ db: { ...DB, annotations, constants: { user: 'x' } } }, 'second');
  await world.advanceSeconds(300);
  assert.deepEqual(await first.problems(), ['secret-contested shop/db user shop/app']);
});

test('two writers of one release do not report each other', async () => {
  using world = worldWith();
  const first = await world.start({ db: DB });
  await world.advanceSeconds(30);
  const second = await world.start({ db: DB });
  for (let change = 0; change < 20; change += 1) {
    world.vault.kv.set('db', { password: `${change}` });
    await world.advanceSeconds(25);
    assert.deepEqual([await first.problems(), await second.problems()], [[], []]);
  }
});
