/** Finds what the access file lacks for the converted entries. */

import { prefixCovers } from '../../shared/wire/grant.ts';
import type { SetupOptions } from '../setup/options/options.ts';
import { ownFolderPaths, splitKvPath } from '../setup/policies.ts';
import type { Converted, Read } from './entry.ts';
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

function uncoveredReads(own: readonly Converted[], rules: readonly string[]): Read[] {
  const exact = new Set(rules);
  const folders = rules.filter((rule) => rule.endsWith('*'));
  return own
    .flatMap(({ entry }) => entry.reads)
    .filter(
      ({ secret: { path } }) =>
        !exact.has(path) && !folders.some((rule) => prefixCovers(rule, path)),
    );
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
    (layout.grants ?? []).flatMap((grant) =>
      grant.namespaces.map((namespace) => ({ ...grant, namespace })),
    ),
    ({ namespace }) => namespace,
  );
  const byNamespace = Map.groupBy(converted, ({ object }) => object.namespace);
  for (const [namespace, own] of [...byNamespace].sort(([a], [b]) => (a < b ? -1 : 1))) {
    const missing = uncoveredReads(own, [
      ...ownFolderPaths(layout.folder, namespace).map((path) => `${layout.kv}/${path}`),
      ...(granted.get(namespace) ?? []).flatMap(({ read, write }) => [...read, ...write]),
    ]);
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
