/** The files that `convert` writes. Their names begin with an underscore unless they are values, because no namespace's does. */
import { createHash } from 'node:crypto';
import { elements, type Fields, fields } from '../../shared/base/json.ts';
import type { Converted, Entry } from './entry.ts';
import type { MissingAccess } from './grants.ts';
import type { KeySource } from './kv-secret.ts';
import type { InputObject } from './objects.ts';
import { yamlOf } from './yaml-text.ts';

export const GRANTS_FILE = '_grants.yaml';
/** Not the manual's usual `secrets`, whose entries it would replace. */
export const RELEASE = 'converted';
const MAX_LABEL_LENGTH = 63;
/** The writer sets these, so that no tool prunes its Secret. An entry's own would replace them. */
const SET_BY_WRITER =
  /^(?:argocd\.argoproj\.io\/(?:sync|compare)-options|kustomize\.toolkit\.fluxcd\.io\/prune|helm\.sh\/resource-policy)$/;

/** What the output folder has already, as far as it must stay. */
export interface Earlier {
  values(namespace: string): Fields;
  /** Those that have been deleted since. Any other is listed again only if it still converts. */
  objects(namespace: string): readonly object[];
  /** The namespaces that have values, and objects in the input. */
  readonly namespaces: readonly string[];
  /** By namespace, the releases that don't have the usual name. */
  readonly releases: ReadonlyMap<string, string>;
}

/** Returns each file's text by its path. Every namespace has files of its own, so that it can move alone. */
export function filesOf(
  converted: readonly Converted[],
  access: MissingAccess,
  registry: string | undefined,
  earlier: Earlier,
): Map<string, string> {
  const files = new Map(converted.length > 0 ? [[GRANTS_FILE, grantsFile(access)]] : []);
  const sorted = converted.toSorted((a, b) => (a.entry.name < b.entry.name ? -1 : 1));
  const byNamespace = Map.groupBy(sorted, ({ object }) => object.namespace);
  for (const namespace of new Set([...byNamespace.keys(), ...earlier.namespaces])) {
    const add = (folder: string, heading: string, content: object) =>
      files.set(`${folder}${namespace}.yaml`, `# ${heading}\n${yamlOf(content)}`);
    const [own, kept] = [byNamespace.get(namespace) ?? [], earlier.values(namespace)];
    const entries = new Map(Object.entries(fields(kept['secrets'])));
    const added = own.filter(({ entry }) => !entries.has(entry.name));
    for (const { entry } of added) entries.set(entry.name, valuesOf(entry));
    const values = {
      ...(registry && { global: { imageRegistry: registry } }),
      ...kept,
      secrets: entries,
    };
    const secrets = [...entries.keys()].map((name) => ({
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: { name, namespace },
    }));
    const objects = [
      ...earlier.objects(namespace),
      ...own.flatMap(({ object }) => (hasOwner(object) ? [] : asDeclared(object))),
    ];
    if (added.length > 0)
      add('', `The values of the chart vault-secrets in the namespace ${namespace}.`, values);
    const release = helmRelease(namespace, earlier.releases.get(namespace) ?? RELEASE, values);
    add('_flux/', `The writer in the namespace ${namespace}.`, release);
    add('_secrets/', "The Secrets' names, for kubectl patch and kubectl wait.", listOf(secrets));
    add('_objects/', 'The objects that were converted.', listOf(objects));
  }
  return files;
}

/** Returns the entry as the chart takes it, without what the chart would assume anyway. */
export function valuesOf({ type, from, keys, valuesLike, labels, annotations }: Entry): object {
  const ofKind = (wanted: KeySource['kind']) =>
    Object.fromEntries(
      [...keys].flatMap(([key, { kind, text }]) => (kind === wanted ? [[key, text]] : [])),
    );
  return withoutEmpty({
    type: type === 'Opaque' ? undefined : type,
    from: from.length === 1 ? from[0] : from,
    keys: ofKind('keys'),
    binaryKeys: ofKind('binaryKeys'),
    constants: ofKind('constants'),
    valuesLike,
    labels,
    annotations: Object.fromEntries(
      Object.entries(annotations).filter(([key]) => !SET_BY_WRITER.test(key)),
    ),
    takeOver: 'if-equal',
  });
}

/** It is in Flux's own namespace, so that a new cluster can be synced before the writer's namespace exists. */
function helmRelease(namespace: string, releaseName: string, values: object): object {
  const retries = { strategy: { name: 'RetryOnFailure' } };
  return {
    apiVersion: 'helm.toolkit.fluxcd.io/v2',
    kind: 'HelmRelease',
    metadata: {
      name: fittingLabel(`${RELEASE}-${namespace}`),
      namespace: 'flux-system',
      annotations: { 'kustomize.toolkit.fluxcd.io/substitute': 'disabled' },
    },
    spec: {
      interval: '5m',
      chartRef: { kind: 'OCIRepository', name: 'vault-secrets' },
      releaseName,
      targetNamespace: namespace,
      storageNamespace: namespace,
      install: retries,
      upgrade: retries,
      driftDetection: { mode: 'enabled' },
      values,
    },
  };
}

/** Flux puts a HelmRelease's name into a label. */
function fittingLabel(name: string): string {
  if (name.length <= MAX_LABEL_LENGTH) return name;
  const digest = createHash('sha256').update(name).digest('hex').slice(0, 8);
  return name.slice(0, MAX_LABEL_LENGTH - digest.length) + digest;
}

/** An owner, such as a ClusterExternalSecret, would only create a deleted object again. */
function hasOwner({ json }: InputObject): boolean {
  return elements(json.metadata?.ownerReferences).length > 0;
}

/** Without what the cluster has added, so that the object can be applied again. */
function asDeclared({ apiVersion, kind, name, namespace, json }: InputObject): object {
  const { 'kubectl.kubernetes.io/last-applied-configuration': _, ...annotations } = fields(
    json.metadata?.annotations,
  );
  const labels = fields(json.metadata?.labels);
  const metadata = withoutEmpty({ name, namespace, labels, annotations });
  return { apiVersion, kind, metadata, spec: json['spec'] };
}

function listOf(items: readonly object[]): object {
  return { apiVersion: 'v1', kind: 'List', items };
}

function grantsFile({ engines, grants }: MissingAccess): string {
  if (grants.length === 0) return '# The access file needs no further grant.\n';
  const heading =
    '# Add these to the access file. If it has one of these keys already, add the items to that.\n';
  return heading + yamlOf(withoutEmpty({ engines, grants }));
}

function withoutEmpty(fields: Readonly<Record<string, string | object | undefined>>): object {
  const present = Object.entries(fields).filter(([, value]) => Object.keys(value ?? {}).length > 0);
  return Object.fromEntries(present);
}
