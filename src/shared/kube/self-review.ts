import type { AccessReview, SelfSubjectReview, Sent } from '../wire/kubernetes.ts';
import type { KubeClient } from './api/kube-client.ts';
import { asKubeError, type KubeError } from './api/kube-error.ts';

/** Has the API server review the caller's identity or permissions, which every user may do. */
export function review<T extends SelfSubjectReview | AccessReview>(
  client: KubeClient,
  name: string,
  value: Sent<T> & { readonly kind: string },
): Promise<T | KubeError> {
  const path = `/apis/${value.apiVersion}/${value.kind.toLowerCase()}s`;
  const body = { contentType: 'application/json', value };
  return client.json<T>({ name, method: 'POST', path, body }).catch(asKubeError);
}
