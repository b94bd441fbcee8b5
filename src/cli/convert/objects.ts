/** The operators' objects in the input. */
import * as z from 'zod/mini';
import { elements, fields, isObject, text } from '../../shared/base/json.ts';
import { keyPath } from '../../shared/config/problem.ts';
import type { ManifestObject } from '../common/manifests/shapes.ts';

export const ESO = 'external-secrets.io';
export const VSO = 'secrets.hashicorp.com';

export interface InputObject {
  readonly apiVersion: string;
  readonly kind: string;
  /** Empty for a cluster-wide object, and if neither the object nor the command line names one. */
  readonly namespace: string;
  /** Whether `namespace` comes from the command line. */
  readonly isNamespaceAssumed: boolean;
  readonly name: string;
  readonly json: ManifestObject;
}

/** Why an object is skipped. The message completes "it …", and never quotes a template, which may hold a password. */
export class UnconvertibleError extends Error {
  readonly remedy: string;

  constructor(
    reason: string,
    remedy = 'write its VaultSecret by hand (docs/how-to/real-secrets.md)',
  ) {
    super(reason);
    this.remedy = remedy;
  }
}

/** Returns the result in a list, which is empty if the work has turned out to be unconvertible. */
export function orSkip<Result>(
  work: () => Result,
  skip: (why: UnconvertibleError) => void,
): Result[] {
  try {
    return [work()];
  } catch (error) {
    if (!(error instanceof UnconvertibleError)) throw error;
    skip(error);
    return [];
  }
}

/** Only the API server sets these fields, so an object from Git has neither. */
export function isFromCluster({ json: { metadata } }: InputObject): boolean {
  return Boolean(metadata?.uid || metadata?.resourceVersion);
}

/** The name of the ClusterExternalSecret that has made the object. */
export function parentOf({ json }: InputObject): string | undefined {
  const owners = elements(json.metadata?.ownerReferences).map(fields);
  return text(owners.find(({ kind }) => kind === 'ClusterExternalSecret')?.['name']);
}

const keyOf = (...parts: string[]) => JSON.stringify(parts);
const contentOf = ({ kind, json }: InputObject) =>
  JSON.stringify(
    kind === 'Namespace' ? fields(json.metadata?.labels) : [json['spec'], json['data']],
  );

/** What the input has under one name. A repository can have thousands of copies of a store. */
interface Copies {
  readonly object: InputObject;
  readonly contents: Set<string>;
}

export class Objects {
  readonly all: InputObject[] = [];
  /** By kind and name, and then by namespace. */
  readonly #byName = new Map<string, Map<string, Copies>>();
  /** By the name of the ClusterExternalSecret that has made them. */
  readonly #children = new Map<string, InputObject[]>();

  /**
   * Ignores all but the operators' objects, ConfigMaps, which can hold templates, and Namespaces, whose labels a store
   * can select. ESO's generators have an API group of their own, so they are ignored too.
   */
  add(json: ManifestObject, defaultNamespace = ''): void {
    const [apiVersion = '', kind = ''] = [text(json.apiVersion), text(json.kind)];
    const isNamespace = apiVersion === 'v1' && kind === 'Namespace';
    const isOperators = [ESO, VSO].includes(apiVersion.split('/')[0] ?? '');
    if (!isOperators && !isNamespace && kind !== 'ConfigMap') return;
    const { metadata } = json;
    const name = text(metadata?.name) ?? '';
    const namespace =
      isNamespace || kind.startsWith('Cluster')
        ? ''
        : (text(metadata?.namespace) ?? defaultNamespace);
    const isNamespaceAssumed = namespace !== '' && namespace !== metadata?.namespace;
    const object = { apiVersion, kind, namespace, isNamespaceAssumed, name, json };
    if (isOperators) this.all.push(object);
    this.#index(object);
    const parent = kind === 'ExternalSecret' ? parentOf(object) : undefined;
    if (parent !== undefined) this.#children.getOrInsert(parent, []).push(object);
  }

