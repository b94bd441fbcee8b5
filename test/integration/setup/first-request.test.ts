import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startOpenBao } from '../../support/real/openbao.ts';
import { Administrator, kvOn, planFor } from '../../support/setup.ts';
import { tokenIssuer } from '../../support/vault/service-accounts.ts';

test('the script names the cause when its first request fails', async () => {
  await using vault = await startOpenBao({ tls: true });
  const plan = planFor(vault, tokenIssuer());
  const refusal = async (variables = {}, changes = {}) => {
    const administrator = new Administrator(vault, 'vault', variables);
    const run = administrator.setsUp({ ...plan, vault: { ...plan.vault, ...changes } });
    const { stdout, stderr } = await run.then(assert.fail, (error) => error);
    assert.equal(stdout, '');
    assert.match(stderr, /Nothing was changed/);
    return stderr;
  };

  assert.match(await refusal({ VAULT_TOKEN: 'expired' }), /rejects the token from VAULT_TOKEN/);
  assert.match(await refusal({ VAULT_CACERT: '' }), /certificate.*VAULT_CACERT/s);
  // The community edition of Vault ignores the namespace of a request.
  if (await vault.hasNamespaces())
    assert.match(await refusal({}, { namespace: 'taem' }), /correct VAULT_NAMESPACE/);
  await vault.seal();
  assert.match(await refusal(), /unseal it/);
  await vault.stop();
  assert.match(await refusal(), /refused.*check VAULT_ADDR/is);
});

test('with two servers in the shell, the scripts exit with 2, and OpenBao’s variables alone work', async () => {
  await using vault = await startOpenBao({ tls: true });
  await kvOn(vault);
  const plan = planFor(vault, tokenIssuer());
  const torn = new Administrator(vault, 'bao', { BAO_ADDR: `${vault.addr}/other` });
  for (const run of [torn.setsUp, torn.removes]) {
    const printed = await run.call(torn, plan, '2>&1 || echo exit $?');
    assert.match(printed, /^.*VAULT_ADDR and BAO_ADDR.*\nexit 2\n$/s);
  }
  const ofBao = { BAO_ADDR: vault.addr, BAO_TOKEN: vault.rootToken, BAO_CACERT: vault.caFile };
  const unset = { VAULT_ADDR: undefined, VAULT_TOKEN: undefined, VAULT_CACERT: undefined };
  const administrator = new Administrator(vault, 'bao', { ...ofBao, ...unset });
  assert.match(await administrator.setsUp(plan), /^Will enable auth\/prod-accounts/);
});

test('a script for another Vault than the shell’s exits with 2, and its advice works', async () => {
  await using vault = await startOpenBao({ tls: true });
  await kvOn(vault);
  const plan = planFor(vault, tokenIssuer());
  for (const name of ['BAO_ADDR', 'VAULT_ADDR']) {
    const shell = { VAULT_ADDR: undefined, [name]: `${vault.addr}/hunter2` };
    const administrator = new Administrator(vault, 'bao', shell);
    const printed = await administrator.setsUp(plan, '2>&1 || echo exit $?');
    assert.match(printed, /\nexit 2\n$/);
    assert.doesNotMatch(printed, /hunter2/);
    const advised = `${/export .*/.exec(printed)?.[0]}; sh setup.sh --dry-run`;
    assert.match(await administrator.types(advised), /^Would enable auth\/prod-accounts/);
  }
});
