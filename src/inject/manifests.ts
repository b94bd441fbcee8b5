import { type Document, parseAllDocuments, stringify, type Tags } from 'yaml';
import { messageOf } from '../base/errors.ts';
import { elements, type Fields, fields } from '../base/json.ts';
import type { KubeClient } from '../kube/api/kube-client.ts';
import { collectionAt, listAll } from '../kube/collections.ts';

/** A mistake in what `inject` was given. The message says what to do. */
export class InputError extends Error {
  override readonly name = 'InputError';
}

/** One document of a YAML or JSON file. */
export interface Manifest {
  /** The object, or the items of a List. They can be changed in place. */
  readonly objects: readonly Fields[];
  /** The document as it was written, with its comments, unless an object has changed. */
  print(): string;
}

/**
 * Reads YAML 1.1 as kubectl does: 0400 is octal and `yes` is true, but dates and times stay text.
 * @throws InputError
 */
export function parseManifests(source: string, file: string): Manifest[] {
  const customTags = (tags: Tags): Tags =>
    tags.filter((tag) => typeof tag === 'string' || !/time/i.test(`${tag.tag} ${tag.format}`));
  const documents = parseAllDocuments(source, { version: '1.1', customTags, uniqueKeys: false });
  return documents.map((document, at) => {
    const root = objectOf(document, file);
    const parsed = JSON.stringify(root);
    const written = source.slice(at === 0 ? 0 : document.range[0], documents[at + 1]?.range[0]);
    return {
      objects: String(root['kind']).endsWith('List') ? elements(root['items']).map(fields) : [root],
      print: () =>
        JSON.stringify(root) === parsed
          ? `${document.directives.docStart ? '' : '---\n'}${written.replace(/\n?$/, '\n')}`
          : `---\n${stringify(root, { version: '1.1', compat: 'core', lineWidth: 0 })}`,
    };
  });
}

function objectOf(document: Document, file: string): Fields {
  const [error] = document.errors;
  // The parser's own message quotes the text, which may be that of a Secret.
  if (error !== undefined) {
    throw new InputError(`${file} is not valid YAML on line ${error.linePos?.[0].line}`);
  }
  try {
    // By way of JSON, so that containers which share an anchor get copies of their own.
    return fields(JSON.parse(JSON.stringify(document.toJS({ maxAliasCount: 10_000 }))));
  } catch (cause) {
    throw new InputError(`${file} has an alias that cannot be resolved: ${messageOf(cause)}`);
  }
}

const TEMPLATE = ['spec', 'template'];

/** Where objects of each kind have their pod. */
export const POD_PATHS: ReadonlyMap<unknown, readonly string[]> = new Map([
  ['Pod', []],
  ['Deployment', TEMPLATE],
  ['StatefulSet', TEMPLATE],
  ['DaemonSet', TEMPLATE],
  ['ReplicaSet', TEMPLATE],
  ['ReplicationController', TEMPLATE],
  ['Job', TEMPLATE],
  ['CronJob', ['spec', 'jobTemplate', ...TEMPLATE]],
]);

const WORKLOADS = {
  'apis/apps/v1': ['Deployment', 'StatefulSet', 'DaemonSet', 'ReplicaSet'],
  'apis/batch/v1': ['CronJob', 'Job'],
  'api/v1': ['ReplicationController', 'Pod'],
};

/**
 * Each app of a namespace once: a Deployment, but not its ReplicaSets and pods.
 * @throws KubeError
 */
export async function workloadsOf(client: KubeClient, namespace: string): Promise<Fields[]> {
  const lists = Object.entries(WORKLOADS).flatMap(([api, kinds]) =>
    kinds.map(async (kind) => {
      const path = `/${api}/namespaces/${namespace}/${kind.toLowerCase()}s`;
      const items = await listAll(collectionAt(client, path, fields));
      return items.filter(isOutermost).map((item) => ({ ...beforeInjection(item), kind }));
    }),
  );
  return (await Promise.all(lists)).flat();
}

function isOutermost(object: Fields): boolean {
  const owners = elements(fields(object['metadata'])['ownerReferences']);
  return !owners.some((owner) => POD_PATHS.has(fields(owner)['kind']));
}

/** A running pod has the status and the mounts that the injector has added. */
function beforeInjection(object: Fields): Fields {
  const status = 'vault.hashicorp.com/agent-inject-status';
  if (!(status in fields(fields(object['metadata'])['annotations']))) return object;
  const added = [status, 'volumeMounts'];
  return JSON.parse(
    JSON.stringify(object, (key, value) => (added.includes(key) ? undefined : value)),
  );
}
