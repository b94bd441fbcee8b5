/** Finds what the access file lacks for the converted entries. */
import type { SetupOptions } from '../setup/options/options.ts';
import { grantedPaths, ownFolderPaths, prefixCovers, splitKvPath } from '../setup/policies.ts';
import type { Converted, Read } from './entry.ts';
import type { Use } from './skipped-uses.ts';

/** In the access file's format. */
export interface MissingAccess {
  readonly engines: Readonly<Record<string, number>>;
  readonly grants: readonly { readonly namespaces: string[]; readonly read: string[] }[];
  /** As `PATH for NAMESPACE`, the grants that open a part of a secret that only other namespaces took. */
  readonly widened: readonly string[];
}

const WHOLE = Symbol('all fields');

function partsOf(reads: readonly Pick<Read, 'parts'>[]): Set<string | symbol> {
  return new Set(reads.flatMap<string | symbol>(({ parts }) => parts ?? WHOLE));
}

export function missingAccess(
  converted: readonly Converted[],
  skippedUses: readonly Use[],
  layout: SetupOptions,
): MissingAccess {
  const engines = new Map<string, number>();
  const namespacesByPath = new Map<string, string[]>();
  const widened: string[] = [];
  const allReads = converted.flatMap(({ entry }) => entry.reads);
  const partsByPath = new Map(
    [...Map.groupBy(allReads, ({ secret }) => secret.grantedPath)].map(([path, reads]) => [
      path,
      partsOf(reads),
    ]),
  );
  const byNamespace = Map.groupBy(converted, ({ object }) => object.namespace);
  for (const [namespace, own] of [...byNamespace].sort(([a], [b]) => (a < b ? -1 : 1))) {
    const readable = [
      ...ownFolderPaths(layout.folder, namespace).map((path) => `${layout.kv}/${path}`),
      ...grantedPaths(layout.grants ?? [], namespace).map(({ path }) => path),
    ];
    const missing = own
      .flatMap(({ entry }) => entry.reads)
      .filter(({ secret }) => !readable.some((rule) => prefixCovers(rule, secret.path)));
    for (const [path, reads] of Map.groupBy(missing, ({ secret }) => secret.grantedPath)) {
      if (!namespacesByPath.get(path)?.push(namespace)) namespacesByPath.set(path, [namespace]);
      const taken = partsOf(reads);
      if (!taken.has(WHOLE)) {
        const others = skippedUses.filter(
          (use) => use.namespace !== namespace && reads.some(({ secret }) => use.isOf(secret)),
        );
        const used = [...(partsByPath.get(path) ?? []), ...partsOf(others)];
        if (used.some((part) => !taken.has(part))) widened.push(`${path} for ${namespace}`);
      }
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
