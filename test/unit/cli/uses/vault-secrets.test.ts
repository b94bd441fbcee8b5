/** `uses` on the Secrets of the cluster's writer. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runUses, type UsesCommand } from '../../../../src/cli/uses/run-uses.ts';
import type { Found } from '../../../../src/cli/uses/users.ts';
import type { KubeClient, KubeRequest } from '../../../../src/shared/kube/api/kube-client.ts';
import { refusalError } from '../../../../src/shared/kube/api/kube-error.ts';

type Item = { readonly metadata: { readonly namespace: string } };
/** The objects of each resource, or the status with which the API server refuses its list. */
type Lists = Readonly<Record<string, readonly Item[] | number>>;

async function uses(lists: Lists, command: UsesCommand) {
  const client = {
    json: ({ name }: KubeRequest) => Promise.reject(refusalError(name, { code: 404, status: {} })),
    async *stream({ name, path }: KubeRequest) {
      const [, namespace, resource = ''] = /(?:namespaces\/([^/]+)\/)?(\w+)$/.exec(path) ?? [];
      const all = lists[resource] ?? [];
      if (typeof all === 'number') throw refusalError(name, { code: all, status: {} });
      const items = all.filter(({ metadata }) => !namespace || metadata.namespace === namespace);
      yield Buffer.from(JSON.stringify({ metadata: { resourceVersion: '1' }, items }));
    },
  } as unknown as KubeClient;
  let printed = '';
  const code = await runUses(
    { allNamespaces: !command.namespace, output: 'json', ...command },
    {
      connect: () => client,
      currentNamespace: () => 'default',
      print: (text) => {
        printed += text;
      },
      complain: () => {},
    },
  );
  const { users, unresolved }: Found = JSON.parse(printed);
  const rows = [
    ...users.map((one) => `${one.kind} ${one.namespace}/${one.name} ${one.as} ${one.secret}`),
    ...unresolved.map(({ kind, name, why }) => `${kind} ${name}: ${why}`),
  ];
  return { code, rows };
}

function podUsing(namespace: string, name: string, secret: string, key = 'key') {
  const env = [{ name: 'A', valueFrom: { secretKeyRef: { name: secret, key } } }];
  return { metadata: { namespace, name }, spec: { containers: [{ name: 'app', env }] } };
}

function secretBy(namespace: string, name: string, writtenBy: string, sources: string) {
  const annotations = {
    'secret.boostport.com/written-by': writtenBy,
    'secret.boostport.com/sources': sources,
  };
  return { metadata: { namespace, name, annotations } };
}

const OBJECT = {
  metadata: { namespace: 'shop', name: 'settings', generation: 2 },
  spec: { name: 'api', keys: { key: './api#key', other: './other#key' } },
  status: { conditions: [{ type: 'Ready', status: 'True', observedGeneration: 2 }] },
};
const SHOP = {
  vaultsecrets: [OBJECT],
  secrets: [secretBy('shop', 'api', 'VaultSecret/settings', 'kv/shop/api, kv/shop/other')],
  pods: [podUsing('shop', 'web', 'api'), podUsing('shop', 'mailer', 'api', 'other')],
};
const API = { path: 'kv/shop/api', namespace: 'shop' };
const USERS = ['VaultSecret shop/settings writer shop/api', 'Pod shop/web variable shop/api'];

test('a VaultSecret is listed with the users of the key, also with view alone', async () => {
  assert.deepEqual((await uses({ ...SHOP, secrets: 403 }, { ...API, folder: 'kv' })).rows, USERS);
});

test('its Secret shows the folder, unless the spec has changed since', async () => {
  assert.deepEqual((await uses(SHOP, API)).rows, USERS);
  const changed = { ...OBJECT, metadata: { ...OBJECT.metadata, generation: 3 } };
  const { rows } = await uses({ ...SHOP, vaultsecrets: [changed] }, API);
  assert.match(rows.join('\n'), /^VaultSecret settings: .*--folder/m);
});

test('the Secret of a deleted VaultSecret or CRD is not updated any more', async () => {
  for (const vaultsecrets of [[], 404]) {
    const { code, rows } = await uses({ ...SHOP, vaultsecrets }, API);
    assert.equal(code, 0);
    assert.match(rows.join('\n'), /^Secret api: .*no writer was found/m);
  }
});

const WRITER = {
  metadata: { namespace: 'vault', name: 'writer', uid: '1' },
  spec: {
    template: {
      metadata: { labels: { 'app.kubernetes.io/name': 'kubernetes-vault-writer' } },
      spec: { containers: [], volumes: [{ name: 'config', configMap: { name: 'writer' } }] },
    },
  },
};

test('without the right to list the objects, their Secrets stand in for them', async () => {
  const lists = { ...SHOP, vaultsecrets: 403 };
  const { code, rows } = await uses(lists, API);
  assert.equal(code, 0);
  assert.equal(rows[0], 'Secret shop/api writer shop/api');
  const withWriter = await uses({ ...lists, deployments: [WRITER] }, { path: API.path });
  assert.equal(withWriter.code, 1);
});

test("the access file's entries are found in the writer's ConfigMap, or on their Secrets", async () => {
  const secrets = { registry: { from: 'kv/registry', namespaces: ['*'] } };
  const lists = {
    deployments: [WRITER],
    configmaps: [{ ...WRITER, data: { 'writer.json': JSON.stringify({ secrets }) } }],
    secrets: [secretBy('shop', 'registry', 'AccessFile/registry', 'kv/registry')],
    // The second namespace has its own Secret of that name.
    pods: [podUsing('shop', 'web', 'registry'), podUsing('own', 'web', 'registry')],
  };
  const path = 'kv/registry';
  const user = 'Pod shop/web variable shop/registry';
  assert.deepEqual((await uses(lists, { path })).rows, [
    user,
    'Deployment vault/writer writer shop/registry',
  ]);
  assert.deepEqual((await uses(lists, { path, namespace: 'shop' })).rows, [
    'Secret shop/registry writer shop/registry',
    user,
  ]);
  assert.ok((await uses({ ...lists, secrets: 403 }, { path })).rows.includes(user));
  assert.deepEqual((await uses({ ...lists, secrets: [] }, { path })).rows, [
    'Deployment vault/writer writer */registry',
  ]);
});
