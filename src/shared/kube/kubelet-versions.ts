/** Finds out which kubelet sets a pod's variables. Neither the pod's status nor the downward API names its version. */
import type { Clock } from '../base/clock.ts';
import { sanitize } from '../base/sanitize.ts';
import type { KubeNode, List, PodSpec } from '../wire/kubernetes.ts';
import type { VariableOrigin } from '../wire/old-kubelet.ts';
import type { KubeClient } from './api/kube-client.ts';
import { asKubeError, isKubeError } from './api/kube-error.ts';

/** A pod's app gets variables from Vault, which the kubelet of this node has to read from a file. */
export interface VariablesOnNode {
  readonly node: string;
  readonly origin: VariableOrigin;
}

/** The volumes in which the admission policy keeps a file of variables. */
export const ORIGIN_BY_VOLUME = new Map<unknown, VariableOrigin>([
  ['kubernetes-vault', 'vault-env'],
  ['kubernetes-vault-env', 'secretKeyRef'],
]);

/** Returns the ways in which the containers of a pod spec have asked for variables from Vault. */
export function variableOrigins(spec: PodSpec = {}): Set<VariableOrigin> {
  const origins = new Set<VariableOrigin>();
  for (const { env } of [...(spec.containers ?? []), ...(spec.initContainers ?? [])]) {
    for (const { valueFrom } of env ?? []) {
      const origin = ORIGIN_BY_VOLUME.get(valueFrom?.fileKeyRef?.volumeName);
      if (origin !== undefined) origins.add(origin);
    }
  }
  return origins;
}

/** Returns undefined for a pod that has no variables from Vault, or no node yet. */
export function variablesOnNode(spec: PodSpec): VariablesOnNode | undefined {
  const node = spec.nodeName;
  if (!node) return undefined;
  const [origin] = variableOrigins(spec);
  return origin && { node, origin };
}

/** Resolves with a version such as `v1.34.3`, or with undefined if the API server does not tell it. It never rejects. */
export type KubeletVersionOf = (node: string) => Promise<string | undefined>;

/** A node can be upgraded in place, so its version is read again after this time. */
const KEEP_MS = 60_000;
/** A pod's credential waits for the answer, so a slow API server must not hold it up for long. */
const DEADLINE_MS = 2_000;

/** Asks about each node at most once a minute, also after a failure, such as the lack of the right to list nodes. */
export function kubeletVersions(client: Pick<KubeClient, 'json'>, clock: Clock): KubeletVersionOf {
  /** By the node's name, the oldest first. */
  const known = new Map<string, { version: Promise<string | undefined>; expiresAt: number }>();
  return (node) => {
    for (const [name, { expiresAt }] of known) {
      if (expiresAt > clock.now()) break;
      known.delete(name);
    }
    const entry = known.get(node) ?? {
      version: readKubeletVersion(client, node),
      expiresAt: clock.now() + KEEP_MS,
    };
    known.set(node, entry);
    return entry.version;
  };
}

async function readKubeletVersion(
  client: Pick<KubeClient, 'json'>,
  node: string,
): Promise<string | undefined> {
  const found = await readNode(client, node).catch(asKubeError);
  const version = !isKubeError(found) && found?.status?.nodeInfo?.kubeletVersion;
  return version ? sanitize(version) : undefined;
}

/**
 * This lists a single node, because the controllers have the right `list` for the doctor's sake, but not `get`.
 * @throws KubeError
 */
export async function readNode(
  client: Pick<KubeClient, 'json'>,
  node: string,
): Promise<KubeNode | undefined> {
  const query = { fieldSelector: `metadata.name=${node}`, resourceVersion: '0' };
  const request = { name: 'list nodes', path: '/api/v1/nodes', query, deadlineMs: DEADLINE_MS };
  return (await client.json<List<KubeNode>>(request)).items?.[0];
}
