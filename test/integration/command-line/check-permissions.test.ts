/** `check --vault` and `run` on a Vault that `setup` has configured with grants and a group. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Report } from '../../../src/cli/check/model.ts';
import { loadOptions } from '../../../src/cli/common/access/options/load-options.ts';
import { webWith } from '../../support/check.ts';
import { shared } from '../../support/installation/shared.ts';
import { startOpenBao } from '../../support/real/openbao.ts';
import { Administrator, kvOn, planFor } from '../../support/setup.ts';
import { tokenIssuer } from '../../support/vault/service-accounts.ts';

const ACCESS = `
database-roles: [database]
grants:
  - { namespaces: ['*'], read: [secret/shared/registry] }
  - { namespaces: [pay], read: [secret/shared/mail] }
  - { namespaces: [pay], service-accounts: [ledger], read: [secret/private/ledger] }
groups:
  - { name: previews, namespaces: ['pr-*'], folder: previews/web, read: [database/creds/web.preview] }
`;

const vault = await shared(startOpenBao());
await kvOn(vault);
for (const mount of ['database', 'warehouse'])
  await vault.request('POST', `sys/mounts/${mount}`, { type: 'database' });
const admin = new Administrator(vault);
admin.folder.write('access.yaml', ACCESS);
const { grants, groups, databaseRoles } = loadOptions({ filename: 'access.yaml' }, () => ACCESS);
await admin.setsUp({ ...planFor(vault, tokenIssuer()), grants, groups, databaseRoles });
const NAMES = [
  'shared/registry',
  'shared/mail',
  'private/ledger',
  'previews/web/db',
  'apps/pay/db',
];
for (const name of NAMES) await vault.request('POST', `secret/data/${name}`, { data: { a: name } });

/** Returns the exit code, and then all output. */
async function typed(command: string, items: object, token = vault.rootToken): Promise<string> {
  admin.folder.write('web.json', JSON.stringify({ kind: 'List', items: [items].flat() }));
  const line = `VAULT_TOKEN=${token} kubernetes-vault ${command} >printed 2>&1`;
  return await admin.types(`${line} && echo 0 || echo $?; cat printed`);
}

function reading(path: string, serviceAccountName?: string) {
  const web = webWith({ secrets: `file = ${path}` });
  Object.assign(web.spec.template.spec, { serviceAccountName });
  return web;
}

/** The namespace, the path, whether the pod can use it, and the pod's service account. */
const CASES: readonly (readonly [string, string, boolean, string?])[] = [
  ['pay', 'database/creds/pay.web', true],
  ['pay', 'warehouse/creds/pay.web', false],
  ['pay', 'database/creds/shop.web', false],
  ['shop', 'secret/shared/registry', true],
  ['shop', 'secret/shared/mail', false],
  ['pay', 'secret/shared/mail', true, 'ledger'],
  ['pay', 'secret/private/ledger', true, 'ledger'],
  ['pay', 'secret/private/ledger', false, 'web'],
  ['pr-1', './db', true],
  ['pr-1', 'secret/shared/registry', true],
  ['pr-1', 'database/creds/web.preview', true],
  ['pr-1', 'database/creds/pr-1.web', false],
  ['pr-1', 'secret/apps/pay/db', false],
];

test("Vault's policies show which paths each pod can use", async () => {
  const items = CASES.map(([namespace, path, , account], index) => ({
    ...reading(path, account),
    metadata: { name: `web-${index}`, namespace },
  }));
  const printed = await typed('check web.json -n pay --strict --vault -o json', items);
  const { workloads }: Report = JSON.parse(printed.replace(/^1\n/, ''));
  for (const [index, [namespace, path, isAllowed]] of CASES.entries()) {
    const workload = workloads.find(({ name }) => name.endsWith(`/web-${index}`));
    assert.deepEqual(
      workload?.findings.flatMap(({ name, severity }) => (name ? `${severity} ${name}` : [])),
      isAllowed ? [] : ['warning needs-grant'],
      `${path} in ${namespace}`,
    );
  }
});

test("a token that can't read policies leaves the namespace's database roles unchecked, unless the file is given", async () => {
  const policy = 'path "secret/data/apps/pay/*" { capabilities = ["read"] }';
  await vault.request('POST', 'sys/policies/acl/developer', { policy });
  const { auth } = await vault.request<{ auth: { client_token: string } }>(
    'POST',
    'auth/token/create',
    { policies: ['developer'] },
  );
  const check = (path: string, flags = '') =>
    typed(`check web.json -n pay --strict --vault ${flags}`, reading(path), auth.client_token);
  assert.match(await check('database/creds/pay.web'), /^0\n.*not fully checked.*--access-file/s);
  assert.match(await check('database/creds/shop.web'), /^1\n.*\[needs-grant]/s);
  assert.match(
    await check('warehouse/creds/pay.web', '--access-file access.yaml'),
    /^1\n.*has errors.*\[needs-grant]/s,
  );
});

test("run reads a preview's secrets from its group's folder", async () => {
  const env = [{ name: 'B', valueFrom: { secretKeyRef: { name: 'from-vault.db', key: 'a' } } }];
  const printed = await typed(
    'run web.json -n pr-1 --access-file access.yaml -- printenv A B',
    webWith({ env: 'A = ./db#a' }, { env }),
  );
  assert.match(printed, /^0\n.*\npreviews\/web\/db\npreviews\/web\/db\n/s);
});

test('the access file and --folder exclude each other', async () => {
  const command = 'check web.json --access-file access.yaml --folder kv/apps';
  assert.match(await typed(command, []), /^2\n.*--access-file.*--folder/);
});
