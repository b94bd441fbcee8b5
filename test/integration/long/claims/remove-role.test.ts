/** Types the steps that remove a role, for a namespace with a grant. */
import assert from 'node:assert/strict';
import { chmodSync, readFileSync, renameSync } from 'node:fs';
import { test } from 'node:test';
import { setupScript } from '../../../../src/cli/setup/script.ts';
import { contentsOf, logIn } from '../../../support/cleanup.ts';
import { commandsIn, sectionOf } from '../../../support/docs/markdown.ts';
import { startOpenBao } from '../../../support/real/openbao.ts';
import { Administrator, kvOn, planFor } from '../../../support/setup.ts';
import { tokenIssuer } from '../../../support/vault/service-accounts.ts';

const PAGE = readFileSync(
  new URL('../../../../docs/how-to/leaked-secret.md', import.meta.url),
  'utf8',
);

test('a removed role returns with its grant, even if the controllers have created it first', async () => {
  await using vault = await startOpenBao();
  const administrator = new Administrator(vault);
  const { folder } = administrator;
  const follow = (heading: string) => administrator.types(commandsIn(sectionOf(PAGE, heading)));
  const read = (token: string) => vault.requestAs(token, 'GET', 'secret/data/shared/mail');
  const grants = [{ namespaces: ['shop'], read: ['secret/shared/mail'], write: [] }];
  const plan = { ...planFor(vault, tokenIssuer()), grants };
  // There is no cluster to read, so a stand-in has the script for it.
  folder.write('printed', setupScript(plan));
  renameSync(folder.file('bin/kubernetes-vault'), folder.file('bin/real'));
  const standIn = 'case $1 in setup) cat printed ;; apply) sh printed ;; *) real "$@" ;; esac';
  chmodSync(folder.write('bin/kubernetes-vault', `#!/bin/sh\n${standIn}\n`), 0o755);
  await kvOn(vault);
  await administrator.setsUp(plan);
  await vault.request('POST', 'secret/data/shared/mail', { data: { password: 'example' } });
  const old = await logIn(vault, 'shop');
  const { entities } = await contentsOf(vault);

  await follow('Delete the role');
  await follow("Revoke a namespace's tokens");
  assert.deepEqual((await contentsOf(vault)).entities, entities);
  await assert.rejects(read(await logIn(vault, 'shop')), { status: 403 });
  await follow('Create the role again');

  await read(await logIn(vault, 'shop'));
  await assert.rejects(read(old), { status: 403 });
});
