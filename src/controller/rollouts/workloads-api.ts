/**
 * Gets and patches Deployments, StatefulSets, DaemonSets and Argo Rollouts. RBAC cannot limit a patch to one field, so a
 * ValidatingAdmissionPolicy, called the guard, lets the controllers change only the annotation `vault-versions`.
 */
import { hash } from 'node:crypto';
import { bounded, MAX_TEXT_LENGTH } from '../../shared/base/bounded.ts';
import { time } from '../../shared/base/json.ts';
import { sanitize } from '../../shared/base/sanitize.ts';
import { parseTenantJson } from '../../shared/kube/api/json-stream.ts';
import type { KubeClient } from '../../shared/kube/api/kube-client.ts';
import { isDeniedByGuard } from '../../shared/kube/guard.ts';
import { ARGO_ROLLOUT, apiVersionOf, isArgoRollout, type Owner } from '../../shared/kube/owner.ts';
import { ANNOTATION } from '../../shared/wire/annotations.ts';
import type { ManagedFields, PodTemplate, Sent, StringMap } from '../../shared/wire/kubernetes.ts';
import { ownsField } from '../../shared/wire/managed-fields.ts';
import {
  type ArgoFacts,
  decodeArgoFacts,
  isBeforePromotion,
  isStatusCurrent,
} from './argo-rollout.ts';
import type { Labels } from './disruption-limits.ts';
import { asksForRollouts } from './rollout-pod.ts';
import { readVersionsAnnotation } from './versions-annotation.ts';
import { desiredPodsOf, isExempt, maxUnavailableOf, type Workload } from './workload-object.ts';

/**
 * A setting that keeps Kubernetes from replacing the pods gradually after a patch. `not-asked` means that the pod
 * template lacks `vault-on-change: rollout`, so the guard would refuse the patch. `workload-ref` means that an
 * Argo Rollout takes its template from another object. `exempt` stands for the annotation `vault-keep-pods`.
 */
export type BlockingSetting =
  'exempt' | 'paused' | 'recreate' | 'on-delete' | 'partition' | 'not-asked' | 'workload-ref';

export interface WorkloadFacts {
  readonly uid: string;
  readonly resourceVersion: string;
  readonly generation: number | undefined;
  /** The annotation `vault-versions` in the pod template, or ''. */
  readonly versionsAnnotation: string;
  /** A digest of the pod template. */
  readonly template: string;
  /** A digest of the pod template without the annotations that only start rollouts. */
  readonly release: string;
  /** How many of the pods have this template, according to the workload's status. `unknown` if that counts no pod at all. */
  readonly updatedPods: 'none' | 'some' | 'all' | 'unknown';
  /** The object that controls the workload, such as `Kafka/main` of an operator. */
  readonly controlledBy: string | undefined;
  /** When one of our controllers set that annotation (ms since the Unix epoch). Undefined if none of them did. */
  readonly patchedAt: number | undefined;
  /**
   * The template's annotations that start rollouts. Undefined unless kubectl owns one of them and we don't, as after
   * `kubectl rollout undo` or `restart`.
   */
  readonly annotationsToClaim: StringMap | undefined;
  /** The tool that puts the pod template back to what Git says. */
  readonly syncedBy: 'Flux' | 'Argo CD' | undefined;
  /** The number of replicas, or of nodes for a DaemonSet. */
  readonly desiredPods: number;
  /** What the grace period and `minReadySeconds` add to the replacement of one pod. */
  readonly pacingMs: number;
  /** How many ready pods a rollout stops before a new one is ready. */
  readonly maxUnavailable: number;
  /** Disruption budgets select the pods by these. */
  readonly podLabels: Labels;
  /** A StatefulSet recreates the pods below this ordinal with this revision. */
  readonly partition?: { readonly ordinal: number; readonly revision: string | undefined };
  readonly blockedBy: BlockingSetting | undefined;
  /** Such a StatefulSet replaces no pod while any pod is not ready, not even the unready pod itself. */
  readonly isOrderedStatefulSet: boolean;
  /** Only an Argo Rollout has this. */
  readonly argo?: ArgoFacts;
}

export type Kube = Pick<KubeClient, 'json'>;

const SUPPORTED_KINDS = ['Deployment', 'StatefulSet', 'DaemonSet', ARGO_ROLLOUT.kind];
export const FIELD_MANAGER = 'kubernetes-vault';
/** The annotation that `kubectl rollout restart` sets. */
export const RESTARTED_AT = 'kubectl.kubernetes.io/restartedAt';
/** The field managers of the GitOps tools. */
const SYNC_TOOLS = new Map<unknown, WorkloadFacts['syncedBy']>([
  ['kustomize-controller', 'Flux'],
  ['helm-controller', 'Flux'],
  ['argocd-controller', 'Argo CD'],
]);
export const DRY_RUN = { dryRun: 'All' };

export const WORKLOADS_RBAC_RULE =
  '{apiGroups: [apps], resources: [deployments, statefulsets, daemonsets], verbs: [get, patch]}';
const ARGO_RBAC_RULE = '{apiGroups: [argoproj.io], resources: [rollouts], verbs: [get, patch]}';

