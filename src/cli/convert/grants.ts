/** Finds what the access file lacks for the converted Secrets. */
import { type ClusterSecret, writesTo } from '../../shared/wire/vault-secret.ts';
import { splitKvPath } from '../common/access/grant-policies.ts';
import type { SetupOptions } from '../common/access/options/options.ts';
import { withShortPaths } from '../common/access/options/rules.ts';
import { Permissions } from '../common/model/permissions.ts';
import { type Converted, freeName, specUnder, withoutEmpty } from './entry.ts';
import { hasRole } from './placement.ts';
import { type Place, placesOf, type Use } from './skipped-uses.ts';

/** In the access file's format. */
export interface MissingAccess {
  readonly lacksWriter: boolean;
  readonly engines: KvVersions;
  readonly grants: readonly object[];
  /** A group's namespaces share one role, so none of them can have a grant of its own. */
  readonly groups: readonly object[];
  readonly secrets: Readonly<Record<string, ClusterSecret>>;
  /** What the grants and the groups have, once for each namespace. */
  readonly paths: readonly MissingPath[];
}

interface MissingPath {
  readonly namespace: string;
  readonly group: string | undefined;
  readonly path: string;
  readonly isWrite: boolean;
  /** Whether its grant opens a part of a secret that only other namespaces took. */
  readonly widens: boolean;
}

type Read = Converted['reads'][number];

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
  const convertedUses = converted.flatMap(({ namespace, reads }) =>
    reads.map(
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

/**
 * A granted path must be in the form that `vault kv get` takes. Loading the file has shortened only those in the
 * engines that it lists, so the objects have to show the others.
 */
function permissionsOf(layout: SetupOptions, engines: KvVersions): Permissions {
  const unlisted = Object.entries(engines).filter(([mount]) => !splitKvPath(layout, `${mount}/`));
  const shortened = withShortPaths({ ...layout, kv: '', engines: Object.fromEntries(unlisted) });
  return Permissions.ofAccessFile({ ...shortened, kv: layout.kv });
}

type KvVersions = NonNullable<SetupOptions['engines']>;

function enginesOf(reads: readonly Read[]): KvVersions {
  return Object.fromEntries(
    reads.flatMap(({ secret: { mount, kvVersion } }) => (kvVersion ? [[mount, kvVersion]] : [])),
  );
}

export function missingAccess(
  converted: readonly Converted[],
  skippedUses: readonly Use[],
  layout: SetupOptions,
): MissingAccess {
  const permissions = permissionsOf(layout, enginesOf(converted.flatMap(({ reads }) => reads)));
  const widens = wideningCheck(converted, skippedUses);
  const forAccessFile = converted.filter(
    (one) => one.inAccessFile && !hasEntry(one.secretName, one.namespace, layout),
  );
  const newReads = forAccessFile.map(({ reads }) => reads);
  const paths: MissingPath[] = [];
  const withObject = converted
    .filter(({ inAccessFile }) => !inAccessFile)
    .toSorted((a, b) => (a.namespace < b.namespace ? -1 : 1));
  for (const [namespace, own] of Map.groupBy(withObject, (one) => one.namespace)) {
    const group = permissions.homeOf(namespace).group?.name;
    // The writer uses the role of the whole namespace, so a grant for a service account doesn't count.
    const isAllowed = ({ secret: { path }, isWrite }: Read) =>
      permissions.allows({ namespace }, { path, kind: isWrite ? 'write' : 'read' });
    const missing = own.flatMap(({ reads }) => reads).filter((read) => !isAllowed(read));
    newReads.push(missing);
    for (const [path, reads] of Map.groupBy(missing, ({ secret }) => secret.grantedPath)) {
      const isWrite = reads.some((read) => read.isWrite);
      paths.push({ namespace, group, path, isWrite, widens: !isWrite && widens(namespace, reads) });
    }
  }
  const ofGroups = paths.filter(({ group }) => group !== undefined);
  return {
    lacksWriter: !layout.realSecrets,
    engines: enginesOf(newReads.flat().filter(({ secret }) => !splitKvPath(layout, secret.path))),
    grants: grantsFor(paths.filter(({ group }) => group === undefined)),
    groups: [...Map.groupBy(ofGroups, ({ group }) => group)].map(([name, own]) => ({
      name,
      ...listsOf(own),
    })),
    secrets: entriesFor(forAccessFile, layout),
    paths,
  };
}

/** A person would list a shared secret once, with all namespaces that need it. */
function grantsFor(missing: readonly MissingPath[]): object[] {
  const byPath = Map.groupBy(missing, ({ path, isWrite }) => `${isWrite} ${path}`);
  const namespacesOf = (users: readonly MissingPath[] = []) => users.map((one) => one.namespace);
  const byUsers = Map.groupBy(byPath.values(), (users) => namespacesOf(users).join());
  return [...byUsers.values()].map((all) => ({
    namespaces: namespacesOf(all[0]),
    ...listsOf(all.flat()),
  }));
}

function listsOf(missing: readonly MissingPath[]): object {
  const list = (isWrite: boolean) =>
    [...new Set(missing.filter((one) => one.isWrite === isWrite).map(({ path }) => path))].sort();
  return withoutEmpty({ read: list(false), write: list(true) });
}

/** Whether an entry of the access file writes this Secret already, as it does in a second run. */
function hasEntry(secretName: string, namespace: string, layout: SetupOptions): boolean {
  return Object.entries(layout.secrets ?? {}).some(
    ([key, entry]) =>
      (entry.name ?? key) === secretName && writesTo(entry, namespace, hasRole(namespace, layout)),
  );
}

function entriesFor(
  converted: readonly Converted[],
  layout: SetupOptions,
): MissingAccess['secrets'] {
  const keys = new Set(Object.keys(layout.secrets ?? {}));
  const entries: Record<string, ClusterSecret> = {};
  for (const [one] of Map.groupBy(converted, ({ inAccessFile }) => inAccessFile?.key).values()) {
    if (one?.inAccessFile === undefined) continue;
    const key = freeName(one.inAccessFile.key, keys);
    keys.add(key);
    const namespaces = one.inAccessFile.namespaces.filter(
      (it) => !hasEntry(one.secretName, it, layout),
    );
    entries[key] = { namespaces, ...specUnder(key, one) };
  }
  return entries;
}
