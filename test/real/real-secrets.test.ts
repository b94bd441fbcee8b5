/** The chart vault-secrets on kube-apiserver, with its writer as a process that has the chart's account and list. */
import assert from 'node:assert/strict';
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { systemClock } from '../../src/shared/base/clock.ts';
import { readTextSync } from '../../src/shared/base/user-text.ts';
import { parseExpiry } from '../../src/shared/wire/expiry.ts';
import { accepted, ConflictError, connectToApi } from '../../src/writer/api.ts';
import { KeptSecret } from '../../src/writer/kept-secret.ts';
import { NOTE } from '../../src/writer/note.ts';
import { CHART, helm, helmSucceeds } from '../support/chart/helm.ts';
import type { KubeObject } from '../support/chart/rendered-chart.ts';
import { converted, staticSecret } from '../support/convert.ts';
import { formerDist } from '../support/former/former-dist.ts';
import { secretsVault } from '../support/init/secrets-vault.ts';
import { shared } from '../support/installation/shared.ts';
import { messageFor } from '../support/messages.ts';
import { AdminClient } from '../support/real/admin-client.ts';
import { startControlPlane } from '../support/real/control-plane.ts';
import { ScratchFolder } from '../support/real/scratch-folder.ts';
import { createTestCa } from '../support/real/test-ca.ts';
import { storedWriter } from '../support/stored.ts';
import { until } from '../support/until.ts';
import { startWriterProcess } from '../support/writer/writer-process.ts';

const SECRETS_CHART = join(CHART, '..', 'vault-secrets');
const LIST = '.kubernetes-secrets.json';
const [kube, { vault, put, approle }] = await Promise.all([
  shared(startControlPlane()),
  shared(secretsVault()),
]);
const folder = new ScratchFolder('real-secrets');
const ACCESS = ['--kubeconfig', kube.laptop().KUBECONFIG, '--namespace=shop'];
await kube.request('POST', '/api/v1/namespaces', { metadata: { name: 'shop' } });
await put('shop/db', { password: "it's a swordfish", port: 5_432, empty: '' });
const DB = { password: "it's a swordfish", port: '5432', empty: '' };
const FROM_DB = { from: 'secret/shop/db' };

const pathOf = (name: string, namespace = 'shop') =>
  `/api/v1/namespaces/${namespace}/secrets/${name}`;
const secret = (name: string, namespace?: string) =>
  kube.request<KubeObject>('GET', pathOf(name, namespace));

const patch = (name: string, manager: string, body: object) =>
  kube.request(
    'PATCH',
    `${pathOf(name)}?fieldManager=${manager}`,
    body,
    'application/merge-patch+json',
  );

async function contentOf(name: string, namespace?: string): Promise<Record<string, string>> {
  const entries = Object.entries<string>((await secret(name, namespace)).data);
  return Object.fromEntries(entries.map(([key, value]) => [key, atob(value)]));
}

function becomes(name: string, expected: object): Promise<true> {
  return until(
    `${name} has its content`,
    async () => assert.deepEqual(await contentOf(name), expected) ?? true,
  );
}

function valuesFile(secrets: object): string {
  return `--values=${folder.write('values.json', JSON.stringify({ image: 'init', secrets }))}`;
}

async function install(release: string, secrets: object): Promise<void> {
  await helmSucceeds(
    'upgrade',
    '--install',
    release,
    SECRETS_CHART,
    valuesFile(secrets),
    ...ACCESS,
  );
}

/** Installs a release, and returns a folder with its list and its service account. */
async function volumeOf(release: string, secrets: object): Promise<string> {
  await install(release, secrets);
  const { data } = await kube.request<KubeObject>(
    'GET',
    `/api/v1/namespaces/shop/configmaps/${release}-writer`,
  );
  const volume = dirname(folder.write(`${release}/${LIST}`, data[LIST]));
  await kube.writeServiceAccountDir('shop', `${release}-writer`, volume);
  return volume;
}

