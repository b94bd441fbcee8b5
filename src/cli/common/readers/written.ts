/** Finds the paths from which real Secrets are made: in the writers' entries, or else in what a Secret has recorded. */
import { requestFor, type SecretRequest } from '../../../pod/secrets/read/request.ts';
import { ANNOTATION } from '../../../shared/wire/annotations.ts';
import {
  type ClusterSecret,
  VAULT_SECRET,
  type VaultSecret,
  writesTo,
} from '../../../shared/wire/vault-secret.ts';
import { entryOfAccessFile, entryOfObject } from '../../../writer/entry-spec.ts';
import { type Entry, LIST_KEY } from '../../../writer/list.ts';
import { inOwnNamespace } from '../../../writer/restored-entry.ts';
import { parseSources, pathsIn } from '../../../writer/sources.ts';
import { annotationsOf } from '../model/workloads.ts';
import type { App, Cluster } from './cluster.ts';
import { installedSecretsOf, isClusterWriter } from './cluster-writer.ts';
import { folderAt, type Home, requestsIn } from './plan-app.ts';
import type { RealSecret } from './real-secrets.ts';

/** An app, a VaultSecret, or a real Secret that stands in for a writer that wasn't found. */
export interface Reader extends Pick<App, 'owner' | 'pod' | 'isTemplate'> {
  /** What `./` means for a VaultSecret, if its Secret shows that. */
  readonly folder?: string | undefined;
}

export interface ReadsDeps {
  readonly cluster: Cluster;
  readonly homeOf: (reader: Reader) => Home;
  readonly unresolved: (reader: Reader, why: string) => void;
}

/** A request from which a real Secret is made. */
export interface Written {
  /** Undefined if the path is unknown. */
  readonly request: SecretRequest | undefined;
  readonly problem?: string | undefined;
  /** `NAMESPACE/NAME`. */
  readonly secret: string;
  /** Undefined if the request may fill any key. */
  readonly key?: string | undefined;
}

/** Returns the writers' pods and templates, the VaultSecrets, and each Secret that none of them describes. */
export function findWritten(deps: ReadsDeps): ReadonlyMap<Reader, readonly Written[]> {
  const { apps, vaultSecrets = [], secrets } = deps.cluster;
  const found = new Map<Reader, readonly Written[]>();
  for (const app of apps) {
    const written = writtenBy(app, deps);
    if (written) found.set(app, written);
  }
  const byName = new Map(secrets.map((one) => [`${one.namespace}/${one.name}`, one]));
  for (const object of vaultSecrets) {
    const { namespace = '', name = '' } = object.metadata;
    const entry = entryOfObject(namespace, name, object.spec);
    const reader = {
      ...standInFor(VAULT_SECRET.kind, { namespace, name }),
      folder: recordedFolder(object, entry, byName.get(`${namespace}/${entry.name}`)),
    };
    found.set(reader, madeFrom(entry, reader, deps));
  }
  // An entry tells more than a Secret's annotation: the keys, the versions, and the paths in every branch of a template.
  const inEntries = new Set([...found.values()].flat().map(({ secret }) => secret));
  for (const [name, secret] of byName)
    if (!inEntries.has(name)) found.set(standInFor('Secret', secret), recordedOn(secret));
  return found;
}

function standInFor(
  kind: string,
  { namespace, name }: Pick<RealSecret, 'namespace' | 'name'>,
): Reader {
  return { owner: { namespace, kind, name }, pod: {}, isTemplate: true };
}

function recordedOn({ namespace, name, paths, hasWriterElsewhere }: RealSecret): Written[] {
  const secret = `${namespace}/${name}`;
  if (paths === undefined) {
    const problem = `the Secret ${secret} doesn't show its paths until a writer updates it`;
    return [{ secret, request: undefined, problem }];
  }
  const problem = hasWriterElsewhere
    ? undefined
    : `the Secret ${secret} was made from this path, but no writer was found that updates it`;
  return paths.map((path) => ({ secret, request: requestFor(path), problem }));
}

/** A current Secret has the full paths, so it shows what `./` means in a namespace none of whose pods uses Vault. */
function recordedFolder(
  { metadata, status }: VaultSecret,
  entry: Entry,
  secret: RealSecret | undefined,
): string | undefined {
  const [ready] = status?.conditions ?? [];
  if (ready?.status !== 'True' || ready.observedGeneration !== metadata.generation)
    return undefined;
  const marker = 'OWN-FOLDER';
  const sources = parseSources(entry, marker);
  if (sources instanceof Error) return undefined;
  const written = pathsIn(sources);
  const ending = written.find((path) => path.startsWith(marker))?.slice(marker.length);
  if (ending === undefined) return undefined;
  const [path, ...others] = (secret?.paths ?? []).filter(
    (one) => one.endsWith(ending) && !written.includes(one),
  );
  return others.length === 0 ? path?.slice(0, -ending.length) : undefined;
}

/** Returns undefined if the app is not a writer. */
function writtenBy(app: App, deps: ReadsDeps): Written[] | undefined {
  try {
    return entriesOf(app, deps.cluster)?.flatMap((entry) => madeFrom(entry, app, deps));
  } catch {
    // One team's edited ConfigMap must not hide the users in all other namespaces.
    deps.unresolved(app, "its ConfigMap is not as the writer's chart renders it");
    return [];
  }
}

function entriesOf(app: App, cluster: Cluster): Entry[] | undefined {
  if (isClusterWriter(app.pod))
    return installedSecretsOf(app).map(([key, spec]) =>
      entryOfAccessFile(key, spec, namespacesOf(key, spec, app, cluster)),
    );
  const name = annotationsOf(app.pod)[ANNOTATION.templates] ?? '';
  const list = app.configMaps.get(name)?.data?.[LIST_KEY];
  if (list === undefined) return undefined;
  const entries: Entry[] = JSON.parse(list);
  return entries.map((entry) => inOwnNamespace(entry, app.owner.namespace, entries));
}

/**
 * A pattern stands for the namespaces that have the entry's Secret, or for those with an app if the caller may not list
 * Secrets. If there are none, it stands for itself, because the writer reads the path anyway.
 */
function namespacesOf(
  key: string,
  spec: ClusterSecret,
  writer: App,
  { secrets, secretsError, apps }: Cluster,
): readonly string[] {
  const candidates = secretsError
    ? apps.map(({ owner }) => owner)
    : secrets.filter(({ writtenBy }) => writtenBy === `AccessFile/${key}`);
  const matching = candidates
    .map(({ namespace }) => namespace)
    .filter((namespace) => writesTo(spec, namespace, namespace !== writer.owner.namespace));
  const names = spec.namespaces.filter((one) => !one.endsWith('*'));
  const known = new Set([...names, ...matching]);
  return known.size > 0 ? [...known] : spec.namespaces;
}

function madeFrom(entry: Entry, reader: Reader, { homeOf, unresolved }: ReadsDeps): Written[] {
  const sources = parseSources(entry, folderAt(homeOf(reader), reader.owner.namespace));
  if (sources instanceof Error) {
    unresolved(reader, `the entry ${entry.key ?? entry.name} has an error: ${sources.message}`);
    return [];
  }
  return entry.namespaces.flatMap((target) =>
    sources.flatMap(({ key, file }) =>
      requestsIn(file).map((request) => ({ secret: `${target}/${entry.name}`, key, request })),
    ),
  );
}
