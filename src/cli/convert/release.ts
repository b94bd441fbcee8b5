/** The values of the releases: what the output folder has already, and an entry for each further Secret. */
import { elements, type Fields, fields, text } from '../../shared/base/json.ts';
import { InputError } from '../common/manifests/input-error.ts';
import type { Converted, Entry } from './entry.ts';
import type { KeySource } from './kv-secret.ts';
import { AGAINST_PRUNING } from './list-size.ts';

/** Not the manual's usual `secrets`, whose entries it would replace. */
export const RELEASE = 'converted';

/** What the output folder has already, as far as it must stay. */
export interface Earlier {
  values(namespace: string): Fields;
  /** Those that have been deleted since. Any other is listed again only if it still converts. */
  objects(namespace: string): readonly object[];
  /** The namespaces that have values, and whose writer would serve objects in the input. */
  readonly namespaces: readonly string[];
  /** By namespace, the releases that don't have the usual name. */
  readonly releases: ReadonlyMap<string, string>;
  /** The content of the file of grants. */
  grants(): Fields;
}

export interface Release {
  readonly namespace: string;
  readonly name: string;
  readonly isShared: boolean;
  readonly values: Fields & { readonly secrets: ReadonlyMap<string, unknown> };
  /** The keys of the entries, by the namespace and then the name of their Secrets. */
  readonly keys: ReadonlyMap<string, ReadonlyMap<string, string>>;
  readonly converted: readonly Converted[];
  /** The objects whose Secret already has an entry in the output folder, each with that entry. */
  readonly kept: ReadonlyMap<Converted, Fields>;
}

/** Returns one release for each namespace. */
export function namespaceReleases(
  converted: readonly Converted[],
  defaults: Fields,
  earlier: Earlier,
): Release[] {
  const sorted = converted.toSorted((a, b) => (a.entry.name < b.entry.name ? -1 : 1));
  const byNamespace = Map.groupBy(sorted, ({ object }) => object.namespace);
  return [...new Set([...byNamespace.keys(), ...earlier.namespaces])].map((namespace) =>
    releaseIn(namespace, byNamespace.get(namespace) ?? [], defaults, earlier),
  );
}

/** The identity of the release's pods, as the chart names it. */
export function writerOf({ namespace, name, values }: Release): {
  readonly namespace: string;
  readonly serviceAccount: string;
} {
  const chart = text(values['nameOverride']) || 'vault-secrets';
  const suffix = chart.toLowerCase().match(/[a-z0-9]+/g) ?? [];
  const instance = chart === 'vault-secrets' ? name : [name, ...suffix].join('-');
  return { namespace, serviceAccount: `${instance}-writer` };
}

export function sharedKeyOf({ object, entry }: Converted): string {
  return `${object.namespace}.${entry.name}`;
}

/**
 * @param defaults the values to set unless the output folder has others
 * @throws InputError
 */
export function releaseIn(
  namespace: string,
  converted: readonly Converted[],
  defaults: Fields,
  earlier: Earlier,
): Release {
  const isShared = defaults['shared'] === true;
  const before = earlier.values(namespace);
  const secrets = new Map(Object.entries(fields(before['secrets'])));
  const keys = new Map<string, Map<string, string>>(isShared ? [] : [[namespace, new Map()]]);
  const index = (key: string) => {
    const { name, namespaces } = fields(secrets.get(key));
    for (const target of isShared && namespaces ? elements(namespaces).map(String) : [namespace])
      keys.set(target, (keys.get(target) ?? new Map<string, string>()).set(text(name) ?? key, key));
  };
  for (const key of secrets.keys()) index(key);

  const keyFor = ({ object, entry }: Converted) => keys.get(object.namespace)?.get(entry.name);
  const kept = new Map<Converted, Fields>();
  for (const one of converted) {
    const key = keyFor(one);
    if (key !== undefined) kept.set(one, fields(secrets.get(key)));
  }
  for (const one of converted) {
    if (keyFor(one) !== undefined) continue;
    const { object, entry } = one;
    const key = isShared ? sharedKeyOf(one) : entry.name;
    if (secrets.has(key))
      throw new InputError(
        `the entry ${key} in ${namespace}.yaml doesn't write the Secret ${object.namespace}/${entry.name}, so nothing was written. Give that entry another key, and keep its Secret's name with \`name\``,
      );
    const place = isShared && { name: entry.name, namespaces: [object.namespace] };
    secrets.set(key, { ...place, ...valuesOf(entry) });
    index(key);
  }
  const name = earlier.releases.get(namespace) ?? RELEASE;
  const values = { ...defaults, ...before, secrets };
  return { namespace, name, isShared, values, keys, converted, kept };
}

/** Returns the entry as the chart takes it, without what the chart would assume anyway. */
export function valuesOf({ type, from, keys, valuesLike, labels, annotations }: Entry): Fields {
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
      Object.entries(annotations).filter(([key]) => !Object.hasOwn(AGAINST_PRUNING, key)),
    ),
    takeOver: 'if-equal',
  });
}

export function withoutEmpty(
  fields: Readonly<Record<string, string | object | undefined>>,
): Fields {
  const present = Object.entries(fields).filter(([, value]) => Object.keys(value ?? {}).length > 0);
  return Object.fromEntries(present);
}
