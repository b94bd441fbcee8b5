/** Reads the objects that decide about a connection, from the API server or from the output of `kubectl get`. */
import { createReadStream } from 'node:fs';
import { fieldsIn, listOf } from '../../../../shared/base/json.ts';
import { readHead } from '../../../../shared/base/read-head.ts';
import type { KubeClient } from '../../../../shared/kube/api/kube-client.ts';
import type {
  KubeObject,
  Namespace,
  NetworkPolicy,
  Pod,
  Service,
  StringMap,
} from '../../../../shared/wire/kubernetes.ts';
import { objectsOfKind } from '../../../common/manifests/shapes.ts';
import { selects } from '../../../common/network/policy-rules.ts';
import { listFew } from '../../cluster/api-server.ts';

/** A method returns undefined if the object doesn't exist or cannot be read. */
export interface ClusterObjects {
  policies(namespace: string): Promise<readonly NetworkPolicy[] | Error>;
  namespace(name: string): Promise<Namespace | undefined>;
  service(namespace: string, name: string): Promise<Service | undefined>;
  pods(namespace: string, matchLabels: StringMap): Promise<readonly Pod[] | undefined>;
}

export function objectsFromApiServer(client: KubeClient): ClusterObjects {
  const list = <T>(group: string, namespace: string, resource: string, query = {}) => {
    const within = namespace === '' ? '' : `/namespaces/${encodeURIComponent(namespace)}`;
    return listFew<T>(client, `${group}${within}/${resource}`, query);
  };
  const core = async <T>(namespace: string, resource: string, query: object) => {
    const found = await list<T>('/api/v1', namespace, resource, query);
    return found instanceof Error ? undefined : found;
  };
  const named = async <T>(namespace: string, resource: string, name: string) =>
    (await core<T>(namespace, resource, { fieldSelector: `metadata.name=${name}` }))?.[0];
  return {
    policies: (namespace) => list('/apis/networking.k8s.io/v1', namespace, 'networkpolicies'),
    namespace: (name) => named('', 'namespaces', name),
    service: (namespace, name) => named(namespace, 'services', name),
    pods(namespace, matchLabels) {
      const pairs = Object.entries(matchLabels).map((pair) => pair.join('='));
      return core(namespace, 'pods', { labelSelector: pairs.join(',') });
    },
  };
}

/**
 * Takes the policies from `items` alone. Other objects that are not among them come from `rest`.
 * @throws InputError
 */
export function objectsFromList(
  items: readonly KubeObject[],
  rest: ClusterObjects,
): ClusterObjects {
  const policies = objectsOfKind('NetworkPolicy', items);
  const namespaces = objectsOfKind('Namespace', items);
  const services = objectsOfKind('Service', items);
  const pods = objectsOfKind('Pod', items);
  const within = (namespace: string) => (one: KubeObject) => one.metadata?.namespace === namespace;
  const named = (name: string) => (one: KubeObject) => one.metadata?.name === name;
  return {
    policies: async (namespace) => policies.filter(within(namespace)),
    namespace: async (name) => namespaces.find(named(name)) ?? (await rest.namespace(name)),
    service: async (namespace, name) =>
      services.filter(within(namespace)).find(named(name)) ?? (await rest.service(namespace, name)),
    async pods(namespace, matchLabels) {
      const found = pods.filter(within(namespace)).filter(({ metadata }) => {
        const labels = { known: metadata?.labels ?? {}, isComplete: true };
        return selects({ matchLabels }, labels) === 'yes';
      });
      return found.length > 0 ? found : await rest.pods(namespace, matchLabels);
    },
  };
}

/** The doctor may run in a controller's container, and must not take it beyond its memory limit. */
const MAX_MEBIBYTES = 16;
export const MAX_LIST_BYTES = MAX_MEBIBYTES * 2 ** 20;

/**
 * Reads the items of a JSON list from a file, or from standard input for `-`.
 * @throws Error
 */
export async function readList(file: string): Promise<KubeObject[]> {
  const json = await readHead(
    file === '-' ? process.stdin : createReadStream(file),
    MAX_LIST_BYTES + 1,
  );
  if (Buffer.byteLength(json) > MAX_LIST_BYTES) {
    throw new Error(`it has more than ${MAX_MEBIBYTES} MiB, so leave out the services`);
  }
  const list = fieldsIn(json);
  if (Array.isArray(list['items'])) return listOf(list, 'items');
  throw new Error(json === '' ? 'it is empty' : 'it is not a list in JSON');
}
