/** Finds what the access file lacks for the converted entries. */
import type { SetupOptions } from '../setup/options/options.ts';
import { grantedPaths, ownFolderPaths, prefixCovers, splitKvPath } from '../setup/policies.ts';
import type { Converted } from './entry.ts';

/** In the access file's format. */
export interface MissingAccess {
  readonly engines: Readonly<Record<string, number>>;
  readonly grants: readonly { readonly namespaces: string[]; readonly read: string[] }[];
  /** As `PATH for NAMESPACE`, the grants that open more fields than the namespace's objects took. */
  readonly widened: readonly string[];
}

export function missingAccess(
  converted: readonly Converted[],
  layout: SetupOptions,
): MissingAccess {
  const engines = new Map<string, number>();
  const namespacesByPath = new Map<string, string[]>();
  const widened: string[] = [];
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
      namespacesByPath.set(path, [...(namespacesByPath.get(path) ?? []), namespace]);
      if (reads.every(({ isPartial }) => isPartial)) widened.push(`${path} for ${namespace}`);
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