async function startWriter(release: string, secrets: object, dist?: string) {
  return await startWriterProcess(approle, await volumeOf(release, secrets), kube, dist);
}

test('an entry can have fields, keys, templates, bytes and constants, and a new writer changes nothing', async () => {
  await put('shop/more', { nested: { host: 'db' }, bytes: '/wA=' });
  const all = {
    from: ['/secret/shop/db', 'secret/shop/more#nested'],
    keys: {
      ini: '[db]\n{{ with secret "secret/data/shop/db" }}{{ .Data.data.port | print | base64Encode }}{{ end }}\n',
    },
    binaryKeys: { bytes: 'secret/shop/more#bytes' },
    constants: { username: '{{ $(text) }} "no"' },
    type: 'kubernetes.io/basic-auth',
    labels: { team: 'yes' },
    annotations: { note: 'on' },
    namespaces: ['shop', 'kube-system'],
  };
  const written = async () => {
    await using writer = await startWriter('shapes', { all });
    await writer.ready();
    return await secret('all');
  };
  const first = await written();
  const { type, labels, annotations, constants } = all;
  assert.partialDeepStrictEqual(first, { type, metadata: { labels, annotations } });
  const expected = { ...DB, ...constants, host: 'db', ini: '[db]\nNTQzMg==\n', bytes: '\xff\0' };
  assert.deepEqual(await contentOf('all', 'kube-system'), expected);
  assert.deepEqual(await written(), first);
  await helmSucceeds('uninstall', 'shapes', ...ACCESS);
  assert.deepEqual(await secret('all'), first);
});

test('a change arrives, and nothing that goes wrong in Vault or in the cluster loses a value', async () => {
  await put('shop/api', { key: 'one', old: 'one' });
  await using writer = await startWriter('kept', { api: { from: 'secret/shop/api' } });
  await writer.ready();
  const two = { key: 'two' };
  await put('shop/api', two);
  await becomes('api', two);
  await kube.request('PUT', pathOf('api'), {
    metadata: { name: 'api' },
    stringData: { key: 'x', added: 'x' },
  });
  await becomes('api', two);
  for (const [harm, says] of [
    [() => put('shop/api', {}), /has no fields/],
    [
      () => vault.request('DELETE', 'secret/data/shop/api'),
      messageFor('VaultSecretFailed', 'missing-secret'),
    ],
    [() => vault.seal(), messageFor('VaultSecretFailed', 'vault-unavailable, sealed')],
  ] as const) {
    await harm();
    await until(`the writer says ${says}`, () => says.test(writer.printed));
    assert.deepEqual(await contentOf('api'), two);
    await kube.request('DELETE', pathOf('api'));
    await becomes('api', two);
  }
  await vault.unseal();
  await put('shop/api', { key: 'three' });
  await becomes('api', { key: 'three' });
  await writer.reports();
});

test('a template keeps its value when its secret is emptied, or its engine is upgraded', async () => {
  const policy = 'path "old/data/shop/*" { capabilities = ["read"] }';
  await vault.request('POST', 'sys/policies/acl/upgraded', { policy });
  await vault.request('POST', 'auth/approle/role/shop', {
    token_policies: 'default,shop,upgraded',
  });
  await vault.request('POST', 'old/shop/env', { a: '1' });
  await put('shop/env', { a: '1' });
  const listing = (path: string, fields: string) => ({
    keys: { env: `{{ with secret "${path}" }}{{ range ${fields} }}{{ . }}{{ end }}{{ end }}` },
  });
  await using writer = await startWriter('templates', {
    emptied: listing('secret/data/shop/env', '.Data.data'),
    upgraded: listing('old/shop/env', '.Data'),
    plain: { from: 'old/shop/env' },
  });
  await writer.ready();
  await put('shop/env', {});
  await vault.request('POST', 'sys/mounts/old/tune', { options: { version: '2' } });
  await until('the engine is upgraded', () =>
    vault.request('POST', 'old/data/shop/env', { data: { a: '2' } }),
  );
  await becomes('plain', { a: '2' });
  for (const says of [/has no fields/, /adapt the path or the template/])
    await until(`the writer says ${says}`, () => says.test(writer.printed));
  for (const name of ['emptied', 'upgraded']) assert.deepEqual(await contentOf(name), { env: '1' });
});

