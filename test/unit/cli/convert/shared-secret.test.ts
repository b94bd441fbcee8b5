/** The writer keeps a whole Secret, so it can't share one with an operator. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { converted, externalSecret, ofVso, store } from '../../../support/convert.ts';

const DB = { dataFrom: [{ extract: { key: 'apps/shop/db' } }] };
const merging = (target: object, metadata: object) =>
  externalSecret({ ...DB, target: { creationPolicy: 'Merge', ...target } }, metadata);

for (const [what, other] of [
  ['an ExternalSecret that merges', merging({ name: 'app' }, { name: 'more' })],
  ['a lease', ofVso('VaultDynamicSecret', { destination: { name: 'app' } }, { name: 'more' })],
] as const) {
  test(`an object is skipped if ${what} writes its Secret too`, async () => {
    const { code, names, printed } = await converted([store(), externalSecret(DB), other]);
    assert.deepEqual([code, names], [1, []]);
    assert.match(printed, /shares the Secret app with an object that is skipped/);
  });
}

test('a push of the Secret, or a merge in another namespace, leaves the object convertible', async () => {
  const push = { ...externalSecret({ selector: { secret: { name: 'app' } } }), kind: 'PushSecret' };
  const elsewhere = merging({}, { namespace: 'billing' });
  const { specsIn } = await converted([store(), externalSecret(DB), push, elsewhere]);
  assert.deepEqual(Object.keys(specsIn('shop')), ['app']);
});

test('equal objects for one Secret get one VaultSecret, and each is counted and listed once', async () => {
  const named = (name: string) => externalSecret({ ...DB, target: { name: 'db' } }, { name });
  const { printed, textOf, specsIn } = await converted([store(), ...['a', 'b', 'a'].map(named)]);
  assert.match(printed, /^Converted 2 of 2 /);
  assert.deepEqual(Object.keys(specsIn('shop')), ['a']);
  const namesIn = (list: string) => textOf(`${list}/shop.yaml`).match(/(?<=^ {6}name: ).*/gm);
  assert.deepEqual([namesIn('_objects')?.sort(), namesIn('_secrets')], [['a', 'b'], ['db']]);
});
