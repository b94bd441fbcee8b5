/**
 * Gets and patches workloads. RBAC cannot limit a patch to one field, so a
 * ValidatingAdmissionPolicy, called the guard, lets the controllers change only the annotation `vault-versions`.
 */

import { parseTenantJson } from '../../../shared/kube/api/json-stream.ts';
import type { KubeClient } from '../../../shared/kube/api/kube-client.ts';
import { isDeniedByGuard } from '../../../shared/kube/guard.ts';
import type { Owner } from '../../../shared/kube/owner.ts';
import { kindOf } from '../../../shared/kube/workloads/kinds.ts';
import type { Workload } from '../../../shared/kube/workloads/workload-kind.ts';
import { ANNOTATION } from '../../../shared/wire/annotations.ts';
import type { Sent, StringMap } from '../../../shared/wire/kubernetes.ts';
import { decodeWorkload, FIELD_MANAGER, type WorkloadFacts } from './workload-facts.ts';

export type Kube = Pick<KubeClient, 'json'>;

export const DRY_RUN = { dryRun: 'All' };

/**
 * @throws KubeError if the request fails
 * @throws the abort reason if the signal is aborted
 */
export async function getWorkload(
  kube: Kube,
  owner: Owner,
  signal?: AbortSignal,
): Promise<WorkloadFacts> {
  const request = { name: `get a ${owner.kind}`, path: apiPath(owner) };
  return decodeWorkload(owner, await kube.json({ ...request, parse: parseTenantJson, signal }));
}

/**
 * Checks that the guard is in force for this workload: a dry run that sets a different annotation must be denied by it.
 * @throws KubeError if the dry run fails for another reason
 * @throws the abort reason if the signal is aborted
 */
export async function isGuarded(kube: Kube, owner: Owner, signal?: AbortSignal): Promise<boolean> {
  const change = templateAnnotationsPatch({ 'pod.boostport.com/guard-check': 'dry run' });
  return await isDeniedByGuard(patch(kube, owner, change, DRY_RUN, signal));
}

/**
 * Checks with a dry run that the controllers may set the annotation `vault-versions`.
 * @throws KubeError if the patch would be refused
 */
export async function dryRunVersionsPatch(kube: Kube, owner: Owner): Promise<void> {
  const change = templateAnnotationsPatch({ [ANNOTATION.versions]: 'dry run' });
  await patch(kube, owner, change, DRY_RUN);
}

/**
 * Starts a rollout by setting the annotation `vault-versions` in the pod template.
 * @throws KubeError, of kind `conflict` if the workload has changed since that resource version
 * @throws the abort reason if the signal is aborted
 */
export async function patchVersionsAnnotation(
  kube: Kube,
  owner: Owner,
  desired: Pick<WorkloadFacts, 'resourceVersion' | 'versionsAnnotation'>,
  signal: AbortSignal,
): Promise<WorkloadFacts> {
  const change = {
    metadata: { resourceVersion: desired.resourceVersion },
    ...templateAnnotationsPatch({ [ANNOTATION.versions]: desired.versionsAnnotation }),
  };
  return decodeWorkload(owner, await patch(kube, owner, change, {}, signal));
}

/**
 * Becomes a co-owner of the annotations that start rollouts, without changing them, so the guard allows it. At each sync,
 * Flux removes the fields that only kubectl owns, and `kubectl rollout undo` has no flag for another field manager.
 * @throws KubeError, of kind `conflict` if the workload has changed since that resource version
 * @throws the abort reason if the signal is aborted
 */
export async function claimAnnotations(
  kube: Kube,
  owner: Owner,
  { resourceVersion, annotationsToClaim = {} }: WorkloadFacts,
  signal: AbortSignal,
): Promise<WorkloadFacts> {
  const applied = {
    apiVersion: kindOf(owner).apiVersion,
    kind: owner.kind,
    metadata: { name: owner.name, resourceVersion },
    ...templateAnnotationsPatch(annotationsToClaim),
  };
  const answer = await patch(kube, owner, applied, {}, signal, 'application/apply-patch+yaml');
  return decodeWorkload(owner, answer);
}

function templateAnnotationsPatch(annotations: StringMap): Sent<Workload> {
  return { spec: { template: { metadata: { annotations } } } };
}

function patch(
  kube: Kube,
  owner: Owner,
  value: Sent<Workload>,
  query: Readonly<Record<string, string>>,
  signal?: AbortSignal,
  contentType = 'application/merge-patch+json',
): Promise<Workload> {
  return kube.json({
    name: `patch a ${owner.kind}`,
    method: 'PATCH',
    path: apiPath(owner),
    query: { fieldManager: FIELD_MANAGER, ...query },
    body: { contentType, value },
    parse: parseTenantJson,
    signal,
  });
}

/**
 * The name comes from a pod's ownerReferences, where it can be any text, so it is escaped. A name that consists of
 * dots is replaced, because a URL would resolve `.` and `..` to another path.
 */
function apiPath({ namespace, kind, name }: Owner): string {
  const segment = encodeURIComponent(name.toWellFormed().replace(/^\.+$/, '-'));
  const { apiVersion, resource } = kindOf({ kind });
  return `/apis/${apiVersion}/namespaces/${namespace}/${resource}/${segment}`;
}
