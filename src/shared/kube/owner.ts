import type { ObjectMeta } from '../wire/kubernetes.ts';
import type { PodFacts } from './pod-facts.ts';

/** The workload or other object that controls a pod. A pod without a controller is its own owner. */
export interface Owner {
  readonly namespace: string;
  readonly kind: string;
  readonly name: string;
}

export const ARGO_ROLLOUT = {
  apiVersion: 'argoproj.io/v1alpha1',
  kind: 'Rollout',
  /** The label that names a pod's revision. */
  hashLabel: 'rollouts-pod-template-hash',
} as const;

/** The longest valid name of a workload. The API server accepts any text in ownerReferences, so cut longer ones. */
export const MAX_OWNER_NAME_LENGTH = 253;

/**
 * A Deployment names its ReplicaSets NAME-HASH, and labels their pods with the hash. We derive the Deployment's name
 * from that, so the controllers need no permission to read ReplicaSets.
 */
export function ownerOf({ namespace, name: podName }: PodFacts, metadata: ObjectMeta = {}): Owner {
  const owner = metadata.ownerReferences?.find(({ controller }) => controller);
  if (owner === undefined) return { namespace, kind: 'Pod', name: podName };
  const { apiVersion, kind, name } = owner;
  // Other API groups also have kinds named StatefulSet, which must not be mistaken for the built-in one.
  if (apiVersion !== 'apps/v1') return { namespace, kind: `${apiVersion} ${kind}`, name };
  const suffix = `-${metadata.labels?.['pod-template-hash']}`;
  return kind === 'ReplicaSet' && name.endsWith(suffix)
    ? { namespace, kind: 'Deployment', name: name.slice(0, -suffix.length) }
    : { namespace, kind, name };
}

/**
 * Like `ownerOf`, but it also finds an Argo Rollout, which names its ReplicaSets as a Deployment does.
 */
export function workloadOf(facts: PodFacts, metadata: ObjectMeta = {}): Owner {
  const owner = ownerOf(facts, metadata);
  const suffix = `-${metadata.labels?.[ARGO_ROLLOUT.hashLabel]}`;
  return owner.kind === 'ReplicaSet' && owner.name.endsWith(suffix)
    ? { ...owner, kind: ARGO_ROLLOUT.kind, name: owner.name.slice(0, -suffix.length) }
    : owner;
}

export function isArgoRollout({ kind }: Pick<Owner, 'kind'>): boolean {
  return kind === ARGO_ROLLOUT.kind;
}

/** @param kind of a workload */
export function apiVersionOf(kind: string): string {
  if (isArgoRollout({ kind })) return ARGO_ROLLOUT.apiVersion;
  return kind === 'Job' ? 'batch/v1' : 'apps/v1';
}
