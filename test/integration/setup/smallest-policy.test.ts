import assert from 'node:assert/strict';
import { test } from 'node:test';
import { blocksIn } from '../../support/docs/markdown.ts';
import { fromManual, setupRig } from '../../support/setup-rig.ts';

const { vault, planOf, administratorWith } = await setupRig();

test("the manual's smallest policy can add and remove a group and a service account's grant", async () => {
  const [policy = ''] = blocksIn(fromManual('The smallest policy', 'least'), 'hcl');
  const administrator = await administratorWith('least-administrator', policy);
  const paths = { read: ['secret/private/ledger'], write: [] };
  const namespaces = ['pay'];
  const grants = [{ namespaces, serviceAccounts: ['ledger'], ...paths }];
  const groups = [{ name: 'previews', namespaces: ['pr-*'], folder: 'previews', ...paths }];
  const roles = async () =>
    (await vault.request<{ data: { keys: string[] } }>('LIST', 'auth/least-pods/role')).data.keys;
  await administrator.setsUp(planOf('least', { namespaces, grants, groups }));
  assert.deepEqual(await roles(), ['group_previews', 'sa_pay_ledger']);
  await administrator.setsUp(planOf('least', { namespaces }));
  assert.deepEqual(await roles(), ['sa_pay_ledger']);
});
