import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { SecretAnswer } from '../../../../../src/pod/secrets/read/answer.ts';
import { isLeaseRevoked } from '../../../../../src/pod/secrets/refresh/leases.ts';
import { ModelVault } from '../../../../support/secrets/model-vault.ts';
import { virtualClock } from '../../../../support/virtual-clock.ts';

for (const [whose, uses, json] of [
  ["the pod's", 3, { lease_id: 'database/creds/shop/user-1' }],
  ["the app's", 0, { auth: { client_token: 'hvs.child', num_uses: 3, policies: ['default'] } }],
] as const) {
  test(`the check for a revocation spends no use of ${whose} token, if its uses are limited`, async () => {
    const vault = new ModelVault(virtualClock());
    const access = { vault: vault.client, login: { ...vault.logIn(), uses }, role: 'shop' };
    const answer = {
      json,
      request: { path: 'database/creds/shop', query: '', args: undefined },
    } as Partial<SecretAnswer> as SecretAnswer;
    assert.deepEqual([await isLeaseRevoked(access, answer), vault.requests], [false, []]);
  });
}
