/** `cleanup` and the uninstall, with more entities than Vault accepts in one request. `NAMESPACES=10000` sets the size. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { clusterFor, contentsOf, logIn } from '../../../support/cleanup.ts';
import { quoting } from '../../../support/quoting.ts';
import { type OpenBao, startOpenBaoPersistent } from '../../../support/real/openbao.ts';
import { faultyProxy } from '../../../support/servers/faulty-proxy.ts';
import { Administrator, kvOn, planFor } from '../../../support/setup.ts';
import { tokenIssuer } from '../../../support/vault/service-accounts.ts';

const COUNT = Number(process.env['NAMESPACES'] ?? 5_010);
const LONG = { timeout: 30 * 60_000 };
const issuer = tokenIssuer();

/** Gives each namespace a role and two entities. */
async function fill(
  vault: OpenBao,
  { keepsTokens }: { keepsTokens: boolean },
): Promise<Administrator> {
  const administrator = new Administrator(vault);
  await kvOn(vault);
  await administrator.setsUp(planFor(vault, issuer));
  const names = Array.from({ length: COUNT }, (_, n) => `preview-${n}`).values();
  const worker = async () => {
    for (const namespace of names) {
      const jwt = issuer.token({ namespace });
      await vault.request('POST', 'auth/prod-accounts/login', { role: 'role-id', jwt });
      // Under this load, Vault 2.0.1 rejects a new secret_id about once a minute. A pod would try again too.
      const token = await logIn(vault, namespace).catch(() => logIn(vault, namespace));
      if (!keepsTokens) await vault.request('POST', 'auth/token/revoke', { token });
    }
  };
  await Promise.all(Array.from({ length: 16 }, worker));
  return administrator;
}

/** The test server has two root tokens. */
async function assertHasOnlyRootTokens(vault: OpenBao): Promise<void> {
  const counts = Object.entries(await contentsOf(vault)).map(([kind, { length }]) => [
    kind,
    length,
  ]);
  assert.deepEqual(Object.fromEntries(counts), { roles: 0, tokens: 2, entities: 0, aliases: 0 });
}

test(`cleanup removes ${COUNT} namespaces`, LONG, async (t) => {
  await using vault = await startOpenBaoPersistent();
  const administrator = await fill(vault, { keepsTokens: true });
  using _ = await clusterFor(administrator);
  const start = performance.now();
  const output = await administrator.types('kubernetes-vault cleanup --yes 2>&1');
  t.diagnostic(
    `${output.replace(/^preview-.*\n/gm, '')}${Math.round(performance.now() - start)} ms`,
  );
  await assertHasOnlyRootTokens(vault);
});

test(`the uninstall removes the leftovers of ${COUNT} namespaces`, LONG, async (t) => {
  await using vault = await startOpenBaoPersistent();
  const administrator = await fill(vault, { keepsTokens: false });
  const start = performance.now();
  assert.match(
    await administrator.removes(planFor(vault, issuer)),
    quoting('src/cli/setup/run-script.ts', 'Vault has nothing left'),
  );
  t.diagnostic(`${Math.round(performance.now() - start)} ms`);
  await assertHasOnlyRootTokens(vault);
});

test('the uninstall goes on after a timeout while Vault deletes the roles', async () => {
  await using vault = await startOpenBaoPersistent();
  await using proxy = await faultyProxy(vault.addr);
  const administrator = new Administrator(vault);
  const plan = planFor(vault, issuer);
  await kvOn(vault);
  await administrator.setsUp(plan);
  const timeouts = [{ status: 400, body: '{"errors": ["context deadline exceeded"]}' }];
  proxy.insteadOf(({ url }) => (url === '/v1/sys/auth/prod-pods' ? timeouts.pop() : undefined));
  const throughProxy = { ...plan, vault: { ...plan.vault, address: proxy.url } };
  assert.match(
    await new Administrator(vault, 'vault', { VAULT_ADDR: proxy.url }).removes(
      throughProxy,
      '2>&1',
    ),
    quoting(
      ['src/cli/common/configure/make-changes.ts', 'src/cli/setup/run-script.ts'],
      'not finished',
      /.*/s,
      'nothing left',
    ),
  );
});
