/** `inject` with a policy that has groups and service accounts. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { envOf, injected, policyWith } from '../../../support/inject/inject.ts';
import { LOGINS, podAskingFor, workload } from '../../../support/inject/pods.ts';

const groups = [{ namespace: 'pr-*', name: 'previews', folder: 'secret/previews/web' }];
const policy = policyWith({ ...LOGINS, groups, serviceAccounts: ['sa_pay_ledger'] });

for (const [namespace, serviceAccountName, role, folder] of [
  ['pr-1', 'ledger', 'group_previews', 'secret/previews/web'],
  ['pay', 'ledger', 'sa_pay_ledger', 'secret/apps'],
  ['pay', 'web', undefined, 'secret/apps'],
] as const) {
  test(`${serviceAccountName} in ${namespace} gets the role ${role ?? namespace}, and loses it with the policy's setting`, async () => {
    const pod = podAskingFor({ env: 'A = ./db#a' }, { serviceAccountName });
    const manifest = { ...workload('Deployment', pod), metadata: { name: 'web', namespace } };
    const output = await injected(policy, manifest);
    const { VAULT_APPROLE, VAULT_KV_FOLDER } = envOf(output.spec.template.spec.initContainers[0]);
    assert.deepEqual([VAULT_APPROLE, VAULT_KV_FOLDER], [role, folder]);
    assert.deepEqual(await injected(policy, output), output);
    const without = policyWith(LOGINS);
    assert.deepEqual(await injected(without, output), await injected(without, manifest));
  });
}