test('the writer advises deleting a Secret only if it can be written again', async () => {
  for (const name of ['fits', 'unfit'])
    await kube.request('POST', pathOf(''), { metadata: { name } });
  await using writer = await startWriter('types', {
    fits: { ...FROM_DB, takeOver: true, type: 'kubernetes.io/basic-auth' },
    unfit: { ...FROM_DB, takeOver: true, type: 'kubernetes.io/tls' },
  });
  for (const says of [/shop\/fits.*delete the Secret/, /shop\/unfit.*tls\.crt/])
    await until(`the writer says ${says}`, () => says.test(writer.printed));
  assert.doesNotMatch(writer.printed, /shop\/unfit.*delete/);
  await kube.request('DELETE', pathOf('fits'));
  await becomes('fits', DB);
});

test('the writer says how to get back the Role that a recreated namespace has lost', async () => {
  const secrets = { lost: FROM_DB };
  await using writer = await startWriter('lost', secrets);
  await writer.ready();
  await kube.request(
    'DELETE',
    '/apis/rbac.authorization.k8s.io/v1/namespaces/shop/roles/lost-writer.shop',
  );
  await until('the writer gives advice', () => /upgrade the release/.test(writer.printed));
  await kube.request('DELETE', pathOf('lost'));
  await install('lost', secrets);
  await becomes('lost', DB);
});

test('bad entries are reported, and stop no other', async () => {
  const policy = 'path "auth/token/create" { capabilities = ["update"] }';
  await vault.request('POST', 'sys/policies/acl/child', { policy });
  await vault.request('POST', 'auth/approle/role/shop', { token_policies: 'default,shop,child' });
  await using writer = await startWriter('bad', {
    denied: { from: 'secret/office/db' },
    field: { keys: { a: 'secret/shop/db#pasword' } },
    late: { from: 'secret/shop/late' },
    leased: { from: 'auth/token/create ttl=1h' },
    pull: {
      type: 'kubernetes.io/dockerconfigjson',
      keys: { '.dockerconfigjson': 'secret/shop/db#password' },
    },
    syntax: { keys: { a: '{{ with' } },
    working: FROM_DB,
  });
  await becomes('working', DB);
  await writer.reports(
    'denied: shop/denied',
    'entry-missing: shop/late',
    'entry-unusable: shop/field,shop/leased,shop/pull,shop/syntax',
  );
  assert.equal(await writer.isReady(), false);
  const answer = await writer.answerTo('/expiry');
  assert.doesNotMatch(answer, /secret\/|auth\/|pasword|permission/);
  assert.partialDeepStrictEqual(parseExpiry(answer).problems, [
    { reason: 'denied', entry: { key: 'denied', isAbsent: true } },
  ]);
  assert.match(writer.printed, /has a lease.*vault-as-secret/);
  assert.doesNotMatch(writer.printed, /swordfish|invalid character/);
  await put('shop/late', { key: 'now' });
  await becomes('late', { key: 'now' });
});

