import assert from 'node:assert/strict';
import { after, afterEach, before, describe, test } from 'node:test';
import { blocksIn } from '../../../test/support/docs/markdown.ts';
import { ourPod, workload } from '../../../test/support/inject/pods.ts';
import { messageFor } from '../../../test/support/messages.ts';
import type { OpenBao } from '../../../test/support/real/openbao.ts';
import { CONTROLLERS, killLeader } from '../../support/controllers.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { eventually } from '../../support/eventually.ts';
import { imageOf } from '../../support/images.ts';
import { applyObjects, kubectl, kubectlJson } from '../../support/kubectl.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { isReady, podsOf, readyPods } from '../../support/pods.ts';
import { passage, Reader } from '../../support/reader.ts';
import {
  environmentOf,
  existingVault,
  guide,
  installWithPolicy,
  SHOP,
  UPGRADE,
  uninstall,
} from '../../support/shop.ts';

const SERVE = `if (process.env.API_KEY === 'typo') process.exit(1);
  process.on('SIGTERM', process.exit);
  require('net').createServer((socket) => socket.end()).listen(8080)`;
const APP = {
  name: 'web',
  image: imageOf('kubernetes-vault-sample-app'),
  command: ['/usr/bin/node', '--eval', SERVE],
  readinessProbe: { tcpSocket: { port: 8080 }, periodSeconds: 1 },
};

const reader = new Reader();
afterEach(reportIfFailed);
let vault: OpenBao;
const put = (key: string) => vault.request('POST', 'secret/data/shop/api', { data: { key } });

describe('a Deployment of three replicas with vault-on-change: rollout', {
  skip: !isOwnCluster() && 'kills programs of the node',
}, () => {
  before(
    diagnosed(async () => {
      vault = await existingVault(reader);
      await installWithPolicy(reader);
      await reader.types(guide('how-to/approle-rollouts', 'Turn on rollouts'));
      await reader.typed(`${UPGRADE} --set rollouts.interval=5s`);
      await put('first');
      const annotations = { env: 'API_KEY = secret/shop/api#key', 'on-change': 'rollout' };
      const web = workload('Deployment', ourPod(annotations, { containers: [APP] }));
      await applyObjects({ ...web, spec: { ...web.spec, replicas: 3 } });
      await readyPods('shop', 'app=web', 3);
    }),
  );
  after(async () => {
    await uninstall(reader);
    await vault[Symbol.asyncDispose]();
  });

  test('has no sidecar, and the doctor proves the guard on it', async () => {
    const restarts = '--output=jsonpath={.items[*].spec.initContainers[*].restartPolicy}';
    assert.equal(await kubectl('get', 'pods', SHOP, restarts), '');
    const doctor = `kubectl -n ${CONTROLLERS} exec deploy/kubernetes-vault -- kubernetes-vault doctor`;
    assert.match(
      await reader.typed(doctor),
      /✓ rollouts.guard .*shop\/web.*accepts vault-versions/,
    );
  });

  test('a new value reaches all of them in one rollout, although the leader is killed', async () => {
    await put('second');
    await whileThreeServe('the rollout has started', () => hasEvent(/Started .*api .*version 2/));
    await killLeader();
    await allServe('second', 2);
  });

  test('a wrong value does not reach a replaced old pod, and the guide’s command repairs it', async () => {
    await put('typo');
    await whileThreeServe('it is stuck', () =>
      hasEvent(
        messageFor(
          'VaultRolloutStuck',
          'pod-unready, new secret',
          'VaultRolloutStuck',
          /api .*version 3/,
        ),
      ),
    );
    const serving = async () => (await podsOf('shop', 'app=web')).filter(isReady);
    await kubectl('delete', SHOP, `pod/${(await serving())[0]?.metadata.name}`);
    await eventually('three pods serve again', async () => (await serving()).length === 3);
    const status = await reader.typed(`kubernetes-vault status -n ${CONTROLLERS}`);
    assert.match(status, /1 workload: .*\bstuck\b.*shop\/deployment\/web/s);
    const [rollback = ''] = blocksIn(
      passage(guide('how-to/wrong-value', 'Correct the value')),
      'sh',
    );
    await reader.typed(rollback.replace('apps/', ''));
    await allServe('second', 4);
  });
});

/** Waits for a condition, and fails if fewer than three pods are ready at any look in the meantime. */
async function whileThreeServe(what: string, isDone: () => Promise<boolean>): Promise<void> {
  let fewest = 3;
  const look = async () => {
    fewest = Math.min(fewest, (await podsOf('shop', 'app=web')).filter(isReady).length);
    return await isDone();
  };
  await eventually(what, look, 180_000);
  assert.equal(fewest, 3);
}

/** @param generation that of the Deployment, which each patch raises by one */
async function allServe(value: string, generation: number): Promise<void> {
  type Deployment = { metadata: { generation: number }; status: Record<string, number> };
  await whileThreeServe('all pods are replaced', async () => {
    const { metadata, status } = await kubectlJson<Deployment>('get', SHOP, 'deployment/web');
    const counts = [status['replicas'], status['updatedReplicas'], status['readyReplicas']];
    const isSeen =
      metadata.generation === generation && status['observedGeneration'] === generation;
    return isSeen && counts.every((count) => count === 3);
  });
  for (const pod of await podsOf('shop', 'app=web')) {
    assert.equal((await environmentOf(pod)).API_KEY, value);
  }
}

async function hasEvent(text: RegExp): Promise<boolean> {
  return text.test(await kubectl('events', SHOP, '--for=deployment/web'));
}