  /** The cluster's copy replaces those from Git, because it is the one that the operator sees. */
  #index(object: InputObject): void {
    const key = keyOf(object.kind, object.name);
    const byNamespace = this.#byName.getOrInsertComputed(key, () => new Map<string, Copies>());
    const known = byNamespace.get(object.namespace);
    if (known && isFromCluster(known.object) === isFromCluster(object))
      known.contents.add(contentOf(object));
    else if (!known || isFromCluster(object))
      byNamespace.set(object.namespace, { object, contents: new Set([contentOf(object)]) });
  }

  childrenOf({ name }: InputObject): readonly InputObject[] {
    return this.#children.get(name) ?? [];
  }

  /** Returns a cluster-wide object, even if the input has several versions of it. */
  first(kind: string, name: string): InputObject | undefined {
    return this.#byName.get(keyOf(kind, name))?.get('')?.object;
  }

  /** At most two of the namespaces that have such an object, which tells none from one and from several. */
  someNamespacesWith(kind: string, name: string): string[] {
    const [first, second] = this.#byName.get(keyOf(kind, name))?.keys() ?? [];
    return [first, second].filter((namespace) => namespace !== undefined);
  }

  /** @throws UnconvertibleError if the input has several versions of this object */
  find(kind: string, namespace: string, name: string): InputObject | undefined {
    const copies = this.#byName.get(keyOf(kind, name))?.get(namespace);
    if (copies === undefined || copies.contents.size === 1) return copies?.object;
    const what = nameOf(copies.object);
    throw new UnconvertibleError(
      `needs the ${what}, of which the input has several versions`,
      ONE_CLUSTER,
    );
  }

  /** @throws UnconvertibleError unless the input has this object, and only one version of it */
  require(kind: string, namespace: string, name: string): InputObject {
    const found = this.find(kind, namespace, name);
    if (found !== undefined) return found;
    // A name from a spec can be any text, so it stays out of a command that the reader will paste.
    const scope = kind === 'ConfigMap' ? `-n ${namespace}` : '-A';
    throw new UnconvertibleError(
      `needs the ${nameOf({ kind, namespace, name })}, which is not in the input`,
      `add the output of \`kubectl get ${kind.toLowerCase()}s ${scope} -o yaml\` to the input`,
    );
  }
}

export function nameOf({
  kind,
  namespace,
  name,
}: Pick<InputObject, 'kind' | 'namespace' | 'name'>): string {
  return `${kind} ${namespace && `${namespace}/`}${name}`;
}

/** The commands that print all objects of each operator, and all that those need. */
export const EXPORTS = {
  [ESO]: '`kubectl get external-secrets,namespaces -A -o yaml`',
  [VSO]:
    '`kubectl get vaultstaticsecrets,vaultdynamicsecrets,vaultpkisecrets,vaultauths,vaultauthglobals,vaultconnections,secrettransformations -A -o yaml`',
} as const;

export function exportOf({ apiVersion }: InputObject): string {
  return EXPORTS[apiVersion.startsWith(ESO) ? ESO : VSO];
}

export const ONE_CLUSTER =
  "convert one cluster's objects at a time, as `kubectl get` or `kustomize build` prints them";

/** Flux replaces such a variable before it applies the object. */
export function requireNoVariable(name: string): void {
  if (!name.includes('${')) return;
  throw new UnconvertibleError(
    'has a variable in a name or a path',
    'convert the objects as `kubectl get` prints them, with the variable replaced',
  );
}

export const maybeText = z.optional(z.string());
export const maybeList = z.optional(z.array(z.string()));
export const maybeTexts = z.optional(z.record(z.string(), z.string()));
/** A field that changes nothing in the Secret. */
export const ignored = z.optional(z.unknown());

/** @throws UnconvertibleError */
export function specOf<Spec>(object: InputObject, schema: z.ZodMiniType<Spec>): Spec {
  return parsed(object.json['spec'], schema, ['spec'], object.kind);
}

/**
 * A field that the schema lacks could change the Secret, so it is never skipped.
 * @param at the path of the JSON in its `whole`
 * @throws UnconvertibleError
 */
export function parsed<Spec>(
  json: unknown,
  schema: z.ZodMiniType<Spec>,
  at: readonly string[],
  whole: string,
): Spec {
  const result = schema.safeParse(withoutNulls(json));
  if (result.success) return result.data;
  const [issue] = result.error.issues;
  const path = [
    ...at,
    ...(issue?.path ?? []).map((step) => (typeof step === 'number' ? step : String(step))),
  ];
  const where = (more: readonly string[]) => `${keyPath([...path, ...more])} in its ${whole}`;
  throw new UnconvertibleError(
    issue?.code === 'unrecognized_keys'
      ? `has the unknown field ${where(issue.keys.slice(0, 1))}`
      : `has a missing or unsupported value for ${where([])}`,
  );
}

/** The API server drops a field without a value. */
function withoutNulls(json: unknown): unknown {
  if (Array.isArray(json)) return json.map(withoutNulls);
  if (!isObject(json)) return json;
  const present = Object.entries(json).filter(([, value]) => value !== null);
  return Object.fromEntries(present.map(([key, value]) => [key, withoutNulls(value)]));
}
