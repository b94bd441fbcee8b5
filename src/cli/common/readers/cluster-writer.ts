/** Finds what the cluster's writer is asked to write: the VaultSecrets, and the access file's `secrets`. */
import { fields, fieldsIn } from '../../../shared/base/json.ts';
import type { KubeClient } from '../../../shared/kube/api/kube-client.ts';
import { asKubeError } from '../../../shared/kube/api/kube-error.ts';
import type { ConfigMap, Pod } from '../../../shared/wire/kubernetes.ts';
import {
  CLUSTER_WRITER,
  type ClusterSecret,
  VAULT_SECRET,
  type VaultSecret,
} from '../../../shared/wire/vault-secret.ts';
import { listKind } from '../model/kinds.ts';
import type { PodModel } from '../model/pod-model.ts';

const SETTINGS_KEY = 'writer.json';

/**
 * Returns undefined if the caller may not list them. A team gets that answer from a cluster without the CRD too.
 * @param namespace undefined for all namespaces
 * @throws KubeError
 */
export async function listVaultSecrets(
  client: KubeClient,
  namespace: string | undefined,
): Promise<VaultSecret[] | undefined> {
  try {
    return await listKind<VaultSecret>(client, VAULT_SECRET, namespace);
  } catch (error) {
    const { kind } = asKubeError(error);
    if (kind === 'notFound') return [];
    if (kind === 'forbidden') return undefined;
    throw error;
  }
}

export function isClusterWriter({ metadata }: Pod): boolean {
  return metadata?.labels?.['app.kubernetes.io/name'] === CLUSTER_WRITER;
}

/** Empty for any other pod than the cluster's writer. */
export function writerConfigMapsOf(pod: Pod): string[] {
  if (!isClusterWriter(pod)) return [];
  return (pod.spec?.volumes ?? []).flatMap(({ configMap }) => configMap?.name ?? []);
}

/** The access file's `secrets`, as they were last applied. */
export function installedSecretsOf({
  pod,
  configMaps,
}: PodModel): (readonly [key: string, spec: ClusterSecret])[] {
  return writerConfigMapsOf(pod).flatMap((name) => secretsIn(configMaps.get(name)));
}

/** @param configMap the writer's */
export function secretsIn(
  configMap: Pick<ConfigMap, 'data'> | undefined,
): [key: string, spec: ClusterSecret][] {
  const { secrets } = fieldsIn(configMap?.data?.[SETTINGS_KEY] ?? '');
  return Object.entries(fields(secrets) as Record<string, ClusterSecret>);
}
