/** A node on which only the doctor's pods run. Each ends at once, with the report that the test chooses as its log. */
import { once } from 'node:events';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import type { Plane } from '../real/plane.ts';
import { createTestCa } from '../real/test-ca.ts';
import { until } from '../until.ts';
import type { KubeObject } from './rendered-chart.ts';

/** Gets the pod and the files of its configuration. Returns the findings, or the state of a container that doesn't end. */
export type Doctor = (pod: KubeObject, config: Record<string, string>) => object[] | object;

const NODE = 'doctors';

/** What the doctor finds if all is well, apart from the checks in `others`. */
export function findings(...others: KubeObject[]): object[] {
  const passed = [
    'kubernetes.election',
    'vault.reachable',
    'vault.token',
    'namespace-roles.rights',
    'namespace-roles.authentication',
  ].filter((check) => !others.some((one) => one.check === check));
  return [...passed.map((check) => ({ check, result: 'ok', reason: 'it works' })), ...others];
}

export function failed(check: string, reason = 'it is broken'): object {
  return { check, result: 'failed', reason, remedy: 'repair it' };
}

const logsByPlane = new WeakMap<Plane, Promise<Map<string, string>>>();

/** Runs the doctor's pods until `work` has ended. */
export async function withDoctors<T>(plane: Plane, doctor: Doctor, work: Promise<T>): Promise<T> {
  let hasEnded = false;
  const ending = work.finally(() => {
    hasEnded = true;
  });
  const runPods = async () => {
    if (hasEnded) return;
    const query = 'labelSelector=kubernetes-vault-apply%3Ddoctor';
    const { items } = await plane.request<KubeObject>('GET', `/api/v1/pods?${query}`);
    for (const pod of items) if (!pod.spec.nodeName) await run(plane, pod, doctor);
  };
  const running = until('the command ends', () => runPods().then(() => hasEnded), Infinity);
  return (await Promise.all([ending, running]))[0];
}

async function run(plane: Plane, pod: KubeObject, doctor: Doctor): Promise<void> {
  const logs = await logsByPlane.getOrInsertComputed(plane, addNode);
  const { name, namespace } = pod.metadata;
  const path = `/api/v1/namespaces/${namespace}`;
  const { configMap } = pod.spec.volumes.find((one: KubeObject) => one.name === 'config');
  const { data } = await plane.request<KubeObject>('GET', `${path}/configmaps/${configMap.name}`);
  const result = doctor(pod, data);
  const report = JSON.stringify({ findings: result }, null, 2);
  logs.set(`${name}/doctor`, `kubernetes-vault: waiting for Vault\n${report}\n`);
  const binding = { metadata: { name }, target: { kind: 'Node', name: NODE } };
  await plane.request('POST', `${path}/pods/${name}/binding`, binding);
  const state = Array.isArray(result) ? { terminated: { exitCode: 0 } } : result;
  const status = (container: string, state: object) =>
    ({ name: container, state, image: 'x', imageID: '', ready: false, restartCount: 0 }) as const;
  // As under a mesh, another container comes first and never ends.
  const containerStatuses = [status('a-proxy', { running: {} }), status('doctor', state)];
  await plane.request('PATCH', `${path}/pods/${name}/status`, {
    status: { phase: 'Running', containerStatuses },
  });
}

/** Creates a pod that seems to run, with this log. */
export async function showAsRunning(
  plane: Plane,
  metadata: KubeObject,
  log: string,
): Promise<void> {
  const logs = await logsByPlane.getOrInsertComputed(plane, addNode);
  logs.set(`${metadata.name}/main`, log);
  const path = `/api/v1/namespaces/${metadata.namespace}/pods`;
  const spec = { nodeName: NODE, containers: [{ name: 'main', image: 'x' }] };
  await plane.request('POST', path, { metadata, spec });
  await plane.request('PATCH', `${path}/${metadata.name}/status`, { status: { phase: 'Running' } });
}

async function addNode(plane: Plane): Promise<Map<string, string>> {
  const logs = new Map<string, string>();
  const { certPem, keyPem } = await (await createTestCa()).issue(NODE, ['127.0.0.1']);
  const server = createServer({ cert: certPem, key: keyPem }, ({ url = '' }, response) => {
    const [podAndContainer = ''] = /[^/]+\/[^/?]+(?=\?|$)/.exec(url) ?? [];
    response.setHeader('connection', 'close');
    response.end(logs.get(podAndContainer) ?? "another container's log\n");
  });
  await once(server.listen(0, '127.0.0.1').unref(), 'listening');
  await plane.request('POST', '/api/v1/nodes', {
    metadata: { name: NODE },
    status: {
      addresses: [{ type: 'InternalIP', address: '127.0.0.1' }],
      daemonEndpoints: { kubeletEndpoint: { Port: (server.address() as AddressInfo).port } },
    },
  });
  return logs;
}
