import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { KubeObject } from '../../../test/support/chart/rendered-chart.ts';
import { contentsOf } from '../../../test/support/cleanup.ts';
import { podAskingFor } from '../../../test/support/inject/pods.ts';
import type { OpenBao } from '../../../test/support/real/openbao.ts';
import { diagnosed } from '../../support/diagnostics.ts';
import { eventually } from '../../support/eventually.ts';
import { applyObjects, kubectl } from '../../support/kubectl.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { readyPods } from '../../support/pods.ts';
import { Reader } from '../../support/reader.ts';
import { existingVault, IDLE_APP, installBySetup, SHOP, uninstall } from '../../support/shop.ts';
import { proxyVault } from '../../support/vault-proxy.ts';

const PODS = 48;
const AT_ONCE = 6;
const POD = podAskingFor({ env: 'KEY = ./db#key', renew: 'false' }, { containers: [IDLE_APP] });

function create(name: string): Promise<string> {
  const metadata = { ...POD.metadata, namespace: 'shop', name, labels: { app: name } };
  return applyObjects({ ...POD, metadata });
}

/** The leader pushes as soon as the pod has an address, so the deletion meets the delivery at a random step. */
async function createAndDelete(name: string): Promise<void> {
  await create(name);
  await kubectl('wait', SHOP, `pod/${name}`, '--for=jsonpath={.status.podIP}', '--timeout=2m');
  await kubectl('delete', SHOP, `pod/${name}`);
}

async function tokensOfPods(vault: OpenBao): Promise<KubeObject[]> {
  const tokens: KubeObject[] = [];
  for (const accessor of (await contentsOf(vault)).tokens) {
    const { data } = await vault.request<KubeObject>('POST', 'auth/token/lookup-accessor', {
      accessor,
    });
    if (data.path.endsWith('-pods/login')) tokens.push(data.meta);
  }
  return tokens;
}

test('pods without a sidecar that are deleted while they start leave no tokens', {
  skip: !isOwnCluster() && 'runs Vault on the node',
}, async (t) => {
  const reader = new Reader();
  await using vault = await existingVault(reader);
  await using proxy = await proxyVault(reader, vault);
  await using undo = new AsyncDisposableStack();
  undo.defer(() => uninstall(reader));
  await diagnosed(async () => {
    await installBySetup(reader);
    await kubectl('create', 'namespace', 'shop');
    await kubectl('wait', SHOP, '--for=create', 'serviceaccount/default');
    await vault.request('POST', 'secret/data/apps/shop/db', { data: { key: 'value' } });
    await create('staying');
    await readyPods('shop', 'app=staying', 1);
    const before = await tokensOfPods(vault);
    assert.equal(before.length, 1);
    proxy.faults.order({ url: /-pods\/login/, fault: { kind: 'slow-answer', ms: 2_000 } });

    const lanes = Array.from({ length: AT_ONCE }, async (_, lane) => {
      for (let index = lane; index < PODS; index += AT_ONCE) await createAndDelete(`pod-${index}`);
    });
    await Promise.all(lanes);
    t.diagnostic(`${proxy.callsTo(/revoke-self/).length} containers revoked their own tokens`);
    await eventually('only the running pod has a token', async () => {
      assert.deepEqual(await tokensOfPods(vault), before);
      return true;
    });
  })(t);
});
