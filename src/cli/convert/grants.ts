/** Finds what the access file lacks for the converted entries. */

import { elements, type Fields, fields, listOf } from '../../shared/base/json.ts';
import type { PodIdentity } from '../../shared/wire/access.ts';
import { splitKvPath } from '../common/access/grant-policies.ts';
import type { SetupOptions } from '../common/access/options/options.ts';
import { withShortPaths } from '../common/access/options/rules.ts';
import { Permissions } from '../common/model/permissions.ts';
import type { Converted, Read } from './entry.ts';
import { type Release, writerOf } from './release.ts';
import { type Place, placesOf, type Use } from './skipped-uses.ts';

/** In the access file's format. */
export interface MissingAccess {
  readonly engines: Readonly<Record<string, number>>;
  readonly grants: readonly WritersGrant[];
  /** A group's namespaces share one role, so a writer there can't have a grant of its own. */
  readonly groups: readonly { readonly name: string; readonly read: string[] }[];
  /** As `PATH for NAMESPACE`, the grants that open a part of a secret that only other namespaces took. */
  readonly widened: readonly string[];
}

/** Only a writer needs its paths. The apps beside it use its Secrets. */
interface WritersGrant {
  readonly namespaces: string[];
  readonly 'service-accounts': string[];
  readonly read: string[];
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

function enginesOf(converted: readonly Converted[]): KvVersions {
  const reads = converted.flatMap(({ entry }) => entry.reads);
  return Object.fromEntries(reads.map(({ secret }) => [secret.mount, secret.kvVersion]));
}

export function missingAccess(
  releases: readonly Release[],
  skippedUses: readonly Use[],
  layout: SetupOptions,
): MissingAccess {
  const converted = releases.flatMap((release) => release.converted);
  const permissions = permissionsOf(layout, enginesOf(converted));
  const widens = wideningCheck(converted, skippedUses);
  const engines = new Map<string, number>();
  const ofWriters: WritersPath[] = [];
  const ofGroups = new Map<string, string[]>();
  const widened: string[] = [];
  for (const release of releases.toSorted((a, b) => (a.namespace < b.namespace ? -1 : 1))) {
    const writer = writerOf(release);
    const { group } = permissions.homeOf(writer.namespace);
    const missing = release.converted
      .flatMap(({ entry }) => entry.reads)
      .filter(({ secret }) => !permissions.allows(writer, { path: secret.path, kind: 'read' }));
    for (const [path, reads] of Map.groupBy(missing, ({ secret }) => secret.grantedPath)) {
      if (group) ofGroups.getOrInsert(group.name, []).push(path);
      else ofWriters.push({ ...writer, path });
      if (widens(writer.namespace, reads)) widened.push(`${path} for ${writer.namespace}`);
      for (const { secret } of reads)
        if (!splitKvPath(layout, secret.path)) engines.set(secret.mount, secret.kvVersion);
    }
  }
  const groups = [...ofGroups].map(([name, paths]) => ({ name, read: [...new Set(paths)].sort() }));
  return { engines: Object.fromEntries(engines), grants: grantsFor(ofWriters), groups, widened };
}

interface WritersPath extends PodIdentity {
  readonly serviceAccount: string;
  readonly path: string;
}

/** A person would list a shared secret once, with all namespaces that need it. */
function grantsFor(needed: readonly WritersPath[]): WritersGrant[] {
  const grants = new Map<string, WritersGrant>();
  for (const [account, own] of Map.groupBy(needed, ({ serviceAccount }) => serviceAccount)) {
    for (const [path, writers] of Map.groupBy(own, ({ path }) => path)) {
      const namespaces = writers.map(({ namespace }) => namespace);
      const empty = { namespaces, 'service-accounts': [account], read: [] };
      grants.getOrInsert(`${account} ${namespaces.join()}`, empty).read.push(path);
    }
  }
  return [...grants.values()].map((grant) => ({ ...grant, read: grant.read.toSorted() }));
}

/**
 * Only the writer gets a grant, so no team can read more fields than its Secrets have.
 * @param proposed the grants of an earlier run, which may not be in the access file yet, and whose objects may be gone
 */
export function missingSharedAccess(
  release: Release,
  proposed: Fields,
  layout: SetupOptions,
): MissingAccess {
  const { converted, values } = release;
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
  const writer = writerOf(release);
  const permissions = permissionsOf(layout, engines);
  const isMissing = (path: string) => !permissions.allows(writer, { path, kind: 'read' });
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
  const grants = grantsFor(read.map((path) => ({ ...writer, path })));
  return { engines: Object.fromEntries(needed), grants, groups: [], widened: [] };
}

/** Each path that an entry spells out, in a line or a template, is one of these words. */
function wordsOfSources({ from = [], keys, binaryKeys }: Fields): string[] {
  const sources = [from, ...Object.values({ ...fields(keys), ...fields(binaryKeys) })].flat();
  return sources.flatMap((source) => String(source).split(/["`#?\s]/));
}
