/** What Vault itself lets the cluster's writer do, after the real script has set it up. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { shared } from '../../support/installation/shared.ts';
import { startOpenBao } from '../../support/real/openbao.ts';
import { kvOn } from '../../support/setup.ts';
import { ClusterInVault } from '../../support/vault/assigned-roles.ts';
import { NAMESPACE_ROLE } from '../../support/vault/service-accounts.ts';

const vault = await shared(startOpenBao());
await kvOn(vault);
await kvOn(vault, 'legacy', 1);
await kvOn(vault, 'teams/kv');
await vault.request('POST', 'sys/mounts/pki', { type: 'pki' });

await vault.request('POST', 'secret/data/shared/registry', { data: { config: '{}' } });
await vault.request('POST', 'legacy/data/old', { key: 'value' });

const [DENIED, REFUSED, MISSING] = [{ status: 403 }, { status: 400 }, { status: 404 }];
const NAME = 'kubernetes-vault-writer';
const WRITER = { namespace: 'kubernetes-vault', name: NAME, audience: NAME };
const ON = { 'real-secrets': true };
const TEMPLATE = `{{ if env "X" }}{{ (secret "teams/kv/data/mail").Data.data.a }}{{ end }}, \${HOME} 'it'\n`;
const SECRETS = {
  registry: { from: ['secret/shared/registry', 'legacy/data/old'], namespaces: ['*'] },
  mail: { keys: { on: TEMPLATE, ca: 'pki/cert/ca#certificate' }, namespaces: ['shop'] },
};

const prod = new ClusterInVault(vault, 'prod');
await prod.apply({
  ...ON,
  secrets: SECRETS,
  grants: [
    { namespaces: ['pay'], read: ['secret/shared/mail'] },
    { namespaces: ['pay'], 'service-accounts': ['ledger'], read: ['secret/private/ledger'] },
  ],
  groups: [{ name: 'previews', namespaces: ['pr-*'], folder: 'prod/previews' }],
});
const writer = await prod.accountLogin(WRITER, 'writer');
const SHAPE = { ...NAMESPACE_ROLE, token_policies: 'prod-own-folder' };

const OF_SECRETS = [
  'secret/data/shared/registry',
  'legacy/data/old',
  'teams/kv/data/mail',
  'pki/cert/ca',
];
const folder = (name: string) => `secret/data/prod/${name}/db`;
const ALL = [
  ...OF_SECRETS.slice(0, 3),
  ...['secret/data/shared/mail', 'secret/data/private/ledger', 'secret/metadata/shared/registry'],
  ...['legacy/old', 'pki/roles/web', ...['apps/shop', 'apps/pay', 'previews'].map(folder)],
];

async function tokenOf(role: string): Promise<string> {
  const path = prod.rolePath(role);
  const { role_id } = (await prod.send(writer, 'GET', `${path}/role-id`)).data;
  const metadata = JSON.stringify({ namespace: role });
  const { secret_id } = (await prod.send(writer, 'POST', `${path}/secret-id`, { metadata })).data;
  return (await prod.send('', 'POST', 'auth/prod-pods/login', { role_id, secret_id })).auth
    .client_token;
}

const policyOf = async (cluster: string) =>
  (await vault.request<{ data: { policy: string } }>('GET', `sys/policies/acl/${cluster}-writer`))
    .data.policy;

test('its own token reads the paths of `secrets`, and nothing else', async () => {
  assert.deepEqual(await prod.readable(writer, ALL), OF_SECRETS.slice(0, 3));
  assert.match(await policyOf('prod'), /^path "pki\/cert\/ca" \{ capabilities = \["read"\] \}$/m);
  await prod.send(writer, 'GET', 'sys/internal/ui/mounts/teams/kv/mail');
  await prod.send(writer, 'POST', 'auth/token/renew-self', {});
});

test('the entries reach the values as they were written', () => {
  assert.deepEqual(prod.administrator.values().realSecrets, { enabled: true, secrets: SECRETS });
});

test('it logs in as a namespace or a group, and creates a missing role', async () => {
  await prod.send(writer, 'POST', prod.rolePath('shop'), SHAPE);
  const readable = async (role: string) => await prod.readable(await tokenOf(role), ALL);
  assert.deepEqual(await readable('shop'), [folder('apps/shop')]);
  assert.deepEqual(await readable('pay'), ['secret/data/shared/mail', folder('apps/pay')]);
  assert.deepEqual(await readable('group_previews'), [folder('previews')]);
  await prod.send(writer, 'GET', `${prod.rolePath('pay')}/policies`);
  // These only begin like closed roles.
  for (const name of ['kube-system-2', 'kubernetes-vault-demo', 'sa', 'sales'])
    await prod.send(writer, 'POST', prod.rolePath(name), SHAPE);
});

test('it neither changes a role, nor creates one of another shape', async () => {
  const path = prod.rolePath('pay');
  for (const [method, target, body] of [
    ['POST', path, SHAPE],
    ['POST', prod.rolePath('PAY'), SHAPE],
    ['POST', `${path}/policies`, { token_policies: 'prod-controllers' }],
    ['POST', `${path}/role-id`, { role_id: 'known' }],
    ['DELETE', path, undefined],
    ['POST', prod.rolePath('new'), { ...SHAPE, token_policies: 'prod-controllers' }],
  ] as const)
    await assert.rejects(prod.send(writer, method, target, body), DENIED, `${method} ${target}`);
});

test('it gets no role of the system, the controllers, a service account or the doctor, in any spelling', async () => {
  const closed = [
    'kube-system',
    'kubernetes-vault',
    'kubernetes-vault.app',
    'sa_pay_ledger',
    '_doctor',
  ];
  const spellings = (name: string) =>
    name
      .split('')
      .map((letter, at) => name.slice(0, at) + letter.toUpperCase() + name.slice(at + 1));
  for (const role of new Set(closed.flatMap((name) => [name, ...spellings(name)]))) {
    const path = prod.rolePath(role);
    await assert.rejects(prod.send(writer, 'POST', path, SHAPE), DENIED, role);
    await assert.rejects(prod.send(writer, 'GET', `${path}/role-id`), DENIED, role);
    await assert.rejects(prod.send(writer, 'POST', `${path}/secret-id`, {}), DENIED, role);
  }
});

test("only the writer's service account gets its role, and with that token no other", async () => {
  for (const other of [
    { ...WRITER, name: 'kubernetes-vault' },
    { ...WRITER, name: 'kubernetes-vault', audience: 'kubernetes-vault-controllers' },
    { ...WRITER, namespace: 'shop' },
    { ...WRITER, audience: 'https://kubernetes.default.svc' },
    { namespace: 'shop' },
  ])
    await assert.rejects(prod.accountLogin(other, 'writer'), REFUSED);
  for (const role of ['controllers', 'role-id'])
    await assert.rejects(prod.accountLogin(WRITER, role), REFUSED);
  const controllers = await prod.controllers();
  const withWritersPolicy = { ...SHAPE, token_policies: 'prod-writer' };
  await assert.rejects(
    prod.send(controllers, 'POST', prod.rolePath('x'), withWritersPolicy),
    DENIED,
  );
  await assert.rejects(
    prod.send(controllers, 'POST', 'auth/prod-accounts/role/writer', {}),
    DENIED,
  );
});

test('the role follows the controllers, and goes with the key', async () => {
  const eu = new ClusterInVault(vault, 'eu');
  await eu.apply({ ...ON, secrets: SECRETS });
  assert.doesNotMatch(await eu.apply({ ...ON, secrets: SECRETS }), /^Will /m);
  await eu.apply({ ...ON, namespace: 'vault-system' }, '--as-given=name');
  const token = await eu.accountLogin({ ...WRITER, namespace: 'vault-system' }, 'writer');
  assert.deepEqual(await eu.readable(token, ALL), []);
  await assert.rejects(eu.accountLogin(WRITER, 'writer'), REFUSED);

  const file = { namespace: 'vault-system' };
  eu.administrator.folder.write('values.own.yaml', 'realSecrets: { enabled: true }');
  await assert.rejects(eu.apply(file), /realSecrets.enabled, which follows from real-secrets/);
  eu.administrator.folder.write('values.own.yaml', '');
  await eu.apply(file);
  await assert.rejects(vault.request('GET', 'auth/eu-accounts/role/writer'), MISSING);
  await assert.rejects(policyOf('eu'), MISSING);
  assert.equal(eu.administrator.values().realSecrets, undefined);
});

test("the user's own rules outlast the key, and the removal leaves nothing", async () => {
  const us = new ClusterInVault(vault, 'us');
  const own = 'path "auth/us-pods/role/pay/*" { capabilities = ["deny"] }';
  await us.apply(ON);
  await us.addRules('writer', own);
  await us.apply({});
  assert.match(await policyOf('us'), /^#.*\n+path "auth\/us-pods\/role\/pay\/\*".*\n$/);
  await us.apply(ON);
  assert.ok((await policyOf('us')).includes(own));
  assert.match(
    await us.administrator.removes(us.plan({})),
    /delete auth\/us-accounts\/role\/writer/,
  );
  await assert.rejects(policyOf('us'), MISSING);
});

test("a role and a policy of the user's own stay as they are", async () => {
  const own = new ClusterInVault(vault, 'own');
  const policy = 'path "secret/*" { capabilities = ["update"] }';
  await vault.request('PUT', 'sys/policies/acl/own-writer', { policy });
  own.administrator.folder.write('values.own.yaml', 'realSecrets: { enabled: true }');
  await own.apply({});
  const role = { role_type: 'jwt', user_claim: 'sub', bound_audiences: [NAME] };
  await vault.request('POST', 'auth/own-accounts/role/writer', role);
  assert.doesNotMatch(await own.apply({}), /^Will /m);
  await assert.rejects(own.apply(ON), /The policy own-writer doesn't have the comment/);
  assert.match(await own.administrator.removes(own.plan({})), /has nothing left/);
  assert.equal(await policyOf('own'), policy);
});

test("an entry can't reach a missing engine, or another cluster's folder by accident", async () => {
  const copy = new ClusterInVault(vault, 'copy');
  const reading = (from: string) =>
    copy.apply({ ...ON, 'share-folders-with': [], secrets: { db: { from, namespaces: ['*'] } } });
  await assert.rejects(
    reading('secrets/shared/db'),
    /"secrets" names secrets\/shared\/db, and Vault has no/,
  );
  await assert.rejects(
    reading('secret/data/prod/apps/shop/db'),
    /secrets: secret\/prod\/apps\/shop\/db \(the cluster prod/,
  );
});

test('a new path needs a stored secret, but a deleted one stops no run', async () => {
  const asia = new ClusterInVault(vault, 'asia');
  const from = ['secret/shared/mail', 'teams/kv/data/mail', 'legacy/mail'];
  const file = { ...ON, secrets: { mail: { from, namespaces: ['*'] } } };
  await assert.rejects(
    asia.apply(file),
    /mail: secret\/shared\/mail\n {2}mail: teams\/kv\/mail\n {2}mail: legacy\/mail\n.*kv put.*\nNothing was changed/,
  );
  for (const path of ['secret/data/shared/mail', 'teams/kv/data/mail', 'legacy/mail'])
    await vault.request('POST', path, { data: { key: 'value' } });
  await asia.apply(file);
  await vault.request('DELETE', 'secret/data/shared/mail');
  const later = { ...asia.plan(file), madeAt: '2999-01-01T00:00:00.000Z' };
  assert.match(
    await asia.administrator.setsUp(later, '2>&1'),
    /no secret at.*\n {2}mail: secret\/shared\/mail\nCorrect/,
  );
});
