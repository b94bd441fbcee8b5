/** Finds the real Secrets that the cluster's writer would no longer be asked to update. They would keep their last values. */
import { isDeepStrictEqual } from 'node:util';
import type { KubeClient } from '../../shared/kube/api/kube-client.ts';
import { asKubeError, isKubeError } from '../../shared/kube/api/kube-error.ts';
import { collectionAt, listAll } from '../../shared/kube/collections.ts';
import { covers } from '../../shared/wire/grant.ts';
import type { ConfigMap } from '../../shared/wire/kubernetes.ts';
import { CLUSTER_WRITER, type ClusterSecret, writesTo } from '../../shared/wire/vault-secret.ts';
import { decisionOn } from '../common/configure/decided-values.ts';
import type { Situation } from '../common/configure/situation.ts';
import { hasWriterInVault } from '../common/configure/writer.ts';
import type { Cluster } from '../common/readers/cluster.ts';
import { secretsIn } from '../common/readers/cluster-writer.ts';
import type { Effect, PodAccess } from './pod-access.ts';

export interface Loss {
  readonly who: string;
  readonly what: string;
}

type Entries = readonly (readonly [key: string, spec: ClusterSecret])[];

/** What the run does to the installed writer. */
export interface WriterChange {
  readonly isRemoved: boolean;
  /** The access file's `secrets`, as they were last applied. Empty for a user who may not read them, and so can't run Helm. */
  readonly before: Entries;
  readonly after: Entries;
}

/** Returns undefined if there is no writer, or if the access file leaves it to the user's own values. */
export async function findWriterChange(
  client: KubeClient,
  situation: Situation,
): Promise<WriterChange | undefined> {
  const { plan } = situation;
  if (decisionOn(situation, 'realSecrets.enabled') === undefined) return undefined;
  const path = `/api/v1/namespaces/${homeOf(situation)}/configmaps`;
  const labelSelector = `app.kubernetes.io/name=${CLUSTER_WRITER}`;
  const found = await listAll(collectionAt<ConfigMap>(client, path), { labelSelector }).catch(
    asKubeError,
  );
  const isInstalled = isKubeError(found) ? hasWriterInVault(situation) : found.length > 0;
  if (!isInstalled) return undefined;
  return {
    isRemoved: !plan.realSecrets,
    before: isKubeError(found) ? [] : found.flatMap(secretsIn),
    after: Object.entries(plan.secrets ?? {}),
  };
}

/** The namespace of the installed controllers and their writer. */
export function homeOf({ plan }: Situation): string {
  return plan.installed?.namespace ?? plan.namespace;
}

/** Whether the writer or its entries alone can freeze a Secret, apart from the namespaces that are served. */
export function mayFreeze({ isRemoved, before, after }: WriterChange): boolean {
  const isKept = ([key, { name, namespaces }]: Entries[number]) =>
    after.some(
      ([nextKey, next]) =>
        isDeepStrictEqual([key, name], [nextKey, next.name]) &&
        namespaces.every((one) => next.namespaces.includes(one)),
    );
  return isRemoved || !before.every(isKept);
}

/** @param isServed whether this installation's writer reads for a namespace, at one moment */
export function frozenSecrets(
  change: WriterChange,
  cluster: Cluster,
  effect: Effect,
  isServed: (side: PodAccess, namespace: string) => boolean,
): Loss[] {
  const loss = (namespace: string, name: string, what: string) => ({
    who: `Secret ${namespace}/${name}`,
    what,
  });
  const ofObjects = (change.isRemoved ? (cluster.vaultSecrets ?? []) : []).flatMap(
    ({ metadata: { namespace = '', name = '' }, spec }) =>
      isServed(effect.before, namespace) ? loss(namespace, spec.name ?? name, NO_WRITER) : [],
  );
  const ofEntries = change.before.flatMap(([key, spec]) => {
    const name = spec.name ?? key;
    // The Secret names its entry's key, so an entry with another key has to take it over.
    const successors = change.after.filter(
      ([nextKey, next]) => (next.name ?? nextKey) === name && (nextKey === key || next.takeOver),
    );
    const isKept = (namespace: string) =>
      successors.some(([, next]) => writesTo(next, namespace, isServed(effect.after, namespace)));
    const why = change.isRemoved ? NO_WRITER : `secrets.${key} would no longer write it`;
    return [...namespacesWith(cluster, key, spec)]
      .filter((namespace) => writesTo(spec, namespace, isServed(effect.before, namespace)))
      .filter((namespace) => !isKept(namespace))
      .map((namespace) => loss(namespace, name, why));
  });
  return [...ofObjects, ...ofEntries];
}

const NO_WRITER = 'without real-secrets, it would have no writer';

/** The ClusterRole `view` can't list Secrets, so the namespaces that are named or have an app then stand in for them. */
function namespacesWith(
  { secrets, secretsError, apps }: Cluster,
  key: string,
  { namespaces }: ClusterSecret,
): Set<string> {
  if (secretsError === undefined) {
    const written = secrets.filter(({ writtenBy }) => writtenBy === `AccessFile/${key}`);
    return new Set(written.map(({ namespace }) => namespace));
  }
  const withApps = apps
    .map(({ owner }) => owner.namespace)
    .filter((one) => covers(namespaces, one));
  return new Set([...namespaces.filter((one) => !one.endsWith('*')), ...withApps]);
}
