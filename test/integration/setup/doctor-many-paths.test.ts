/** The doctor with more granted paths than OpenBao accepts in one request. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '../../../src/shared/base/clock.ts';
import { Secret } from '../../../src/shared/base/secret.ts';
import { createVaultClient } from '../../../src/shared/vault/client/vault-client.ts';
import { readCapabilities } from '../../../src/shared/vault/token.ts';
import { checkManyPaths } from '../../support/doctor/many-paths.ts';
import { startOpenBao } from '../../support/real/openbao.ts';

test('the doctor accepts 1,100 granted paths, and finds a wrong rule for the last one', () =>
  checkManyPaths(1_100));

test('Vault tells the capabilities for 1,100 paths, in their order', async () => {
  await using vault = await startOpenBao();
  type Created = { auth: { client_token: string } };
  const { auth } = await vault.request<Created>('POST', 'auth/token/create', {
    policies: ['default'],
  });
  const token = () => new Secret(auth.client_token);
  const client = createVaultClient({ address: vault.addr, token }, systemClock);
  const paths = Array.from({ length: 1_100 }, (_, at) => `secret/app-${at}`);
  const found = await readCapabilities(client, paths.with(1_099, 'auth/token/lookup-self'));
  client.close();
  assert.deepEqual(found, paths.map(() => ['deny']).with(1_099, ['read']));
});
