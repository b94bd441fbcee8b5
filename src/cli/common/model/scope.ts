/**
 * Decides which objects a pod can rely on: those of its own input, and those of the inputs that may be deployed beside it.
 * An input is one kustomization, one chart, or all plain files together.
 */
import { type Fields, fields, listOf, text } from '../../../shared/base/json.ts';
import { inputOf } from '../manifests/origins.ts';
import type { ManifestObject } from '../manifests/shapes.ts';
import { podPathOf } from './kinds.ts';

type Objects = readonly ManifestObject[];

/** Returns the keys under which an object is found. Each index is built once, so declare it at the top level. */
export type Index = (object: ManifestObject, namespace: string) => readonly string[];

/** One input's view of all objects. */
export class Scope {
  readonly #objects: Objects;
  readonly #catalog: Catalog;
  #variants: ReadonlySet<Objects> | undefined;

  /** @param catalog has `objects` among its inputs */
  constructor(objects: Objects, catalog: Catalog) {
    this.#objects = objects;
    this.#catalog = catalog;
  }

  /** The scope of an input that is checked alone. */
  static of(objects: Objects, defaultNamespace: string): Scope {
    return new Scope(objects, new Catalog([objects], defaultNamespace));
  }

  own(index: Index, key: string): Objects {
    return this.#catalog.find(index, key)?.get(this.#objects) ?? [];
  }

  /** Returns the matches in each other input, except in the variants of this one. */
  others(index: Index, key: string): { readonly scope: Scope; readonly found: Objects }[] {
    return [...(this.#catalog.find(index, key) ?? [])]
      .filter(([input]) => input !== this.#objects && !this.#isVariant(input))
      .map(([input, found]) => ({ scope: new Scope(input, this.#catalog), found }));
  }

  has(index: Index, key: string): boolean {
    return this.own(index, key).length > 0 || this.others(index, key).length > 0;
  }

  all(index: Index, key: string): Objects {
    return [...this.own(index, key), ...this.others(index, key).flatMap(({ found }) => found)];
  }

  /** The workload and its copies in this input. Plain files for several clusters have such copies. */
  copiesOf(workload: ManifestObject): Objects {
    return this.#catalog.keysOf(byIdentity, workload).flatMap((key) => this.own(byIdentity, key));
  }

  /** A kustomization or chart that has one of this input's workloads is deployed instead of it, as dev is instead of prod. */
  #isVariant(input: Objects): boolean {
    if (inputOf(input[0]) === undefined) return false;
    this.#variants ??= new Set(
      this.#objects
        .flatMap((object) => this.#catalog.keysOf(byIdentity, object))
        .flatMap((key) => [...(this.#catalog.find(byIdentity, key)?.keys() ?? [])]),
    );
    return this.#variants.has(input);
  }
}

/** Indexes the objects of all inputs, so that no lookup has to search them. */
export class Catalog {
  readonly #inputs: readonly Objects[];
  readonly #defaultNamespace: string;
  readonly #indexes = new Map<Index, Map<string, Map<Objects, ManifestObject[]>>>();

  constructor(inputs: readonly Objects[], defaultNamespace: string) {
    this.#inputs = inputs;
    this.#defaultNamespace = defaultNamespace;
  }

  keysOf(index: Index, object: ManifestObject): readonly string[] {
    return index(object, text(object.metadata?.namespace) ?? this.#defaultNamespace);
  }

  /** Returns the matches by their input. */
  find(index: Index, key: string): ReadonlyMap<Objects, Objects> | undefined {
    return (this.#indexes.get(index) ?? this.#build(index)).get(key);
  }

  #build(index: Index): ReadonlyMap<string, ReadonlyMap<Objects, Objects>> {
    const byKey = new Map<string, Map<Objects, ManifestObject[]>>();
    for (const input of this.#inputs)
      for (const object of input)
        for (const key of this.keysOf(index, object)) {
          const byInput = byKey.get(key) ?? new Map<Objects, ManifestObject[]>();
          const found = byInput.get(input) ?? [];
          found.push(object);
          byKey.set(key, byInput.set(input, found));
        }
    this.#indexes.set(index, byKey);
    return byKey;
  }
}

/** The key is `KIND/NAME`. */
export const byName: Index = ({ kind, metadata }) => [`${text(kind)}/${text(metadata?.name)}`];

/** A workload is known by its name. After a `namePrefix`, its pods still have the same labels and containers. */
const byIdentity: Index = (object, namespace) => {
  const path = podPathOf(object) ?? ['spec', 'template'];
  const pod = path.reduce<Fields>((outer, key) => fields(outer[key]), object);
  const containers = listOf(fields(pod['spec']), 'containers').map(({ name }) => name);
  if (containers.length === 0) return [];
  const labels = fields(fields(pod['metadata'])['labels']);
  return [object.metadata?.name, Object.keys(labels).length > 0 && [labels, containers]]
    .filter(Boolean)
    .map((identity) => JSON.stringify([object.kind, namespace, identity]));
};