test("another tool's Secret is taken over only on request, in place, and loses its owner", async () => {
  const ownerReferences = [{ apiVersion: 'example.com/v1', kind: 'Other', name: 'a', uid: 'a' }];
  const theirs = await kube.request<KubeObject>('POST', pathOf(''), {
    metadata: { name: 'theirs', ownerReferences },
    stringData: { password: 'old', _raw: 'old' },
  });
  {
    await using writer = await startWriter('taker', { theirs: FROM_DB });
    await writer.reports('secret-not-owned: shop/theirs');
    assert.deepEqual(await secret('theirs'), theirs);
  }
  for (const takeOver of [true, false]) {
    await using writer = await startWriter('taker', { theirs: { ...FROM_DB, takeOver } });
    await writer.ready();
  }
  const { metadata } = await secret('theirs');
  assert.partialDeepStrictEqual(metadata.annotations, {
    'helm.sh/resource-policy': 'keep',
    'argocd.argoproj.io/sync-options': 'Prune=false,Delete=false',
  });
  assert.deepEqual(
    [metadata.uid, metadata.ownerReferences, await contentOf('theirs')],
    [theirs.metadata.uid, undefined, DB],
  );
});

test('if-equal takes only an equal Secret, and a party that keeps changing it is named', async () => {
  await kube.request('POST', pathOf(''), { metadata: { name: 'equal' }, stringData: DB });
  const other = await kube.request('POST', pathOf(''), {
    metadata: { name: 'other' },
    stringData: { ...DB, port: '1' },
  });
  const entry = { ...FROM_DB, takeOver: 'if-equal' };
  await using writer = await startWriter('if-equal', { equal: entry, other: entry });
  await writer.reports('secret-not-equal: shop/other,port');
  assert.deepEqual(await secret('other'), other);
  await until('the operator is named', async () => {
    await patch('equal', 'operator', { stringData: { uri: 'x' } });
    await becomes('equal', DB);
    return /"keys":"uri","changedBy":"operator"/.test(writer.printed);
  });
});

test("the last release's image and this one keep each other's Secrets, and take over none that differs", async () => {
  const unequal = await kube.request('POST', pathOf(''), {
    metadata: { name: 'unequal' },
    stringData: { password: 'theirs' },
  });
  const secrets = {
    unequal: { ...FROM_DB, takeOver: 'if-equal' },
    shared: { from: 'secret/shop/shared' },
  };
  const former = await formerDist();
  const uids = new Set<string>();
  for (const [key, dist] of Object.entries({ before: former, upgraded: undefined, back: former })) {
    await put('shop/shared', { key });
    await using writer = await startWriter('former', secrets, dist);
    await becomes('shared', { key });
    await until('it leaves the other Secret', () => /shop\/unequal/.test(writer.printed));
    uids.add((await secret('shared')).metadata.uid);
  }
  assert.deepEqual([uids.size, await secret('unequal')], [1, unequal]);
});

/** Installs a release with one entry, and returns its Secret with the writer's permissions. */
async function keptSecret(name: string, values: object): Promise<KeptSecret> {
  const volume = await volumeOf(name, { [name]: values });
  const environment = {
    KUBERNETES_VAULT_SERVICE_ACCOUNT_DIR: volume,
    KUBERNETES_SERVICE_HOST: kube.address,
    KUBERNETES_SERVICE_PORT: String(kube.port),
  };
  const [entry] = JSON.parse(readTextSync(join(volume, LIST)));
  return new KeptSecret(
    { api: connectToApi(environment, readTextSync), clock: systemClock },
    entry.namespaces[0],
    entry,
    [],
  );
}

test("the writer's Role lets it get the version of its list without the list", async () => {
  const environment = {
    KUBERNETES_VAULT_SERVICE_ACCOUNT_DIR: await volumeOf('version', { version: FROM_DB }),
    KUBERNETES_SERVICE_HOST: kube.address,
    KUBERNETES_SERVICE_PORT: String(kube.port),
  };
  const api = connectToApi(environment, readTextSync);
  const list = await until('the Role is in effect', async () =>
    accepted<KubeObject>(await api('shop/configmaps/version-writer', undefined, 'metadata')),
  );
  assert.deepEqual([typeof list.metadata.resourceVersion, list.data], ['string', undefined]);
});

function holding(value: string, key = 'key') {
  const note = { entry: '', keyCount: 1, kv1: [], issued: [], expiry: undefined };
  return { data: { [key]: btoa(value) }, note };
}

