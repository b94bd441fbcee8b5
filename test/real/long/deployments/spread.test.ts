/** Where the real scheduler puts the controllers. The nodes are only objects, and the first is much emptier than the others. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { after, test } from 'node:test';
import {
  type KubeObject,
  renderedObjects,
  theOnly,
} from '../../../support/chart/rendered-chart.ts';
import { shared } from '../../../support/installation/shared.ts';
import { startControlPlane } from '../../../support/real/control-plane.ts';
import { objectsIn } from '../../../support/real/kube-objects.ts';
import { ServerProcess } from '../../../support/real/process/server-process.ts';
import { ScratchFolder } from '../../../support/real/scratch-folder.ts';
import { until } from '../../../support/until.ts';

const ZONE = 'topology.kubernetes.io/zone';
const PODS = '/api/v1/namespaces/default/pods';
const EMPTY = { cpu: '64', memory: '256Gi', pods: '110' };
/** Room for a few controllers, each of which fills the node noticeably. */
const SMALL = { cpu: '200m', memory: '512Mi', pods: '110' };

const plane = await shared(startControlPlane());
const folder = new ScratchFolder('scheduler');
const flags = [
  `--kubeconfig=${plane.laptop().KUBECONFIG}`,
  '--leader-elect=false',
  '--secure-port=0',
];
const scheduler = await ServerProcess.start('kube-scheduler', flags, folder, async () => true);
after(() => scheduler.kill());

const templateIn = (objects: KubeObject[]) => theOnly('Deployment', objects).spec.template;
const chartWith = async (...args: string[]) => templateIn(await renderedObjects('token', ...args));
const TEMPLATES = {
  chart: await chartWith(),
  manifests: templateIn(objectsIn(readFileSync('deploy/base/controller.yaml', 'utf8'))),
};

for (const [name, template] of Object.entries(TEMPLATES)) {
  test(`${name}: each controller gets its own node, without zones or in one, also after an update`, async () => {
    for (const zone of [undefined, 'a']) {
      const cluster = await clusterWith([zone, zone, zone]);
      assert.deepEqual(await cluster.rollOut(template), [0, 1, 2]);
      assert.deepEqual(await cluster.rollOut(template), [0, 1, 2]);
    }
  });

  test(`${name}: each controller gets its own zone, also after an update`, async () => {
    const zones = ['a', 'a', 'a', 'a', 'b', 'c'];
    const cluster = await clusterWith(zones);
    assert.deepEqual(await cluster.rollOut(template), [0, 4, 5]);
    assert.deepEqual(await cluster.rollOut(template), [0, 4, 5]);
  });

  test(`${name}: a single node runs all controllers, and their update`, async () => {
    const cluster = await clusterWith([undefined]);
    assert.deepEqual(await cluster.rollOut(template), [0, 0, 0]);
    assert.deepEqual(await cluster.rollOut(template), [0, 0, 0]);
  });
}

test('an update spreads controllers that have shared a node for lack of the anti-affinity', async () => {
  const cluster = await clusterWith([undefined, undefined, undefined]);
  const without = await chartWith('--set-json=affinity.podAntiAffinity={}');
  assert.deepEqual(await cluster.rollOut(without), [0, 0, 0]);
  assert.deepEqual(await cluster.rollOut(TEMPLATES.chart), [0, 1, 2]);
});

test("the chart adds its anti-affinity to the user's affinity, unless that has one, or the cluster would refuse it", async () => {
  const affinityWith = async (...args: string[]) => (await chartWith(...args)).spec.affinity;
  const { podAntiAffinity } = TEMPLATES.chart.spec.affinity;
  const nodeAffinity = { preferredDuringSchedulingIgnoredDuringExecution: [] };
  const own = { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [] } };
  const setting = (affinity: object) => `--set-json=affinity=${JSON.stringify(affinity)}`;
  assert.deepEqual(await affinityWith(setting({ nodeAffinity })), {
    nodeAffinity,
    podAntiAffinity,
  });
  assert.deepEqual(await affinityWith(setting(own)), own);
  assert.equal(await affinityWith('--api-versions=auto.gke.io/v1'), undefined);
  const older = JSON.stringify(await affinityWith('--kube-version=1.30.0'));
  assert.match(older, /podAffinityTerm/);
  assert.doesNotMatch(older, /matchLabelKeys/);
});

/** Creates a node for each zone. Each call has nodes and pods of its own, which a label keeps together. */
async function clusterWith(zones: readonly (string | undefined)[]) {
  const cluster = randomUUID();
  const nodes = zones.map((_, index) => `${cluster}-${index}`);
  for (const [index, name] of nodes.entries()) {
    const labels = {
      cluster,
      'kubernetes.io/os': 'linux',
      'kubernetes.io/hostname': name,
      [ZONE]: zones[index] && `${zones[index]}-${cluster}`,
    };
    const status = { capacity: index === 0 ? EMPTY : SMALL };
    await plane.request('POST', '/api/v1/nodes', { metadata: { name, labels }, status });
    // The API server taints a new node as not ready.
    await plane.request('PATCH', `/api/v1/nodes/${name}`, { spec: { taints: null } });
  }
  // The scheduler must know all nodes before it chooses among them.
  const { spec } = TEMPLATES.manifests;
  for (const node of nodes) {
    const nodeSelector = { 'kubernetes.io/hostname': node };
    await remove(
      await schedule({}, { containers: spec.containers, volumes: spec.volumes, nodeSelector }),
    );
  }
  let running: KubeObject[] = [];
  return {
    /** Starts three pods as a Deployment does, each followed by the end of an old one. Returns the numbers of their nodes. */
    async rollOut({ metadata, spec }: KubeObject): Promise<number[]> {
      const labels = { ...metadata.labels, 'pod-template-hash': randomUUID() };
      const old = running;
      running = [];
      while (running.length < 3) {
        running.push(await schedule(labels, { ...spec, nodeSelector: { cluster } }));
        const next = old.shift();
        if (next) await remove(next);
      }
      return running.map((pod) => nodes.indexOf(pod.spec.nodeName)).toSorted((a, b) => a - b);
    },
  };
}

async function schedule(labels: object, spec: object): Promise<KubeObject> {
  const name = randomUUID();
  await plane.request('POST', PODS, { metadata: { name, labels }, spec });
  const read = () => plane.request<KubeObject>('GET', `${PODS}/${name}`);
  await until('the pod has a node', async () => (await read()).spec.nodeName !== undefined);
  return await read();
}

async function remove({ metadata }: KubeObject): Promise<void> {
  await plane.request('DELETE', `${PODS}/${metadata.name}?gracePeriodSeconds=0`);
}
