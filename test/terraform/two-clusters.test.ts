/** Two clusters on one Vault: a plan refuses a new shared folder, and the printed advice ends the sharing. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EARLIER_MARK, mountMark } from '../../src/cli/common/access/marks.ts';
import type { SetupPlan } from '../../src/cli/common/access/plan.ts';
import { setupTerraform } from '../../src/cli/setup/terraform/terraform.ts';
import { quoting } from '../support/quoting.ts';
import { type OpenBao, startOpenBao } from '../support/real/openbao.ts';
import { kvOn, planFor } from '../support/setup.ts';
import { Tofu } from '../support/tofu.ts';
import { tokenIssuer } from '../support/vault/service-accounts.ts';
import { basicRights, mountsAndPolicies, NO_CHANGES, readerIn } from './vault.ts';

const PASSWORD = 'secret/data/apps/shop/db';
const REFUSED = quoting(
  'src/cli/setup/terraform/shared-folders.ts',
  'would overlap those of these clusters:',
  / (.*?)\. /,
);
const WARNING = /Warning: Check|\n\S+_warning = "/;
const issuer = tokenIssuer();

async function startWithPassword(): Promise<OpenBao> {
  const vault = await startOpenBao();
  await kvOn(vault);
  await vault.request('POST', PASSWORD, { data: { password: 'of production' } });
  return vault;
}

function planOf(vault: OpenBao, name: string, more: Partial<SetupPlan> = {}): SetupPlan {
  return { ...planFor(vault, issuer, name), namespaces: ['*'], ...more };
}

/** All that Terraform sees of another cluster by default. */
async function describeCluster(vault: OpenBao, name: string, folder: string): Promise<void> {
  const description = mountMark(planOf(vault, name, { folder }));
  await vault.request('POST', `sys/auth/${name}-pods`, { type: 'approle', description });
}

const NEW_FOLDER = { asGiven: ['folder'] };
const advisedFolder = (text: string): string => /folder: '(.+?)'/.exec(text)?.[1] ?? '';
const advisedClusters = (text: string): string[] =>
  /share-folders-with: \[(.+?)\]/.exec(text)?.[1]?.split(', ') ?? [];
const warningOutput = (text: string): string => /\n\S+_warning = "(.*)"\s*$/.exec(text)?.[1] ?? '';

test('a second cluster is refused production’s folder, at first and in a move, until it lists production', async () => {
  await using vault = await startWithPassword();
  using ofProd = await Tofu.initialized(vault);
  using tofu = await Tofu.initialized(vault);
  await ofProd.apply(setupTerraform(planOf(vault, 'prod')));
  const staging = planOf(vault, 'staging');
  const before = await mountsAndPolicies(vault);
  const refusal = await tofu.apply(setupTerraform(staging)).then(assert.fail, String);
  assert.equal(REFUSED.exec(refusal)?.[1], 'prod (secret/apps)');
  assert.equal(await mountsAndPolicies(vault), before);

  const apart = setupTerraform({ ...staging, folder: advisedFolder(refusal) }, NEW_FOLDER);
  assert.doesNotMatch(await tofu.apply(apart), WARNING);
  const read = await readerIn(vault, 'staging');
  await assert.rejects(tofu.apply(setupTerraform(staging, NEW_FOLDER)), REFUSED);
  await assert.rejects(read(PASSWORD), { status: 403 });

  const sharing = { ...staging, shareFoldersWith: advisedClusters(refusal) };
  await assert.rejects(
    tofu.apply(setupTerraform({ ...sharing, namespaces: undefined }, NEW_FOLDER)),
    quoting('src/cli/setup/terraform/used-folder.ts', 'already has secrets'),
  );
  assert.doesNotMatch(await tofu.apply(setupTerraform(sharing, NEW_FOLDER)), WARNING);
  await read(PASSWORD);
  assert.match(await ofProd.run('apply -auto-approve'), WARNING);
  assert.match(await ofProd.run(NO_CHANGES), /Warning: Check block/);

  const unlisted = await tofu.apply(setupTerraform(staging));
  assert.match(warningOutput(unlisted), / prod \(secret\/apps\)/);
  assert.doesNotMatch(await tofu.apply(apart), WARNING);
  await assert.rejects(read(PASSWORD), { status: 403 });
});

