/** The cluster's writer with the chart's CRD and RBAC on kube-apiserver, and with the policies of an access file on OpenBao. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { parse } from 'yaml';
import { RETRY_BACKOFF } from '../../src/pod/secrets/refresh/refresher.ts';
import { REFRESH_AT, VAULT_SECRET } from '../../src/shared/wire/vault-secret.ts';
import { CHART, helmSucceeds } from '../support/chart/helm.ts';
import type { KubeObject } from '../support/chart/rendered-chart.ts';
import { shared } from '../support/installation/shared.ts';
import { startControlPlane } from '../support/real/control-plane.ts';
import { jsonLines } from '../support/real/json-lines.ts';
import { startOpenBao } from '../support/real/openbao.ts';
import { Administrator, kvOn } from '../support/setup.ts';
import { until } from '../support/until.ts';
import { startClusterWriter } from '../support/writer/cluster-writer-process.ts';

const [plane, vault] = await Promise.all([
  shared(startControlPlane()),
  shared(startOpenBao({ audit: true })),
]);
const put = (path: string, data: object) => vault.request('POST', `secret/data/${path}`, { data });
const addNamespace = (name: string) =>
  plane.request('POST', '/api/v1/namespaces', { metadata: { name } });
await kvOn(vault);
for (const path of ['apps/shop', 'apps/billing', 'apps/unlisted', 'previews/web', 'shared'])
  await put(`${path}/settings`, { of: `value-of-${path}` });
for (const name of ['shop', 'billing', 'unlisted', 'pr-1']) await addNamespace(name);

const ACCESS = {
  cluster: 'prod',
  'pod-vault-addr': 'http://vault.vault:8200',
  namespaces: ['shop', 'billing'],
  groups: [{ name: 'previews', namespaces: ['pr-*'], folder: 'previews/web' }],
  'real-secrets': true,
  secrets: { everywhere: { from: 'secret/shared/settings', namespaces: ['*', 'kube-system'] } },
};
const administrator = new Administrator(vault, 'vault', plane.laptop());
function setUp(changes: object = {}): Promise<string> {
  administrator.folder.write('access.yaml', JSON.stringify({ ...ACCESS, ...changes }));
  return administrator.types('kubernetes-vault setup -f access.yaml > setup.sh && bash setup.sh');
}
await setUp();
await helmSucceeds(
  ...['install', 'kubernetes-vault', CHART, '--namespace=kubernetes-vault', '--create-namespace'],
  ...[`--kubeconfig=${plane.laptop().KUBECONFIG}`, '--no-hooks', '--set=global.imageRegistry=test'],
  `--values=${administrator.folder.file('values.setup.yaml')}`,
);
const writer = await startClusterWriter(plane, vault.addr);
after(() => writer[Symbol.asyncDispose]());
await until(
  'the writer is ready',
  async () => assert.equal(await writer.readiness(), 'ok') ?? true,
);

const { apiVersion, kind, plural } = VAULT_SECRET;
const objectsIn = (namespace: string) => `/apis/${apiVersion}/namespaces/${namespace}/${plural}`;
const pathOf = (id: string) => `${objectsIn(id.split('/')[0] ?? '')}/${id.split('/')[1]}`;

function create(id: string, spec: object) {
  const [namespace = '', name] = id.split('/');
  return plane.request('POST', objectsIn(namespace), {
    apiVersion,
    kind,
    metadata: { name },
    spec,
  });
}

/** Resolves with the message. */
function becomes(id: string, reason: string, withinMs?: number): Promise<string> {
  return until(
    `${id} is ${reason}`,
    async () => {
      const { metadata, status } = await plane.request<KubeObject>('GET', pathOf(id));
      const observedGeneration = metadata.generation;
      assert.partialDeepStrictEqual(status, { observedGeneration, conditions: [{ reason }] });
      return status.conditions[0].message;
    },
    withinMs,
  );
}

function secret(id: string): Promise<KubeObject> {
  const path = `/api/v1/namespaces/${id.replace('/', '/secrets/')}`;
  return plane.request<KubeObject>('GET', path).catch(() => undefined);
}

const valueIn = async (id: string) => atob((await secret(id))?.data.of ?? '');

async function refresh(id: string, value: string): Promise<void> {
  const body = { metadata: { annotations: { [REFRESH_AT]: value } } };
  await plane.request('PATCH', pathOf(id), body, 'application/merge-patch+json');
  await until('it is refreshed', async () => {
    return (await plane.request<KubeObject>('GET', pathOf(id))).status.refreshedAt === value;
  });
}

/** Who has sent requests for a path, as `ROLE NAMESPACE`. */
function sendersOf(path: string, operation = 'read'): string[] {
  const senders = jsonLines<KubeObject>(vault.auditFile)
    .filter(({ request }) => request.operation === operation && request.path === path)
    .map(({ auth: { metadata } }) => `${metadata?.role_name} ${metadata?.kv_namespace}`);
  return [...new Set(senders)].sort();
}

