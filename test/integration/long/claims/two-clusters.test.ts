/** Two clusters on one Vault: each run warns of a shared folder, and the printed advice ends the sharing. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { SetupPlan } from '../../../../src/cli/common/access/plan.ts';
import { setupTerraform } from '../../../../src/cli/setup/terraform/terraform.ts';
import { doctorComplaints } from '../../../support/doctor/after-setup.ts';
import { quoting } from '../../../support/quoting.ts';
import { type OpenBao, startOpenBao } from '../../../support/real/openbao.ts';
import { Administrator, kvOn, planFor } from '../../../support/setup.ts';
import { Tofu } from '../../../support/tofu.ts';
import { NAMESPACE_ROLE, tokenIssuer } from '../../../support/vault/service-accounts.ts';

type Answer = { data: object; auth: { client_token: string } };

const PASSWORD = 'secret/data/apps/shop/db';
const issuer = tokenIssuer();

async function startWithPassword(): Promise<OpenBao> {
  const vault = await startOpenBao();
  await kvOn(vault);
  await vault.request('POST', PASSWORD, { data: { password: 'of production' } });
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

/** Runs the script, and returns what it prints after its Helm command. */
async function lastWords(administrator: Administrator, plan: SetupPlan): Promise<string> {
  return (await administrator.setsUp(plan, '2>&1')).replace(/^.*helm upgrade[^\n]*\s*/s, '');
}

async function takeMountsOver(administrator: Administrator, plan: SetupPlan): Promise<void> {
  const refusal = await administrator.setsUp(plan).then(assert.fail, ({ stderr }) => stderr);
  await administrator.types(
    quoting('src/cli/setup/script/mounts.sh', 'To take the mounts over', /.*?: (.+)/).exec(
      refusal,
    )?.[1] ?? 'false',
  );
}

/** Gives a token every right but that to read the other clusters' policies, and then the rules in `more`. */
async function limitedToProd(vault: OpenBao, more = ''): Promise<NodeJS.ProcessEnv> {
  const rules = ['auth/*', 'sys/auth*', 'sys/mounts*', 'sys/policies/acl/prod-*'].map(
    (path) => `path "${path}" { capabilities = ["create", "read", "update", "sudo"] }`,
  );
  const policy = [...rules, 'path "sys/policies/acl" { capabilities = ["list"] }', more].join('\n');
  await vault.request('POST', 'sys/policies/acl/limited', { policy });
  const body = { policies: ['limited'] };
  const { auth } = await vault.request<Answer>('POST', 'auth/token/create', body);
  return { VAULT_TOKEN: auth.client_token };
}

const advisedFolder = (text: string): string => /folder: '(.+?)'/.exec(text)?.[1] ?? '';
const closingCommand = (text: string): string =>
  /vault policy read .* -$/m.exec(text)?.[0] ?? 'false';
const warningOutput = (text: string): string => /\n\S+_warning = "(.*)"\s*$/.exec(text)?.[1] ?? '';

