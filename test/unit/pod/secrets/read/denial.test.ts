import assert from 'node:assert/strict';
import { test } from 'node:test';
import { explainDenial, type LoginInfo } from '../../../../../src/pod/secrets/read/denial.ts';
import type { Engine } from '../../../../../src/pod/secrets/read/engine.ts';
import { withGrant } from '../../../../../src/shared/wire/grant.ts';
import { messageFor } from '../../../../support/messages.ts';

const kv = (mount: string): Engine => ({ type: 'kv', mount, namespace: '', kvVersion: 2 });

function loginWith(folder: string | undefined): LoginInfo {
  const login = { gets: 'role-id', mount: 'a', role: 'role-id', jwtFile: '', folder } as const;
  return { role: 'shop', serviceAccountLogin: login };
}

function denial(path: string, engine?: Engine, folder?: string): string {
  const request = { path, query: '', args: undefined };
  const { text, grant } = explainDenial(request, engine, loginWith(folder));
  return withGrant(text, grant);
}

const FOLDER = 'secret/apps/shop/';

test("only a path with the namespace's name gets a guess at what was meant", () => {
  for (const [written, folder, meant] of [
    ['secret/data/shop/db', FOLDER, 'secret/apps/shop/db'],
    ['secret/data/app/shop/eu/db', FOLDER, 'secret/apps/shop/eu/db'],
    ['secret/data/apps/shop/db', 'secret/shop/', 'secret/shop/db'],
    ['secret/data/teams/shop/db', 'secret/teams/shop/prod/', 'secret/teams/shop/prod/db'],
    ['secret/data/shop/prod/db', 'secret/teams/shop/prod/', 'secret/teams/shop/prod/db'],
    ['secret/data/teams/shop/staging/db', 'secret/teams/shop/prod/', undefined],
    ['secret/data/shared/mail', FOLDER, undefined],
    ['secret/data/apps/shop-eu/db', FOLDER, undefined],
    ['secret/data/apps/shop', FOLDER, undefined],
  ] as const) {
    const guess = /(\S+)\?/.exec(denial(written, kv('secret/'), folder));
    assert.equal(guess?.[1], meant, written);
  }
});

test('a path outside the folder gets a grant, and never a rule', () => {
  const kv1: Engine = { ...kv('old/'), kvVersion: 1 };
  for (const [path, engine, folder, lists] of [
    ['secret/data/shared/mail', kv('secret/'), FOLDER, 'read: [secret/shared/mail]'],
    ['secret/data/shared/data/a', kv('secret/'), FOLDER, 'read: [secret/shared/data/a]'],
    ['secret/data/shared/mail', kv('secret/'), undefined, 'read: [secret/shared/mail]'],
    ['old/data/mail', kv1, FOLDER, 'read: [old/data/mail]'],
    ['team/data/creds/mail', undefined, FOLDER, 'read: [team/creds/mail]'],
    ['team/mail', undefined, FOLDER, 'read: [team/mail]'],
    ['database/creds/orders', undefined, FOLDER, 'read: [database/creds/orders]'],
    ['pki/issue/shop', undefined, FOLDER, 'write: [pki/issue/shop]'],
  ] as const) {
    const message = denial(path, engine, folder);
    assert.ok(
      message.endsWith(`every pod of the namespace: - {namespaces: [shop], ${lists}}`),
      message,
    );
    assert.doesNotMatch(message, /capabilities|engines/);
  }
});

test("the pod's own advice is as narrow as its role and service account allow", () => {
  for (const [role, serviceAccount, ending] of [
    ['shop', 'web', '- {namespaces: [shop], service-accounts: [web], read: [a/b]}'],
    ['sa_shop_a.b', undefined, '- {namespaces: [shop], service-accounts: [a.b], read: [a/b]}'],
    ['shop', 'default', 'every pod of the namespace: - {namespaces: [shop], read: [a/b]}'],
    ['group_stores', 'web', "every pod of the group's namespaces: read: [a/b]"],
  ] as const) {
    const login = { gets: 'role-id', mount: 'a', role, jwtFile: '' } as const;
    const serviceAccountLogin = { ...login, namespace: 'shop', serviceAccount };
    const request = { path: 'a/b', query: '', args: undefined };
    const { text, grant } = explainDenial(request, undefined, { role, serviceAccountLogin });
    assert.equal(grant?.namespace, 'shop');
    assert.ok(withGrant(text, grant).endsWith(ending), withGrant(text, grant));
  }
});

test('a request with arguments gets a grant to write', () => {
  const request = { path: 'ssh/roles/shop', query: '', args: { ttl: '1h' } };
  const { grant } = explainDenial(request, undefined, loginWith(FOLDER));
  assert.deepEqual([grant?.read, grant?.write], [[], ['ssh/roles/shop']]);
});

test('what no grant can allow leads to a role for one app', () => {
  for (const [path, engine] of [
    ['sys/tools/random', undefined],
    ['secret/metadata/apps/shop/db', kv('secret/')],
    ['secret/data/shared/a b', kv('secret/')],
    ['secret/data/shared/*', kv('secret/')],
  ] as const) {
    assert.match(denial(path, engine, FOLDER), /^no grant .* shop\.APP, with a policy of its own/);
  }
});

test('a path in the folder blames the policy, also on a mount of two parts that Vault does not name', () => {
  for (const [path, engine] of [
    ['kv/east/data/apps/shop/db', kv('kv/east/')],
    ['kv/east/data/apps/shop/db', undefined],
    ['kv/east/apps/shop/db', undefined],
  ] as const) {
    assert.match(
      denial(path, engine, 'kv/east/apps/shop/'),
      messageFor('VaultSecretFailed', 'folder-denied'),
    );
  }
});

test('where the policy allows nothing on a mount, the rule is given for KV version 2', () => {
  assert.partialDeepStrictEqual(
    explainDenial({ path: 'secret/shop/db', query: '', args: undefined }, undefined, {
      role: 'shop',
      serviceAccountLogin: undefined,
    }),
    {
      mistakes: [{ kind: 'no-kv-rule', path: 'secret/shop/db', rule: 'secret/data/shop/db' }],
      cause: 'missing-rule',
    },
  );
});
