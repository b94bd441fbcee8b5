/** Reads the objects that decide about a connection, from the API server or from the output of `kubectl get`. */
import { createReadStream } from 'node:fs';
import { messageOf } from '../../../../shared/base/errors.ts';
import { type Fields, fields, fieldsIn, listOf } from '../../../../shared/base/json.ts';
import type { KubeClient } from '../../../../shared/kube/api/kube-client.ts';
import { isKubeError } from '../../../../shared/kube/api/kube-error.ts';
import { askApiServer } from '../../cluster/api-server.ts';
import { selects } from './policy-rules.ts';

/** A method returns undefined if the object doesn't exist or cannot be read. */
export interface ClusterObjects {
  policies(namespace: string): Promise<readonly Fields[] | Error>;
  namespace(name: string): Promise<Fields | undefined>;
  service(namespace: string, name: string): Promise<Fields | undefined>;
  pods(namespace: string, matchLabels: Fields): Promise<readonly Fields[] | undefined>;
}

export function objectsFromApiServer(client: KubeClient): ClusterObjects {
  const list = async (group: string, namespace: string, resource: string, query = {}) => {
    const within = namespace === '' ? '' : `/namespaces/${encodeURIComponent(namespace)}`;
    const path = `${group}${within}/${resource}`;
    const answer = await askApiServer(client, { name: `list ${resource}`, path, query });
    return isKubeError(answer) ? answer : listOf(answer, 'items');
  };
  const core = async (namespace: string, resource: string, query: object) => {
    const found = await list('/api/v1', namespace, resource, query);
    return found instanceof Error ? undefined : found;
  };
  const named = async (namespace: string, resource: string, name: string) =>
    (await core(namespace, resource, { fieldSelector: `metadata.name=${name}` }))?.[0];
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

/** Takes the policies from `items` alone. Other objects that are not among them come from `rest`. */
export function objectsFromList(items: readonly Fields[], rest: ClusterObjects): ClusterObjects {
  const all = (kind: string, namespace?: string) =>
    items.filter((one) => one['kind'] === kind && metadata(one)['namespace'] === namespace);
  const named = (name: string) => (one: Fields) => metadata(one)['name'] === name;
  return {
    policies: async (namespace) => all('NetworkPolicy', namespace),
    namespace: async (name) => all('Namespace').find(named(name)) ?? (await rest.namespace(name)),
    service: async (namespace, name) =>
      all('Service', namespace).find(named(name)) ?? (await rest.service(namespace, name)),
    async pods(namespace, matchLabels) {
      const found = all('Pod', namespace).filter((pod) => {
        const labels = { known: fields(metadata(pod)['labels']), isComplete: true };
        return selects({ matchLabels }, labels) === 'yes';
      });
      return found.length > 0 ? found : await rest.pods(namespace, matchLabels);
    },
  };
}

export function metadata(object: Fields | undefined): Fields {
  return fields(object?.['metadata']);
}

/** The doctor may run in a controller's container, and must not take it beyond its memory limit. */
const MAX_MEBIBYTES = 16;

/** Reads the items of a JSON list from a file, or from standard input for `-`. */
export async function readList(file: string): Promise<readonly Fields[] | Error> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  try {
    for await (const chunk of file === '-' ? process.stdin : createReadStream(file)) {
      bytes += chunk.length;
      if (bytes > MAX_MEBIBYTES * 2 ** 20) {
        return new Error(`it has more than ${MAX_MEBIBYTES} MiB, so leave out the services`);
      }
      chunks.push(chunk);
    }
  } catch (error) {
    return new Error(messageOf(error));
  }
  const list = fieldsIn(Buffer.concat(chunks).toString());
  if (Array.isArray(list['items'])) return listOf(list, 'items');
  return new Error(bytes === 0 ? 'it is empty' : 'it is not a list in JSON');
}
