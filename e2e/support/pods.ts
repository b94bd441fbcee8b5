import { list } from '../cluster/api.ts';
import { eventually } from './eventually.ts';
import { kubectl, kubectlWith } from './kubectl.ts';

/** The needed part of a container's status. */
export interface ContainerStatus {
  readonly name: string;
  readonly containerID?: string;
  readonly ready: boolean;
  readonly restartCount: number;
  readonly lastState?: { readonly terminated?: { readonly exitCode: number } };
}

/** The needed part of a pod. */
export interface PodSeen {
  readonly metadata: {
    readonly name: string;
    readonly namespace: string;
    readonly uid: string;
    readonly creationTimestamp: string;
    readonly deletionTimestamp?: string;
  };
  readonly spec: {
    readonly nodeName?: string;
    readonly containers: readonly { readonly name: string; readonly image: string }[];
  };
  readonly status: {
    readonly phase: string;
    readonly podIP?: string;
    readonly conditions?: readonly {
      readonly type: string;
      readonly status: string;
      readonly lastTransitionTime: string;
    }[];
    readonly initContainerStatuses?: readonly ContainerStatus[];
    readonly containerStatuses?: readonly ContainerStatus[];
  };
}

/** The pods with a label, such as `app=web`, without those that are being deleted. */
export async function podsOf(namespace: string, selector: string): Promise<readonly PodSeen[]> {
  const items = await list<PodSeen>(`/api/v1/namespaces/${namespace}/pods`, {
    labelSelector: selector,
  });
  return items.filter(({ metadata }) => metadata.deletionTimestamp === undefined);
}

export function isReady({ status }: PodSeen): boolean {
  return (
    status.conditions?.some(({ type, status: is }) => type === 'Ready' && is === 'True') ?? false
  );
}

/** Waits until this many pods with the label are ready, and there are no others. */
export function readyPods(namespace: string, selector: string, count: number) {
  const ready = async () => {
    const pods = await podsOf(namespace, selector);
    return pods.length === count && pods.every(isReady) && pods;
  };
  return eventually(`${count} pods of ${selector} are ready`, ready, 300_000);
}

/** Does what `kubectl drain` would, and doesn't wait. */
export async function evict({ metadata: { namespace, name } }: PodSeen): Promise<void> {
  const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name } };
  const path = `/api/v1/namespaces/${namespace}/pods/${name}/eviction`;
  await kubectlWith(JSON.stringify(eviction), 'create', `--raw=${path}`, '--filename=-');
}

/** Runs JavaScript in the pod's first container, and returns its output. */
export async function runIn({ metadata, spec }: PodSeen, script: string, input = '') {
  const { namespace, name } = metadata;
  const where = [`--namespace=${namespace}`, name, `--container=${spec.containers[0]?.name}`];
  const node = ['/usr/bin/node', '--eval', script];
  return (
    await kubectlWith(input, 'exec', `--stdin=${input !== ''}`, ...where, '--', ...node)
  ).trim();
}

/** A container of a pod, and which of its starts. */
export interface LogWanted {
  readonly container: string;
  /** The start before this one. */
  readonly previous?: boolean;
}

/** A container's log, read in the usual way: from the kubelet, through the API server. */
export function logOf(
  { metadata: { namespace, name } }: PodSeen,
  { container, previous = false }: LogWanted,
): Promise<string> {
  const which = [`--namespace=${namespace}`, name, `--container=${container}`];
  return kubectl('logs', ...which, `--previous=${previous}`);
}
