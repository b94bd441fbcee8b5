/** A flag or a variable that is left out takes nothing away, also over what earlier versions have stored. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { SetupPlan } from '../../../../src/cli/common/access/plan.ts';
import { Administrator } from '../../../support/setup.ts';
import { granting, setupRig, WITH_FILE } from '../../../support/setup-rig.ts';

const { vault, planOf, policy, refusal, restore } = await setupRig();

const PEM = '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n';
const { grants } = granting('secret/payments/*');
const current = (administrator: Administrator, plan: SetupPlan) => administrator.setsUp(plan);
const stored = (objects: string, values?: string) => (administrator: Administrator) =>
  restore(administrator, objects, values);
/** A stored setup has the name of its version, which the checksum of its values covers. */
const nameOf = (start: string, topic: string) => (start === 'current' ? `current-${topic}` : start);

for (const [start, setUp] of Object.entries({ alpha6: stored('alpha.6-grants'), current })) {
  test(`after ${start}, a run without the access file stops, and a file without grants takes them away`, async () => {
    const [administrator, name] = [new Administrator(vault), nameOf(start, 'file')];
    await setUp(administrator, planOf(name, { grants }, WITH_FILE));
    const message = await refusal(() => new Administrator(vault).setsUp(planOf(name)));
    assert.match(message, start === 'current' ? /setup -f access.yaml\n/ : /setup -f YOUR_/);
    await administrator.setsUp(planOf(name, {}, WITH_FILE));
    await assert.rejects(policy(`${name}-grants.shop`), { status: 404 });
  });
}

for (const [start, setUp] of Object.entries({
  alpha6: stored('alpha.6', 'alpha.6-tls'),
  current,
})) {
  test(`after ${start}, a shell without Vault’s variables does not take the CA or the server name away`, async () => {
    const administrator = new Administrator(vault);
    const bare = planOf(nameOf(start, 'tls'));
    const withTls = (changes: object) => ({ ...bare, vault: { ...bare.vault, ...changes } });
    await setUp(administrator, withTls({ ca: PEM, serverName: 'vault.example' }));
    // Vault remembers them for a run in another directory. In the format of alpha.6, only values.yaml has them.
    const next = start === 'current' ? new Administrator(vault) : administrator;
    assert.match(
      await refusal(() => next.setsUp(bare)),
      /had VAULT_CACERT and VAULT_TLS_SERVER_NAME,/,
    );
    assert.match(
      await refusal(() => next.setsUp(withTls({ ca: PEM }))),
      /had VAULT_TLS_SERVER_NAME,/,
    );

    await next.setsUp(withTls({ addressForPods: 'http://vault' }), '--dry-run --as-given=vault');
    const flags = { podVaultCacert: 'public', podVaultServerName: 'vault.vault' };
    await next.setsUp(planOf(nameOf(start, 'tls'), {}, flags), '--dry-run');
    await next.setsUp(bare, '--as-given');
    assert.equal(await next.setsUp(bare, '--dry-run'), '');
  });
}

test('a forgotten flag is noticed even if the role or the mounts that showed it are gone', async () => {
  const administrator = new Administrator(vault);
  const flags = { folder: 'lost', namespaces: ['shop'] };
  const run = (given: object, more = '') =>
    administrator.setsUp(planOf('lost', given, given), more);
  await run(flags);
  await vault.request('DELETE', 'auth/lost-accounts/role/role-id');
  assert.match(await refusal(() => run({ folder: 'lost' })), /had --namespaces,/);
  for (const mount of ['accounts', 'pods']) await vault.request('DELETE', `sys/auth/lost-${mount}`);
  assert.match(await refusal(() => run({})), /had --folder and --namespaces,/);
  await run(flags, '--dry-run');
});
