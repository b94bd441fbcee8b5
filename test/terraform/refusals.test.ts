/** A plan refuses a folder that is in use, a second name and another Vault, but never an installation that works. */
import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { test } from 'node:test';
import { mountMark } from '../../src/cli/common/access/marks.ts';
import type { SetupPlan } from '../../src/cli/common/access/plan.ts';
import { setupTerraform, type TerraformOptions } from '../../src/cli/setup/terraform/terraform.ts';
import { quoting } from '../support/quoting.ts';
import { type OpenBao, startOpenBao } from '../support/real/openbao.ts';
import { Administrator, kvOn, planFor, publishingIssuer } from '../support/setup.ts';
import { Tofu } from '../support/tofu.ts';
import { tokenIssuer } from '../support/vault/service-accounts.ts';
import {
  basicRights,
  fromGuide,
  mountsAndPolicies,
  NO_CHANGES,
  readerIn,
  tokenWith,
} from './vault.ts';

const IN_USE = quoting(
  'src/cli/setup/terraform/used-folder.ts',
  'already has secrets in these subfolders:',
  / (.*?)\. /,
);
const SECOND_NAME = quoting('src/cli/setup/terraform/checks.ts', 'already set up as', / prod\. /);
/** `Tofu` drops the source lines that an error quotes, except from JSON. */
const APPLY_WITH_SOURCE = 'apply -auto-approve -json';
const NEW_FOLDER = { asGiven: ['folder'] };
const issuer = tokenIssuer();

async function startWith(...secrets: string[]): Promise<OpenBao> {
  const vault = await startOpenBao();
  await kvOn(vault);
  for (const path of secrets) await put(vault, path);
  return vault;
}

const put = (vault: OpenBao, path: string) =>
  vault.request('POST', `secret/data/${path}`, { data: { password: 'hunter2' } });

function fileFor(
  vault: OpenBao,
  more: Partial<SetupPlan> = {},
  options?: TerraformOptions,
): string {
  return setupTerraform({ ...planFor(vault, issuer), ...more }, options);
}

test('a folder with secrets is refused, at first and in a move, until the namespaces are listed', async () => {
  await using vault = await startWith('apps/payroll/db', 'apps/note', 'a/b/hr/db', 'a/b/it/db');
  using tofu = await Tofu.initialized(vault);
  const before = await mountsAndPolicies(vault);
  const refusal = await tofu.apply(fileFor(vault)).then(assert.fail, String);
  assert.equal(IN_USE.exec(refusal)?.[1], 'payroll/');
  assert.equal(await mountsAndPolicies(vault), before);
  await tofu.apply(fileFor(vault, { namespaces: ['shop'] }), await basicRights(vault, 'prod'));

  const moving = await tofu
    .apply(fileFor(vault, { folder: 'a/b' }, NEW_FOLDER))
    .then(assert.fail, String);
  assert.equal(IN_USE.exec(moving)?.[1], 'hr/, it/');
  assert.match(moving, /namespaces: \['\*'\]/);
  await tofu.apply(fileFor(vault, { folder: 'a/b', namespaces: ['*'] }, NEW_FOLDER));
  await put(vault, 'a/b/shop/db');
  await (await readerIn(vault, 'prod'))('secret/data/a/b/shop/db');
});

test('a folder without subfolders needs no list, and no value reaches the state', async () => {
  await using vault = await startWith('a/b/note', 'a/c/hr/db');
  using tofu = await Tofu.initialized(vault, 'terraform');
  const token = await tokenWith(vault, fromGuide('The token', 'hcl', 'prod'));
  for (const folder of ['apps', 'a/missing/apps', 'a/b']) {
    await tofu.apply(fileFor(vault, { folder }, NEW_FOLDER), token);
    assert.doesNotMatch(tofu.state(), /hunter2/);
  }
  await tofu.run('fmt -check -diff');
  await tofu.run(NO_CHANGES, token);
});

for (const program of ['opentofu', 'terraform'] as const) {
  test(`${program} refuses to drop the list of namespaces, or to close the folder`, async () => {
    await using vault = await startWith('apps/shop/db');
    using tofu = await Tofu.initialized(vault, program);
    const token = await basicRights(vault, 'prod');
    const namespaces = ['shop', 'team-*'];
    await tofu.apply(fileFor(vault, { namespaces }), token);
    const read = await readerIn(vault, 'prod');
    const jwt = issuer.token({ namespace: 'stranger' });
    const logIn = () => vault.request('POST', 'auth/prod-accounts/login', { role: 'role-id', jwt });

    await assert.rejects(
      tofu.apply(
        fileFor(vault, { grants: [{ namespaces: ['shop'], read: ['secret/a'], write: [] }] }),
        token,
      ),
      quoting('src/cli/setup/terraform/checks.ts', 'printed without a list:', / shop,team-\*\. /),
    );
    assert.doesNotMatch(await mountsAndPolicies(vault), /grants/);
    await assert.rejects(logIn(), { status: 400 });
    await assert.rejects(
      tofu.apply(fileFor(vault, { namespaces, folder: 'new' }, { asGiven: ['name'] }), token),
      quoting(
        'src/cli/setup/terraform/checks.ts',
        'would change from',
        / secret\/apps to secret\/new, .*--as-given=folder/,
      ),
    );
    await read('secret/data/apps/shop/db');

    await tofu.apply(fileFor(vault, { namespaces: ['*'], folder: 'new' }, NEW_FOLDER), token);
    await logIn();
    tofu.use(fileFor(vault, { folder: 'new' }));
    await tofu.run(NO_CHANGES, token);
  });
}

