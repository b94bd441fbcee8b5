/** Workloads that share a PodDisruptionBudget, or a namespace with a webhook that hangs. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { after, afterEach, before, describe, test } from 'node:test';
import { budgetFor } from '../../support/budget.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { applyObjects, kubectl } from '../../support/kubectl.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { isReady, logOf } from '../../support/pods.ts';
import { Reader } from '../../support/reader.ts';
import { stuckOn } from '../../support/rollout-advice.ts';
import type { TeamApp } from '../../support/team-app.ts';
import { TeamInstallation } from '../../support/team-installation.ts';

const reader = new Reader();
const installation = new TeamInstallation(reader);
afterEach(reportIfFailed);

/** Deploys the app under each name. All of them read its secret, and have the label `app=web`. */
async function deployAs(app: TeamApp, names: readonly string[]): Promise<void> {
  await app.prepare();
  const { metadata, spec } = app.manifest;
  for (const name of names) {
    metadata.name = name;
    for (const labels of [spec.selector.matchLabels, spec.template.metadata.labels])
      labels.name = name;
    await app.deploy();
  }
}

describe('neighbours', {
  concurrency: true,
  skip: !isOwnCluster() && 'runs Vault on the node',
}, () => {
  before(
    diagnosed(async () => {
      await installation.install();
      await installation.hurryRollouts();
    }),
  );
  after(() => installation[Symbol.asyncDispose]());

  test('two StatefulSets with one budget lose one pod at a time, also to a wrong value', async () => {
    const app = installation.app('shared', 'StatefulSet', { replicas: 2 });
    await deployAs(app, ['a', 'b']);
    const budget = budgetFor(app.namespace, 'web');
    budget.spec.minAvailable = 3;
    await applyObjects(budget);
    await app.serves('first', 4);
    await app.isRecorded();

    let fewestReady = 4;
    const whileCounting = (what: string, isDone: () => Promise<boolean>) =>
      app.until(what, async () => {
        fewestReady = Math.min(fewestReady, (await app.pods()).filter(isReady).length);
        return await isDone();
      });
    const count = async (text: RegExp) =>
      (await app.events()).filter((one) => text.test(one)).length;
    await app.put('typo');
    await whileCounting('one rollout is stuck', async () => (await count(stuckOn(2))) > 0);
    await whileCounting('the other waits', async () =>
      /waits until .*PodDisruptionBudget, web/.test(await status(app)),
    );
    await app.put('second');
    await whileCounting('both are done', async () => (await count(/^VaultRolloutComplete/)) === 2);
    await app.serves('second', 4);
    assert.equal(fewestReady, 3);
  });

  test('a webhook that hangs is named, and holds up no other workload', async () => {
    const app = installation.app('hooked');
    await deployAs(app, ['a', 'b', 'c', 'z']);
    await app.serves('first', 4);
    using silent = new DisposableStack();
    const server = createServer((socket) =>
      silent.adopt(
        socket.on('error', () => {}),
        (one) => one.destroy(),
      ),
    );
    silent.defer(() => server.close());
    await once(server.listen(0, '127.0.0.1'), 'listening');
    await applyObjects(hangingWebhook(app.namespace, (server.address() as AddressInfo).port));
    try {
      await app.put('second');
      await app.event(/^VaultRollout.*admission webhook/);
      await app.until('z has the new value', async () => {
        const pod = (await app.pods()).find(
          (one) => one.metadata.name.startsWith('z-') && isReady(one),
        );
        return pod && (await logOf(pod, { container: 'web' }).catch(String)).trim() === 'second';
      });
    } finally {
      await kubectl('delete', 'validatingwebhookconfiguration', app.namespace);
    }
    await app.serves('second', 4);
  });
});

async function status({ namespace }: TeamApp): Promise<string> {
  const printed = await reader.typed(`kubernetes-vault status --filter ns/${namespace} || true`);
  return printed.replace(/\s+/g, ' ');
}

/** It gets the updates of the namespace's Deployments, except for `z`. */
function hangingWebhook(namespace: string, port: number) {
  const expression = `request.namespace == '${namespace}' && request.name != 'z'`;
  const webhook = {
    name: 'hangs.example.com',
    clientConfig: { url: `https://127.0.0.1:${port}` },
    rules: [
      {
        apiGroups: ['apps'],
        apiVersions: ['v1'],
        operations: ['UPDATE'],
        resources: ['deployments'],
      },
    ],
    matchConditions: [{ name: 'not-z', expression }],
    timeoutSeconds: 30,
    sideEffects: 'None',
    admissionReviewVersions: ['v1'],
  };
  return {
    apiVersion: 'admissionregistration.k8s.io/v1',
    kind: 'ValidatingWebhookConfiguration',
    metadata: { name: namespace },
    webhooks: [webhook],
  };
}
