/** The steps for a Vault Enterprise namespace in docs/how-to/vault-connection.md, on OpenBao's namespaces. */

import assert from 'node:assert/strict';
import { afterEach, test } from 'node:test';
import { reportIfFailed } from '../../support/diagnostics.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { Reader } from '../../support/reader.ts';
import {
  environmentOf,
  existingVault,
  guide,
  installBySetup,
  readyPod,
  uninstall,
} from '../../support/shop.ts';

afterEach(reportIfFailed);

test('an app gets its secret from the Vault namespace, and a change there rolls out', {
  skip: !isOwnCluster() && 'runs Vault on the node',
}, async () => {
  const reader = new Reader();
  await using undo = new AsyncDisposableStack();
  undo.use(await existingVault(reader));
  undo.defer(() => uninstall(reader));
  await reader.typed(`vault kv put secret/apps/shop/db password=of-the-root
    vault namespace create admin
    vault namespace create -namespace=admin team`);
  reader.exports({ VAULT_NAMESPACE: 'admin/team' });
  await reader.types(guide('start/install', 'Vault has no KV engine at `secret/`'));

  const printed = await installBySetup(reader);
  assert.match(printed, /in the Vault namespace admin\/team.*\D0 failed/s);
  await reader.types(guide('start/first-app', 'The first app'));
  assert.equal((await environmentOf(await readyPod())).DB_PASSWORD, 'example');

  const log = await reader.types(guide('start/first-app', 'Roll out a changed secret'));
  assert.match(log, /DB_PASSWORD: +17 characters/);
});
