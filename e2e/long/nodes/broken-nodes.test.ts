/** Three workers without zone labels, of which one at a time is drained, cut off, or loses its power. */

import assert from 'node:assert/strict';
import { after, afterEach, before, describe, test } from 'node:test';
import { workload } from '../../../test/support/inject/pods.ts';
import { quoting } from '../../../test/support/quoting.ts';
import { PAUSE } from '../../cluster/node-images.ts';
import { powerOff, powerOn } from '../../cluster/workers.ts';
import { CONTROLLERS } from '../../support/controllers.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { applyObjects, kubectl, kubectlJson } from '../../support/kubectl.ts';
import { losing, statusOf, stepsAside, survives } from '../../support/leader-loss.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { readyPods } from '../../support/pods.ts';
import { guide } from '../../support/shop.ts';
import { appPod, NAMESPACES, ThreeWorkers, withTheirSecrets } from '../../support/three-workers.ts';
import { drain, restart, uncordon } from '../../support/users.ts';

const cluster = new ThreeWorkers();
afterEach(reportIfFailed);

/** A pod that reserves half of a node's CPU and memory. */
async function busyPod(nodeName: string): Promise<object> {
  type Allocatable = { status: { allocatable: { cpu: string; memory: string } } };
  const { allocatable } = (await kubectlJson<Allocatable>('get', 'node', nodeName)).status;
  const half = (quantity: string) =>
    quantity.replace(/\d+/, (number) => String(Number(number) / 2));
  const requests = { cpu: half(allocatable.cpu), memory: half(allocatable.memory) };
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { namespace: 'open', name: `busy-${nodeName}`, labels: { app: 'busy' } },
    spec: { nodeName, containers: [{ name: 'busy', image: PAUSE, resources: { requests } }] },
  };
}

function leaderLosesVault(): void {
  test('a leader whose node loses Vault steps aside, and pods on the other nodes are served', (t) =>
    stepsAside(t, cluster, 'vault'));
}

function leaderLosesApiServer(): void {
  test('a leader whose node loses the API server is replaced, and pods on the other nodes are served', (t) =>
    survives(t, cluster, losing('api-server')));
}

describe('three workers', { skip: !isOwnCluster() && 'adds nodes' }, () => {
  before(diagnosed(() => cluster.install()));
  after(() => cluster[Symbol.asyncDispose]());

  test('new controllers spread over the nodes, although one node is emptier', async (t) => {
    t.after(() => kubectl('delete', 'pods', '--namespace=open', '--selector=app=busy'));
    await applyObjects(
      ...(await Promise.all(cluster.workers.slice(1).map(({ name }) => busyPod(name)))),
    );
    await readyPods('open', 'app=busy', 2);
    await restart(CONTROLLERS, 'deployment/kubernetes-vault');
    await cluster.hasOneControllerOnEach();
  });

  describe('with the Lease', () => {
    leaderLosesVault();
    leaderLosesApiServer();

    test('the leader’s node loses its power, pods on the other nodes are served, and `status` gets no answer', (t) =>
      survives(t, cluster, {
        begin: powerOff,
        end: powerOn,
        meanwhile: async (former) =>
          assert.match(
            await statusOf(cluster, former),
            quoting('src/controller/status/describe-controllers.ts', /^! \S+ +/, 'no answer'),
          ),
      }));

    // This leaves two controllers on one node, until the switch to Raft replaces them.
    test('while the nodes are drained one after another, new and evicted pods are served', async (t) => {
      t.after(() => kubectl('delete', 'deployments', '--all-namespaces', '--selector=app=web'));
      for (const namespace of NAMESPACES) {
        const deployment = workload('Deployment', appPod(namespace, 'web'));
        deployment.spec.replicas = 2;
        await applyObjects(deployment);
      }
      const first = (await withTheirSecrets('web', 2)).map(({ metadata }) => metadata.uid);
      for (const worker of cluster.workers) {
        t.after(() => uncordon(worker.name));
        await Promise.all([
          drain(worker.name),
          cluster.servesNewPods(t, `while ${worker.name} was drained`, cluster.otherThan(worker)),
        ]);
        await withTheirSecrets('web', 2);
        await uncordon(worker.name);
      }
      const last = await withTheirSecrets('web', 2);
      assert.ok(last.every(({ metadata }) => !first.includes(metadata.uid)));
    });
  });

  describe('with Raft', () => {
    before(diagnosed(() => cluster.reader.types(guide('explanation/elections', 'Switch to Raft'))));

    test('a leader whose node loses the other nodes steps aside, and their pods are served', (t) =>
      stepsAside(t, cluster, 'nodes'));
    leaderLosesVault();
    leaderLosesApiServer();
  });
});
