/** What Vault itself lets groups, service accounts and every namespace read, after the real script has set it up. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { rolePlaceholder } from '../../../src/shared/vault/policy-templates.ts';
import { shared } from '../../support/installation/shared.ts';
import { startOpenBao } from '../../support/real/openbao.ts';
import { kvOn } from '../../support/setup.ts';
import { ClusterInVault } from '../../support/vault/assigned-roles.ts';

const vault = await shared(startOpenBao());
await kvOn(vault);
for (const type of ['database', 'pki']) await vault.request('POST', `sys/mounts/${type}`, { type });

const [DENIED, REFUSED] = [{ status: 403 }, { status: 400 }];
const LEDGER = { namespace: 'pay', name: 'ledger' };
const PREVIEW = { namespace: 'pr-123' };
const [OF_LEDGER, OF_PREVIEWS] = ['sa_pay_ledger', 'group_previews'];
const PRIVATE = {
  namespaces: ['pay'],
  'service-accounts': ['ledger'],
  read: ['secret/private/ledger'],
};
const previews = (cluster: string, more = {}) => ({
  name: 'previews',
  namespaces: ['pr-*'],
  folder: `${cluster}/previews`,
  ...more,
});

const prod = new ClusterInVault(vault, 'prod');
const FILE = {
  namespaces: ['pay', 'shop'],
  'database-roles': ['database'],
  grants: [
    { namespaces: ['*'], read: ['secret/shared/registry'] },
    { namespaces: ['pay'], read: ['secret/shared/mail'] },
    PRIVATE,
  ],
  groups: [previews('prod', { read: ['database/creds/web.preview'] })],
};
await prod.apply(FILE);
await prod.createRole('shop');

const folder = (name: string, cluster = 'prod') => `secret/data/${cluster}/${name}/db`;
const REGISTRY = 'secret/data/shared/registry';
const MAIL = 'secret/data/shared/mail';
const LEDGERS = 'secret/data/private/ledger';
const ALL = [
  ...[REGISTRY, MAIL, LEDGERS, folder('previews'), 'database/creds/web.preview'],
  ...['pay', 'shop', 'pr-123', OF_LEDGER, OF_PREVIEWS].flatMap((name) => [
    folder(`apps/${name}`),
    `database/creds/${name}.app`,
  ]),
];

test('each role reads what the file says, and nothing else', async () => {
  const readable = async (...pod: Parameters<typeof prod.pod>) =>
    new Set(await prod.readable(await prod.pod(...pod), ALL));
  const ofPay = [REGISTRY, MAIL, folder('apps/pay'), 'database/creds/pay.app'];
  assert.deepEqual(await readable({ namespace: 'pay' }), new Set(ofPay));
  assert.deepEqual(await readable(LEDGER, OF_LEDGER), new Set([...ofPay, LEDGERS]));
  assert.deepEqual(
    await readable({ namespace: 'shop' }),
    new Set([REGISTRY, folder('apps/shop'), 'database/creds/shop.app']),
  );
  assert.deepEqual(
    await readable(PREVIEW, OF_PREVIEWS),
    new Set([REGISTRY, folder('previews'), 'database/creds/web.preview']),
  );
});

test('a service account token alone reads only its own role_id', async () => {
  const roleIds = ['pay', OF_LEDGER, OF_PREVIEWS].map((role) => `${prod.rolePath(role)}/role-id`);
  const readable = async (...login: Parameters<typeof prod.accountLogin>) =>
    await prod.readable(await prod.accountLogin(...login), [...ALL, ...roleIds]);
  assert.deepEqual(await readable(LEDGER, 'role-id'), [roleIds[0]]);
  assert.deepEqual(await readable(LEDGER, OF_LEDGER), [roleIds[1]]);
  assert.deepEqual(await readable(PREVIEW, OF_PREVIEWS), [roleIds[2]]);
});

test('no other service account, namespace or audience gets those role_ids', async () => {
  const controllers = { namespace: 'kubernetes-vault', name: 'kubernetes-vault' };
  for (const other of [
    { namespace: 'pay' },
    { namespace: 'pay', name: 'ledger-2' },
    { namespace: 'shop', name: 'ledger' },
    { namespace: 'previews' },
    { namespace: 'my-pr-1' },
    controllers,
    { ...LEDGER, audience: 'https://kubernetes.default.svc' },
    { ...PREVIEW, audience: 'https://kubernetes.default.svc' },
  ]) {
    for (const role of [OF_LEDGER, OF_PREVIEWS])
      await assert.rejects(prod.accountLogin(other, role), REFUSED, JSON.stringify(other));
  }
});

test('the controllers read no secret and no role_id, and change neither role', async () => {
  const token = await prod.controllers();
  const paths = [OF_LEDGER, OF_PREVIEWS].map((role) => prod.rolePath(role));
  const roleIds = paths.map((path) => `${path}/role-id`);
  assert.deepEqual(await prod.readable(token, [...ALL, ...roleIds]), []);
  for (const path of [...roleIds, ...paths, `auth/prod-accounts/role/${OF_PREVIEWS}`])
    await assert.rejects(prod.send(token, 'POST', path, { role_id: 'known' }), DENIED);
  const metadata = [REGISTRY, LEDGERS, folder('previews')].map((path) =>
    path.replace('/data/', '/metadata/'),
  );
  assert.deepEqual(await prod.readable(token, metadata), metadata);
});

test('twenty previews leave nothing in Vault that the first did not', async () => {
  const contents = () =>
    Promise.all(
      ['identity/entity/id', 'auth/prod-pods/role', 'sys/policies/acl'].map(
        async (path) =>
          (await vault.request<{ data: { keys: string[] } }>('GET', `${path}?list=true`)).data.keys,
      ),
    );
  await prod.pod(PREVIEW, OF_PREVIEWS);
  const before = await contents();
  for (let at = 0; at < 20; at += 1) await prod.pod({ namespace: `pr-${at}` }, OF_PREVIEWS);
  assert.deepEqual(await contents(), before);
});

test('the same file again changes nothing', async () => {
  assert.doesNotMatch(await prod.apply(FILE, '--dry-run'), /Would/);
});

test('a wider rule for writing is not narrowed by a rule in another of the policies', async () => {
  const cluster = new ClusterInVault(vault, 'writes');
  await cluster.apply({
    grants: [
      { namespaces: ['*'], read: ['pki/issue/all'] },
      { namespaces: ['pay'], read: ['pki/issue/pay'] },
      { ...PRIVATE, read: [], write: ['pki/issue/*'] },
    ],
  });
  const [ledger, other] = [
    await cluster.pod(LEDGER, OF_LEDGER),
    await cluster.pod({ namespace: 'pay' }),
  ];
  for (const path of ['pki/issue/all', 'pki/issue/pay']) {
    await assert.rejects(cluster.send(ledger, 'POST', path, {}), REFUSED);
    await assert.rejects(cluster.send(other, 'POST', path, {}), DENIED);
  }
});

async function roleTemplate(cluster: string): Promise<string> {
  const { data } = await vault.request<{ data: Record<string, { accessor: string }> }>(
    'GET',
    'sys/auth',
  );
  return rolePlaceholder(data[`${cluster}-pods/`]?.accessor ?? '');
}

test("the user's own rules apply to both, above all deny, and go when the user deletes them", async () => {
  const cluster = new ClusterInVault(vault, 'rules');
  const file = { grants: [PRIVATE], groups: [previews('rules')] };
  await cluster.apply({});
  const rules = `path "secret/data/rules/apps/${await roleTemplate('rules')}/admin/*" {
  capabilities = ["deny"] # only for people
}
/* path "secret/data/rules/apps/${await roleTemplate('rules')}/admin/db" { capabilities = ["read"] } */
path "secret/data/own/plain" { capabilities = ["read"] }`;
  await cluster.addRules('own-folder', rules);
  await cluster.apply(file);
  const pods = [
    [await cluster.pod(LEDGER, OF_LEDGER), 'apps/pay'],
    [await cluster.pod(PREVIEW, OF_PREVIEWS), 'previews'],
  ] as const;
  const pathsIn = (own: string) => [
    folder(own, 'rules'),
    'secret/data/own/plain',
    folder(`${own}/admin`, 'rules'),
  ];
  for (const [token, own] of pods)
    assert.deepEqual(await cluster.readable(token, pathsIn(own)), pathsIn(own).slice(0, 2));
  assert.doesNotMatch(await cluster.apply(file, '--dry-run'), /Would/);

  await cluster.editPolicy('own-folder', (text) => text.replace(rules, ''));
  await cluster.apply(file);
  for (const [token, own] of pods)
    assert.deepEqual(await cluster.readable(token, pathsIn(own)), pathsIn(own).toSpliced(1, 1));
});

test('a rule that has no equivalent refuses a new group, but no later run', async () => {
  const cluster = new ClusterInVault(vault, 'odd');
  const file = { groups: [previews('odd')] };
  await cluster.apply({});
  const rule = `path "transit/decrypt/${await roleTemplate('odd')}" { capabilities = ["deny"] }`;
  await cluster.addRules('own-folder', rule);
  await assert.rejects(cluster.apply(file), (error: Error) => {
    assert.match(error.message, /can't be carried over to the new role group_previews/);
    return error.message.includes(rule);
  });
  await assert.rejects(cluster.accountLogin(PREVIEW, OF_PREVIEWS), REFUSED);
  await cluster.apply(file, '--rules-checked');
  await cluster.apply({ ...file, grants: [PRIVATE] });
});

test("a service account has the policies and limits that the user gave its namespace's role", async () => {
  const cluster = new ClusterInVault(vault, 'added');
  await cluster.apply({});
  await cluster.createRole('pay');
  const closed = folder('apps/pay/closed', 'added');
  const policy = `path "${closed}" { capabilities = ["deny"] }`;
  await vault.request('PUT', 'sys/policies/acl/pay-limits', { policy });
  const setPolicies = (...more: string[]) =>
    vault.request('POST', cluster.rolePath('pay'), {
      token_policies: ['added-own-folder', ...more],
      token_bound_cidrs: ['127.0.0.0/8'],
    });
  await setPolicies('pay-limits');
  await cluster.apply({ grants: [PRIVATE] });
  assert.deepEqual(await cluster.readable(await cluster.pod(LEDGER, OF_LEDGER), [closed]), []);
  assert.partialDeepStrictEqual(await vault.request('GET', cluster.rolePath(OF_LEDGER)), {
    data: { token_bound_cidrs: ['127.0.0.0/8'] },
  });
  await setPolicies();
  await cluster.apply({ grants: [PRIVATE] });
  assert.deepEqual(await cluster.readable(await cluster.pod(LEDGER, OF_LEDGER), [closed]), [
    closed,
  ]);
});

test("removed access is gone at once, and a running pod keeps its namespace's", async () => {
  const cluster = new ClusterInVault(vault, 'gone');
  const everyone = { namespaces: ['*'], read: ['secret/shared/registry'] };
  await cluster.apply({ grants: [everyone, PRIVATE], groups: [previews('gone')] });
  const [ledger, preview] = [
    await cluster.pod(LEDGER, OF_LEDGER),
    await cluster.pod(PREVIEW, OF_PREVIEWS),
  ];
  const paths = [folder('apps/pay', 'gone'), folder('previews', 'gone'), REGISTRY, LEDGERS];
  await cluster.apply({});
  assert.deepEqual(await cluster.readable(ledger, paths), [paths[0]]);
  assert.deepEqual(await cluster.readable(await cluster.pod(LEDGER, OF_LEDGER), paths), [paths[0]]);
  assert.deepEqual(await cluster.readable(preview, paths), []);
  await assert.rejects(cluster.accountLogin(PREVIEW, OF_PREVIEWS), REFUSED);
  await assert.rejects(vault.request('GET', cluster.rolePath(OF_PREVIEWS)), { status: 404 });
  assert.doesNotMatch(await cluster.apply({}, '--dry-run'), /Would/);
});

test('a group takes over a namespace that has a role only with consent, and follows its patterns', async () => {
  const cluster = new ClusterInVault(vault, 'takes');
  await cluster.apply({});
  await cluster.createRole('pr-tools');
  const file = { groups: [previews('takes')] };
  await assert.rejects(
    cluster.apply(file),
    /pr-tools: secret\/takes\/apps\/pr-tools\/.*--as-given=access/s,
  );
  await cluster.apply(file, '--as-given=access');
  await cluster.apply({ groups: [previews('takes', { namespaces: ['pr-tools', 'demo'] })] });
  await cluster.pod({ namespace: 'demo' }, OF_PREVIEWS);
  await assert.rejects(cluster.accountLogin(PREVIEW, OF_PREVIEWS), REFUSED);
});

test('the removal leaves none of their policies', async () => {
  const cluster = new ClusterInVault(vault, 'removed');
  await cluster.apply({ grants: [PRIVATE], groups: [previews('removed')] });
  await cluster.administrator.removes(cluster.plan({}));
  const { data } = await vault.request<{ data: { keys: string[] } }>(
    'GET',
    'sys/policies/acl?list=true',
  );
  assert.deepEqual(
    data.keys.filter((name) => name.startsWith('removed-')),
    [],
  );
});