test('a folder in KV version 1 is checked too', async () => {
  await using vault = await startWith();
  await kvOn(vault, 'old/kv', 1);
  await vault.request('POST', 'old/kv/apps/payroll/db', { password: 'hunter2' });
  using tofu = await Tofu.initialized(vault);
  await assert.rejects(
    tofu.apply(fileFor(vault, { kv: 'old/kv', engines: { 'old/kv': 1 } })),
    IN_USE,
  );
});

test('if the engine is empty or cannot be listed, the error quotes the remedy', async () => {
  await using vault = await startWith();
  using tofu = await Tofu.initialized(vault);
  tofu.use(fileFor(vault));
  await assert.rejects(tofu.run(APPLY_WITH_SOURCE), /no secrets found.*namespaces: \['\*'\]/);
  await put(vault, 'other');
  const token = await basicRights(vault, 'prod');
  await assert.rejects(
    tofu.run(APPLY_WITH_SOURCE, token),
    /permission denied.*namespaces: \['\*'\]/,
  );
  assert.doesNotMatch(await mountsAndPolicies(vault), /prod-/);
  await tofu.apply(fileFor(vault, { namespaces: ['*'] }), token);
});

test('a child module requires the list for a new folder, and only then', async () => {
  await using vault = await startWith('apps/payroll/db');
  using tofu = await Tofu.initialized(vault);
  const root = (input: number) => `resource "terraform_data" "first" { input = ${input} }
module "inner" {
  source     = "./inner"
  depends_on = [terraform_data.first]
}`;
  mkdirSync(tofu.folder.file('inner'));
  tofu.folder.write('inner/main.tf', fileFor(vault));
  tofu.use(root(1));
  await tofu.run('get');
  await assert.rejects(
    tofu.apply(root(1)),
    quoting('src/cli/setup/terraform/used-folder.ts', 'In a child module'),
  );
  assert.doesNotMatch(await mountsAndPolicies(vault), /prod-/);
  const token = await basicRights(vault, 'prod');
  tofu.folder.write('inner/main.tf', fileFor(vault, { namespaces: ['*'] }));
  await tofu.apply(root(2), token);
  tofu.folder.write('inner/main.tf', fileFor(vault));
  await tofu.apply(root(3), token);
});

/** Adds all that a first installation of `prod` would be refused for: secrets, an overlap and another name. */
async function crowd(vault: OpenBao): Promise<void> {
  await put(vault, 'apps/shop/db');
  const description = mountMark(planFor(vault, issuer));
  await vault.request('POST', 'sys/auth/twin-pods', { type: 'approle', description });
}

test('an interrupted apply is completed, and its token needs no access to the engine', async () => {
  await using vault = await startWith('other');
  using tofu = await Tofu.initialized(vault);
  tofu.use(fileFor(vault));
  await tofu.run('apply -auto-approve -target=vault_auth_backend.kubernetes_vault_prod_accounts');
  await crowd(vault);
  const token = await basicRights(vault, 'prod');
  await tofu.run('apply -auto-approve', token);
  await (await readerIn(vault, 'prod'))('secret/data/apps/shop/db');
  tofu.use(fileFor(vault, {}, { isInstalled: true }));
  await tofu.run(NO_CHANGES, token);
});

test('the import of a working installation is not refused', async () => {
  await using vault = await startWith();
  await new Administrator(vault).setsUp(planFor(vault, issuer));
  await crowd(vault);
  using tofu = await Tofu.initialized(vault);
  const forImport = [
    'path "sys/policies/acl" { capabilities = ["list"] }',
    'path "sys/policy" { capabilities = ["read"] }',
  ];
  const token = await basicRights(vault, 'prod', forImport.join('\n'));
  await tofu.apply(fileFor(vault, {}, { imports: true, isInstalled: true }), token);
  tofu.use(fileFor(vault, {}, { isInstalled: true }));
  await tofu.run(NO_CHANGES, token);
});

test('a second name for the same cluster and controllers is refused without --as-given=name', async () => {
  await using vault = await startWith('other');
  using ofProd = await Tofu.initialized(vault);
  await ofProd.apply(fileFor(vault));
  const cluster = { ...planFor(vault, issuer).cluster, name: 'staging' };
  const renamed = { cluster, folder: 'staging' };
  using tofu = await Tofu.initialized(vault);
  const before = await mountsAndPolicies(vault);
  await assert.rejects(tofu.apply(fileFor(vault, renamed, { asGiven: ['vault'] })), SECOND_NAME);
  await assert.rejects(
    tofu.apply(fileFor(vault, { cluster }, { asGiven: ['name'] })),
    quoting('src/cli/setup/terraform/shared-folders.ts', 'would overlap'),
  );
  assert.equal(await mountsAndPolicies(vault), before);
  tofu.use(fileFor(vault, { ...renamed, namespace: 'kubernetes' }));
  await tofu.run('plan');

  await tofu.apply(fileFor(vault, renamed, { asGiven: ['name'] }));
  await tofu.apply(fileFor(vault, renamed));
  await ofProd.run(NO_CHANGES);
});

