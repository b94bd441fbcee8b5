/** Lists what writers have recorded on their Secrets. It is all that a team can see of a writer in another namespace. */
import type { KubeClient } from '../../../shared/kube/api/kube-client.ts';
import { collectionAt, listAll } from '../../../shared/kube/collections.ts';
import type { KubeObject } from '../../../shared/wire/kubernetes.ts';
import { RELEASE_LABEL, SOURCES, WRITTEN_BY } from '../../../writer/live-secret.ts';

export interface RealSecret {
  readonly namespace: string;
  readonly name: string;
  /** Undefined if someone has removed the annotation, and no writer has restored it yet. */
  readonly paths: readonly string[] | undefined;
  /** Whether the search didn't include its writer's namespace. */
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
): Promise<RealSecret[]> {
  const decode = ({ metadata = {} }: KubeObject): RealSecret | undefined => {
    const { namespace = '', name = '', annotations = {} } = metadata;
    const [writersNamespace] = annotations[WRITTEN_BY]?.split('/') ?? [];
    if (!writersNamespace) return undefined;
    return {
      namespace,
      name,
      paths: annotations[SOURCES]?.split(', ').filter(Boolean),
      hasWriterElsewhere: searched !== undefined && writersNamespace !== searched,
    };
  };
  const secrets = collectionAt(
    { stream: (request) => client.stream({ ...request, accept: ONLY_METADATA }) },
    `/api/v1/${searched === undefined ? '' : `namespaces/${searched}/`}secrets`,
    decode,
  );
  return listAll(secrets, { labelSelector: RELEASE_LABEL });
}
