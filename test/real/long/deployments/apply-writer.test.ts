/** What `apply` says about the cluster's writer. No pod runs here, so the test starts the writer as a process. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Applier } from '../../../support/chart/applying.ts';
import { showAsRunning } from '../../../support/chart/doctors-kubelet.ts';
import { shared } from '../../../support/installation/shared.ts';
import { startControlPlane } from '../../../support/real/control-plane.ts';
import { startOpenBao } from '../../../support/real/openbao.ts';
import { kvOn } from '../../../support/setup.ts';
import { until } from '../../../support/until.ts';
import { startClusterWriter } from '../../../support/writer/cluster-writer-process.ts';

const [plane, vault] = await Promise.all([shared(startControlPlane()), shared(startOpenBao())]);
await kvOn(vault);
const store = (data: object) => vault.request('POST', 'secret/data/shared/registry', { data });
await store({ other: 'field' });

const TEMPLATE = `\t\${HOME}: {{ (secret "secret/data/shared/registry").Data.data.config }} # 'no'\n\u2028 é`;
const REGISTRY = {
  keys: { on: TEMPLATE, config: 'secret/shared/registry#config' },
  constants: { pin: '0o17' },
  namespaces: ['*'],
};
const FOR_SHOP = { namespaces: ['shop'], read: ['secret/shared/mail'] };
const PREVIEWS = { name: 'previews', namespaces: ['pr-*'], folder: 'previews/web' };
const ACCESS = {
  cluster: 'prod',
  'pod-vault-addr': 'http://vault.vault:8200',
  namespaces: ['shop', 'blog'],
  grants: [FOR_SHOP],
  groups: [PREVIEWS],
  'real-secrets': true,
  secrets: { registry: REGISTRY },
};
const user = new Applier(vault, plane, '');
for (const name of ['shop', 'blog', 'pr-1', 'other'])
  await plane.request('POST', '/api/v1/namespaces', { metadata: { name } });

function applies(changes: object, flags: string) {
  user.folder.write('access.yaml', JSON.stringify({ ...ACCESS, ...changes }));
  return user.applies(flags);
}

async function frozen(changes: object): Promise<string[]> {
  const { code, output } = await applies(changes, '--skip-helm --dry-run');
  const named = output.match(/(?<=^ {2}Secret ).*/gm) ?? [];
  assert.equal(code, named.length > 0 ? 1 : 0, output);
  if (code === 1) assert.match(output, /--as-given=access\nNothing was changed/);
  return named;
}

test('a run fails while an entry is written nowhere, and its template reaches the writer as text', async () => {
  const { code, output } = await applies({}, '--yes --timeout=8s');
  assert.equal(code, 1, output);
  assert.match(output, /has not seen:\n {2}the Secret of secrets.registry in blog, pr-1, shop: /);
  const path = '/api/v1/namespaces/kubernetes-vault/configmaps/kubernetes-vault-writer';
  const { data } = await plane.request<{ data: Record<string, string> }>('GET', path);
  assert.deepEqual(JSON.parse(data['writer.json'] ?? '').secrets, ACCESS.secrets);
});

test("the writer's own reason is shown, and a team's Secret of that name is no failure", async () => {
  await plane.request('POST', '/api/v1/namespaces/blog/secrets', {
    metadata: { name: 'registry' },
  });
  await using writer = await startClusterWriter(plane, vault.addr);
  await until('the writer fails', () => writer.printed().includes('"secret":"shop/registry"'));
  const labels = { 'app.kubernetes.io/name': 'kubernetes-vault-writer' };
  await showAsRunning(
    plane,
    { namespace: 'kubernetes-vault', name: 'writer', labels },
    writer.printed(),
  );
  const unread = await applies({}, '--yes --timeout=8s');
  assert.equal(unread.code, 1, unread.output);
  assert.match(unread.output, /secrets.registry in pr-1, shop: .*config/);
  await plane.request(
    'DELETE',
    '/api/v1/namespaces/kubernetes-vault/pods/writer?gracePeriodSeconds=0',
  );

  await store({ config: '{}' });
  const { code, output } = await applies({}, '--yes');
  assert.equal(code, 0, output);
  assert.match(output, /has not seen:\n.* in blog: another Secret has the name registry/);
  await plane.request('DELETE', '/api/v1/namespaces/blog/secrets/registry');
  assert.match((await applies({}, '--yes')).output, /is ready in the cluster/);
});

test('a change of `secrets` names the Secrets that would freeze', async () => {
  const dropped = (...namespaces: string[]) =>
    namespaces.map((one) => `${one}/registry: secrets.registry would no longer write it`);
  const all = dropped('blog', 'pr-1', 'shop');
  const entry = (more: object, key = 'registry') => ({
    secrets: { [key]: { ...REGISTRY, ...more } },
  });
  assert.deepEqual(await frozen({ secrets: undefined }), all);
  assert.deepEqual(await frozen(entry({ namespaces: ['shop', 'pr-*'] })), dropped('blog'));
  assert.deepEqual(await frozen(entry({ name: 'registry' }, 'renamed')), all);
  assert.deepEqual(await frozen(entry({ name: 'registry', takeOver: 'if-equal' }, 'renamed')), []);
});

test('a change of access names the Secrets that would lose their source', async () => {
  for (const [namespace, name, from] of [
    ['shop', 'mail', 'secret/shared/mail'],
    ['blog', 'app', './app'],
    ['other', 'unserved', './app'],
    ['kubernetes-vault', 'unserved', './app'],
  ]) {
    const object = {
      apiVersion: 'secret.boostport.com/v1',
      kind: 'VaultSecret',
      metadata: { name },
      spec: { from },
    };
    await plane.request(
      'POST',
      `/apis/${object.apiVersion}/namespaces/${namespace}/vaultsecrets`,
      object,
    );
  }
  assert.deepEqual(await frozen({ grants: [] }), ['shop/mail: secret/shared/mail']);
  assert.deepEqual(await frozen({ namespaces: ['shop'] }), [
    'blog/app: secret/apps/blog/app',
    'blog/registry: secrets.registry would no longer write it',
  ]);
  assert.deepEqual(await frozen({ groups: [{ ...PREVIEWS, namespaces: ['pr-*', 'blog'] }] }), [
    'blog/app: secret/apps/blog/app (./ would mean secret/previews/web/)',
  ]);
});

test('without the key, the role outlasts a Helm that fails, and then goes with the writer', async () => {
  const off = { 'real-secrets': undefined, secrets: undefined };
  assert.deepEqual(
    (await frozen(off)).map((line) => line.replace(/: .*no writer$/, '')),
    ['blog/app', 'blog/registry', 'pr-1/registry', 'shop/mail', 'shop/registry'],
  );
  const role = () => vault.request('GET', 'auth/prod-accounts/role/writer');
  user.folder.write('instead', 'exit 1');
  assert.equal((await applies(off, '--yes --as-given=access')).code, 1);
  await role();

  // In a fresh checkout, no file shows that the release's values came from the access file.
  await user.types('rm instead values.setup.yaml');
  const { code, output } = await applies(off, '--yes --as-given=access');
  assert.equal(code, 0, output);
  await assert.rejects(role(), { status: 404 });
  const left = await user.types('kubectl get deployments,vaultsecrets -A -o name');
  assert.doesNotMatch(left, /writer/);
  assert.match(left, /vaultsecret.*mail/);
  assert.deepEqual(await frozen({ ...off, grants: [] }), []);
});
