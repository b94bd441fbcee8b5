/** `uses` with the name of a Secret in place of a path. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { App } from '../../../../src/cli/common/readers/cluster.ts';
import { findUsers } from '../../../../src/cli/uses/users.ts';
import type { Pod } from '../../../../src/shared/wire/kubernetes.ts';
import { webWith } from '../../../support/check.ts';

function app(name: string, annotations: Record<string, string>, secret?: string): App {
  const env = secret && [{ name: 'A', valueFrom: { secretKeyRef: { name: secret, key: 'a' } } }];
  return {
    owner: { namespace: 'shop', kind: 'Deployment', name },
    pod: webWith(annotations, { env }).spec.template as Pod,
    isTemplate: true,
    rollouts: 'allowed',
    configMaps: new Map(),
  };
}

function search(wanted: string, layout: string | undefined) {
  const apps = [
    app('by-name', {}, 'from-vault.db'),
    app('by-path', { env: 'A = secret/data/apps/shop/db#a' }),
    app('below', { env: 'A = ./db/replica#a' }),
    app('longer-name', {}, 'from-vault.db.eu'),
    app('redefined', { 'as-secret': 'from-vault.db/ = ./other' }, 'from-vault.db'),
    app('defined', { 'as-secret': 'mine/ = ./mail' }, 'mine'),
    app('real', {}, 'api'),
  ];
  const secrets = [
    {
      namespace: 'shop',
      name: 'api',
      writtenBy: 'writers/all',
      paths: ['kv/api'],
      hasWriterElsewhere: true,
    },
  ];
  return findUsers({ apps, secrets, secretsError: undefined, forbidden: [] }, wanted, { layout });
}

test('from-vault.NAME stands for that one secret, and for what a pod defines under the name', () => {
  assert.deepEqual(
    search('from-vault.db', 'secret/apps').users.map(({ name, path }) => `${name} ${path}`),
    [
      'by-name secret/apps/shop/db',
      'by-path secret/data/apps/shop/db',
      'redefined secret/apps/shop/other',
    ],
  );
});

test('without a known folder, the name is unresolved', () => {
  const { users, unresolved } = search('from-vault.db', undefined);
  assert.deepEqual(users, []);
  assert.match(unresolved.find(({ name }) => name === 'by-path')?.why ?? '', /--folder/);
});

test("another Secret's name leads to its paths", () => {
  assert.deepEqual(search('api', 'secret/apps').pathsOfSecret, ['kv/api']);
  assert.deepEqual(search('mine', 'secret/apps').pathsOfSecret, ['secret/apps/shop/mail']);
});
