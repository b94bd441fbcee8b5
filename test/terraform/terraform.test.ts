/** The Terraform file of `setup`, applied by the real OpenTofu and Terraform to a real Vault. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdirSync, symlinkSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterEach, test } from 'node:test';
import { parse } from 'yaml';
import { POLICY_MARKER, TERRAFORM_SUFFIX } from '../../src/cli/common/access/marks.ts';
import type { SetupPlan } from '../../src/cli/common/access/plan.ts';
import { setupTerraform } from '../../src/cli/setup/terraform/terraform.ts';
import { namespaceRoleParameters } from '../../src/controller/delivery/namespace-roles.ts';
import { TRIAL_ROLE } from '../../src/shared/wire/role-name.ts';
import { formerCheckout } from '../support/former/former-dist.ts';
import { shared } from '../support/installation/shared.ts';
import { quoting } from '../support/quoting.ts';
import { AdminClient } from '../support/real/admin-client.ts';
import { type OpenBao, startOpenBao } from '../support/real/openbao.ts';
import { likeOpenBao274 } from '../support/servers/openbao-2.7.4.ts';
import { Administrator, kvOn, planFor } from '../support/setup.ts';
import { restoreSetup } from '../support/stored.ts';
import { Tofu } from '../support/tofu.ts';
import { NAMESPACE_ROLE, tokenIssuer } from '../support/vault/service-accounts.ts';
import { fromGuide, NO_CHANGES, tokenWith } from './vault.ts';

interface Answer {
  readonly data: Record<string, string>;
  readonly auth: { readonly client_token: string };
}

const DENIED = { status: 403 };
const MAIL = 'secret/data/shared/mail';
const ACCESS = {
  folder: 'teams/{namespace}/prod',
  namespaces: ['shop', 'billing', 'team-*'],
  engines: { 'old/kv': 1 },
  grants: [
    { namespaces: ['shop', 'billing'], read: ['secret/shared/mail', 'old/kv/a/*'], write: [] },
    { namespaces: ['shop'], read: ['database/creds/orders'], write: ['pki/issue/shop'] },
  ],
} satisfies Partial<SetupPlan>;

const cluster = tokenIssuer();
const vault = await shared(startWithSecrets());

// A plan would refuse the folder of an earlier test's cluster.
afterEach(async () => {
  const { data } = await vault.request<Answer>('GET', 'sys/auth');
  for (const mount of Object.keys(data).filter((path) => path !== 'token/')) {
    await vault.request('DELETE', `sys/auth/${mount}`);
  }
});

async function startWithSecrets(): Promise<OpenBao> {
  const server = await startOpenBao();
  await kvOn(server);
  await kvOn(server, 'old/kv', 1);
  for (const type of ['database', 'pki'])
    await server.request('POST', `sys/mounts/${type}`, { type });
  for (const path of ['shared/mail', 'teams/shop/prod/db']) {
    await server.request('POST', `secret/data/${path}`, { data: { password: 'hunter2' } });
  }
  return server;
}

function planOf(name: string, more: Partial<SetupPlan> = {}): SetupPlan {
  return { ...planFor(vault, cluster, name), ...more };
}

const post = (path: string, body = {}) => vault.request<Answer>('POST', path, body);

/** The variables for a token that has only the guide's policy. */
function leastRights(name: string, headers = {}): Promise<NodeJS.ProcessEnv> {
  return tokenWith(vault, fromGuide('The token', 'hcl', name), headers);
}

/** Creates a namespace's role as the controllers do. */
function createRole(name: string, role: string) {
  const shape = { ...NAMESPACE_ROLE, token_policies: `${name}-own-folder` };
  return post(`auth/${name}-pods/role/${role}`, shape);
}

/** Creates a namespace's role with the controllers' policy, and with the behavior of OpenBao 2.7.4. */
async function controllersCreateRole(name: string, role: string): Promise<void> {
  await using newer = await likeOpenBao274(vault);
  const { auth } = await post('auth/token/create', { policies: [`${name}-controllers`] });
  const client = new AdminClient(`${newer.url}/v1/`, { 'x-vault-token': auth.client_token });
  const shape = namespaceRoleParameters(`${name}-own-folder`);
  await client.request('POST', `auth/${name}-pods/role/${role}`, shape);
}

