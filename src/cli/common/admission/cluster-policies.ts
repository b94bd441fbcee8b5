import type { KubeClient } from '../../../shared/kube/api/kube-client.ts';
import { asKubeError, isKubeError } from '../../../shared/kube/api/kube-error.ts';
import { collectionAt, listAll } from '../../../shared/kube/collections.ts';
import { POLICY_GROUP, type PolicyApi } from '../../../shared/kube/versions.ts';
import type { ManifestObject } from '../manifests/shapes.ts';
import { policiesIn } from './policy.ts';

/** Lists the cluster's admission policies. With `injection.manual`, the validating ones store all of ours. */
export async function listPolicies(
  client: KubeClient,
  api: PolicyApi | undefined,
): Promise<ManifestObject[]> {
  // Either kind can be enough to add the init container, so the user needs the right to list only one.
  const mutating =
    api === undefined ? [] : await listPoliciesOf(client, api, 'mutating').catch(asKubeError);
  const validating = await listPoliciesOf(client, 'v1', 'validating').catch(asKubeError);
  const objects = [mutating, validating].flatMap((found) =>
    isKubeError(found) ? emptyIfForbidden(found) : found,
  );
  const refusal = [mutating, validating].find(isKubeError);
  if (refusal !== undefined && policiesIn(objects).native.length === 0) throw refusal;
  return objects;
}

/** @throws KubeError */
export function listPoliciesOf(
  client: KubeClient,
  api: PolicyApi,
  kind: 'mutating' | 'validating',
): Promise<ManifestObject[]> {
  return listAll(
    collectionAt<ManifestObject>(client, `${POLICY_GROUP}/${api}/${kind}admissionpolicies`),
  );
}

export function emptyIfForbidden(error: unknown): never[] {
  if (isKubeError(error) && error.kind === 'forbidden') return [];
  throw error;
}
