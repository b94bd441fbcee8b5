/** Lists what writers have recorded on their Secrets. It is all that a team can see of a writer in another namespace. */
import type { KubeClient } from '../../../shared/kube/api/kube-client.ts';
import { collectionAt, listAll } from '../../../shared/kube/collections.ts';
import type { KubeObject } from '../../../shared/wire/kubernetes.ts';
import { VAULT_SECRET } from '../../../shared/wire/vault-secret.ts';
import { RELEASE_LABEL, SOURCES, WRITTEN_BY } from '../../../writer/live-secret.ts';

export interface RealSecret {
  readonly namespace: string;
  readonly name: string;
  /** `NAMESPACE/RELEASE` for the chart vault-secrets, `VaultSecret/NAME` or `AccessFile/KEY`. */
  readonly writtenBy: string;
  /** Undefined if someone has removed the annotation, and no writer has restored it yet. */
  readonly paths: readonly string[] | undefined;
  /** Whether the search didn't include its entry. */
  readonly hasWriterElsewhere: boolean;
}

/** There is no second choice, so a server that can't leave out the data refuses the request. */
const ONLY_METADATA = 'application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1';

/**
 * @param searched undefined for all namespaces
 * @throws KubeError
 */
export function listRealSecrets(
  client: KubeClient,
  searched: string | undefined,
  knowsVaultSecrets: boolean,
): Promise<RealSecret[]> {
  const decode = ({ metadata = {} }: KubeObject): RealSecret | undefined => {
    const { namespace = '', name = '', annotations = {} } = metadata;
    const writtenBy = annotations[WRITTEN_BY] ?? '';
    const [home] = writtenBy.split('/');
    if (!home) return undefined;
    return {
      namespace,
      name,
      writtenBy,
      paths: annotations[SOURCES]?.split(', ').filter(Boolean),
      hasWriterElsewhere:
        home === VAULT_SECRET.kind
          ? !knowsVaultSecrets
          : searched !== undefined && home !== searched,
    };
  };
  return listAll(secretMetadata(client, searched, decode), { labelSelector: RELEASE_LABEL });
}

/** @param namespace undefined for all namespaces */
export function secretMetadata<T>(
  client: KubeClient,
  namespace: string | undefined,
  decode: (secret: KubeObject) => T | undefined,
) {
  return collectionAt(
    { stream: (request) => client.stream({ ...request, accept: ONLY_METADATA }) },
    `/api/v1/${namespace === undefined ? '' : `namespaces/${namespace}/`}secrets`,
    decode,
  );
}
