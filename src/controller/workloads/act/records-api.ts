/**
 * Lists and writes the ConfigMaps that hold the records of revisions. Each request names the ConfigMap, so that RBAC
 * can limit the controllers to that one name. A POST would not, which is why server-side apply creates it.
 */
import { randomUUID } from 'node:crypto';
import { compact } from '../../../shared/base/compact.ts';
import type { WatchedNamespaces } from '../../../shared/base/pattern.ts';
import type { KubeClient } from '../../../shared/kube/api/kube-client.ts';
import { collectionAt, listEach } from '../../../shared/kube/collections.ts';
import { podScope } from '../../../shared/kube/follow-pods.ts';
import { isDeniedByGuard } from '../../../shared/kube/guard.ts';
import type { ConfigMap, ObjectMeta, Sent } from '../../../shared/wire/kubernetes.ts';
import {
  parseRecord,
  RECORD_CONFIG_MAP,
  RECORD_KEY,
  type RevisionRecord,
} from '../../../shared/wire/revision-record.ts';
import { FIELD_MANAGER } from '../observe/workload-facts.ts';
import { DRY_RUN, type Kube } from '../observe/workloads-api.ts';

interface RecordsDeps {
  readonly kube: Pick<KubeClient, 'json' | 'stream'>;
  /** The setting `kubernetes.watchNamespace`. */
  readonly watch: WatchedNamespaces;
}

export const RECORDS_RBAC_RULE = `{apiGroups: [""], resources: [configmaps], resourceNames: [${RECORD_CONFIG_MAP}], verbs: [list, create, patch]}`;

/**
 * Returns the valid records of the watched namespaces, by namespace.
 * @param now milliseconds since the Unix epoch
 * @throws KubeError if the request fails
 * @throws the abort reason if the signal is aborted
 */
export async function listRecords(
  { kube, watch }: RecordsDeps,
  now: number,
  signal: AbortSignal,
): Promise<Map<string, RevisionRecord>> {
  const records = new Map<string, RevisionRecord>();
  const store = ({ metadata, data }: ConfigMap) => {
    const namespace = metadata?.namespace ?? '';
    if (!podScope(watch).includes(namespace)) return;
    const record = parseRecord(data?.[RECORD_KEY] ?? '', now);
    if (record === undefined) return;
    for (const revisions of record.workloads.values()) compact(revisions);
    records.set(namespace, record);
  };
  const path = watch.kind === 'one' ? collectionPath(watch.name) : '/api/v1/configmaps';
  // Nothing is cut, because a record is one long text, and `parseRecord` has its own limits.
  const configMaps = { ...collectionAt<ConfigMap>(kube, path), rbacRule: RECORDS_RBAC_RULE };
  await listEach(
    configMaps,
    { fieldSelector: `metadata.name=${RECORD_CONFIG_MAP}` },
    store,
    signal,
  );
  return records;
}

/**
 * Creates or replaces a namespace's record, even if someone else has edited it.
 * @throws KubeError if the request fails
 * @throws the abort reason if the signal is aborted
 */
export async function writeRecord(
  kube: Kube,
  namespace: string,
  record: string,
  signal: AbortSignal,
): Promise<void> {
  await apply(kube, { namespace }, record, {}, signal);
}

/**
 * Checks with a dry run that the controllers may write a namespace's record.
 * @throws KubeError if the write would be refused
 */
export async function dryRunRecord(kube: Kube, namespace: string): Promise<void> {
  await apply(kube, { namespace }, 'dry run', DRY_RUN);
}

/**
 * Checks that the guard is in force for a namespace's record: a dry run that adds a label must be denied by it.
 * @throws KubeError if the dry run fails for another reason
 */
export async function isRecordGuarded(kube: Kube, namespace: string): Promise<boolean> {
  // The guard accepts a label that the ConfigMap already has, so the value is new each time.
  const labels = { 'pod.boostport.com/guard-check': randomUUID() };
  return await isDeniedByGuard(apply(kube, { namespace, labels }, 'dry run', DRY_RUN));
}

async function apply(
  kube: Kube,
  { namespace, labels }: Pick<ObjectMeta, 'labels'> & { readonly namespace: string },
  record: string,
  query: Readonly<Record<string, string>>,
  signal?: AbortSignal,
): Promise<void> {
  const metadata = {
    name: RECORD_CONFIG_MAP,
    namespace,
    // Stakater's Reloader restarts the workloads that mount a changed ConfigMap, and each restart changes the record again.
    annotations: { 'reloader.stakater.com/ignore': 'true' },
    // Velero would restore an old record, whose versions may have been retired since.
    labels: { 'velero.io/exclude-from-backup': 'true', ...labels },
  };
  const data = { [RECORD_KEY]: record };
  const value: Sent<ConfigMap> = { apiVersion: 'v1', kind: 'ConfigMap', metadata, data };
  await kube.json({
    name: 'apply a ConfigMap',
    method: 'PATCH',
    path: `${collectionPath(namespace)}/${RECORD_CONFIG_MAP}`,
    query: { fieldManager: FIELD_MANAGER, force: 'true', ...query },
    body: { contentType: 'application/apply-patch+yaml', value },
    signal,
  });
}

function collectionPath(namespace: string): string {
  return `/api/v1/namespaces/${encodeURIComponent(namespace)}/configmaps`;
}
