/** A cluster has no ID of its own, so the UID of kube-system identifies it in Vault. */
import type { KubeClient } from '../../../shared/kube/api/kube-client.ts';
import type { Namespace } from '../../../shared/wire/kubernetes.ts';

export async function readClusterId(client: KubeClient): Promise<string> {
  const request = { name: 'get the namespace kube-system', path: '/api/v1/namespaces/kube-system' };
  const id = (await client.json<Namespace>(request)).metadata?.uid;
  if (!id) throw new Error('the API server names no UID of kube-system');
  return id;
}
