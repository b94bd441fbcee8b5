/** Finds the namespaces that are in use. Every error is thrown, so that none can make a namespace look unused. */
import type { KubeClient } from '../../shared/kube/api/kube-client.ts';
import { asKubeError, isKubeError } from '../../shared/kube/api/kube-error.ts';
import { collectionAt, listAll } from '../../shared/kube/collections.ts';
import { NOT_ENDED } from '../../shared/kube/pod-facts.ts';
import type { KubeObject } from '../../shared/wire/kubernetes.ts';
import { VAULT_SECRET } from '../../shared/wire/vault-secret.ts';

export interface Usage {
  /** The namespaces that exist or have pods. */
  readonly inUse: ReadonlySet<string>;
  /** Those of them that have been deleted, but are still terminating or still have pods. */
  readonly lingering: ReadonlySet<string>;
}

export async function usageOf(client: KubeClient): Promise<Usage> {
  const withPods = await namespacesWithPods(client);
  const existing = await isTerminatingByName(client);
  const inUse = withPods.union(existing);
  return { inUse, lingering: new Set([...inUse].filter((name) => existing.get(name) ?? true)) };
}

async function isTerminatingByName(client: KubeClient): Promise<Map<string, boolean>> {
  const entryOf = ({ metadata }: KubeObject) =>
    [metadata?.name ?? '', Boolean(metadata?.deletionTimestamp)] as const;
  const names = new Map(await listAll(collectionAt(client, '/api/v1/namespaces', entryOf)));
  // A proxy for tenants may show only the caller's own namespaces.
  if (names.has('kube-system')) return names;
  throw new Error(
    "the list of namespaces is incomplete, because kube-system is missing. Use a cluster administrator's kubeconfig",
  );
}

/**
 * Pods that are terminating count, and so do pods whose namespace has been deleted by force.
 * @param only the one namespace to look at
 */
export async function namespacesWithPods(client: KubeClient, only?: string): Promise<Set<string>> {
  const path = only === undefined ? '/api/v1/pods' : `/api/v1/namespaces/${only}/pods`;
  const pods = collectionAt(client, path, ({ metadata }: KubeObject) => metadata?.namespace);
  return new Set(await listAll(pods, { fieldSelector: NOT_ENDED }));
}

/** The cluster's writer reads for a VaultSecret with its namespace's role, and would create that role again. */
export async function namespacesWithReaders(client: KubeClient): Promise<Set<string>> {
  const withPods = await namespacesWithPods(client);
  const { apiVersion, plural } = VAULT_SECRET;
  // Everyone may ask whether the kind exists, so a cluster without it requires no permission.
  const api = await client
    .json({ name: `look for the kind ${VAULT_SECRET.kind}`, path: `/apis/${apiVersion}` })
    .catch(asKubeError);
  if (isKubeError(api) && api.kind === 'notFound') return withPods;
  const objects = collectionAt(
    client,
    `/apis/${apiVersion}/${plural}`,
    ({ metadata }: KubeObject) => metadata?.namespace,
  );
  return withPods.union(new Set(await listAll(objects)));
}

export function refuseNamespacesInUse(
  namespaces: readonly string[],
  inUse: ReadonlySet<string>,
): void {
  const rejected = [...new Set(namespaces).intersection(inUse)];
  if (rejected.length === 0) return;
  throw new Error(
    `these namespaces have pods or VaultSecrets, which would lose their access to Vault: ${rejected.join(', ')}. Delete the namespaces first, or stop their pods and delete their VaultSecrets. A pod that is stuck in deletion counts too: find it with kubectl get pods -n NAMESPACE`,
  );
}