test("the API server's rejections have specific causes, also while a namespace is deleted and recreated", async () => {
  const [namespace, metadata] = ['/api/v1/namespaces/gone', { name: 'gone' }];
  await kube.request('POST', '/api/v1/namespaces', { metadata });
  const [quotas, hard] = [`${namespace}/resourcequotas`, { secrets: '0' }];
  await kube.request('POST', quotas, { metadata, spec: { hard } });
  await kube.request('PATCH', `${quotas}/gone/status`, { status: { hard, used: hard } });
  const entry = { ...FROM_DB, type: 'kubernetes.io/dockerconfigjson', namespaces: ['gone'] };
  const kept = await keptSecret('causes', entry);
  const write = async (value = '{}') =>
    kept.write(await kept.get(), holding(value, '.dockerconfigjson'));
  const fails = (details: object, value?: string) =>
    until(JSON.stringify(details), () =>
      assert.rejects(write(value), { details }).then(() => true),
    );

  await fails({ cause: 'too-large' }, 'x'.repeat(2 ** 20 + 1));
  await fails({ cause: 'quota' });
  await kube.request('DELETE', quotas);
  await until('the quota is gone', () => write());
  await kube.request('PATCH', pathOf('causes', 'gone'), { immutable: true });
  await fails({ cause: 'immutable' }, '{"auths":{}}');

  // These are the steps of the namespace controller, which doesn't run here.
  await kube.request('DELETE', namespace);
  await until('no Secret can be created', async () => {
    await kube.request('DELETE', `${namespace}/secrets`);
    await assert.rejects(write(), { details: { cause: 'namespace-terminating' } });
    return true;
  });
  for (const kind of ['roles', 'rolebindings'])
    await kube.request('DELETE', `/apis/rbac.authorization.k8s.io/v1/namespaces/gone/${kind}`);
  await fails({ cause: 'no-access' });
  await kube.request('PUT', `${namespace}/finalize`, {
    ...(await kube.request<KubeObject>('GET', namespace)),
    spec: {},
  });
  await fails({ cause: 'no-access' });
  await kube.request('POST', '/api/v1/namespaces', { metadata });
  await fails({ cause: 'no-access' });
  await install('causes', { causes: entry });
  await until('the upgrade has restored the Role', () => write());
});

test('a Secret from the Vault Secrets Operator keeps its password when the field is renamed', async () => {
  const url = (password: string, host: string) => ({
    url: `postgres://mail:${password}@${host}/<no value>`,
  });
  await put('shop/mail', { password: 'one', host: 'db' });
  await kube.request('POST', '/api/v1/namespaces/shop/secrets', {
    metadata: { name: 'mail' },
    stringData: url('one', 'db'),
  });
  const text = 'postgres://mail:{{ .Secrets.password }}@{{ .Secrets.host }}/{{ .Secrets.name }}';
  const transformation = { excludeRaw: true, excludes: ['.*'], templates: { url: { text } } };
  const { specsIn } = await converted([staticSecret(transformation, { path: 'shop/mail' })]);
  const secrets = { mail: specsIn('shop').app };
  {
    await using writer = await startWriter('mail', secrets);
    await writer.ready();
    assert.deepEqual(await contentOf('mail'), url('one', 'db'));
    await put('shop/mail', { password: 'one', host: 'db2' });
    await becomes('mail', url('one', 'db2'));
    await put('shop/mail', { pass: 'one', host: 'db2' });
    await writer.reports('entry-unusable: shop/mail');
  }
  await using restarted = await startWriter('mail', secrets);
  await restarted.ready();
  await restarted.reports('entry-unusable: shop/mail');
  assert.partialDeepStrictEqual(parseExpiry(await restarted.answerTo('/expiry')).problems, [
    { entry: { cause: 'missing-field', dataKey: 'url', field: 'password' } },
  ]);
  assert.deepEqual(await contentOf('mail'), url('one', 'db2'));
  await put('shop/mail', { password: 'two', host: 'db2' });
  await becomes('mail', url('two', 'db2'));
});

