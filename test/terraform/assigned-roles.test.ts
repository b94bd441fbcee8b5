/** Groups, service accounts and grants for every namespace, through the real OpenTofu. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setupTerraform } from '../../src/cli/setup/terraform/terraform.ts';
import { shared } from '../support/installation/shared.ts';
import { startOpenBao } from '../support/real/openbao.ts';
import { kvOn } from '../support/setup.ts';
import { Tofu } from '../support/tofu.ts';
import { ClusterInVault } from '../support/vault/assigned-roles.ts';
import { fromGuide, NO_CHANGES, tokenWith } from './vault.ts';

const vault = await shared(startOpenBao());
await kvOn(vault);

const [LEDGER, PREVIEW] = [{ namespace: 'pay', name: 'ledger.eu' }, { namespace: 'pr-1' }];
const [OF_LEDGER, OF_PREVIEWS] = ['sa_pay_ledger.eu', 'group_previews'];

function fileFor(name: string) {
  return {
    grants: [
      { namespaces: ['*'], read: ['secret/shared/registry'] },
      { namespaces: ['pay'], 'service-accounts': [LEDGER.name], read: ['secret/private/ledger'] },
    ],
    groups: [{ name: 'previews', namespaces: ['pr-*', 'demo'], folder: `${name}/previews` }],
  };
}

async function readers(cluster: ClusterInVault, name: string): Promise<() => Promise<string[][]>> {
  const paths = ['shared/registry', 'private/ledger', `${name}/apps/pay/db`, `${name}/previews/db`];
  const inEngine = paths.map((path) => `secret/data/${path}`);
  const tokens = [await cluster.pod(LEDGER, OF_LEDGER), await cluster.pod(PREVIEW, OF_PREVIEWS)];
  return async () =>
    (await Promise.all(tokens.map((token) => cluster.readable(token, inEngine)))).map((all) =>
      all.map((path) => path.split('/').at(-2) ?? ''),
    );
}

const AS_IN_THE_FILE = [
  ['shared', 'private', 'pay'],
  ['shared', 'previews'],
];

test("with the guide's token, each role reads what the file says, until its entry goes", async () => {
  const cluster = new ClusterInVault(vault, 'new');
  using tofu = await Tofu.initialized(vault);
  const rights = await tokenWith(vault, fromGuide('The token', 'hcl', 'new'));
  await tofu.apply(setupTerraform(cluster.plan(fileFor('new'))), rights);
  await tofu.run('fmt -check -diff');
  await tofu.run(NO_CHANGES, rights);
  const readable = await readers(cluster, 'new');
  assert.deepEqual(await readable(), AS_IN_THE_FILE);
  await assert.rejects(cluster.accountLogin({ namespace: 'pay' }, OF_LEDGER), { status: 400 });
  await assert.rejects(cluster.accountLogin(LEDGER, OF_PREVIEWS), { status: 400 });

  await tofu.apply(setupTerraform(cluster.plan({})), rights);
  assert.deepEqual(await readable(), [[], []]);
  await assert.rejects(cluster.accountLogin(PREVIEW, OF_PREVIEWS), { status: 400 });
  await assert.rejects(vault.request('GET', cluster.rolePath(OF_PREVIEWS)), { status: 404 });
});

test('--import takes them over from the script, and running pods keep their access', async () => {
  const cluster = new ClusterInVault(vault, 'old');
  await cluster.apply(fileFor('old'));
  const readable = await readers(cluster, 'old');
  using tofu = await Tofu.initialized(vault);
  await tofu.apply(setupTerraform(cluster.plan(fileFor('old')), { imports: true }));
  await tofu.run(NO_CHANGES);
  assert.deepEqual(await readable(), AS_IN_THE_FILE);
});
