/** A plan refuses new access to another cluster's secrets and to a whole engine. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { SetupPlan } from '../../src/cli/common/access/plan.ts';
import { grantedBy } from '../../src/cli/common/configure/granted.ts';
import { setupTerraform } from '../../src/cli/setup/terraform/terraform.ts';
import { shared } from '../support/installation/shared.ts';
import { quoting } from '../support/quoting.ts';
import { startOpenBao } from '../support/real/openbao.ts';
import { Administrator, kvOn, planFor } from '../support/setup.ts';
import { granting } from '../support/setup-rig.ts';
import { Tofu } from '../support/tofu.ts';
import { tokenIssuer } from '../support/vault/service-accounts.ts';
import { basicRights, mountsAndPolicies, NO_CHANGES } from './vault.ts';

const FOREIGN = quoting(
  'src/cli/setup/terraform/new-grants.ts',
  "access to another cluster's secrets:",
  / (.*?)\. If /,
);
const WHOLE = quoting(
  'src/cli/setup/terraform/new-grants.ts',
  'write to a whole secrets engine:',
  / (.*?)\. Pods /,
);

const vault = await shared(startOpenBao());
await kvOn(vault);
for (const type of ['database', 'pki']) await vault.request('POST', `sys/mounts/${type}`, { type });
const issuer = tokenIssuer();
const planOf = (name: string, more: Partial<SetupPlan>): SetupPlan => ({
  ...planFor(vault, issuer, name),
  namespaces: ['*'],
  folder: name,
  ...more,
});
const groups = [
  { name: 'previews', namespaces: ['pr-*'], folder: 'previews/web', read: [], write: [] },
];
await new Administrator(vault).setsUp(planOf('prod', { databaseRoles: ['database'], groups }));

const read = ['secret/prod/billing/db', 'secret/*', 'database/creds/billing.orders'];
const harmless = ['secret/shared/mail', 'secret/production/x', 'database/creds/reports'];
const COPY = {
  grants: [{ namespaces: ['shop'], read: [...read, ...harmless], write: ['pki/issue/*'] }],
  databaseRoles: ['database'],
};

test("a copy of production's file is refused, until it lists production", async () => {
  using tofu = await Tofu.initialized(vault);
  const before = await mountsAndPolicies(vault);
  const copy = planOf('staging', { ...COPY, groups });
  const refusal = await tofu.apply(setupTerraform(copy)).then(assert.fail, String);
  assert.deepEqual(FOREIGN.exec(refusal)?.[1]?.match(/(?<=: )[^, ]+/g), [
    ...read,
    'secret/previews/web',
    'database',
  ]);
  assert.match(refusal, /share-folders-with: \[prod\]/);
  assert.equal(await mountsAndPolicies(vault), before);

  const plan = planOf('staging', COPY);
  await tofu.apply(setupTerraform({ ...plan, shareFoldersWith: ['prod'] }));
  const token = await basicRights(vault, 'staging');
  for (const applied of [grantedBy(plan), 'unknown' as const]) {
    tofu.use(setupTerraform(plan, { applied }));
    await tofu.run(NO_CHANGES, token);
  }
});

test("only a new database role or group requires the permission to read the other clusters' policies", async () => {
  using tofu = await Tofu.initialized(vault, 'terraform');
  const token = await basicRights(vault, 'test');
  const planWith = (more: Partial<SetupPlan>) => {
    tofu.use(setupTerraform(planOf('test', more)));
    return tofu.run('plan', token);
  };
  await planWith(granting('secret/shared/mail'));
  await assert.rejects(planWith(granting('secret/prod/billing/db')), FOREIGN);
  await assert.rejects(planWith({ databaseRoles: ['database'] }), /prod-own-folder/);
});

test('write on a whole engine is refused if it is new', async () => {
  using tofu = await Tofu.initialized(vault);
  const grants = [{ namespaces: ['shop'], read: [], write: ['pki/*', 'pki/issue/*'] }];
  const plan = planOf('issuer', { grants });
  const refusal = await tofu.apply(setupTerraform(plan)).then(assert.fail, String);
  assert.equal(WHOLE.exec(refusal)?.[1], 'write: pki/*, for the namespace shop');
  tofu.use(setupTerraform(plan, { applied: grantedBy(plan) }));
  await tofu.run('plan');
});