test('the refusal names each overlapping cluster that is not listed, and keeps the listed ones in its advice', async () => {
  await using vault = await startWithPassword();
  const folders = {
    above: 'x',
    below: 'x/y/z',
    any: 'x/{namespace}/z',
    beside: 'x/yz',
    equal: 'x/y',
    listed: 'x/y',
  };
  for (const [name, folder] of Object.entries(folders)) await describeCluster(vault, name, folder);
  using tofu = await Tofu.initialized(vault, 'terraform');
  const plan = planOf(vault, 'prod', { folder: 'x/y', shareFoldersWith: ['listed'] });
  const refusal = await tofu.apply(setupTerraform(plan)).then(assert.fail, String);
  const overlapping = ['above', 'any', 'below', 'equal'];
  assert.deepEqual(REFUSED.exec(refusal)?.[1]?.match(/\w+(?= \()/g), overlapping);
  assert.deepEqual(advisedClusters(refusal), ['listed', ...overlapping]);
  await tofu.apply(setupTerraform({ ...plan, shareFoldersWith: advisedClusters(refusal) }));
});

test('two clusters that one apply creates cannot see each other in the plan, so the apply ends with a warning', async () => {
  await using vault = await startWithPassword();
  using tofu = await Tofu.initialized(vault);
  const prod = planOf(vault, 'prod', { shareFoldersWith: ['staging'] });
  tofu.folder.write('prod.tf', setupTerraform(prod));
  const staging = planOf(vault, 'staging');
  const printed = await tofu.apply(setupTerraform(staging));
  assert.match(warningOutput(printed), / prod \(/);
  assert.doesNotMatch(printed, /prod_warning = "/);
  const read = await readerIn(vault, 'staging');
  await read(PASSWORD);

  const moved = { ...staging, folder: advisedFolder(warningOutput(printed)) };
  assert.doesNotMatch(await tofu.apply(setupTerraform(moved, NEW_FOLDER)), WARNING);
  await assert.rejects(read(PASSWORD), { status: 403 });
});

test('a plan sees the earlier folder of a script’s cluster, or says that it has not looked', async () => {
  await using vault = await startWithPassword();
  await describeCluster(vault, 'staging', 'staging/apps');
  const rule = (folder: string) =>
    `path "secret/data/${folder}/{{identity.entity.aliases.auth_approle_0.metadata.role_name}}/*" { capabilities = ["read"] }\n`;
  const policyPath = 'sys/policies/acl/staging-own-folder';
  const policy = `${rule('staging/apps')}${EARLIER_MARK}\n${rule('apps')}`;
  await vault.request('POST', policyPath, { policy });
  using tofu = await Tofu.initialized(vault);
  tofu.use(setupTerraform(planOf(vault, 'prod')));
  const advice = (await tofu.run('plan', await basicRights(vault, 'prod'))).replaceAll(/\s+/g, ' ');
  const [, variable] =
    quoting(
      'src/cli/setup/terraform/shared-folders.ts',
      'not checked',
      /[^%]*?: staging\..*? variable (\w+)/,
    ).exec(advice) ?? assert.fail(advice);

  tofu.folder.write('terraform.tfvars', `${variable} = ["staging"]`);
  const token = await basicRights(
    vault,
    'prod',
    `path "${policyPath}" { capabilities = ["read"] }`,
  );
  const refusal = await tofu.run('apply -auto-approve', token).then(assert.fail, String);
  assert.equal(REFUSED.exec(refusal)?.[1], 'staging (secret/apps/{namespace})');
  await vault.request('POST', policyPath, { policy: rule('staging/apps') });
  assert.doesNotMatch(await tofu.run('apply -auto-approve', token), WARNING);
});

test('an apply needs no right to anything of a script’s cluster, nor to see its own rights', async () => {
  await using vault = await startWithPassword();
  await describeCluster(vault, 'staging', 'staging/apps');
  using tofu = await Tofu.initialized(vault);
  const denied = ['sys/internal/ui/resultant-acl', 'sys/policies/+/staging-own-folder'];
  const rules = denied.map((path) => `path "${path}" { capabilities = ["deny"] }`);
  const token = await basicRights(vault, 'prod', rules.join('\n'));
  await tofu.apply(setupTerraform(planOf(vault, 'prod')), token);
  assert.doesNotMatch(await tofu.run(NO_CHANGES, token), WARNING);
});
