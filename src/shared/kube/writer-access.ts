/** Any pod can claim to be a writer of real Secrets, so the leader asks the API server before it acts on a report. */
import type { AccessReview } from '../wire/kubernetes.ts';
import type { KubeClient } from './api/kube-client.ts';

export const REVIEW_RBAC_RULE =
  '{apiGroups: [authorization.k8s.io], resources: [localsubjectaccessreviews], verbs: [create]}';

/**
 * A writer loses its Role with a namespace, and lists that Secret until its next refresh. An impostor is denied
 * everywhere, and this limits the requests that it causes with each report.
 */
export const MAX_DENIED_NAMESPACES = 5;

/** The service account of a pod that claims to be a writer. */
export interface Writer {
  readonly namespace: string;
  readonly serviceAccount: string;
}

/**
 * @param secret `NAMESPACE/NAME`
 * @throws KubeError
 */
export async function mayPatchSecret(
  kube: Pick<KubeClient, 'json'>,
  writer: Writer,
  secret: string,
): Promise<boolean> {
  const [namespace, name] = secret.split('/');
  const accounts = 'system:serviceaccounts';
  const spec = {
    user: `system:serviceaccount:${writer.namespace}:${writer.serviceAccount}`,
    groups: [accounts, `${accounts}:${writer.namespace}`, 'system:authenticated'],
    resourceAttributes: { namespace, verb: 'patch', resource: 'secrets', name },
  };
  const apiVersion = 'authorization.k8s.io/v1';
  const value = { apiVersion, kind: 'LocalSubjectAccessReview', metadata: { namespace }, spec };
  const { status } = await kube.json<AccessReview>({
    name: 'review whether a writer may write a Secret',
    method: 'POST',
    path: `/apis/${apiVersion}/namespaces/${namespace}/localsubjectaccessreviews`,
    body: { contentType: 'application/json', value },
  });
  return status?.allowed === true;
}