test('a pull secret is not replaced by one that only the API server would accept', async () => {
  const auths = { 'registry.example': { auth: btoa('shop:swordfish') } };
  await put('shop/images', { auths });
  const keys = { '.dockerconfigjson': 'secret/shop/images' };
  await using writer = await startWriter('images', {
    images: { type: 'kubernetes.io/dockerconfigjson', keys },
  });
  const working = { '.dockerconfigjson': JSON.stringify({ auths }) };
  await becomes('images', working);
  await put('shop/images', { auths: JSON.stringify(auths) });
  await writer.reports('entry-unusable: shop/images');
  assert.deepEqual([await contentOf('images'), await writer.isReady()], [working, true]);
  assert.match(writer.printed, /auths is not a JSON object/);
});

test("the guide's template makes valid JSON of a password with a backslash and a quote", async () => {
  const login = { username: 'shop', password: 'a\\x"b' };
  await put('shop/app-registry', login);
  const guide = readTextSync(join(CHART, '../../../docs/how-to/real-secrets.md'));
  const [template = ''] = /{{ with secret .*?{{ end }}/s.exec(guide) ?? [];
  const keys = { '.dockerconfigjson': template.replace('./', 'secret/data/shop/') };
  await using writer = await startWriter('json', {
    json: { type: 'kubernetes.io/dockerconfigjson', keys },
  });
  await writer.ready();
  const { auths } = JSON.parse((await contentOf('json'))['.dockerconfigjson'] ?? '');
  assert.deepEqual(auths, { 'registry.example': login });
});

test('the API server refuses each write that rests on an outdated view of the Secret', async () => {
  const kept = await keptSecret('stalled', FROM_DB);
  const first = await until('the Role is in effect', () => kept.write(undefined, holding('1')));
  await assert.rejects(kept.write(undefined, holding('old')), ConflictError);
  const second = await kept.write(first, holding('2'));
  await assert.rejects(kept.write(first, holding('old')), ConflictError);
  await kube.request('DELETE', pathOf('stalled'));
  await assert.rejects(kept.write(second, holding('old')), ConflictError);
});

test('a certificate outlasts a restart, unless it was replaced in between', async () => {
  const source = (field: string) => `pki/issue/web#${field} common_name=a.test`;
  const keys = { 'tls.crt': source('certificate'), 'tls.key': source('private_key') };
  const afterStart = async () => {
    await using writer = await startWriter('restarted', { restarted: { keys } });
    await writer.ready();
    return await contentOf('restarted');
  };
  const first = await afterStart();
  await patch('restarted', 'reloader', { metadata: { annotations: { seen: 'yes' } } });
  assert.deepEqual(await afterStart(), first);
  const { certPem, keyPem } = await (await createTestCa()).issue('a.test', ['a.test']);
  await patch('restarted', 'kubectl', { stringData: { 'tls.crt': certPem, 'tls.key': keyPem } });
  assert.equal(new X509Certificate((await afterStart())['tls.crt'] ?? '').issuer, 'CN=test');
});

/** Creates an object as Velero does, with its managed fields. */
async function restore(collection: string, object: KubeObject): Promise<void> {
  const { name, labels, annotations, managedFields } = object.metadata;
  await kube.request('POST', collection, { ...object, metadata: { name, labels, annotations } });
  const body = { metadata: { managedFields } };
  await kube.request('PATCH', `${collection}/${name}`, body, 'application/merge-patch+json');
}

/** Copies an object from `shop` to `copy`, with its subjects mapped. */
async function restoreInCopy(api: string, resource: string, name: string): Promise<void> {
  const at = (namespace: string): string => `/${api}/namespaces/${namespace}/${resource}`;
  const object = await kube.request<KubeObject>('GET', `${at('shop')}/${name}`);
  for (const subject of object.subjects ?? []) subject.namespace = 'copy';
  await restore(at('copy'), object);
}

test('a stored Secret of rc.4, restored into another namespace, gets its own values and certificate', async () => {
  const keys = { key: './api#key', crt: 'pki/issue/web#certificate common_name=a.test' };
  const secrets = { moved: { keys } };
  const writtenIn = async (namespace: string): Promise<Record<string, string>> => {
    const list = `/api/v1/namespaces/${namespace}/configmaps/moved-writer`;
    const { data } = await kube.request<KubeObject>('GET', list);
    const volume = dirname(folder.write(`moved/${LIST}`, data[LIST]));
    await kube.writeServiceAccountDir(namespace, 'moved-writer', volume);
    const environment = { POD_NAMESPACE: namespace, VAULT_KV_FOLDER: 'secret/shop' };
    await using writer = await startWriterProcess(approle, volume, kube, undefined, environment);
    await writer.ready();
    return await contentOf('moved', namespace);
  };
  for (const key of ['shop', 'copy']) await put(`shop/${key}/api`, { key });
  await install('moved', secrets);
  const { certPem } = await (await createTestCa()).issue('a.test', ['a.test']);
  const [stored] = storedWriter('rc.4', certPem).secrets;
  // This writer runs on the real clock, by which the stored certificate would be due.
  const { annotations } = stored.metadata;
  const inHours = (hours: number) => new Date(Date.now() + hours * 3_600_000);
  const times = { renewAt: inHours(1), expiresAt: inHours(2) };
  annotations[NOTE] = JSON.stringify({ ...JSON.parse(annotations[NOTE]), ...times });
  await restore('/api/v1/namespaces/shop/secrets', stored);
  const original = { key: 'shop', crt: certPem };

  await kube.request('POST', '/api/v1/namespaces', { metadata: { name: 'copy' } });
  await restoreInCopy('api/v1', 'secrets', 'moved');
  await restoreInCopy('apis/apps/v1', 'deployments', 'moved-writer');
  for (const resource of ['serviceaccounts', 'configmaps'])
    await restoreInCopy('api/v1', resource, 'moved-writer');
  for (const resource of ['roles', 'rolebindings'])
    await restoreInCopy('apis/rbac.authorization.k8s.io/v1', resource, 'moved-writer.shop');
  const copy = await writtenIn('copy');
  assert.equal(copy['key'], 'copy');
  assert.notEqual(copy['crt'], original['crt']);

  const inCopy = [...ACCESS, '--namespace=copy'];
  await helmSucceeds(
    'install',
    'moved',
    SECRETS_CHART,
    valuesFile(secrets),
    '--take-ownership',
    ...inCopy,
  );
  assert.deepEqual(await writtenIn('copy'), copy);
  assert.deepEqual(await writtenIn('shop'), original);
});

test("another manager's server-side apply of stringData is repaired once, and the manager is named", async () => {
  const source = (field: string): string => `pki/issue/web#${field} common_name=a.test`;
  const keys = { 'tls.crt': source('certificate'), 'tls.key': source('private_key') };
  const secrets = { 'applied-tls': { keys }, 'applied-db': FROM_DB };
  const { certPem, keyPem } = await (await createTestCa()).issue('a.test', ['a.test']);
  const foreign = { 'tls.crt': certPem, 'tls.key': keyPem };
  const apply = (name: string, stringData: object): Promise<unknown> =>
    kube.request(
      'PATCH',
      `${pathOf(name)}?fieldManager=helm`,
      { apiVersion: 'v1', kind: 'Secret', metadata: { name }, stringData },
      'application/apply-patch+yaml',
    );
  const issuer = async (): Promise<string> =>
    new X509Certificate((await contentOf('applied-tls'))['tls.crt'] ?? '').issuer;
  const afterStart = async (): Promise<Record<string, string>> => {
    await using writer = await startWriter('applied', secrets);
    await writer.ready();
    return await contentOf('applied-tls');
  };
  {
    await using writer = await startWriter('applied', secrets);
    await writer.ready();
    await apply('applied-db', { password: 'theirs' });
    await apply('applied-tls', foreign);
    for (const edited of ['password', 'tls.crt, tls.key']) {
      await until(`the writer warns of ${edited}`, () =>
        writer.printed.includes(`"keys":"${edited}","changedBy":"helm"`),
      );
    }
    assert.deepEqual([await contentOf('applied-db'), await issuer()], [DB, 'CN=test']);
  }
  const repaired = await contentOf('applied-tls');
  assert.deepEqual(await afterStart(), repaired);
  // The second apply finds the manager's record of the first one.
  await apply('applied-tls', foreign);
  await afterStart();
  assert.equal(await issuer(), 'CN=test');
});

test('a certificate is replaced with its key, and only when it is due', async () => {
  const tls = (ttl: string) => {
    const source = (field: string) => `pki/issue/web#${field} common_name=a.test ttl=${ttl}`;
    return {
      type: 'kubernetes.io/tls',
      keys: { 'tls.crt': source('full_chain'), 'tls.key': source('private_key') },
    };
  };
  await using writer = await startWriter('tls', { short: tls('10s'), long: tls('1h') });
  await writer.ready();
  const [short, long] = [await contentOf('short'), await contentOf('long')];
  await until(
    'it is replaced',
    async () => (await contentOf('short'))['tls.crt'] !== short['tls.crt'],
  );
  const { 'tls.crt': certificate = '', 'tls.key': key = '' } = await contentOf('short');
  assert.ok(new X509Certificate(certificate).checkPrivateKey(createPrivateKey(key)));
  assert.deepEqual(await contentOf('long'), long);
});

test("the writer's account can touch only the listed Secrets, and can't make one a token", async () => {
  await install('rights', { listed: { ...FROM_DB, namespaces: ['kube-system'] } });
  const authorization = `Bearer ${await kube.serviceAccountToken('shop', 'rights-writer')}`;
  const client = new AdminClient(kube.url, { authorization }, kube.caPem);
  const apply = (name: string, namespace: string, type = 'Opaque') => {
    const metadata = { name, annotations: { 'kubernetes.io/service-account.name': 'default' } };
    const path = `${pathOf(name, namespace)}?fieldManager=test&dryRun=All`;
    return client.request(
      'PATCH',
      path,
      { apiVersion: 'v1', kind: 'Secret', metadata, type },
      { 'content-type': 'application/apply-patch+yaml' },
    );
  };
  await until('the Role is in effect', () => apply('listed', 'kube-system'));
  for (const forbidden of [
    () => apply('other', 'kube-system'),
    () => apply('listed', 'shop'),
    () => client.request('GET', pathOf('other', 'kube-system')),
    () => client.request('GET', pathOf('', 'kube-system')),
    () => client.request('POST', pathOf('', 'kube-system'), { metadata: { name: 'other' } }),
    () => client.request('DELETE', pathOf('listed', 'kube-system')),
  ]) {
    await assert.rejects(forbidden, { status: 403 });
  }
  await until('the guard is in effect', async () =>
    /may not create/.test(
      String(
        await apply('listed', 'kube-system', 'kubernetes.io/service-account-token').catch(String),
      ),
    ),
  );
});

test('mistakes in the values are refused', async () => {
  for (const [secrets, says] of [
    [{ db: { form: 'secret/db' } }, /form/],
    [{ db: { keys: { user: 'admin' } } }, /user/],
    [{ db: { constants: { port: 5_432 } } }, /string/],
    [{ Db: FROM_DB }, /Db/],
    [{ 'from-vault.db': FROM_DB }, /leave out from-vault/],
  ] as const) {
    assert.match((await helm('template', SECRETS_CHART, valuesFile(secrets))).stderr, says);
  }
});
