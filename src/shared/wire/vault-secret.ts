/** The custom resource with which a team asks the cluster's writer for a real Secret, and the entries that it shares with others. */
import { prefixCovers } from './grant.ts';
import type { ObjectMeta, StringMap } from './kubernetes.ts';

export const VAULT_SECRET = {
  apiVersion: 'secret.boostport.com/v1',
  kind: 'VaultSecret',
  plural: 'vaultsecrets',
} as const;

/** A new value of this annotation makes the writer refresh the object's Secret at once. */
export const REFRESH_AT = 'secret.boostport.com/refresh-at';

/** The label `app.kubernetes.io/name` of the cluster's writer, and the name of its service account. */
export const CLUSTER_WRITER = 'kubernetes-vault-writer';
/** Where the cluster's writer answers the leader's polls. */
export const CLUSTER_WRITER_PORT = 50_000;

/** An entry as users write it. */
export interface EntrySpec {
  /** The Secret's name. The default is the object's name, or the entry's key. */
  readonly name?: string;
  readonly type?: string;
  readonly labels?: StringMap;
  readonly annotations?: StringMap;
  readonly from?: string | readonly string[];
  readonly keys?: StringMap;
  readonly binaryKeys?: StringMap;
  readonly constants?: StringMap;
  readonly valuesLike?: 'vault-secrets-operator';
  readonly takeOver?: boolean | 'if-equal';
}

/** An entry under `secrets` in the access file. */
export interface ClusterSecret extends EntrySpec {
  /** Names, or patterns with a final `*`. */
  readonly namespaces: readonly string[];
}

export interface VaultSecret {
  readonly metadata: ObjectMeta;
  readonly spec: EntrySpec;
  readonly status?: VaultSecretStatus;
}

export interface VaultSecretStatus {
  /** The API server sets it to -1 until a writer has tried the object, so that Flux waits. */
  readonly observedGeneration?: number;
  /** Only one, of the type `Ready`. */
  readonly conditions?: readonly ReadyCondition[];
  /** The value of `REFRESH_AT` that the last successful refresh began with. */
  readonly refreshedAt?: string;
  /** The namespace of the writer that has set this status. A cluster can have several installations. */
  readonly writer?: string;
}

export interface ReadyCondition {
  readonly type: 'Ready';
  readonly status: 'True' | 'False';
  /** `Synced`, or a problem's reason in CamelCase, such as `Denied`. */
  readonly reason: string;
  readonly message: string;
  readonly lastTransitionTime: string;
  readonly observedGeneration: number;
}

const SYSTEM_NAMESPACES = ['kube-system', 'kube-public', 'kube-node-lease'];

/**
 * Whether an entry of the access file writes to a namespace. A pattern reaches neither Kubernetes' own namespaces nor
 * one that isn't served, such as the controllers'. A name does.
 */
export function writesTo(
  { namespaces }: Pick<ClusterSecret, 'namespaces'>,
  namespace: string,
  isServed: boolean,
): boolean {
  if (namespaces.includes(namespace)) return true;
  const isForTeams = isServed && !SYSTEM_NAMESPACES.includes(namespace);
  return isForTeams && namespaces.some((pattern) => prefixCovers(pattern, namespace));
}
