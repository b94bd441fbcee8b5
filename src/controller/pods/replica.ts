/** Decodes what rollouts and healing both need to know about a pod. */
import { time } from '../../shared/base/json.ts';
import { allStatuses, hasRun } from '../../shared/kube/containers.ts';
import { successfulStart } from '../../shared/kube/init-facts.ts';
import { hasValidName, type Owner, ownerOf, revisionOf } from '../../shared/kube/owner.ts';
import { hasEnded, type PodFacts } from '../../shared/kube/pod-facts.ts';
import { decodeQuotaUse, type QuotaUse } from '../../shared/kube/resource-quota.ts';
import type { UnservedRequest } from '../../shared/kube/unserved-request.ts';
import { asksForRollouts } from '../../shared/kube/workloads/blocking-setting.ts';
import { DEPLOYMENT } from '../../shared/kube/workloads/deployment.ts';
import { kindOf } from '../../shared/kube/workloads/kinds.ts';
import { ANNOTATION } from '../../shared/wire/annotations.ts';
import type { ObjectMeta, Pod, PodStatus, Toleration } from '../../shared/wire/kubernetes.ts';
import { ownsField } from '../../shared/wire/managed-fields.ts';
import { isBeingRestored } from '../../shared/wire/volume-restore.ts';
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
  /** Undefined while the pod is ready. Unlike `since`, this restarts whenever a crashing container is ready for a moment. */
  readonly unreadySince: number | undefined;
  readonly isTerminating: boolean;
  readonly gracePeriodEndsAt: number | undefined;
  readonly hasSecrets: boolean;
  /** The pod asks for rollouts, but for no init container. It counts as one whose init container has read nothing. */
  readonly hasOnlyRealSecrets?: boolean;
  /** The image of our init container can't be pulled, or doesn't run. */
  readonly hasBadInitImage?: boolean;
  /** Velero has yet to fill its volumes. */
  readonly isBeingRestored?: boolean;
  /** This is set if the pod lacks our init container. */
  readonly missed?: Miss;
  /** For a missed pod, or one whose app waits for our container. Healing can't read an Argo Rollout, so it reads the ReplicaSet. */
  readonly builtInOwner?: Owner;
  /** Disruption budgets select pods by these. Like the next three fields, they are stored only for a pod that may ever be stopped. */
  readonly labels?: Labels;
  readonly quotaUse?: QuotaUse;
  /** Where its replacement would log in with its service account. */
  readonly login?: string | undefined;
  /** A DaemonSet's pod comes back only if it tolerates its node's taints. */
  readonly daemon?: { readonly node: string; readonly tolerations: readonly Toleration[] };
}

type Labels = readonly (readonly [string, string])[];

export interface Miss {
  readonly request: UnservedRequest;
  /** The admission policy would not miss the pod's replacement too. */
  readonly isHelped: boolean;
  /** Which of its containers have run. */
  readonly started: 'nothing' | 'init' | 'app';
}

export function decodeReplica(
  facts: PodFacts,
  { metadata = {}, spec = {}, status = {} }: Pod,
): Replica {
  const { uid, name, unserved: request } = facts;
  const owner = ownerOf(facts, metadata);
  const createdAt = time(metadata.creationTimestamp) ?? 0;
  const { nodeName: node, tolerations } = spec;
  const mayNeedHealing = request || facts.ourContainer?.blocksApp;
  const forDeletion = (mayNeedHealing || asksForRollouts(metadata)) && {
    labels: Object.entries(metadata.labels ?? {}),
    // The replacement of a missed pod has the requests of our init container, so its class is not BestEffort.
    quotaUse: decodeQuotaUse(spec, request ? {} : status),
    login: facts.ourContainer?.login,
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
    ...(mayNeedHealing && { builtInOwner: ownerOf(facts, metadata, [DEPLOYMENT]) }),
    ...forDeletion,
    ...readinessOf(status, createdAt),
    isTerminating: facts.deleting,
    gracePeriodEndsAt: time(metadata.deletionTimestamp),
    hasSecrets: successfulStart(facts) !== undefined,
    ...(facts.ourContainer?.imageFault && { hasBadInitImage: true }),
    ...(!facts.deleting && isBeingRestored(spec, status) && { isBeingRestored: true }),
  };
  if (!request) return replica;
  const isHelped =
    ineligibleWithoutContainer(facts, request).cause !== undefined &&
    !isAnnotatedAfterCreation(request, metadata);
  return { ...replica, missed: { request, isHelped, started: startedIn(status) } };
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

const NAMES = new Intl.Collator('en', { numeric: true });

/** Sorts a StatefulSet's pods by their ordinals. */
export function byName(a: Replica, b: Replica): number {
  return NAMES.compare(a.name, b.name);
}

function startedIn({ containerStatuses, initContainerStatuses }: PodStatus): Miss['started'] {
  if (containerStatuses?.some(hasRun)) return 'app';
  return initContainerStatuses?.some(hasRun) ? 'init' : 'nothing';
}

/**
 * A container without a readiness probe is ready for a moment before each crash, which restarts the condition's time.
 * So a pod with a container that waits to start counts as down since its creation.
 */
function readinessOf(
  status: PodStatus,
  createdAt: number,
): Pick<Replica, 'isReady' | 'since' | 'unreadySince'> {
  const ready = status.conditions?.find(({ type }) => type === 'Ready');
  const isReady = ready?.status === 'True';
  const isWaiting = !isReady && allStatuses(status).some(({ state }) => state?.waiting);
  const transitionAt = time(ready?.lastTransitionTime) ?? createdAt;
  const unreadySince = isReady ? undefined : transitionAt;
  return { isReady, since: isWaiting ? createdAt : transitionAt, unreadySince };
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
