/** What `check`, `uses` and `inject` know about the kinds of object that have pods. */
import { text } from '../../../shared/base/json.ts';
import type { KubeClient } from '../../../shared/kube/api/kube-client.ts';
import { collectionAt, listAll } from '../../../shared/kube/collections.ts';
import { canRollOut, kindOf, WORKLOAD_KINDS } from '../../../shared/kube/workloads/kinds.ts';
import type { KubeObject, StringMap } from '../../../shared/wire/kubernetes.ts';

export interface Kind {
  readonly apiVersion: string;
  readonly kind: string;
  /** Where its pod template is, if not in `spec.template`. */
  readonly podPath?: readonly string[];
}

/** The kinds that the admission policies know. In any other kind, a pod template is recognized by its shape. */
export const BUILT_IN_KINDS: readonly Kind[] = [
  { apiVersion: 'apps/v1', kind: 'Deployment' },
  { apiVersion: 'apps/v1', kind: 'StatefulSet' },
  { apiVersion: 'apps/v1', kind: 'DaemonSet' },
  { apiVersion: 'apps/v1', kind: 'ReplicaSet' },
  { apiVersion: 'batch/v1', kind: 'CronJob', podPath: ['spec', 'jobTemplate', 'spec', 'template'] },
  { apiVersion: 'batch/v1', kind: 'Job' },
  { apiVersion: 'v1', kind: 'ReplicationController' },
  { apiVersion: 'v1', kind: 'Pod', podPath: [] },
];

/** The kinds that `kubectl rollout restart` supports. */
export const RESTARTABLE_KINDS = ['Deployment', 'StatefulSet', 'DaemonSet'];
/** The kinds that `vault-on-change: rollout` supports. */
export const ROLLED_OUT_KINDS = WORKLOAD_KINDS.filter(canRollOut).map(({ kind }) => kind);
/** The kinds in which a team writes its pods. */
export const APP_KINDS = [...ROLLED_OUT_KINDS, 'Pod', 'Job', 'CronJob'];

/** A custom resource can have the same kind as a built-in one, such as Volcano's Job, so its API group decides. */
export function isCustomResource({ apiVersion }: KubeObject): boolean {
  return /^[^.]*\..*(?<!\.k8s\.io)\//.test(text(apiVersion) ?? '');
}

export function podPathOf(object: KubeObject): readonly string[] | undefined {
  if (isCustomResource(object)) return undefined;
  const known = BUILT_IN_KINDS.find(({ kind }) => kind === object.kind);
  return known && (known.podPath ?? ['spec', 'template']);
}

/** The policies learn from a pod's labels which of them names its revision, and a template doesn't have that label yet. */
export function revisionLabelsOf({ apiVersion, kind = '' }: KubeObject): StringMap {
  const { revisionLabel, ...known } = kindOf({ kind });
  return revisionLabel && known.apiVersion === apiVersion ? { [revisionLabel]: '' } : {};
}

/**
 * Gives each object its kind, which a list leaves out, and drops its managed fields to save memory.
 * @param namespace undefined for all namespaces
 * @throws KubeError
 */
export function listKind<T extends KubeObject>(
  client: KubeClient,
  { apiVersion, kind }: Kind,
  namespace: string | undefined,
  isWanted: (object: T) => boolean = () => true,
): Promise<T[]> {
  const api = apiVersion === 'v1' ? 'api/v1' : `apis/${apiVersion}`;
  const path = `/${api}/${namespace === undefined ? '' : `namespaces/${namespace}/`}${kind.toLowerCase()}s`;
  const decode = (one: T): T | undefined => {
    delete one.metadata?.managedFields;
    return isWanted(one) ? { ...one, kind } : undefined;
  };
  return listAll(collectionAt<T>(client, path, decode));
}