export function rbacRuleFor(owner: Owner): string {
  return isArgoRollout(owner) ? ARGO_RBAC_RULE : WORKLOADS_RBAC_RULE;
}

export function isSupportedKind({ kind }: Owner): boolean {
  return SUPPORTED_KINDS.includes(kind);
}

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
    apiVersion: apiVersionOf(owner.kind),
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
  return `/apis/${apiVersionOf(kind)}/namespaces/${namespace}/${kind.toLowerCase()}s/${segment}`;
}

function decodeWorkload({ kind }: Owner, workload: Workload): WorkloadFacts {
  const { metadata = {}, spec = {}, status = {} } = workload;
  const managers = metadata.managedFields ?? [];
  const owner = metadata.ownerReferences?.find(({ controller }) => controller);
  const ourPatch = managers.find(
    ({ manager, operation }) => manager === FIELD_MANAGER && operation !== 'Apply',
  );
  const graceSeconds = spec.template?.spec?.terminationGracePeriodSeconds ?? 0;
  const partition = spec.updateStrategy?.rollingUpdate?.partition;
  const ordinal = partition && partition + (spec.ordinals?.start ?? 0);
  // A tenant controls these values, so `bounded` limits their length before they are kept in memory.
  return bounded({
    uid: metadata.uid ?? '',
    resourceVersion: metadata.resourceVersion ?? '',
    generation: metadata.generation,
    versionsAnnotation: readVersionsAnnotation(spec.template?.metadata),
    ...digestsOf(spec.template),
    updatedPods: countUpdatedPods(workload),
    controlledBy: owner && sanitize(`${owner.kind}/${owner.name}`),
    patchedAt: time(ourPatch?.time),
    annotationsToClaim: findAnnotationsToClaim(spec.template, managers),
    syncedBy: managers.map(({ manager }) => SYNC_TOOLS.get(manager)).find(Boolean),
    desiredPods: desiredPodsOf(workload),
    maxUnavailable: maxUnavailableOf(kind, workload),
    podLabels: Object.entries(spec.template?.metadata?.labels ?? {}),
    pacingMs: (graceSeconds + (spec.minReadySeconds ?? 0)) * 1_000,
    ...(ordinal && { partition: { ordinal, revision: status.currentRevision } }),
    blockedBy: findBlockingSetting(workload),
    isOrderedStatefulSet: kind === 'StatefulSet' && spec.podManagementPolicy !== 'Parallel',
    ...(isArgoRollout({ kind }) && { argo: decodeArgoFacts(workload) }),
  });
}

/** Returns all of them or none, because an apply gives up the fields that it leaves out. */
function findAnnotationsToClaim(
  template: PodTemplate | undefined,
  managers: readonly ManagedFields[],
): StringMap | undefined {
  const present = [ANNOTATION.versions, RESTARTED_AT].flatMap((name) => {
    const value = template?.metadata?.annotations?.[name];
    // A longer value would be cut, and an apply of that would be a change.
    return !value || value.length > MAX_TEXT_LENGTH ? [] : [[name, value] as const];
  });
  const isOfKubectl = (name: string) => {
    const owners = managers
      .filter((one) => ownsField(one, 'spec', 'template', 'metadata', 'annotations', name))
      .map(({ manager }) => manager);
    return owners.some((one) => one?.startsWith('kubectl')) && !owners.includes(FIELD_MANAGER);
  };
  return present.some(([name]) => isOfKubectl(name)) ? Object.fromEntries(present) : undefined;
}

/** The API server writes an object's fields in a fixed order, so equal templates have equal JSON. */
function digestsOf(template: PodTemplate = {}): Pick<WorkloadFacts, 'template' | 'release'> {
  const digest = (...parts: unknown[]) => hash('sha256', JSON.stringify(parts)).slice(0, 12);
  const { labels, annotations = {} } = template.metadata ?? {};
  const { [ANNOTATION.versions]: versions, [RESTARTED_AT]: restartedAt, ...others } = annotations;
  const release = digest(labels, others, template.spec);
  return { release, template: digest(release, versions, restartedAt) };
}

function countUpdatedPods(workload: Workload): WorkloadFacts['updatedPods'] {
  const { status = {} } = workload;
  const updated = status.updatedReplicas ?? status.updatedNumberScheduled;
  const total = status.replicas ?? status.currentNumberScheduled;
  if (!total) return 'unknown';
  if (!updated || !isStatusCurrent(workload)) return 'none';
  return updated === total ? 'all' : 'some';
}

function findBlockingSetting(workload: Workload): BlockingSetting | undefined {
  const { spec = {} } = workload;
  if (isExempt(workload)) return 'exempt';
  if (spec.workloadRef) return 'workload-ref';
  if (!asksForRollouts(spec.template?.metadata)) return 'not-asked';
  // A canary that someone has paused is like one at a pause step: its revisions must keep their versions.
  if (spec.paused && !isBeforePromotion(workload)) return 'paused';
  const strategy = (spec.strategy ?? spec.updateStrategy)?.type;
  if (strategy === 'Recreate') return 'recreate';
  if (strategy === 'OnDelete') return 'on-delete';
  return spec.updateStrategy?.rollingUpdate?.partition ? 'partition' : undefined;
}
