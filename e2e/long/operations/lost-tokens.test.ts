/** The kubelet decides whether a pod is ready and whether its app can restart, so only a node can prove this. */

import assert from 'node:assert/strict';
import { after, afterEach, before, describe, test } from 'node:test';
import { quoting } from '../../../test/support/quoting.ts';
import type { OpenBao } from '../../../test/support/real/openbao.ts';
import { kill } from '../../cluster/harm.ts';
import { CONTROLLERS } from '../../support/controllers.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { eventually } from '../../support/eventually.ts';
import { kubectl } from '../../support/kubectl.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { isReady, type PodSeen, podsOf } from '../../support/pods.ts';
import { Reader } from '../../support/reader.ts';
import {
  APPLY,
  environmentOf,
  existingVault,
  installBySetup,
  SHOP,
  uninstall,
  warningOf,
} from '../../support/shop.ts';
import { PASSWORD, readingPod, runPod, SECRET } from './audited-installation.ts';

const LOST = quoting(
  'src/shared/wire/problems/reported-by-pods.ts',
  /PASSWORD: /,
  'the sidecar has had no valid Vault token',
);
const PATIENCE_MS = 180_000;

const admin = new Reader();
let vault: OpenBao;
afterEach(reportIfFailed);

const scaleControllers = (replicas: number) =>
  kubectl('scale', '-n', CONTROLLERS, 'deployment/kubernetes-vault', `--replicas=${replicas}`);

/** @param restarts those of the sidecar and the app, as in `0 1` */
function readyAfter(name: string, restarts: string): Promise<PodSeen> {
  const find = async () => {
    const [pod = assert.fail()] = await podsOf('shop', `app=${name}`);
    const { initContainerStatuses = [], containerStatuses = [] } = pod.status;
    const counts = [...initContainerStatuses, ...containerStatuses].map((one) => one.restartCount);
    return counts.join(' ') === restarts && isReady(pod) && pod;
  };
  return eventually(`${name} is ready after the restarts ${restarts}`, find, PATIENCE_MS);
}

function readySince(name: string): Promise<string> {
  const path = '{.status.conditions[?(@.type=="Ready")].lastTransitionTime}';
  return kubectl('get', 'pod', SHOP, name, `--output=jsonpath=${path}`);
}

describe('apps with only KV secrets', { skip: !isOwnCluster() && 'runs Vault on the node' }, () => {
  before(
    diagnosed(async () => {
      vault = await existingVault(admin);
      admin.writes('access.yaml', 'cluster: prod\n');
      await installBySetup(admin, '-f access.yaml');
      await kubectl('create', 'namespace', 'shop');
      await kubectl('wait', SHOP, '--for=create', 'serviceaccount/default');
      await admin.typed(`vault kv put ${SECRET} password=${PASSWORD}`);
    }),
  );
  after(async () => {
    await uninstall(admin);
    await vault[Symbol.asyncDispose]();
  });

  test('keep serving while Vault has lost their tokens and roles, and recover after apply', async () => {
    const pod = readingPod({ 'on-change': 'restart', refresh: '30s' });
    const [steady] = await Promise.all([
      runPod('shop', 'steady', pod),
      runPod('shop', 'crashing', pod),
    ]);
    const since = await readySince('steady');

    await scaleControllers(0);
    await eventually(
      'no controller runs',
      async () => (await podsOf(CONTROLLERS, 'pod-template-hash')).length === 0,
    );
    await admin.typed('vault auth disable prod-pods; vault auth disable prod-accounts');
    await warningOf(steady, 'ProbeWarning', LOST);
    await kill('shop', 'crashing', 'kubernetes-vault', 'SIGKILL');
    await readyAfter('crashing', '1 0');
    await kill('shop', 'crashing', 'web', 'SIGKILL');
    assert.equal((await environmentOf(await readyAfter('crashing', '1 1'))).PASSWORD, PASSWORD);

    await scaleControllers(1);
    await warningOf(steady, 'VaultSecretStale', LOST);
    await readyAfter('steady', '0 0');
    assert.equal(await readySince('steady'), since);

    await admin.typed(`vault kv put ${SECRET} password=changed
      ${APPLY} --registry "$REGISTRY" --skip-helm`);
    assert.equal((await environmentOf(await readyAfter('steady', '1 1'))).PASSWORD, 'changed');
  });
});
