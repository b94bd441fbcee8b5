/** Finds what the access file lacks for the converted entries. */

import { elements, type Fields, fields, listOf } from '../../shared/base/json.ts';
import type { Grant } from '../../shared/wire/access.ts';
import { prefixCovers } from '../../shared/wire/grant.ts';
import { ownFolderPaths, splitKvPath } from '../common/access/grant-policies.ts';
import type { SetupOptions } from '../common/access/options/options.ts';
import { withShortPaths } from '../common/access/options/rules.ts';
import type { Converted, Read } from './entry.ts';
import type { Release } from './release.ts';
import { type Place, placesOf, type Use } from './skipped-uses.ts';

/** In the access file's format. */
export interface MissingAccess {
  readonly engines: Readonly<Record<string, number>>;
  readonly grants: readonly { readonly namespaces: string[]; readonly read: string[] }[];
  /** As `PATH for NAMESPACE`, the grants that open a part of a secret that only other namespaces took. */
  readonly widened: readonly string[];
}

const WHOLE = Symbol('all fields');

type Part = string | typeof WHOLE;

function partsOf(reads: readonly Pick<Read, 'parts'>[]): Set<Part> {
  return new Set(reads.flatMap<Part>(({ parts }) => parts ?? WHOLE));
}

/** Returns a function that tells whether another namespace uses more of a secret than these reads of it take. */
function wideningCheck(
  converted: readonly Converted[],
  skippedUses: readonly Use[],
): (namespace: string, reads: readonly Read[]) => boolean {
  const convertedUses = converted.flatMap(({ object: { namespace }, entry }) =>
    entry.reads.map(
      ({ secret, parts }): Use => ({ namespace, parts, places: [`at ${secret.grantedPath}`] }),
    ),
  );
  const users = new Map<Place, Map<Part, Set<string>>>();
  for (const use of [...convertedUses, ...skippedUses]) {
    for (const place of use.places) {
      const byPart = users.get(place) ?? new Map<Part, Set<string>>();
      for (const part of partsOf([use]))
        byPart.set(part, (byPart.get(part) ?? new Set<string>()).add(use.namespace));
      users.set(place, byPart);
    }
  }
  return (namespace, reads) => {
    const taken = partsOf(reads);
    if (taken.has(WHOLE)) return false;
    for (const place of new Set(reads.flatMap(({ secret }) => placesOf(secret)))) {
      for (const [part, namespaces] of users.get(place) ?? []) {
        const isUsedByOthers = namespaces.size > 1 || !namespaces.has(namespace);
        if (isUsedByOthers && !taken.has(part)) return true;
      }
    }
    return false;
  };
}

/** Returns a function that tells whether a path is outside the namespace's own folder and its grants. */
function gapCheck(
  namespace: string,
  grants: readonly Grant[],
  { kv, folder }: SetupOptions,
): (path: string) => boolean {
  const rules = [
    ...ownFolderPaths(folder, namespace).map((path) => `${kv}/${path}`),
    ...grants.flatMap(({ read, write }) => [...read, ...write]),
  ];
  const exact = new Set(rules);
  const folders = rules.filter((rule) => rule.endsWith('*'));
  return (path) => !exact.has(path) && !folders.some((rule) => prefixCovers(rule, path));
}

/**
 * Returns the file's grants with the paths that `vault kv get` takes. Loading the file has shortened only those in the
 * engines that it lists, so the objects have to show the others.
 */
function grantsOf(layout: SetupOptions, engines: KvVersions): readonly Grant[] {
  const unlisted = Object.entries(engines).filter(([mount]) => !splitKvPath(layout, `${mount}/`));
  return withShortPaths({ ...layout, kv: '', engines: Object.fromEntries(unlisted) }).grants ?? [];
}

type KvVersions = NonNullable<SetupOptions['engines']>;

function enginesOf(converted: readonly Converted[]): KvVersions {
  const reads = converted.flatMap(({ entry }) => entry.reads);
  return Object.fromEntries(reads.map(({ secret }) => [secret.mount, secret.kvVersion]));
}