test('the scripts of both clusters end with a warning, until staging is denied production’s password', async () => {
  await using vault = await startWithPassword();
  const [ofProd, ofStaging] = [new Administrator(vault), new Administrator(vault)];
  const [prod, staging] = [planFor(vault, issuer), planFor(vault, issuer, 'staging')];
  assert.equal(await lastWords(ofProd, prod), '');
  const warning = await lastWords(ofStaging, staging);
  assert.match(
    warning,
    quoting('src/cli/setup/script/folders.sh', /^/, 'Warning: ', /.*/, 'the cluster', / prod/),
  );
  assert.equal(await lastWords(ofStaging, { ...staging, shareFoldersWith: ['test'] }), warning);
  assert.equal(await lastWords(ofStaging, { ...staging, shareFoldersWith: ['prod'] }), '');
  const limited = new Administrator(vault, 'vault', await limitedToProd(vault));
  assert.match(
    await lastWords(limited, prod),
    quoting(
      'src/cli/setup/script/folders.sh',
      'cannot read the policy',
      /.*/s,
      'the cluster',
      / staging/,
    ),
  );
  const readPassword = await stagingReader(vault);

  const moved = { ...staging, folder: advisedFolder(warning) };
  await takeMountsOver(ofStaging, moved);
  const stillOpen = await lastWords(ofStaging, moved);
  assert.match(
    stillOpen,
    quoting('src/cli/setup/script/folders.sh', 'the cluster', / prod.*/s, 'earlier folder'),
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

test('an apply ends with a warning, until staging is denied production’s password', async () => {
  await using vault = await startWithPassword();
  using tofu = await Tofu.initialized(vault);
  const staging = planFor(vault, issuer, 'staging');
  const prod = { ...planFor(vault, issuer), shareFoldersWith: ['staging'] };
  tofu.folder.write('prod.tf', setupTerraform(prod));
  const printed = await tofu.apply(setupTerraform(staging));
  assert.match(
    warningOutput(printed),
    quoting('src/cli/setup/terraform/shared-folders.ts', 'these clusters:', / prod \(/),
  );
  assert.doesNotMatch(printed, /prod_warning = "/);
  assert.match(await tofu.run('plan -detailed-exitcode'), /Warning: Check block/);
  const readPassword = await stagingReader(vault);
  await readPassword();

  const moved = { ...staging, folder: advisedFolder(warningOutput(printed)) };
  assert.doesNotMatch(await tofu.apply(setupTerraform(moved)), /Warning: Check|\n\S+_warning = /);
  await assert.rejects(readPassword(), { status: 403 });
});

test('an apply sees the earlier folder of a script’s cluster, or says that it has not looked', async () => {
  await using vault = await startWithPassword();
  const [administrator, staging] = [new Administrator(vault), planFor(vault, issuer, 'staging')];
  const moved = { ...staging, folder: 'staging/apps' };
  await administrator.setsUp(staging);
  await takeMountsOver(administrator, moved);
  const stillOpen = await lastWords(administrator, moved);
  using tofu = await Tofu.initialized(vault);
  const file = setupTerraform(planFor(vault, issuer));
  const advice = warningOutput(await tofu.apply(file, await limitedToProd(vault)));
  const [, variable] =
    quoting(
      'src/cli/setup/terraform/shared-folders.ts',
      'not checked',
      /.*: staging\..* variable (\w+)/,
    ).exec(advice) ?? assert.fail(advice);
  tofu.folder.write('terraform.tfvars', `${variable} = ["staging"]`);
  const right = 'path "sys/policies/acl/staging-own-folder" { capabilities = ["read"] }';
  const printed = await tofu.apply(file, await limitedToProd(vault, right));
  assert.match(
    warningOutput(printed),
    quoting(
      'src/cli/setup/terraform/shared-folders.ts',
      'these clusters:',
      / staging \(secret\/apps\//,
    ),
  );
  await administrator.types(closingCommand(stillOpen));
  assert.doesNotMatch(await tofu.apply(file), /Warning: Check|\n\S+_warning = /);
});

test('an apply needs no right to anything of a script’s cluster, nor to see its own rights', async () => {
  await using vault = await startWithPassword();
  await new Administrator(vault).setsUp(planFor(vault, issuer, 'staging'));
  using tofu = await Tofu.initialized(vault);
  tofu.use(setupTerraform(planFor(vault, issuer)));
  for (const rules of [
    'path "sys/internal/ui/resultant-acl" { capabilities = ["deny"] }',
    // Vault's summary of a token's rights leaves out the rules with a `+`.
    'path "sys/*" { capabilities = ["read"] }\npath "sys/policies/+/staging-own-folder" { capabilities = ["deny"] }',
  ]) {
    const token = await limitedToProd(vault, rules);
    const printed = await tofu.run('apply -auto-approve', token);
    assert.match(
      warningOutput(printed),
      quoting(
        'src/cli/setup/terraform/shared-folders.ts',
        'these clusters:',
        / staging \(.*/,
        'not checked',
      ),
    );
    await tofu.run('plan -detailed-exitcode', token);
  }
});

test('in the wrong context, the script warns, and its advice gives the name to the right cluster', async () => {
  await using vault = await startWithPassword();
  const prod = planFor(vault, issuer);
  await new Administrator(vault).setsUp(prod);
  const inProd = (name: string) => ({ ...prod, folder: name, cluster: { ...prod.cluster, name } });
  const administrator = new Administrator(vault);
  assert.match(
    await lastWords(administrator, inProd('staging')),
    quoting('src/cli/setup/script/mounts.sh', 'already set up as', / prod\./),
  );
  const otherControllers = { ...inProd('second'), namespace: 'kubernetes' };
  assert.equal(await lastWords(new Administrator(vault), otherControllers), '');

  const stagingIssuer = tokenIssuer();
  const staging = { ...planFor(vault, stagingIssuer, 'staging'), folder: 'staging' };
  await takeMountsOver(administrator, staging);
  assert.equal(await lastWords(administrator, staging), '');
  const logIn = (name: string, jwt: string) =>
    vault.request('POST', `auth/${name}-accounts/login`, { role: 'role-id', jwt });
  const shop = { namespace: 'shop' };
  await logIn('staging', stagingIssuer.token(shop));
  await logIn('prod', issuer.token(shop));
  await assert.rejects(logIn('staging', issuer.token(shop)), /signature/);
});
