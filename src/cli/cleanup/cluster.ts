/** Finds the namespaces that are in use. Every error is thrown, so that none can make a namespace look unused. */
import type { KubeClient } from '../../shared/kube/api/kube-client.ts';
import { collectionAt, listAll } from '../../shared/kube/collections.ts';
import { NOT_ENDED } from '../../shared/kube/pod-facts.ts';
import type { KubeObject } from '../../shared/wire/kubernetes.ts';

export async function existingNamespaces(client: KubeClient): Promise<Set<string>> {
  const nameOf = ({ metadata }: KubeObject) => metadata?.name;
  const names = new Set(await listAll(collectionAt(client, '/api/v1/namespaces', nameOf)));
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
