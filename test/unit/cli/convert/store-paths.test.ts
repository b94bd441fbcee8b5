/** To get a common prefix, some stores have a path that is no mount. `setup` would refuse the grants for those. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { converted, externalSecret, store } from '../../../support/convert.ts';

const convertedWith = (vault: object, key: string, property: string) =>
  converted([
    store(vault),
    externalSecret({ data: [{ secretKey: 'a', remoteRef: { key, property } }] }),
  ]);

for (const [path, version, key, property] of [
  ['secret/data/apps', 'v1', 'shop/db', 'data.password'],
  ['secret/data', 'v1', 'apps/shop/db', 'data'],
  ['secret', 'v1', 'data/apps/shop/db', 'data.password'],
  [undefined, 'v1', 'secret/data/apps/shop/db', 'data.password'],
  ['secret/data/apps', 'v2', 'db', 'password'],
] as const) {
  test(`${key}#${property} in a ${version} store with the path ${path} is skipped`, async () => {
    const { code, names, printed } = await convertedWith({ path, version }, key, property);
    assert.deepEqual([code, names], [1, []]);
    assert.match(printed, /give the store only the mount/);
  });
}

test('a mount, a folder or a field may be named data', async () => {
  for (const [path, key, property] of [
    ['data', 'ftp', 'data'],
    ['legacy', 'data/ftp', 'password'],
  ] as const) {
    const { specsIn } = await convertedWith({ path, version: 'v1' }, key, property);
    assert.equal(specsIn('shop').app.keys.a, `${path}/${key}#${property}`);
  }
});