test('the file of an installed cluster is refused by another Vault without --as-given=vault', async () => {
  await using vault = await startWith('other');
  await using other = await startWith('other');
  using tofu = await Tofu.initialized(vault);
  await tofu.apply(fileFor(vault));
  const elsewhere = { VAULT_ADDR: other.addr, VAULT_TOKEN: other.rootToken };
  await assert.rejects(
    tofu.apply(fileFor(vault, {}, { isInstalled: true, asGiven: ['name'] }), elsewhere),
    quoting('src/cli/setup/terraform/checks.ts', 'has neither', /.*--as-given=vault/),
  );
  assert.doesNotMatch(await mountsAndPolicies(other), /prod-/);
  await tofu.run(NO_CHANGES);
  await tofu.apply(fileFor(vault, {}, { isInstalled: true, asGiven: ['vault'] }), elsewhere);
  assert.match(await mountsAndPolicies(other), /prod-pods/);
});

test('a rebuilt cluster takes its mounts over, and its folder is still checked', async () => {
  await using vault = await startWith('used/payroll/db');
  using tofu = await Tofu.initialized(vault);
  await tofu.apply(fileFor(vault));
  await put(vault, 'apps/shop/db');
  await readerIn(vault, 'prod');
  const cluster = { ...planFor(vault, issuer).cluster, id: 'another-uid' };
  const refusal = await tofu.apply(fileFor(vault, { cluster })).then(assert.fail, String);
  assert.match(
    refusal,
    quoting('src/cli/setup/terraform/checks.ts', /auth\/prod-pods /, 'belongs to another cluster'),
  );
  await new Administrator(vault).types(String(/vault auth tune .*? prod-pods/.exec(refusal)));
  await assert.rejects(tofu.apply(fileFor(vault, { cluster, folder: 'used' }, NEW_FOLDER)), IN_USE);
  await assert.rejects(
    tofu.apply(fileFor(vault, { cluster, folder: 'used', namespaces: ['payroll'] }, NEW_FOLDER)),
    quoting('src/cli/setup/terraform/checks.ts', 'of the new layout', /: shop\. /),
  );
  assert.match(await tofu.apply(fileFor(vault, { cluster })), / 0 destroyed/);
});

test('an unreachable issuer fails each apply, admits nobody, and never replaces keys that work', async () => {
  await using vault = await startWith('other');
  using published = await publishingIssuer();
  published.state.refused = /./;
  const cluster = { ...planFor(vault, issuer).cluster, issuer: published.issuer };
  const jwt = issuer.token({ namespace: 'shop', issuer: published.issuer });
  const logIn = () => vault.request('POST', 'auth/prod-accounts/login', { role: 'role-id', jwt });
  const failure = /error checking oidc discovery URL.*copy-keys: true/;
  using tofu = await Tofu.initialized(vault);
  tofu.use(fileFor(vault, { cluster }));
  await assert.rejects(tofu.run(APPLY_WITH_SOURCE), failure);
  assert.match(await mountsAndPolicies(vault), /prod-pods.*prod-own-folder/);
  await assert.rejects(logIn(), /could not load configuration/);

  await tofu.apply(fileFor(vault, { cluster, copyKeys: true }));
  await logIn();
  tofu.use(fileFor(vault, { cluster }));
  await assert.rejects(tofu.run(APPLY_WITH_SOURCE), failure);
  await assert.rejects(tofu.run(APPLY_WITH_SOURCE), failure);
  await logIn();
});

test('database-roles accepts only the mounts of other engines than KV, and opens the roles of a namespace', async () => {
  await using vault = await startWith('other');
  await vault.request('POST', 'sys/mounts/database', { type: 'database' });
  using tofu = await Tofu.initialized(vault);
  await kvOn(vault, 'legacy', 1);
  const databaseRoles = ['database', 'database/creds', 'legacy', 'missing'];
  const refusal = await tofu.apply(fileFor(vault, { databaseRoles })).then(assert.fail, String);
  const named = quoting('src/cli/setup/terraform/checks.ts', '"database-roles" lists', / ([^,]+)/g);
  assert.deepEqual(
    [...refusal.matchAll(named)].map(([, mount]) => mount),
    databaseRoles.slice(1),
  );
  await tofu.apply(fileFor(vault, { databaseRoles: ['database'] }));
  const read = await readerIn(vault, 'prod');
  for (const kind of ['creds', 'static-creds']) {
    await assert.rejects(read(`database/${kind}/shop.orders`), /unknown role/);
    await assert.rejects(read(`database/${kind}/shop-eu.orders`), { status: 403 });
  }
  assert.match(
    await tofu.run('output -raw kubernetes_vault_prod_values'),
    /"leaseMounts":\s+- "database"/,
  );
});