/** Logs in as a pod does: its service account fetches the role_id, and the controllers mint the secret_id. */
async function podOf(name: string, namespace: string, issuer?: string) {
  const logIn = async (mount: string, body: object) =>
    (await post(`auth/${name}-${mount}/login`, body)).auth.client_token;
  const jwt = (account: object) =>
    cluster.token({ namespace, ...(issuer && { issuer }), ...account });
  const role = `auth/${name}-pods/role/${namespace}`;
  const account = await logIn('accounts', { role: 'role-id', jwt: jwt({}) });
  const roleId = (await vault.requestAs<Answer>(account, 'GET', `${role}/role-id`)).data['role_id'];
  const controller = await logIn('accounts', {
    role: 'controllers',
    jwt: jwt({
      namespace: 'kubernetes-vault',
      name: 'kubernetes-vault',
      audience: 'kubernetes-vault-controllers',
    }),
  });
  const headers = { 'x-vault-token': controller, 'x-vault-wrap-ttl': '60s' };
  const wrapped = await vault.request<{ wrap_info: object }>(
    'POST',
    `${role}/secret-id`,
    {},
    headers,
  );
  const { data } = await post('sys/wrapping/unwrap', {
    token: Reflect.get(wrapped.wrap_info, 'token'),
  });
  const token = await logIn('pods', { role_id: roleId, secret_id: data['secret_id'] });
  return {
    roleId: String(roleId),
    read: (path: string) => vault.requestAs(token, 'GET', path),
    renew: () => vault.requestAs(token, 'POST', 'auth/token/renew-self'),
  };
}

/** All that a Vault has for a cluster, without the random accessors and the marks of the tool that wrote it. */
async function stateOf(server: OpenBao, name: string): Promise<unknown> {
  const list = async (path: string) =>
    (await server.request<{ data: { keys: string[] } }>('LIST', path)).data.keys.map(
      (key) => `${path}/${key}`,
    );
  const paths = [
    ...['accounts', 'pods'].map((mount) => `sys/auth/${name}-${mount}/tune`),
    `auth/${name}-accounts/config`,
    ...(await list(`auth/${name}-accounts/role`)),
    ...(await list(`auth/${name}-pods/role`)),
    ...(await list('sys/policies/acl')).filter((path) => path.includes(`/${name}-`)),
  ];
  const entries = paths.map(async (path) => {
    const { data } = await server.request<Answer>('GET', path);
    return [path, data['policy'] ?? data];
  });
  return JSON.parse(
    JSON.stringify(Object.fromEntries(await Promise.all(entries))),
    (key, value) => {
      // The provider always sends the claims. For none, Vault returns what it was sent: an empty map, or null.
      if (key === 'bound_claims') return value ?? {};
      if (typeof value !== 'string') return value;
      return value
        .replaceAll(/(auth_[a-z]+)_[0-9a-f]{8}/g, '$1')
        .replace(TERRAFORM_SUFFIX, '')
        .replace(POLICY_MARKER, '')
        .trim();
    },
  );
}

