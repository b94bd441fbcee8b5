/** What the access file's `secrets` read from Vault, as the writer's own code parses them. */
import { secretsRequestedBy } from '../../../pod/secrets/plan/plan.ts';
import { namesVersion } from '../../../pod/secrets/read/request.ts';
import { possibleRequests, secretCalls } from '../../../pod/secrets/template/named-fields.ts';
import type { ClusterSecret } from '../../../shared/wire/vault-secret.ts';
import { entryOfAccessFile } from '../../../writer/entry-spec.ts';
import { parseSources, type Source } from '../../../writer/sources.ts';

export interface SourceRead {
  /** The Secret's key. Undefined for a source in `from`. */
  readonly key: string | undefined;
  /** As written, so with or without the `data/` of KV version 2. Undefined if a template computes it. */
  readonly path: string | undefined;
  readonly hasArguments: boolean;
}

/** Lists the requests in every branch of the entry's templates, or returns its first mistake. `./` stays as it is. */
export function readsOfEntry(key: string, secret: ClusterSecret): SourceRead[] | Error {
  const sources = parseSources(entryOfAccessFile(key, secret, []), '.');
  return sources instanceof Error ? sources : sources.flatMap(readsOf);
}

function readsOf({ key, file: { source } }: Source): SourceRead[] {
  if (source.kind === 'secret')
    return [{ key, path: source.request.path, hasArguments: source.request.args !== undefined }];
  if (source.kind !== 'template') return [];
  const calls = secretCalls(source.template.nodes);
  return possibleRequests(source.template.nodes).map((request, at) => ({
    key,
    path: request?.path,
    hasArguments: (calls[at]?.length ?? 0) > 2,
  }));
}

/** The paths of an entry that the access file has accepted. */
export function pathsOfEntry(key: string, secret: ClusterSecret): string[] {
  const reads = readsOfEntry(key, secret);
  return reads instanceof Error ? [] : [...new Set(reads.flatMap(({ path }) => path ?? []))];
}

/** The paths whose latest version an entry always needs. A template may read others, or do without them. */
export function requiredPaths(key: string, secret: ClusterSecret): string[] {
  const sources = parseSources(entryOfAccessFile(key, secret, []), '.');
  const requested =
    sources instanceof Error ? [] : sources.flatMap(({ file }) => secretsRequestedBy(file));
  const latest = requested.map(({ request }) => request).filter((one) => !namesVersion(one));
  return [...new Set(latest.map(({ path }) => path))];
}

/** All paths that the writer reads with its own token. */
export function pathsOfSecrets(secrets: Readonly<Record<string, ClusterSecret>> = {}): string[] {
  const paths = Object.entries(secrets).flatMap(([key, secret]) => pathsOfEntry(key, secret));
  return [...new Set(paths)].toSorted();
}
