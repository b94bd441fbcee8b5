/** A chart that knows nothing of Vault takes its Secret from there, on the installation by `setup`. */

import assert from 'node:assert/strict';
import { after, afterEach, before, describe, test } from 'node:test';
import type { OpenBao } from '../../../test/support/real/openbao.ts';
import { rebootNode } from '../../cluster/harm.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { eventually } from '../../support/eventually.ts';
import { appWith, CHART, installPostgres, valuesIn } from '../../support/from-vault.ts';
import { kubectl } from '../../support/kubectl.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { isReady, type PodSeen, podsOf } from '../../support/pods.ts';
import { Reader } from '../../support/reader.ts';
import { existingVault, installBySetup, readyPod, SHOP, uninstall } from '../../support/shop.ts';

const WAIT = `${SHOP} --wait --timeout=3m`;

const reader = new Reader();
afterEach(reportIfFailed);
let vault: OpenBao;

/** Waits until PostgreSQL is ready after at least so many restarts. */
function readyDatabase(restarts: number): Promise<PodSeen> {
  const ready = async () => {
    const [pod] = await podsOf('shop', 'app=db');
    const count = pod?.status.containerStatuses?.[0]?.restartCount ?? -1;
    return pod && isReady(pod) && count >= restarts && pod;
  };
  return eventually(`PostgreSQL is ready after ${restarts} restarts`, ready, 180_000);
}

describe('a virtual Secret', { skip: !isOwnCluster() && 'runs programs on the node' }, () => {
  before(
    diagnosed(async () => {
      vault = await existingVault(reader);
      await installBySetup(reader);
      await kubectl('create', 'namespace', 'shop');
      await installPostgres(reader, 'example');
    }),
  );
  after(async () => {
    await uninstall(reader);
    await vault[Symbol.asyncDispose]();
  });

  test('the hook logs in again after an upgrade and a rollback, which leave the server running', async () => {
    const { metadata } = await readyDatabase(0);
    await reader.typed(`helm upgrade db '${CHART}' --reuse-values ${WAIT}
      helm rollback db 1 ${WAIT}`);
    assert.equal((await readyDatabase(0)).metadata.uid, metadata.uid);
  });

  test('a manifest from `inject` runs, stays the same when injected again, and can name another Secret', async () => {
    reader.writes('web.json', JSON.stringify(appWith('from-vault.old')));
    await reader.typed(`vault kv put secret/apps/shop/old key=old
      vault kv put secret/apps/shop/new key=new
      kubernetes-vault inject -f web.json > injected.json
      kubectl apply --server-side -f injected.json`);
    assert.deepEqual(await valuesIn(await readyPod()), ['old', 'old', 'old']);
    await reader.typed(`kubernetes-vault inject -f injected.json | cmp - injected.json
      sed s/from-vault.old/from-vault.new/g web.json | kubernetes-vault inject | kubectl apply --server-side -f -`);
    assert.deepEqual(await valuesIn(await readyPod()), ['new', 'new', 'new']);
    await kubectl('delete', SHOP, 'deployment/web', '--cascade=foreground');
  });

  test('after a reboot of the node, PostgreSQL has its key again', async () => {
    await rebootNode();
    await readyDatabase(1);
    await reader.typed(`helm test db ${SHOP} --timeout=3m`);
  });
});
