import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startOpenBao } from '../../support/real/openbao.ts';
import { Administrator, planFor } from '../../support/setup.ts';
import { tokenIssuer } from '../../support/vault/service-accounts.ts';

test('the script names the cause when its first request fails', async () => {
  await using vault = await startOpenBao({ tls: true });
  const plan = planFor(vault, tokenIssuer());
  const refusal = async (variables = {}, changes = {}) => {
    const administrator = new Administrator(vault, 'vault', {
      VAULT_MAX_RETRIES: '0',
      ...variables,
    });
    const run = administrator.setsUp({ ...plan, vault: { ...plan.vault, ...changes } });
    const { stderr } = await run.then(assert.fail, (error) => error);
    assert.match(stderr, /Nothing was changed/);
    return stderr;
  };

  assert.match(await refusal({ VAULT_TOKEN: 'expired' }), /rejects your token.*expired/);
  assert.match(await refusal({ VAULT_CACERT: '' }), /x509.*Correct VAULT_CACERT/s);
  // The community edition of Vault ignores the namespace of a request.
  if (await vault.hasNamespaces())
    assert.match(await refusal({}, { namespace: 'taem' }), /no namespace taem/);
  await vault.seal();
  assert.match(await refusal(), /Unseal it/);
  await vault.stop();
  assert.match(await refusal(), /refused.*Check that Vault is running/s);
});
