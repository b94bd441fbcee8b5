/** Lists the writers of real Secrets, which are Deployments: the cluster's own, and those of the chart vault-secrets. */

import { time } from '../../../shared/base/json.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import { type PodScope, podScope } from '../../../shared/kube/follow-pods.ts';
import { type Collection, listPage } from '../../../shared/kube/list-watch.ts';
import { ANNOTATION_PREFIX } from '../../../shared/wire/annotations.ts';
import type { Deployment, ObjectMeta } from '../../../shared/wire/kubernetes.ts';
import { CLUSTER_WRITER_SELECTOR } from '../../pods/cluster-writer.ts';
import { WRITER_SELECTOR } from '../../pods/running-pod.ts';

export interface WriterDeployment {
  readonly uid: string;
  readonly namespace: string;
  readonly name: string;
  readonly isClusterWriter: boolean;
  readonly release: string;
  /** The label that tells its pods from other writers'. For a subchart with an alias, it is not the release's name. */
  readonly instance: string;
  readonly isScaledToZero: boolean;
  readonly hasReadyPod: boolean;
  /** When its condition `Available` became false, in milliseconds since the Unix epoch. */
  readonly unavailableSince: number | undefined;
  /** Why the API server refuses to create its pod, such as a quota. Sanitised. */
  readonly refusal: string | undefined;
}

export interface WriterList {
  readonly deployments: readonly WriterDeployment[];
  /** The number of writers that are over a limit, and were left out. */
  readonly skipped: number;
}

const INSTANCE_LABEL = 'app.kubernetes.io/instance';
const RBAC_RULE = '{apiGroups: [apps], resources: [deployments], verbs: [list]}';
/** Any tenant can create Deployments with the chart's label. The second limit keeps one from crowding out the others. */
const MAX_WRITERS = 2_000;
const MAX_WRITERS_IN_NAMESPACE = 100;

/**
 * @param ownNamespace the controllers' namespace, if the cluster's writer is installed there
 * @throws KubeError; the signal's reason
 */
export async function listWriters(
  client: Collection<WriterDeployment>['client'],
  scope: Pick<PodScope, 'path' | 'includes'>,
  signal: AbortSignal,
  ownNamespace?: string,
): Promise<WriterList> {
  const collection = ({ path }: typeof scope, isClusterWriter: boolean) => ({
    client,
    name: 'deployments',
    path: path.replace(/^\/api\/v1(.*)pods$/, '/apis/apps/v1$1deployments'),
    selectors: { labelSelector: selectorOfKind(isClusterWriter) },
    decode: (json: Deployment) => decodeDeployment(json, isClusterWriter),
    rbacRule: RBAC_RULE,
    listDeadlineMs: 30_000,
  });
  const deployments: WriterDeployment[] = [];
  const countByNamespace = new Map<string, number>();
  let skipped = 0;
  const keep = (deployment: WriterDeployment) => {
    if (!scope.includes(deployment.namespace)) return;
    const neighbors = countByNamespace.get(deployment.namespace) ?? 0;
    if (neighbors < MAX_WRITERS_IN_NAMESPACE && deployments.length < MAX_WRITERS) {
      countByNamespace.set(deployment.namespace, neighbors + 1);
      deployments.push(deployment);
    } else skipped += 1;
  };
  // With this version, the API server answers from its cache and in one page, instead of reading all Deployments from etcd.
  const query = { resourceVersion: '0' };
  if (ownNamespace !== undefined) {
    const own = collection(podScope({ kind: 'one', name: ownNamespace }), true);
    await listPage(own, query, (one) => deployments.push(one), signal);
  }
  await listPage(collection(scope, false), query, keep, signal);
  return { deployments, skipped };
}

function decodeDeployment(
  deployment: Deployment,
  isClusterWriter: boolean,
): WriterDeployment | undefined {
  const { metadata = {}, spec, status } = deployment;
  const { uid, namespace, name } = metadata;
  // Argo CD may overwrite this label on the Deployment itself, but never in its selector.
  const instance = spec?.selector.matchLabels?.[INSTANCE_LABEL];
  if (!uid || !namespace || !name || !instance) return undefined;
  // Someone else's chart may have the same name, but its pods don't have our annotations.
  const annotations = spec.template.metadata?.annotations ?? {};
  const isOurs = Object.keys(annotations).some((key) => key.startsWith(ANNOTATION_PREFIX));
  if (!(isOurs || isClusterWriter) || metadata.deletionTimestamp) return undefined;

  const condition = (type: string, value: string) =>
    status?.conditions?.find((one) => one.type === type && one.status === value);
  const refusal = condition('ReplicaFailure', 'True')?.message;
  return {
    uid,
    namespace,
    name,
    isClusterWriter,
    release: helmReleaseOf(metadata) ?? instance,
    instance,
    isScaledToZero: spec.replicas === 0,
    hasReadyPod: (status?.readyReplicas ?? 0) > 0,
    unavailableSince: time(condition('Available', 'False')?.lastTransitionTime),
    refusal: refusal ? sanitize(refusal) : undefined,
  };
}

/** Only Helm itself sets this annotation, not tools that apply `helm template`. A tenant can put any text there. */
function helmReleaseOf({ annotations }: ObjectMeta): string | undefined {
  const name = annotations?.['meta.helm.sh/release-name'] ?? '';
  return /^[a-z0-9.-]{1,53}$/.test(name) ? name : undefined;
}

/** The label selector for a writer's pods. */
export function selectorOf({ instance, isClusterWriter }: WriterDeployment): string {
  return `${selectorOfKind(isClusterWriter)},${INSTANCE_LABEL}=${instance}`;
}

function selectorOfKind(isClusterWriter: boolean): string {
  return isClusterWriter ? CLUSTER_WRITER_SELECTOR : WRITER_SELECTOR;
}
