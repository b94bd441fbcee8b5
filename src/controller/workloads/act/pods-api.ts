/**
 * The requests of healing. RBAC cannot limit a deletion to some pods, so a ValidatingAdmissionPolicy, called the guard,
 * lets the controllers delete only pods of the kinds that healing replaces. An eviction would not show it the pod.
 */

import { parseTenantJson } from '../../../shared/kube/api/json-stream.ts';
import type { KubeClient } from '../../../shared/kube/api/kube-client.ts';
import { isDeniedByGuard } from '../../../shared/kube/guard.ts';
import type { Replica } from '../../pods/replica.ts';

export type Kube = Pick<KubeClient, 'json'>;

export interface PodName {
  readonly namespace: string;
  readonly name: string;
}

/**
 * Checks that the guard is in force for this pod. It denies a deletion that doesn't name the pod's UID, even in a dry run.
 * @throws KubeError if the dry run fails for another reason; the signal's reason
 */
export async function isGuarded(kube: Kube, pod: PodName, signal?: AbortSignal): Promise<boolean> {
  // A deletion of a terminating pod reaches admission only if it shortens the grace period.
  const options = { dryRun: ['All'], gracePeriodSeconds: 0 };
  return await isDeniedByGuard(requestDeletion(kube, pod, options, signal));
}

/** @throws KubeError, of kind `conflict` if the pod has changed since the watch reported it; the signal's reason */
export async function deletePod(
  kube: Kube,
  { uid, name, owner, resourceVersion }: Replica,
  signal: AbortSignal,
): Promise<void> {
  const preconditions = { uid, resourceVersion };
  await requestDeletion(kube, { namespace: owner.namespace, name }, { preconditions }, signal);
}

function requestDeletion(
  kube: Kube,
  { namespace, name }: PodName,
  options: { readonly dryRun?: readonly string[]; readonly preconditions?: object },
  signal: AbortSignal | undefined,
): Promise<unknown> {
  return kube.json({
    name: 'delete a pod',
    method: 'DELETE',
    path: `/api/v1/namespaces/${namespace}/pods/${name}`,
    // The API server reads the options in the body. This is in case a proxy drops that.
    query: options.dryRun ? { dryRun: 'All' } : {},
    body: { contentType: 'application/json', value: options },
    parse: parseTenantJson,
    signal,
  });
}