test("an object gets its Secret and a status, and Vault's audit log names the team", async () => {
  for (const id of ['shop/settings', 'pr-1/settings']) await create(id, { from: './settings' });
  for (const id of ['shop/settings', 'pr-1/settings']) await becomes(id, 'Synced');
  assert.equal(await valueIn('shop/settings'), 'value-of-apps/shop');
  assert.equal((await secret('shop/settings'))?.metadata.ownerReferences, undefined);
  assert.deepEqual(sendersOf('secret/data/apps/shop/settings'), ['shop shop']);
  assert.deepEqual(sendersOf('secret/data/previews/web/settings'), ['group_previews pr-1']);
});

test('a refresh on request brings the new value, and the leader hears of the change', async () => {
  const changedAt = async () =>
    (await writer.report()).secrets?.get('shop/settings')?.changedAt ?? 0;
  const before = await changedAt();
  await put('apps/shop/settings', { of: 'second-value' });
  await refresh('shop/settings', '1');
  assert.equal(await valueIn('shop/settings'), 'second-value');
  assert.ok((await changedAt()) > before && before > 0);
});

test("Vault denies a template that computes another team's path, and an unlisted namespace gets nothing", async () => {
  await create('billing/settings', { from: './settings' });
  await becomes('billing/settings', 'Synced');
  const template =
    '{{ with secret (print "secret/data/apps/" "bill" "ing/settings") }}{{ .Data.data.of }}{{ end }}';
  await create('shop/theirs', { keys: { of: template } });
  for (const namespace of ['unlisted', 'kube-system', 'kubernetes-vault'])
    await create(`${namespace}/settings`, { from: './settings' });
  await becomes('shop/theirs', 'Denied');
  const { items } = await until('there is an Event', async () => {
    const events = await plane.request<KubeObject>('GET', '/api/v1/namespaces/shop/events');
    return events.items.length > 0 && events;
  });
  const involvedObject = { apiVersion, kind, name: 'theirs' };
  assert.partialDeepStrictEqual(items, [{ reason: 'VaultSecretStale', involvedObject }]);
  assert.deepEqual(sendersOf('secret/data/apps/billing/settings'), [
    'billing billing',
    'shop shop',
  ]);
  for (const namespace of ['unlisted', 'kube-system', 'kubernetes-vault'])
    await becomes(`${namespace}/settings`, 'NamespaceNotServed');
  for (const id of [
    'shop/theirs',
    'unlisted/settings',
    'unlisted/everywhere',
    'kubernetes-vault/everywhere',
  ])
    assert.equal(await secret(id), undefined);
  const { data } = await vault.request<KubeObject>('GET', 'auth/prod-pods/role?list=true');
  assert.deepEqual(data.keys, ['billing', 'group_previews', 'shop']);
  assert.doesNotMatch(writer.printed(), /value-of-|second-value/);
});

test("the grant that the status shows takes effect without a restart, although it is the namespace's first", async () => {
  await create('billing/shared', { from: 'secret/shared/settings' });
  const message = await becomes('billing/shared', 'Denied');
  const [line = ''] = /- \{.*\}$/.exec(message) ?? [];
  await setUp({ grants: parse(line) });
  await becomes('billing/shared', 'Synced', 2 * RETRY_BACKOFF.capMs);
});

test("the access file's Secret reaches kube-system, and a new namespace, which gets no role", async () => {
  await addNamespace('pr-2');
  for (const namespace of ['shop', 'kube-system', 'pr-2'])
    await until(
      namespace,
      async () => (await valueIn(`${namespace}/everywhere`)) === 'value-of-shared',
    );
});

test("another tool's Secret is taken over only if it is equal", async () => {
  const stringData = { of: 'value-of-apps/billing' };
  for (const [name, more] of [
    ['equal', {}],
    ['larger', { extra: 'x' }],
  ] as const) {
    const body = { metadata: { name }, stringData: { ...stringData, ...more } };
    await plane.request('POST', '/api/v1/namespaces/billing/secrets', body);
    await create(`billing/${name}`, { from: './settings', takeOver: 'if-equal' });
  }
  await create('billing/everywhere', { from: './settings' });
  await becomes('billing/equal', 'Synced');
  assert.match(await becomes('billing/larger', 'SecretNotEqual'), /the key extra/);
  assert.match(
    await becomes('billing/everywhere', 'SecretNotOwned'),
    /under secrets in the access file/,
  );
});

test('the writer finds what has changed while the API server was away', async () => {
  await plane.killApiServer();
  await plane.startApiServer();
  await until('the API server accepts it', () => create('shop/later', { from: './settings' }));
  await becomes('shop/later', 'Synced');
});

test("deleting the CRD deletes no Secret, and revokes the namespaces' tokens", async () => {
  const before = await secret('shop/settings');
  const definitions = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
  await plane.request('DELETE', `${definitions}/${plural}.secret.boostport.com`);
  await until(
    'the writer has logged out',
    () => sendersOf('auth/token/revoke-self', 'update').length >= 3,
  );
  assert.deepEqual(await secret('shop/settings'), before);
  await until('the writer is unready', async () =>
    /vaultsecrets failed/.test(await writer.readiness()),
  );
});
