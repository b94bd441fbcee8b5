/** Does the kubelet's work for a pod whose containers run as plain processes: volumes, variables, probes and status. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { KubeObject } from '../../test/support/chart/rendered-chart.ts';
import { replaceFile } from '../../test/support/real/scratch-folder.ts';
import type { Stage } from './stage.ts';

/** Where pods are created, and where their volumes go. */
export type Place = Pick<Stage, 'plane'> & { readonly lab: Pick<Stage['lab'], 'folder'> };

export interface Sandbox {
  readonly folder: string;
  readonly env: Readonly<Record<string, string>>;
  /** Points the container's paths in a text at the folders that stand for its volumes. */
  localized(text: string): string;
}

/** Creates a pod of a Deployment, and returns it as the admission policies have changed it. */
export async function createPod(
  { plane }: Place,
  deployment: KubeObject,
  ip: string,
  query = '',
): Promise<KubeObject> {
  const { metadata, spec } = deployment.spec.template;
  const hash = '5d8f';
  const name = `${deployment.metadata.name}-${hash}`;
  const owner = { apiVersion: 'apps/v1', kind: 'ReplicaSet', name, uid: name, controller: true };
  const labels = { ...metadata.labels, 'pod-template-hash': hash };
  const path = `/api/v1/namespaces/${deployment.metadata.namespace}/pods${query}`;
  const pod = await plane.request<KubeObject>('POST', path, {
    metadata: { ...metadata, generateName: `${name}-`, labels, ownerReferences: [owner] },
    spec: { ...spec, nodeName: 'bench' },
  });
  return { ...pod, status: { podIP: ip, hostIP: '127.0.0.1' } };
}

export async function sandboxOf(
  stage: Place,
  pod: KubeObject,
  container: KubeObject,
): Promise<Sandbox> {
  const { lab, plane } = stage;
  const folder = lab.folder();
  const mounts: readonly { name: string; mountPath: string }[] = container.volumeMounts;
  for (const { name, mountPath } of mounts) {
    const volume = pod.spec.volumes.find((one: KubeObject) => one.name === name);
    mkdirSync(join(folder, mountPath), { recursive: true });
    for (const [file, text] of await filesOf(stage, pod, volume)) {
      replaceFile(join(folder, mountPath, file), text);
    }
  }
  const localized = (text: string) =>
    text.replace(/(?<!\S)\/\S+/g, (path) =>
      mounts.some(({ mountPath }) => path.startsWith(mountPath)) ? join(folder, path) : path,
    );
  const variables = container.env.map(({ name, value = '', valueFrom }: KubeObject) => [
    name,
    valueFrom ? fieldOf(pod, valueFrom) : localized(value),
  ]);
  const account = join(folder, 'service-account');
  await plane.writeServiceAccountDir(pod.metadata.namespace, pod.spec.serviceAccountName, account);
  const env = {
    ...Object.fromEntries(variables),
    HOSTNAME: pod.metadata.name,
    KUBERNETES_SERVICE_HOST: plane.address,
    KUBERNETES_SERVICE_PORT: String(plane.port),
    KUBERNETES_VAULT_SERVICE_ACCOUNT_DIR: account,
  };
  return { folder, env, localized };
}

async function filesOf(
  { plane }: Place,
  pod: KubeObject,
  { configMap, downwardAPI, projected }: KubeObject,
): Promise<[name: string, text: string][]> {
  const { namespace } = pod.metadata;
  if (configMap) {
    const path = `/api/v1/namespaces/${namespace}/configmaps/${configMap.name}`;
    return Object.entries((await plane.request<KubeObject>('GET', path)).data);
  }
  if (projected) {
    const { path, audience } = projected.sources[0].serviceAccountToken;
    const spec = { audiences: [audience] };
    return [[path, await plane.serviceAccountToken(namespace, pod.spec.serviceAccountName, spec)]];
  }
  return downwardAPI?.items.map((item: KubeObject) => [item.path, fieldOf(pod, item)]) ?? [];
}

/** A value of the downward API, such as `status.podIP` or `metadata.annotations['a.b/c']`. */
function fieldOf(pod: KubeObject, { fieldRef }: KubeObject): string {
  const [, path = '', key] = /^([\w.]+)(?:\['(.*)'\])?$/.exec(fieldRef.fieldPath) ?? [];
  const field = path.split('.').reduce((object, name) => object[name], pod);
  return (key === undefined ? field : field[key]) ?? '';
}

/** Reports that the pod's sidecar is running, or that all of its containers are ready. */
export async function reportPhase(
  { plane }: Stage,
  { metadata, spec, status }: KubeObject,
  phase: 'Pending' | 'Running',
): Promise<void> {
  const ready = phase === 'Running';
  const running = { running: { startedAt: metadata.creationTimestamp } };
  const waiting = { waiting: { reason: 'PodInitializing' } };
  const statuses = (containers: readonly KubeObject[], state: object) =>
    containers.map(({ name, image }) => {
      const containerID = `containerd://${metadata.uid}-${name}`;
      return {
        name,
        image,
        imageID: image,
        containerID,
        restartCount: 0,
        ready,
        started: ready,
        state,
      };
    });
  const path = `/api/v1/namespaces/${metadata.namespace}/pods/${metadata.name}/status`;
  await plane.request('PATCH', path, {
    status: {
      ...status,
      phase,
      startTime: metadata.creationTimestamp,
      conditions: [{ type: 'Ready', status: ready ? 'True' : 'False' }],
      initContainerStatuses: statuses(spec.initContainers ?? [], running),
      containerStatuses: statuses(spec.containers, ready ? running : waiting),
    },
  });
}

/** Sends a container's periodic probes. They matter only for their cost, so the answers are ignored. */
export function keepProbing(
  { undo }: Stage,
  { readinessProbe, livenessProbe }: KubeObject,
  get: (path: string) => Promise<unknown>,
): void {
  for (const { httpGet, periodSeconds } of [readinessProbe, livenessProbe].filter(Boolean)) {
    undo.use(setInterval(() => void get(httpGet.path).catch(() => {}), periodSeconds * 1_000));
  }
}
