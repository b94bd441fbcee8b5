import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type PolicyPlan, setupPolicies } from '../../../src/cli/common/access/policies.ts';
import { policySizeWarnings } from '../../../src/cli/common/access/policy-size.ts';
import { startOpenBaoPersistent } from '../../support/real/openbao.ts';

const KNOWN = {
  accountsAccessor: 'a',
  podsAccessor: 'b',
  dataPrefix: 'secret/data',
  onMetadata: 'read',
};

function granting(roles: number): PolicyPlan {
  const read = Array.from({ length: roles }, (_, at) => `database/creds/shop.order-service-${at}`);
  return {
    kv: 'secret',
    folder: 'apps',
    namespace: 'kubernetes-vault',
    cluster: { name: 'prod' },
    grants: [{ namespaces: ['shop'], read, write: [] }],
  };
}

test('setup warns of a policy that Vault refuses, and not of a slightly smaller one', async () => {
  await using vault = await startOpenBaoPersistent();
  const write = (plan: PolicyPlan): Promise<unknown> =>
    vault.request('PUT', 'sys/policies/acl/prod-controllers', {
      policy: setupPolicies(plan, KNOWN)['prod-controllers'],
    });
  const [fitting, tooLarge] = [granting(9_675), granting(9_695)];
  await write(fitting);
  assert.deepEqual(policySizeWarnings(fitting, false), []);
  await assert.rejects(write(tooLarge), /too large|exceeds allowed length/);
  assert.match(policySizeWarnings(tooLarge, false).join(), /prod-controllers is too large/);
});