export function missingAccess(
  converted: readonly Converted[],
  skippedUses: readonly Use[],
  layout: SetupOptions,
): MissingAccess {
  const engines = new Map<string, number>();
  const namespacesByPath = new Map<string, string[]>();
  const widened: string[] = [];
  const widens = wideningCheck(converted, skippedUses);
  const granted = Map.groupBy(
    grantsOf(layout, enginesOf(converted)).flatMap((grant) =>
      grant.namespaces.map((namespace) => ({ ...grant, namespace })),
    ),
    ({ namespace }) => namespace,
  );
  const byNamespace = Map.groupBy(converted, ({ object }) => object.namespace);
  for (const [namespace, own] of [...byNamespace].sort(([a], [b]) => (a < b ? -1 : 1))) {
    const isMissing = gapCheck(namespace, granted.get(namespace) ?? [], layout);
    const missing = own
      .flatMap(({ entry }) => entry.reads)
      .filter(({ secret }) => isMissing(secret.path));
    for (const [path, reads] of Map.groupBy(missing, ({ secret }) => secret.grantedPath)) {
      if (!namespacesByPath.get(path)?.push(namespace)) namespacesByPath.set(path, [namespace]);
      if (widens(namespace, reads)) widened.push(`${path} for ${namespace}`);
      for (const { secret } of reads)
        if (!splitKvPath(layout, secret.path)) engines.set(secret.mount, secret.kvVersion);
    }
  }
  // A person would list a shared secret once, with all namespaces that need it.
  const groups = Map.groupBy([...namespacesByPath], ([, namespaces]) => namespaces.join());
  const grants = [...groups].map(([namespaces, paths]) => ({
    namespaces: namespaces.split(','),
    read: paths.map(([path]) => path).sort(),
  }));
  return { engines: Object.fromEntries(engines), grants, widened };
}

/**
 * Only the writer's namespace gets a grant, so no team can read more fields than its Secrets have.
 * @param proposed the grants of an earlier run, which may not be in the access file yet, and whose objects may be gone
 */
export function missingSharedAccess(
  { namespace, converted, values }: Release,
  proposed: Fields,
  layout: SetupOptions,
): MissingAccess {
  const secrets = converted.flatMap(({ entry }) => entry.reads).map(({ secret }) => secret);
  const engines = Object.fromEntries([
    ...Object.entries(fields(proposed['engines'])).map(
      ([mount, version]) => [mount, version === 1 ? 1 : 2] as const,
    ),
    ...Object.entries(enginesOf(converted)),
  ]);
  const candidates = new Set([
    ...listOf(proposed, 'grants').flatMap(({ read }) => elements(read).map(String)),
    ...secrets.map(({ grantedPath }) => grantedPath),
  ]);
  const granted = grantsOf(layout, engines).filter(({ namespaces }) =>
    namespaces.includes(namespace),
  );
  const isMissing = gapCheck(namespace, granted, layout);
  const withEngines = { ...layout, engines: { ...engines, ...layout.engines } };
  // A kept entry can read other paths than its object does now, and a person may have removed an entry.
  const named = new Set([...values.secrets.values()].map(fields).flatMap(wordsOfSources));
  const read = [...candidates].sort().filter((path) => {
    const { mount = '', name = '' } = splitKvPath(withEngines, path) ?? {};
    if (withEngines.engines[mount] === 1) return named.has(path) && isMissing(path);
    const isRead = named.has(path) || named.has(`${mount}/data/${name}`);
    return isRead && isMissing(path.replace(`${mount}/data/`, `${mount}/`));
  });
  const unknown = read.filter((path) => !splitKvPath(layout, path));
  const needed = Object.entries(engines).filter(([mount]) =>
    unknown.some((path) => path.startsWith(`${mount}/`)),
  );
  const grants = read.length === 0 ? [] : [{ namespaces: [namespace], read }];
  return { engines: Object.fromEntries(needed), grants, widened: [] };
}

/** Each path that an entry spells out, in a line or a template, is one of these words. */
function wordsOfSources({ from = [], keys, binaryKeys }: Fields): string[] {
  const sources = [from, ...Object.values({ ...fields(keys), ...fields(binaryKeys) })].flat();
  return sources.flatMap((source) => String(source).split(/["`#?\s]/));
}
