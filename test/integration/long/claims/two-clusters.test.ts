/** Two clusters on one Vault: once they share a folder, each run warns of it, and the printed advice ends the sharing. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { SetupPlan } from '../../../../src/cli/common/access/plan.ts';
import { doctorComplaints } from '../../../support/doctor/after-setup.ts';
import { quoting } from '../../../support/quoting.ts';
import { type OpenBao, startOpenBao } from '../../../support/real/openbao.ts';
import { Administrator, kvOn, planFor } from '../../../support/setup.ts';
import { NAMESPACE_ROLE, tokenIssuer } from '../../../support/vault/service-accounts.ts';

type Answer = { data: object; auth: { client_token: string } };

const PASSWORD = 'secret/data/apps/shop/db';
const issuer = tokenIssuer();

async function startWithKv(): Promise<OpenBao> {
  const vault = await startOpenBao();
  await kvOn(vault);
  return vault;
}

/** Logs in as staging's `shop`, and returns a function that reads production's password with that token. */
async function stagingReader(vault: OpenBao): Promise<() => Promise<unknown>> {
  const role = 'auth/staging-pods/role/shop';
  await vault.request('POST', role, { ...NAMESPACE_ROLE, token_policies: 'staging-own-folder' });
  const { auth } = await vault.request<Answer>('POST', 'auth/staging-pods/login', {
    ...(await vault.request<Answer>('GET', `${role}/role-id`)).data,
    ...(await vault.request<Answer>('POST', `${role}/secret-id`, {})).data,
  });
  return () => vault.requestAs(auth.client_token, 'GET', PASSWORD);
}

/** Runs the script, and returns what it prints after its Helm commands. */
async function lastWords(
  administrator: Administrator,
  plan: SetupPlan,
  flags = '',
): Promise<string> {
  return (await administrator.setsUp(plan, `${flags} 2>&1`)).replace(/^.*helm test[^\n]*\s*/s, '');
}

/** Gives a token every right but that to read the other clusters' policies. */
async function limitedToProd(vault: OpenBao): Promise<NodeJS.ProcessEnv> {
  const rules = ['auth/*', 'sys/auth*', 'sys/mounts*', 'sys/policies/acl/prod-*'].map(
    (path) => `path "${path}" { capabilities = ["create", "read", "update", "sudo"] }`,
  );
  const policy = [...rules, 'path "sys/policies/acl" { capabilities = ["list"] }'].join('\n');
  await vault.request('POST', 'sys/policies/acl/limited', { policy });
  const body = { policies: ['limited'] };
  const { auth } = await vault.request<Answer>('POST', 'auth/token/create', body);
  return { VAULT_TOKEN: auth.client_token };
}

const advisedFolder = (text: string): string => /folder: '(.+?)'/.exec(text)?.[1] ?? '';
const closingCommand = (text: string): string =>
  /vault policy read .* -$/m.exec(text)?.[0] ?? 'false';

test('the scripts of both clusters end with a warning, until staging is denied production’s password', async () => {
  await using vault = await startWithKv();
  const [ofProd, ofStaging] = [new Administrator(vault), new Administrator(vault)];
  const [prod, staging] = [planFor(vault, issuer), planFor(vault, issuer, 'staging')];
  assert.equal(await lastWords(ofProd, prod), '');
  assert.equal(await lastWords(ofStaging, { ...staging, shareFoldersWith: ['prod'] }), '');
  const warning = await lastWords(ofStaging, staging);
  assert.match(
    warning,
    quoting('src/cli/common/configure/folders.ts', /^/, 'Warning: ', /.*/, 'the cluster', / prod/),
  );
  assert.equal(await lastWords(ofStaging, { ...staging, shareFoldersWith: ['test'] }), warning);
  const limited = new Administrator(vault, 'vault', await limitedToProd(vault));
  assert.match(
    await lastWords(limited, prod),
    quoting(
      'src/cli/common/configure/folders.ts',
      'cannot read the policy',
      /.*/s,
      'the cluster',
      / staging/,
    ),
  );
  await vault.request('POST', PASSWORD, { data: { password: 'of production' } });
  const readPassword = await stagingReader(vault);

  const moved = { ...staging, folder: advisedFolder(warning) };
  const stillOpen = await lastWords(ofStaging, moved);
  assert.match(
    stillOpen,
    quoting('src/cli/common/configure/folders.ts', 'the cluster', / prod.*/s, 'earlier folder'),
  );
  await ofStaging.types(
    'vault policy read staging-own-folder >p.hcl; vault policy fmt p.hcl; vault policy write staging-own-folder p.hcl',
  );
  assert.equal(closingCommand(await lastWords(ofProd, prod)), closingCommand(stillOpen));
  assert.equal(await lastWords(ofStaging, moved), stillOpen);
  const doctor = () => doctorComplaints(vault, ofStaging.folder, moved, { keys: [issuer] });
  const complaints = (await doctor()).join('\n');
  assert.match(complaints, /^warning namespace-roles\.earlier-folder .*secret\/data\/apps\/.*$/);
  assert.equal(closingCommand(complaints), closingCommand(stillOpen));
  await readPassword();

  await ofStaging.types(closingCommand(stillOpen));
  await assert.rejects(readPassword(), { status: 403 });
  assert.equal(await lastWords(ofStaging, moved), '');
  assert.equal(await lastWords(ofProd, prod), '');
  assert.deepEqual(await doctor(), []);
});

test('in the wrong context, the script refuses, and a name that was taken anyway can go to the right cluster', async () => {
  await using vault = await startWithKv();
  const prod = planFor(vault, issuer);
  await new Administrator(vault).setsUp(prod);
  const inProd = (name: string) => ({ ...prod, folder: name, cluster: { ...prod.cluster, name } });
  const administrator = new Administrator(vault);
  await assert.rejects(
    administrator.setsUp(inProd('staging')),
    quoting('src/cli/common/configure/destination.ts', 'already set up as', / prod\./),
  );
  await administrator.setsUp(inProd('staging'), '--as-given=name');
  const otherControllers = { ...inProd('second'), namespace: 'kubernetes' };
  assert.equal(await lastWords(new Administrator(vault), otherControllers), '');

  const stagingIssuer = tokenIssuer();
  const staging = { ...planFor(vault, stagingIssuer, 'staging'), folder: 'staging' };
  assert.equal(await lastWords(administrator, staging, '--as-given=cluster'), '');
  const logIn = (name: string, jwt: string) =>
    vault.request('POST', `auth/${name}-accounts/login`, { role: 'role-id', jwt });
  const shop = { namespace: 'shop' };
  await logIn('staging', stagingIssuer.token(shop));
  await logIn('prod', issuer.token(shop));
  await assert.rejects(logIn('staging', issuer.token(shop)), /signature/);
});
