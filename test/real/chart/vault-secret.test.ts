/** The kind VaultSecret and the writer's rights on a real API server. Each test goes on from the last. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CLUSTER_WRITER, VAULT_SECRET } from '../../../src/shared/wire/vault-secret.ts';
import { helmOn, isAllowed, prepareForChart } from '../../support/chart/chart-cluster.ts';
import { type KubeObject, RELEASE } from '../../support/chart/rendered-chart.ts';
import { converted, externalSecret, staticSecret, store } from '../../support/convert.ts';
import { shared } from '../../support/installation/shared.ts';
import { AdminClient } from '../../support/real/admin-client.ts';
import { startControlPlane } from '../../support/real/control-plane.ts';
import { teamMember } from '../../support/real/team-member.ts';
import { until } from '../../support/until.ts';
import { kubectl } from '../manifests/kubectl.ts';

const { apiVersion, kind, plural } = VAULT_SECRET;
const { namespace } = RELEASE;
const OBJECTS = `/apis/${apiVersion}/namespaces/shop/${plural}`;
const MERGE = { 'content-type': 'application/merge-patch+json' };
const FROM = { from: './settings' };

const kube = await shared(startControlPlane());
await prepareForChart(kube);
await helmOn(kube).install('real-secrets', '--set=rollouts.enabled=true');
await until('the kind is served', () => kube.request('GET', OBJECTS));
const team = await teamMember(kube, 'shop', 'edit');

async function clientOf(account: string): Promise<AdminClient> {
  const token = await kube.serviceAccountToken(namespace, account);
  return new AdminClient(kube.url, { authorization: `Bearer ${token}` }, kube.caPem);
}

function apply(spec: object, name = 'settings') {
  const object = JSON.stringify({ apiVersion, kind, metadata: { name }, spec });
  return kubectl(['apply', '-n', 'shop', '-f', '-'], team, object);
}

const get = (path: string) => kube.request<KubeObject>('GET', path);

test('a team with edit applies an entry, which no writer has observed yet', async () => {
  const spec = {
    name: 'other',
    from: ['./a', 'secret/b'],
    keys: { '.a_B-1': './a#b' },
    binaryKeys: { b: '{{ "YQ==" }}' },
    constants: { c: '' },
    type: 'kubernetes.io/tls',
    labels: { a: 'b' },
    annotations: { c: 'd' },
    valuesLike: 'vault-secrets-operator',
    takeOver: 'if-equal',
  };
  await apply(spec, 'from-vault.all');
  assert.deepEqual((await get(`${OBJECTS}/from-vault.all`)).spec, spec);
  await apply({ ...FROM, takeOver: true });
  assert.deepEqual((await get(`${OBJECTS}/settings`)).status, { observedGeneration: -1 });
});

test("kubectl applies the folder that convert writes, and keeps each constant's text", async () => {
  const texts = 'yes|0400|1e3|~|<<|2026-01-01| a\n|\ta\r\n|\u2028\x85||a\n\n'.split('|');
  const data = Object.fromEntries(texts.map((text, n) => [`k${String(n).padStart(2, '0')}`, text]));
  const { outputDir } = await converted([
    store(),
    externalSecret({ target: { name: 'on', template: { data } } }, { name: '2048' }),
    staticSecret({ templates: { url: { text: 'db://{{ .Secrets.user }}\n' } } }),
  ]);
  const flags = ['-f', `${outputDir}/vaultsecrets`, '--dry-run=server', '--output=json'];
  const { items } = JSON.parse((await kubectl(['apply', ...flags], team)).stdout);
  assert.partialDeepStrictEqual(items, [
    { metadata: { name: '2048' }, spec: { name: 'on', constants: data } },
    { metadata: { name: 'app' }, spec: { from: 'secret/db', takeOver: 'if-equal' } },
  ]);
});

test('kubectl apply rejects typos, and what the writer must not write', async () => {
  await assert.rejects(apply({ ...FROM, namespaces: ['web'] }), /unknown field "spec.namespaces"/);
  const create = (spec: object | undefined, name = 'wrong') =>
    kube.request('POST', OBJECTS, { apiVersion, kind, metadata: { name }, spec });
  for (const [spec, message] of [
    [undefined, /spec: Required/],
    [{ form: './a' }, /spec.from: Required/],
    ...['settings', '', 1, true, [], [1], ['a'], { path: './a' }].map(
      (from) => [{ from }, /spec.from/] as const,
    ),
    [{ keys: { 'a b': './a#b' } }, /spec.keys: .* letters, digits/],
    [{ constants: { port: 5432 } }, /spec.constants.port/],
    [{ ...FROM, takeOver: 'true' }, /spec.takeOver: Unsupported value/],
    [{ ...FROM, name: 'from-vault.a' }, /pods ignore/],
    [{ ...FROM, type: 'kubernetes.io/service-account-token' }, /spec.type: .* may not write/],
    [{ ...FROM, type: 'bootstrap.kubernetes.io/token' }, /spec.type: .* may not write/],
  ] as const) {
    await assert.rejects(create(spec), { status: 422, answer: message }, JSON.stringify(spec));
  }
  await assert.rejects(create(FROM, 'from-vault.a'), /pods ignore/);
});

test('only the writer sets a status, which view can read with kubectl get', async () => {
  const conditions = [{ type: 'Ready', status: 'False', reason: 'Denied', message: 'add a grant' }];
  const patch = { status: { observedGeneration: 1, conditions } };
  const writer = await clientOf(CLUSTER_WRITER);
  await writer.request('PATCH', `${OBJECTS}/settings/status`, patch, MERGE);
  const viewer = await teamMember(kube, 'shop', 'view');
  const { stdout } = await kubectl(['get', 'vsec', 'settings', '-n', 'shop'], viewer);
  assert.match(
    stdout,
    /^NAME +READY +REASON +AGE +MESSAGE\nsettings +False +Denied .* add a grant/,
  );
  await assert.rejects(kubectl(['delete', 'vsec/settings', '-n', 'shop'], viewer), /Forbidden/);
  const flags = ['-n', 'shop', '--subresource=status', '--type=merge', '--patch={}'];
  await assert.rejects(kubectl(['patch', 'vsec/settings', ...flags], team), /Forbidden/);
});

test('the writer writes Secrets that it can name, but no token, and nothing else', async () => {
  const writer = await clientOf(CLUSTER_WRITER);
  const secrets = '/api/v1/namespaces/kube-system/secrets';
  const annotations = { 'kubernetes.io/service-account.name': 'default' };
  const secret = (name: string, type?: string) => ({ metadata: { name, annotations }, type });
  const change = { stringData: { a: 'b' } };
  await writer.request('POST', secrets, secret('usual'));
  await writer.request('PATCH', `${secrets}/usual`, change, MERGE);
  await writer.request('GET', `${secrets}/usual`);
  for (const type of ['kubernetes.io/service-account-token', 'bootstrap.kubernetes.io/token']) {
    const create = () => writer.request('POST', `${secrets}?dryRun=All`, secret('new', type));
    await until('the guard denies it', async () =>
      assert.rejects(create, /may not/).then(() => true),
    );
    const name = type.slice(0, 4);
    await kube.request('POST', secrets, secret(name, type));
    await assert.rejects(writer.request('PATCH', `${secrets}/${name}`, change, MERGE), /may not/);
  }
  const configMaps = `/api/v1/namespaces/${namespace}/configmaps/kv-kubernetes-vault`;
  await writer.request('GET', `${configMaps}-writer`);
  for (const [method, path] of [
    ['GET', secrets],
    ['GET', `${secrets}?watch=1`],
    ['DELETE', `${secrets}/usual`],
    ['DELETE', `${OBJECTS}/settings`],
    ['GET', `${configMaps}-config`],
    ['POST', `/api/v1/namespaces/${namespace}/serviceaccounts/kv-kubernetes-vault/token`],
  ] as const) {
    await assert.rejects(writer.request(method, path), { status: 403 }, path);
  }
});

test('the controllers can neither change the writer nor use its account, and touch no Secret', async () => {
  const account = 'kv-kubernetes-vault';
  const controllers = await clientOf(account);
  const deployment = `/apis/apps/v1/namespaces/${namespace}/deployments/${account}-writer`;
  const annotations = { 'pod.boostport.com/vault-versions': 'a' };
  for (const template of [{ metadata: { annotations } }, { spec: { hostPID: true } }]) {
    const patch = controllers.request('PATCH', deployment, { spec: { template } }, MERGE);
    await assert.rejects(patch, /may change only/);
  }
  for (const right of [
    { verb: 'patch', resource: 'configmaps', name: `${account}-writer` },
    { verb: 'create', resource: 'configmaps', name: `${account}-writer` },
    { verb: 'create', resource: 'serviceaccounts', subresource: 'token' },
    { verb: 'create', resource: 'pods' },
    { verb: 'patch', resource: 'pods' },
    { verb: 'create', resource: 'pods', subresource: 'exec' },
    { verb: 'create', resource: plural, group: 'secret.boostport.com' },
    { verb: 'get', resource: 'secrets' },
  ]) {
    assert.ok(!(await isAllowed(kube, account, { ...right, namespace })), JSON.stringify(right));
  }
});
