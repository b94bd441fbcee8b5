import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startOpenBao } from '../../support/real/openbao.ts';
import { Administrator, kvOn, planFor } from '../../support/setup.ts';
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

test("with two servers in the shell, the script uses only its own server's token and CA", async () => {
  await using vault = await startOpenBao({ tls: true });
  await kvOn(vault);
  const own = { ADDR: vault.addr, TOKEN: vault.rootToken, CACERT: vault.caFile };
  const other = { ADDR: `${vault.addr}/other`, TOKEN: 'other', CACERT: 'other.crt' };
  const named = (prefix: string, settings: object) =>
    Object.fromEntries(Object.entries(settings).map(([name, value]) => [prefix + name, value]));
  const shells = [{ ...named('VAULT_', own), ...named('BAO_', other) }];
  // Vault's CLI doesn't read OpenBao's variables.
  if ((await new Administrator(vault).types('vault version')).startsWith('OpenBao'))
    shells.push({ ...named('BAO_', own), ...named('VAULT_', other), VAULT_CAPATH: 'other' });
  for (const shell of shells) {
    const administrator = new Administrator(vault, 'bao', shell);
    const printed = await administrator.setsUp(planFor(vault, tokenIssuer()), '--dry-run 2>&1');
    assert.match(printed, /^Warning: VAULT_ADDR and BAO_ADDR differ/);
  }
});
