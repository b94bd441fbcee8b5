import assert from 'node:assert/strict';
import { test } from 'node:test';
import { explainDenial } from '../../../src/secrets/denial.ts';
import type { Engine } from '../../../src/secrets/engine.ts';

const kv = (mount: string): Engine => ({ type: 'kv', mount, namespace: '', kvVersion: 2 });

function denial(path: string, engine?: Engine, folder?: string): string {
  const serviceAccountLogin = {
    gets: 'role-id',
    mount: 'a',
    role: 'role-id',
    jwtFile: '',
    folder,
  } as const;
  return explainDenial({ path, query: '', args: undefined }, engine, {
    role: 'shop',
    serviceAccountLogin,
  });
}

test('a path that misses the folder gets the one that was probably meant', () => {
  for (const [written, meant] of [
    ['secret/data/db', 'db'],
    ['secret/data/shop/db', 'db'],
    ['secret/data/apps/db', 'db'],
    ['secret/data/app/shop/eu/db', 'eu/db'],
    ['secret/data/apps/shop-eu/db', 'db'],
    ['secret/data/team/db', 'team/db'],
    ['kv/apps/shop/db', 'db'],
  ] as const) {
    const engine = written.startsWith('secret/') ? kv('secret/') : undefined;
    const [, question] = denial(written, engine, 'secret/apps/shop/').split(': ');
    assert.equal(question, `did you mean secret/apps/shop/${meant}?`, written);
  }
});

test('a path of another engine gets the rule that would allow it', () => {
  assert.match(
    denial('database/creds/shop.web', undefined, 'secret/apps/shop/'),
    /outside the pod's folder, .*: path "database\/creds\/shop.web" \{ capabilities = \["read"\] \}$/,
  );
});

test('a path in the folder blames the policy, also on a mount of two parts that Vault does not name', () => {
  for (const [path, engine] of [
    ['kv/east/data/apps/shop/db', kv('kv/east/')],
    ['kv/east/data/apps/shop/db', undefined],
    ['kv/east/apps/shop/db', undefined],
  ] as const) {
    assert.match(denial(path, engine, 'kv/east/apps/shop/'), /though it is in the pod's folder/);
  }
});

test('where the policy allows nothing on a mount, the rule is given for KV version 2', () => {
  assert.equal(
    denial('secret/shop/db'),
    'the policy of the AppRole shop needs: path "secret/data/shop/db" { capabilities = ["read"] }, or without data/ if secret/ is not KV version 2',
  );
});
