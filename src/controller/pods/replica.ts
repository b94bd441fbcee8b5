/** Decodes what rollouts and healing both need to know about a pod. */
import { time } from '../../shared/base/json.ts';
import { allStatuses } from '../../shared/kube/containers.ts';
import { successfulStart } from '../../shared/kube/init-facts.ts';
import { hasValidName, type Owner, ownerOf, revisionOf } from '../../shared/kube/owner.ts';
import { hasEnded, type PodFacts } from '../../shared/kube/pod-facts.ts';
import type { UnservedRequest } from '../../shared/kube/unserved-request.ts';
import { isBeingRestored } from '../../shared/kube/volume-restore.ts';
import { asksForRollouts } from '../../shared/kube/workloads/blocking-setting.ts';
import { DEPLOYMENT } from '../../shared/kube/workloads/deployment.ts';
import { kindOf } from '../../shared/kube/workloads/kinds.ts';
import { ANNOTATION } from '../../shared/wire/annotations.ts';
import type { ObjectMeta, Pod, PodStatus, Toleration } from '../../shared/wire/kubernetes.ts';
import { ownsField } from '../../shared/wire/managed-fields.ts';
import { ineligibleWithoutContainer } from '../delivery/eligibility.ts';

/** A pod of a workload. Times are in milliseconds since the Unix epoch. */
export interface Replica {
  readonly uid: string;
  readonly name: string;
  readonly owner: Owner;
  /** The hash of the pod's template, or ''. */
  readonly revision: string;
  readonly resourceVersion: string;
  readonly createdAt: number;
  readonly hasNode: boolean;
  readonly isReady: boolean;
  /** Since when the pod has been ready, or not ready. */
  readonly since: number;
  readonly isTerminating: boolean;
  readonly gracePeriodEndsAt: number | undefined;
  readonly hasSecrets: boolean;
  /** Velero has yet to fill its volumes. */
  readonly isBeingRestored?: boolean;
  /** This is set if the pod lacks our init container. */
  readonly missed?: Miss;
  /** Disruption budgets select pods by these. Like `daemon`, they are stored only for a pod that may ever be deleted. */
  readonly labels?: Labels;
  /** A DaemonSet's pod comes back only if it tolerates its node's taints. */
  readonly daemon?: { readonly node: string; readonly tolerations: readonly Toleration[] };
}

export type Labels = readonly (readonly [string, string])[];

export interface Miss {
  /** Healing has no right to custom resources, so for the pod of an Argo Rollout, this is the ReplicaSet. */
  readonly owner: Owner;
  readonly request: UnservedRequest;
  /** Why the pod is never deleted. `not-helped` means that the admission policy would miss its replacement too. */
  readonly exempt: 'not-recreated' | 'job-started' | 'not-helped' | undefined;
}

export function decodeReplica(
  facts: PodFacts,
  { metadata = {}, spec = {}, status = {} }: Pod,
): Replica {
  const { uid, name, unserved: request } = facts;
  const owner = ownerOf(facts, metadata);
  const createdAt = time(metadata.creationTimestamp) ?? 0;
  const { nodeName: node, tolerations } = spec;
  const forDeletion = (request || asksForRollouts(metadata)) && {
    labels: Object.entries(metadata.labels ?? {}),
    ...(kindOf(owner).isBoundToNode &&
      node && { daemon: { node, tolerations: tolerations ?? [] } }),
  };
  const replica = {
    uid,
    name,
    owner,
    revision: revisionOf(metadata),
    resourceVersion: metadata.resourceVersion ?? '',
    createdAt,
    hasNode: Boolean(node),
    ...forDeletion,
    ...readinessOf(status, createdAt),
    isTerminating: facts.deleting,
    gracePeriodEndsAt: time(metadata.deletionTimestamp),
    hasSecrets: successfulStart(facts) !== undefined,
    ...(!facts.deleting && isBeingRestored(spec, status) && { isBeingRestored: true }),
  };
  if (!request) return replica;
  const isHelped =
    ineligibleWithoutContainer(facts, request).cause !== undefined &&
    !isAnnotatedAfterCreation(request, metadata);
  const exempt = isHelped ? exemptionOf(replica, status) : 'not-helped';
  return { ...replica, missed: { owner: ownerOf(facts, metadata, [DEPLOYMENT]), request, exempt } };
}

/** Whether the pod asks for secrets, and has not ended. */
export function concernsHealing(facts: PodFacts): boolean {
  return !hasEnded(facts) && (facts.unserved !== undefined || facts.initContainer !== undefined);
}

export function isReady(pod: Replica): boolean {
  return pod.isReady;
}

/** Whether the owner creates a new pod in place of a deleted one. */
export function recreatesPods(owner: Owner): boolean {
  return kindOf(owner).kind !== undefined && hasValidName(owner);
}

function exemptionOf({ owner }: Replica, status: PodStatus): Miss['exempt'] {
  if (!recreatesPods(owner)) return 'not-recreated';
  const hasStarted = allStatuses(status).some(
    ({ state, lastState }) => state?.running || state?.terminated || lastState?.terminated,
  );
  return kindOf(owner).runsToCompletion && hasStarted ? 'job-started' : undefined;
}

/**
 * A container without a readiness probe is ready for a moment before each crash, which restarts the condition's time.
 * So a pod with a container that waits to start counts as down since its creation.
 */
function readinessOf(status: PodStatus, createdAt: number): Pick<Replica, 'isReady' | 'since'> {
  const ready = status.conditions?.find(({ type }) => type === 'Ready');
  const isReady = ready?.status === 'True';
  const isWaiting = !isReady && allStatuses(status).some(({ state }) => state?.waiting);
  return { isReady, since: isWaiting ? createdAt : (time(ready?.lastTransitionTime) ?? createdAt) };
}

/** An annotation that the pod's creator has not written is not in the workload's template. */
function isAnnotatedAfterCreation(
  { annotations, reference }: UnservedRequest,
  { managedFields }: ObjectMeta,
): boolean {
  const keys = reference?.kind === 'defined' ? [...annotations, ANNOTATION.asSecret] : annotations;
  const creators = (managedFields ?? []).filter((one) => ownsField(one, 'spec', 'containers'));
  const isInTemplate = (key: string) =>
    creators.some((one) => ownsField(one, 'metadata', 'annotations', key));
  return reference?.kind !== 'from-vault' && creators.length > 0 && !keys.some(isInTemplate);
}
