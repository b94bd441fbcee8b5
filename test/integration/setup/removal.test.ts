/** The script of `setup --remove` leaves the mounts alone while controllers use them, even if no pod has a token. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AUDIENCES } from '../../../src/cli/common/access/plan.ts';
import { blocksIn } from '../../support/docs/markdown.ts';
import { Administrator } from '../../support/setup.ts';
import { adviceIn, commandIn, fromManual, setupRig } from '../../support/setup-rig.ts';

const { vault, cluster, planOf, write, refusal, administratorWith } = await setupRig();
const DONE = /Vault has nothing left/;

/** Returns an administrator with the manual's policy for the removal. */
async function setUp(name: string, editPolicy = (text: string) => text): Promise<Administrator> {
  await new Administrator(vault).setsUp(planOf(name));
  const policy = blocksIn(fromManual('The policy for the removal', name), 'hcl').join('');
  return await administratorWith(`remover-of-${name}`, editPolicy(policy));
}

async function controllerLogsIn(name: string): Promise<string> {
  const account = { namespace: 'kubernetes-vault', name: 'kubernetes-vault' };
  const jwt = cluster.token({ ...account, audience: AUDIENCES.controllers });
  const login = { role: 'controllers', jwt };
  return (await write(`auth/${name}-accounts/login`, login)).auth.client_token;
}

test('a script that was printed while the chart was installed refuses, unless its controllers use another Vault', async () => {
  const remover = await setUp('live');
  const plan = planOf('live', { installed: { namespace: 'kv', cluster: 'live' } });
  const message = await refusal(() => remover.removes(plan));
  assert.match(message, /still installed in the namespace kv\./);

  await controllerLogsIn('live');
  const withToken = await refusal(() => remover.types(commandIn(message)));
  assert.match(withToken, /tokens of auth\/live-accounts: 1\./);
  await remover.types(adviceIn(withToken));
  assert.match(await remover.types(commandIn(message)), DONE);
});

test('a token counts only if it was issued or renewed after the chart was seen to be gone', async () => {
  const remover = await setUp('back');
  const printedNow = () => planOf('back', { uninstalledAt: Date.now() + 1 });
  const beforeLogin = planOf('back', { uninstalledAt: Date.now() - 1 });
  const token = await controllerLogsIn('back');
  await refusal(() => remover.removes(beforeLogin));

  const beforeRenewal = printedNow();
  await remover.removes(beforeRenewal, '--dry-run');
  await vault.requestAs(token, 'POST', 'auth/token/renew-self');
  await refusal(() => remover.removes(beforeRenewal));
  assert.match(await remover.removes(printedNow()), DONE);
});

test('a token without the permission to see those tokens still removes the setup, with a warning', async () => {
  const remover = await setUp('older', (text) => text.replace(/.*-accounts\/login.*\n/g, ''));
  const output = await remover.removes(planOf('older', { uninstalledAt: Date.now() }), '2>&1');
  assert.match(output, /^Warning: .*older-accounts\/login\/\*.*Vault has nothing left/s);
});
