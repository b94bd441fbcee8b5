/** The commands that the scripts print do what they say, however a script was started. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setupScript } from '../../../../src/cli/setup/script.ts';
import { clusterFor } from '../../../support/cleanup.ts';
import { Administrator, publishingIssuer } from '../../../support/setup.ts';
import { adviceIn, commandIn, granting, setupRig } from '../../../support/setup-rig.ts';

const { vault, planOf, write, policy, writePolicy, refusal, podOf } = await setupRig();

test('the advised command keeps the earlier flags, so a dry run stays one, and two stops can be passed', async () => {
  const administrator = new Administrator(vault);
  const commandAfter = async (command: string) =>
    commandIn(await refusal(() => administrator.types(command)));
  await administrator.setsUp(planOf('flags', granting('secret/old/*'), { copyKeys: true }));
  const deny = 'path "secret/data/old/key" { capabilities = ["deny"] }';
  await writePolicy('flags-grants.shop', (await policy('flags-grants.shop')) + deny);
  administrator.folder.write("Jo's setup", setupScript(planOf('flags', granting('secret/new/*'))));

  const third = await commandAfter(await commandAfter(`sh "Jo's setup" --dry-run`));
  assert.match(await administrator.types(third), /^Would write the policy flags-grants.shop/m);
  assert.equal(await commandAfter(`cat "Jo's setup" | sh`), '... | sh -s -- --as-given=settings');
});

test('the advised commands reach the script’s Vault from a shell that has other settings', async () => {
  using other = await publishingIssuer();
  other.state.refused = /./;
  const administrator = new Administrator(vault, 'bao', {
    VAULT_ADDR: undefined,
    VAULT_AGENT_ADDR: other.issuer,
    VAULT_NAMESPACE: 'other',
    VAULT_FORMAT: 'json',
  });
  using _ = await clusterFor(administrator);
  await administrator.setsUp(planOf('prod', { namespaces: ['shop', 'blog'] }));
  const { token } = await podOf('prod', 'blog');
  const plan = planOf('prod', { namespaces: ['shop'] });
  const advice = async () => adviceIn(await refusal(() => administrator.setsUp(plan))).trim();

  await administrator.types(`${await advice()} --yes`);
  await assert.rejects(vault.requestAs(token, 'GET', 'auth/token/lookup-self'), { status: 403 });

  const login = 'auth/prod-accounts/role/role-id';
  await write(login, { role_type: 'jwt', user_claim: "Jo's" });
  await administrator.types(await advice());
  await administrator.setsUp(plan);
});

test('the advised cleanup is for the script’s cluster, whichever context is current', async () => {
  const administrator = new Administrator(vault);
  await administrator.setsUp(planOf('chosen'));
  await podOf('chosen', 'blog');
  const plan = planOf('chosen', { namespaces: ['shop'], cluster: { choice: { context: 'eu' } } });
  assert.match(
    await refusal(() => administrator.setsUp(plan)),
    /^ {2}kubernetes-vault cleanup blog .*--cluster chosen --context eu$/m,
  );
});