/** An issuer that publishes the cluster's key, unless the request matches `refused`. */
async function publishing(refused = /^$/) {
  const server = createServer(({ url = '' }, response) => {
    const body =
      url === '/keys' ? { keys: [cluster.publicJwk] } : { issuer, jwks_uri: `${issuer}/keys` };
    response.writeHead(refused.test(url) ? 401 : 200, { 'content-type': 'application/json' });
    response.end(JSON.stringify(body));
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const issuer = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const plan = (name: string) => planOf(name, { cluster: { ...planOf(name).cluster, issuer } });
  return { issuer, plan, [Symbol.dispose]: () => server.close().closeAllConnections() };
}

test('the script and OpenTofu leave the same state and values, and a second run of each changes nothing', async () => {
  await using other = await startWithSecrets();
  const plan = planOf('same', ACCESS);
  const administrator = new Administrator(other);
  await administrator.setsUp({ ...plan, vault: { ...plan.vault, address: other.addr } });
  using tofu = await Tofu.initialized(vault);
  await tofu.apply(setupTerraform(plan), await leastRights('same'));
  assert.deepEqual(await stateOf(vault, 'same'), await stateOf(other, 'same'));
  const values = administrator.values();
  values.namespaceRoles.managedBy = 'terraform';
  // Only the script's values may follow an older values.yaml, whose other logins they clear.
  values.vault.auth = { kubernetes: values.vault.auth.kubernetes };
  assert.deepEqual(parse(await tofu.run('output -raw kubernetes_vault_same_values')), values);
  await tofu.run('fmt -check -diff');
  await tofu.run(NO_CHANGES);
  assert.equal(await administrator.types('sh setup.sh --dry-run'), '');
  assert.doesNotMatch(await administrator.types('sh setup.sh'), /^Will /m);
  assert.deepEqual(await stateOf(vault, 'same'), await stateOf(other, 'same'));
});

test('a grant adopts the controllers’ role, and is taken away without it; the guide’s removal leaves nothing', async () => {
  using tofu = await Tofu.initialized(vault);
  const withoutGrants = setupTerraform(planOf('life', { ...ACCESS, grants: [] }));
  await tofu.apply(withoutGrants);
  await createRole('life', 'shop');
  const early = await podOf('life', 'shop');
  await early.read('secret/data/teams/shop/prod/db');
  await assert.rejects(podOf('life', 'unlisted'), { status: 400 });

  await tofu.apply(setupTerraform(planOf('life', ACCESS)));
  const pod = await podOf('life', 'shop');
  assert.equal(pod.roleId, early.roleId);
  await pod.read(MAIL);
  await early.renew();
  assert.ok(tofu.state().includes('auth/life-pods/role/shop'));
  for (const secret of [
    pod.roleId,
    (await podOf('life', 'billing')).roleId,
    'hunter2',
    vault.rootToken,
  ]) {
    assert.ok(!tofu.state().includes(secret));
  }

  const rights = await leastRights('life');
  await tofu.apply(withoutGrants, rights);
  await assert.rejects(pod.read(MAIL), DENIED);
  await pod.renew();
  await pod.read('secret/data/teams/shop/prod/db');
  assert.equal((await podOf('life', 'shop')).roleId, pod.roleId);

  const administrator = new Administrator(vault);
  await assert.rejects(
    administrator.removes(planOf('life')),
    quoting('src/cli/common/configure/vault-state.ts', 'Terraform manages'),
  );
  await administrator.types(fromGuide('Remove everything', 'sh', 'life'));
  await assert.rejects(
    administrator.removes(planOf('life')),
    quoting('src/cli/setup/in-use.ts', 'pods still have tokens'),
  );
  await pod.renew();
  await administrator.types('vault lease revoke -prefix -sync auth/life-pods/login');
  assert.match(
    await administrator.removes(planOf('life', { uninstalledAt: Date.now() })),
    quoting('src/cli/setup/removal.ts', /Will /, 'delete the entities'),
  );
  await tofu.apply('', rights);
  await assert.rejects(pod.read('secret/data/teams/shop/prod/db'), DENIED);
  const left = [await vault.request('GET', 'sys/auth'), await vault.request('GET', 'sys/policy')];
  assert.doesNotMatch(JSON.stringify(left), /life-/);
  await vault.request('GET', MAIL);
});

test('the imports take over the script’s installation, and a running pod notices nothing', async () => {
  const plan = planOf('taken', ACCESS);
  await new Administrator(vault).setsUp(plan);
  const [pod, before] = [await podOf('taken', 'shop'), await stateOf(vault, 'taken')];
  using tofu = await Tofu.initialized(vault);
  await assert.rejects(
    tofu.apply(setupTerraform({ ...plan, grants: [] })),
    /path is already in use/,
  );
  assert.deepEqual(await stateOf(vault, 'taken'), before);

  const output = await tofu.apply(
    setupTerraform(plan, { imports: true }),
    await leastRights('taken'),
  );
  assert.match(output, /Plan: 7 to import, \d+ to add, \d+ to change, 0 to destroy/);
  assert.deepEqual(await stateOf(vault, 'taken'), before);
  await pod.renew();
  await pod.read(MAIL);
  assert.ok(!tofu.state().includes(pod.roleId));
  await tofu.run('fmt -check -diff');
  await tofu.run(NO_CHANGES);
  tofu.use(setupTerraform(plan));
  await tofu.run(NO_CHANGES);
});

test('the imports take over a stored setup from before layouts and grants', async (t) => {
  await post('secret/data/apps/shop/db', { data: { password: 'hunter2' } });
  t.after(() => vault.request('DELETE', 'secret/metadata/apps/shop/db'));
  await restoreSetup(vault, cluster, 'before-grants');
  await createRole('former', 'shop');
  const pod = await podOf('former', 'shop');
  using tofu = await Tofu.initialized(vault);
  const plan = planOf('former', { engines: ACCESS.engines, grants: ACCESS.grants });
  assert.match(
    await tofu.apply(setupTerraform(plan, { imports: true })),
    /7 imported, .* 0 destroyed/,
  );
  await pod.renew();
  await pod.read('secret/data/apps/shop/db');
  await (await podOf('former', 'shop')).read(MAIL);
  await tofu.run(NO_CHANGES);
});

test('Terraform applies the file, also over that of the last release, and a running pod notices nothing', async () => {
  using fresh = await Tofu.initialized(vault, 'terraform');
  await fresh.apply(setupTerraform(planOf('fresh', ACCESS)), await leastRights('fresh'));
  await (await podOf('fresh', 'shop')).read(MAIL);
  await controllersCreateRole('fresh', 'team-a');
  const values = parse(await fresh.run('output -raw kubernetes_vault_fresh_values'));
  assert.equal(values.namespaceRoles.managedBy, 'terraform');

  using upgraded = await Tofu.initialized(vault, 'terraform');
  const checkout = await formerCheckout(upgraded.folder.path);
  symlinkSync(join(import.meta.dirname, '../../node_modules'), join(checkout, 'node_modules'));
  const former = await import(join(checkout, 'src/cli/setup/terraform/terraform.ts'));
  const plan = planOf('upgraded', { ...ACCESS, folder: 'upgraded' });
  await upgraded.apply(former.setupTerraform(plan));
  const pod = await podOf('upgraded', 'shop');
  assert.match(await upgraded.apply(setupTerraform(plan)), / 0 destroyed/);
  await pod.renew();
  await pod.read(MAIL);
  await controllersCreateRole('upgraded', 'team-a');
  await upgraded.run(NO_CHANGES);
});

test('the imports stop at whatever would cut pods off, or leave a grant behind', async () => {
  using published = await publishing(/keys/);
  const plan = published.plan('unfit');
  await new Administrator(vault).setsUp({
    ...plan,
    engines: ACCESS.engines,
    grants: ACCESS.grants,
    copyKeys: true,
  });
  for (const name of ['own-folder', 'grants.shop']) {
    const path = `sys/policies/acl/unfit-${name}`;
    const { data } = await vault.request<Answer>('GET', path);
    await post(path, { policy: `${data['policy']}\npath "a" { capabilities = ["read"] }` });
  }
  const before = await stateOf(vault, 'unfit');
  using tofu = await Tofu.initialized(vault);
  const output = await tofu
    .apply(setupTerraform({ ...plan, folder: 'other' }, { imports: true, asGiven: ['folder'] }))
    .catch(String);
  assert.match(
    output,
    quoting(
      'src/cli/setup/terraform/imports.ts',
      /auth\/unfit-pods /,
      'is missing, or was set up for something else',
    ),
  );
  assert.match(
    output,
    quoting('src/cli/setup/terraform/imports.ts', 'print this file with --copy-keys'),
  );
  assert.match(
    output,
    quoting('src/cli/setup/terraform/imports.ts', 'for a namespace, service account or group that'),
  );
  const withGrants = { ...plan, engines: ACCESS.engines, grants: ACCESS.grants, copyKeys: true };
  const added = await tofu.apply(setupTerraform(withGrants, { imports: true })).catch(String);
  const withOwnLines = quoting(
    'src/cli/setup/terraform/imports.ts',
    /policy (\S+) /g,
    'has lines below',
  );
  assert.deepEqual([...added.matchAll(withOwnLines)].map(([, name = '']) => name).toSorted(), [
    'unfit-grants.shop',
    'unfit-own-folder',
  ]);
  assert.deepEqual(await stateOf(vault, 'unfit'), before);
});

test('a layout is refused while an unlisted namespace has a role', async () => {
  using tofu = await Tofu.initialized(vault);
  await tofu.apply(setupTerraform(planOf('moved')));
  for (const role of ['shop', 'shop.ledger', 'shop-eu', 'team-a', 'prod', TRIAL_ROLE])
    await createRole('moved', role);
  const [pod, before] = [await podOf('moved', 'shop'), await stateOf(vault, 'moved')];
  const file = setupTerraform(planOf('moved', ACCESS), { asGiven: ['folder'] });
  await assert.rejects(
    tofu.apply(file),
    quoting('src/cli/setup/terraform/checks.ts', 'of the new layout', /: prod, shop-eu\. /),
  );
  assert.deepEqual(await stateOf(vault, 'moved'), before);
  for (const role of ['shop-eu', 'prod'])
    await vault.request('DELETE', `auth/moved-pods/role/${role}`);
  assert.match(await tofu.apply(file, await leastRights('moved')), / 0 destroyed/);
  await pod.read('secret/data/teams/shop/prod/db');
  await assert.rejects(pod.read('secret/data/apps/shop/db'), DENIED);
});

test('the layout of a mount without roles changes as the file’s comment says', async () => {
  using tofu = await Tofu.initialized(vault);
  await tofu.apply(setupTerraform(planOf('empty')));
  const file = setupTerraform(planOf('empty', ACCESS), { asGiven: ['folder'] });
  await assert.rejects(tofu.apply(file), /no secrets found/);
  await new Administrator(vault).types(String(/(?<=check with: )vault auth tune .*/.exec(file)));
  const ofAnother = { ...planOf('empty').cluster, id: 'another-uid' };
  await assert.rejects(
    tofu.apply(setupTerraform(planOf('empty', { ...ACCESS, cluster: ofAnother }))),
    quoting('src/cli/setup/terraform/checks.ts', 'belongs to another cluster'),
  );
  assert.match(await tofu.apply(file), / 0 destroyed/);
});

test('an apply restores mounts that were disabled, and the guide’s override and repair work', async () => {
  using tofu = await Tofu.initialized(vault);
  const file = setupTerraform(planOf('lost', ACCESS));
  tofu.folder.write('kubernetes-vault_override.tf', fromGuide('Your own settings', 'hcl', 'lost'));
  await tofu.apply(file);
  const before = await stateOf(vault, 'lost');
  assert.match(JSON.stringify(before), /"token_policies":\[[^\]]*"kubernetes-vault"/);
  for (const mount of ['accounts', 'pods']) await vault.request('DELETE', `sys/auth/lost-${mount}`);
  await tofu.apply(file);
  assert.deepEqual(await stateOf(vault, 'lost'), before);
  await (await podOf('lost', 'shop')).read(MAIL);
  await post('sys/auth/lost-pods/tune', { user_lockout_config: { lockout_disable: false } });
  const repair = fromGuide('Your own settings', 'sh', 'lost')
    .trim()
    .replace(/^tofu /, '');
  await tofu.run(`${repair} -auto-approve`);
  assert.deepEqual(await stateOf(vault, 'lost'), before);
});

test('an engine that is missing or of another kind stops the plan, and version 1 turns rollouts off', async () => {
  using tofu = await Tofu.initialized(vault);
  const wrong = planOf('old', { kv: 'old/kv', engines: { secret: 1 } });
  await kvOn(vault, 'unnamed');
  const grants = [
    { namespaces: ['shop'], read: ['data/x', 'database/creds/a'], write: ['unnamed/data/x'] },
  ];
  const engines = { ...wrong.engines, missing: 1, pki: 1 } as const;
  const output = await tofu.apply(setupTerraform({ ...wrong, engines, grants })).catch(String);
  const withoutEngine = quoting('src/cli/setup/terraform/checks.ts', 'A grant names', / ([^,]+)/g);
  assert.deepEqual(
    [...output.matchAll(withoutEngine)].map(([, path]) => path),
    ['data/x', 'unnamed/data/x'],
  );
  assert.match(
    output,
    quoting('src/cli/setup/terraform/checks.ts', /missing\/ /, 'is not a KV engine'),
  );
  assert.match(
    output,
    quoting('src/cli/setup/terraform/checks.ts', /pki\/ /, 'is not a KV engine'),
  );
  assert.match(
    output,
    quoting(
      'src/cli/setup/terraform/checks.ts',
      /old\/kv\/ /,
      'is not a KV engine of version',
      / 2/,
    ),
  );
  assert.match(
    output,
    quoting(
      'src/cli/setup/terraform/checks.ts',
      /secret\/ /,
      'is not a KV engine of version',
      / 1/,
    ),
  );
  await tofu.apply(setupTerraform({ ...wrong, engines: ACCESS.engines, namespaces: ['shop'] }));
  await post('old/kv/apps/shop/db', { a: 'b' });
  await createRole('old', 'shop');
  await (await podOf('old', 'shop')).read('old/kv/apps/shop/db');
  assert.equal(
    parse(await tofu.run('output -raw kubernetes_vault_old_values')).rollouts.enabled,
    false,
  );
});

test('Vault discovers the keys; if it cannot reach the issuer, the apply fails, and a copy works', async () => {
  using reachable = await publishing();
  using refusing = await publishing(/./);
  using tofu = await Tofu.initialized(vault);
  await assert.rejects(
    tofu.apply(setupTerraform(refusing.plan('keys'))),
    /error checking oidc discovery URL/,
  );
  await tofu.apply(setupTerraform({ ...refusing.plan('keys'), copyKeys: true }));
  await createRole('keys', 'shop');
  await podOf('keys', 'shop', refusing.issuer);
  await tofu.apply(setupTerraform(reachable.plan('keys')));
  await podOf('keys', 'shop', reachable.issuer);
  await assert.rejects(podOf('keys', 'shop', refusing.issuer), { status: 400 });
  await tofu.run(NO_CHANGES);
});

test('text stays text, and two clusters share one configuration', async () => {
  const text = `"\${file("x")} $\${a} $$\${b} %{ if true } %%{c} \\n \\b \b\f\t\r\nEOT\n$`;
  const invocation = {
    command: `kubernetes-vault setup -f '\${a} $\${b} %{ if c } \\n EOT'`,
    omitted: [],
  };
  const plan = planOf('no', { invocation, registry: text, folder: `a\${b}$\${c}%{d}EOT` });
  using tofu = await Tofu.initialized(vault);
  tofu.folder.write('second.tf', setupTerraform(planOf('1st-cluster', ACCESS)));
  await tofu.apply(setupTerraform(plan));
  await tofu.run('fmt -check -diff');
  assert.equal(
    parse(await tofu.run('output -raw kubernetes_vault_no_values')).global.imageRegistry,
    text,
  );
  const { data } = await vault.request<Answer>('GET', 'sys/policies/acl/no-own-folder');
  assert.ok(data['policy']?.includes(`"secret/data/${plan.folder}/{{`));
  const controllers = await vault.request<Answer>('GET', 'sys/policies/acl/no-controllers');
  assert.ok(controllers.data['policy']?.includes(`${invocation.command}\n`));
});

test('a file for a Vault namespace is applied only there', async (t) => {
  if (!(await vault.hasNamespaces())) return t.skip('this Vault has no namespaces');
  const inTeam = { 'x-vault-namespace': 'team' };
  await post('sys/namespaces/team');
  await kvOn(vault, 'secret', 2, inTeam);
  const file = setupTerraform(
    planOf('nested', { namespaces: ['*'], vault: { ...planOf('').vault, namespace: 'team' } }),
  );
  using tofu = await Tofu.initialized(vault);
  await assert.rejects(
    tofu.apply(file),
    quoting('src/cli/setup/terraform/checks.ts', 'This file is for the Vault namespace', / team/),
  );
  await tofu.apply(file, { ...(await leastRights('nested', inTeam)), VAULT_NAMESPACE: 'team' });
  await vault.request('GET', 'auth/nested-accounts/role/role-id', undefined, inTeam);
});

test('a module with depends_on is applied, and still checks the roles before a new layout', async () => {
  using tofu = await Tofu.initialized(vault);
  const root = (input: number) => `resource "terraform_data" "first" { input = ${input} }
module "inner" {
  source     = "./inner"
  depends_on = [terraform_data.first]
}`;
  const print = (folder: string) =>
    tofu.folder.write(
      'inner/main.tf',
      setupTerraform(planOf('inner', { ...ACCESS, folder }), { asGiven: ['folder'] }),
    );
  mkdirSync(tofu.folder.file('inner'));
  print('apps');
  tofu.use(root(1));
  await tofu.run('get');
  await tofu.apply(root(1), await leastRights('inner'));
  await tofu.run(NO_CHANGES);
  await createRole('inner', 'prod');
  const before = await stateOf(vault, 'inner');
  print(ACCESS.folder);
  await assert.rejects(
    tofu.apply(root(2)),
    quoting('src/cli/setup/terraform/checks.ts', 'of the new layout', /: prod\. /),
  );
  assert.deepEqual(await stateOf(vault, 'inner'), before);
});
