/** The cluster's writer, through the real OpenTofu. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parse } from 'yaml';
import { setupTerraform } from '../../src/cli/setup/terraform/terraform.ts';
import { shared } from '../support/installation/shared.ts';
import { startOpenBao } from '../support/real/openbao.ts';
import { kvOn } from '../support/setup.ts';
import { Tofu } from '../support/tofu.ts';
import { ClusterInVault } from '../support/vault/assigned-roles.ts';
import { fromGuide, NO_CHANGES, tokenWith } from './vault.ts';

const vault = await shared(startOpenBao());
await kvOn(vault);

const NAME = 'kubernetes-vault-writer';
const WRITER = { namespace: 'kubernetes-vault', name: NAME, audience: NAME };
const ON = { 'real-secrets': true };
const [MAIL, OTHER] = ['secret/data/shared/mail', 'secret/data/shared/other'];
const TEMPLATE = `\${HOME} $\${x} %{ if } $\${{ (secret "${MAIL}").Data.data.key }}\\n"\n`;
const SECRETS = { for: { keys: { null: TEMPLATE }, constants: { pin: '007' }, namespaces: ['*'] } };

test("with the guide's token, the writer gets its role and its entries as text, until the key goes", async () => {
  const cluster = new ClusterInVault(vault, 'new');
  using tofu = await Tofu.initialized(vault);
  const rights = await tokenWith(vault, fromGuide('The token', 'hcl', 'new'));
  await tofu.apply(setupTerraform(cluster.plan({ ...ON, secrets: SECRETS })), rights);
  await tofu.run('fmt -check -diff');
  await tofu.run(NO_CHANGES, rights);
  const values = parse(await tofu.run('output -raw kubernetes_vault_new_values'));
  assert.deepEqual(values.realSecrets, { enabled: true, secrets: SECRETS });
  const token = await cluster.accountLogin(WRITER, 'writer');
  assert.deepEqual(await cluster.readable(token, [MAIL, OTHER]), [MAIL]);

  await tofu.apply(setupTerraform(cluster.plan({})), rights);
  assert.deepEqual(await cluster.readable(token, [MAIL]), []);
  await assert.rejects(cluster.accountLogin(WRITER, 'writer'), { status: 400 });
});

test("it doesn't overwrite someone else's policy of that name", async () => {
  const policy = 'path "secret/*" { capabilities = ["update"] }';
  await vault.request('PUT', 'sys/policies/acl/taken-writer', { policy });
  using tofu = await Tofu.initialized(vault);
  const file = setupTerraform(new ClusterInVault(vault, 'taken').plan(ON));
  await assert.rejects(tofu.apply(file), /already has a policy taken-writer/);
});

test('--import takes the writer over from the script, and leaves none behind', async () => {
  const cluster = new ClusterInVault(vault, 'old');
  await cluster.apply(ON);
  using tofu = await Tofu.initialized(vault);
  const imported = (file: object) => setupTerraform(cluster.plan(file), { imports: true });
  await assert.rejects(tofu.apply(imported({})), /Add real-secrets: true/);
  await tofu.apply(imported(ON));
  await tofu.run(NO_CHANGES);
  await cluster.accountLogin(WRITER, 'writer');
});
