/** Rollouts for a secret outside the namespace's folder and grants, as docs/how-to/named-approles.md enables them after `apply`. */

import assert from 'node:assert/strict';
import { afterEach, test } from 'node:test';
import { stringify } from 'yaml';
import { reportIfFailed } from '../../support/diagnostics.ts';
import { eventually } from '../../support/eventually.ts';
import { applyObjects, kubectl } from '../../support/kubectl.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { Reader } from '../../support/reader.ts';
import {
  environmentOf,
  existingVault,
  guide,
  IDLE_APP,
  installBySetup,
  readyPod,
  SHOP,
  shownIn,
  uninstall,
} from '../../support/shop.ts';

afterEach(reportIfFailed);

test('a changed secret rolls out an app with its own role, once its path is listed', {
  skip: !isOwnCluster() && 'runs Vault on the node',
}, async () => {
  const reader = new Reader();
  await using undo = new AsyncDisposableStack();
  undo.use(await existingVault(reader));
  undo.defer(() => uninstall(reader));
  await installBySetup(reader, '--cluster prod');
  await reader.typed(`echo "{ registry: $REGISTRY, cluster: prod }" > access.yaml
    kubectl create namespace shop
    vault kv put secret/shop/db password=old
    echo 'path "secret/data/shop/*" { capabilities = ["read"] }' | vault policy write ledger -`);
  await reader.types(guide('how-to/named-approles', 'A role for one app'));

  const steps = guide('how-to/named-approles', 'Rollouts for an app with its own role');
  reader.writes('values.own.yaml', stringify(shownIn(steps)));
  assert.match(await reader.types(steps), /\D0 failed/);

  const app = shownIn(guide('start/first-app', 'The first app'));
  app.spec.template.spec.containers = [IDLE_APP];
  app.spec.template.metadata.annotations = {
    'pod.boostport.com/vault-approle': 'shop.ledger',
    'pod.boostport.com/vault-env': 'DB_PASSWORD = secret/shop/db#password',
    'pod.boostport.com/vault-on-change': 'rollout',
  };
  await applyObjects(app);
  assert.equal((await environmentOf(await readyPod())).DB_PASSWORD, 'old');
  await reader.typed('vault kv put secret/shop/db password=new');
  const isComplete = async () => /VaultRolloutComplete/.test(await kubectl('events', SHOP));
  await eventually('the rollout is complete', isComplete, 180_000, 2_000);
  assert.equal((await environmentOf(await readyPod())).DB_PASSWORD, 'new');
});
