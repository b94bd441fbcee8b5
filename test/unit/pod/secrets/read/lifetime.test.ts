import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fieldsOf, namespaceOf } from '../../../../../src/pod/secrets/read/answer.ts';
import { parseEngine } from '../../../../../src/pod/secrets/read/engine.ts';
import {
  type Exchange,
  isGenerated,
  lifetimeOf,
} from '../../../../../src/pod/secrets/read/lifetime.ts';

const NOW = Date.UTC(2026, 0, 1);
const IN_AN_HOUR = new Date(NOW + 3_600_000).toISOString();

/** A read of a path whose first part is the mount. Without a type, Vault has not named the engine. */
function read(type: string | undefined, path: string, data: object, more = {}): Exchange {
  const engine = parseEngine({ type, path: `${path.split('/')[0]}/` }, '', path);
  return { request: { path, query: '', args: undefined }, engine, json: { data, ...more } };
}

const GCP_TOKEN = { token: 't', token_ttl: 3_599, expires_at_seconds: NOW / 1_000 + 3_600 };

const CASES: readonly (readonly [string, Exchange, string])[] = [
  [
    'a static role that has never rotated',
    read('database', 'db/static-creds/a', { ttl: 60 }),
    'rotated 60',
  ],
  ['a static role that is overdue', read('ldap', 'dir/static-cred/a', { ttl: -3 }), 'rotated 0'],
  [
    'a static role with a date',
    read('aws', 'aws/static-creds/a', { expiration: IN_AN_HOUR }),
    'rotated 3600',
  ],
  [
    'a static role without an end',
    read('aws', 'aws/static-creds/a', { access_key: 'k' }),
    'lasting Infinity',
  ],
  [
    'a token of a role named static-creds',
    read('gcp', 'gcp/roleset/static-creds/token', GCP_TOKEN),
    'expiring 3599, generated',
  ],
  [
    'a token with only a duration',
    read('gcp', 'gcp/token/a', { token: 't', token_ttl: 60 }),
    'expiring 60, generated',
  ],
  [
    'an identity token',
    read('ns_identity', 'identity/oidc/token/a', { token: 't', ttl: 60 }),
    'expiring 60, generated',
  ],
  [
    "a plugin's token",
    read('github', 'gh/token', { token: 't', expires_at: IN_AN_HOUR }),
    'expiring 3600, generated',
  ],
  [
    "a plugin's other secret",
    read('mine', 'x/a', { key: 'k', expires_at: IN_AN_HOUR }),
    'expiring 3600',
  ],
  [
    'a secret_id without a TTL',
    read('approle', 'x/a', { secret_id: 's', secret_id_ttl: 0 }),
    'lasting Infinity',
  ],
  [
    "KV at a generator's path",
    read('kv', 'kv/policies/password/a/generate', { password: 'p' }),
    'lasting Infinity',
  ],
  [
    'a generated password of an unnamed engine',
    read(undefined, 'sys/policies/password/a/generate', { password: 'p' }),
    'lasting Infinity, generated',
  ],
  [
    'unnamed KV with a duration',
    read(undefined, 'a/b', { expiration: 1 }, { lease_duration: 60 }),
    'lasting Infinity',
  ],
  [
    'unnamed KV with a mount_type',
    read(undefined, 'a/b', { expiration: 1 }, { mount_type: 'kv' }),
    'lasting Infinity',
  ],
];

for (const [what, exchange, expected] of CASES) {
  test(`${what} is ${expected}`, () => {
    const lifetime = lifetimeOf(exchange, NOW);
    const generated = isGenerated({ ...exchange, lifetime }) ? ', generated' : '';
    assert.equal(`${lifetime.kind} ${lifetime.ms / 1_000}${generated}`, expected);
  });
}

test('without a named engine, only an answer of KV version 2 is unpacked', () => {
  const outer = { data: { a: 1 }, metadata: { version: 1 } };
  assert.deepEqual(fieldsOf(read(undefined, 'kv/data/a', outer)), { a: 1 });
  assert.deepEqual(fieldsOf(read(undefined, 'kv/data/a', outer, { lease_duration: 60 })), outer);
  assert.deepEqual(fieldsOf(read(undefined, 'cubbyhole/a', outer)), outer);
});

test("a lease's ID tells the namespace from a mount with several parts", () => {
  const namespace = (lease_id: string) =>
    namespaceOf(read(undefined, 'team/db/creds/a', {}, { lease_id }));
  assert.equal(namespace('db/creds/a/x1.ns'), 'team/');
  assert.equal(namespace('team/db/creds/a/x1'), '');
});

test('a mount is found in a path, however Vault names it', () => {
  for (const [path, named, mount] of [
    ['team/kv/a', 'admin/team/kv/', 'team/kv/'],
    ['auth/approle/role/a', 'approle/', 'auth/approle/'],
    ['team/auth/approle/role/a', 'admin/team/approle/', 'team/auth/approle/'],
    ['kv/a', 'other/', undefined],
  ] as const) {
    assert.equal(parseEngine({ type: 'x', path: named }, '', path)?.mount, mount);
  }
});
