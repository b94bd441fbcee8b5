import { sanitize } from '../../../shared/base/sanitize.ts';
import { EXAMPLE_FOLDER } from '../../../shared/wire/namespace-folder.ts';

/** A request for a secret. Requests with the same `requestKey` are sent to Vault only once. */
export interface SecretRequest {
  /** The API path, without the leading `v1/`. */
  readonly path: string;
  readonly query: string;
  /** The arguments to send. If this is defined, the request is a write instead of a read. */
  readonly args: Readonly<Record<string, string>> | undefined;
  /** The user wrote a slash after the path. Only error messages depend on this. */
  readonly hadTrailingSlash?: true;
}

export function slashOf(typed: string): Pick<SecretRequest, 'hadTrailingSlash'> {
  return typed.endsWith('/') ? { hadTrailingSlash: true } : {};
}

/** A request, together with how the pod's files and variables depend on it. */
export interface RequestedSecret {
  readonly request: SecretRequest;
  /** Whether the secret may be missing. */
  readonly optional: boolean;
  /** Whether a template uses the answer, and so depends on its shape. */
  readonly inTemplate?: boolean | undefined;
}

export function requestKey({ path, query, args }: SecretRequest): string {
  const sorted = args && Object.entries(args).sort(([a], [b]) => (a < b ? -1 : 1));
  return JSON.stringify([path, query, sorted]);
}

/** Returns the path with its query, as in a line or a template. */
export function typedPath({ path, query }: SecretRequest): string {
  return query === '' ? path : `${path}?${query}`;
}

/** Returns the read whose `typedPath` this is. */
export function requestFor(typed: string): SecretRequest {
  const [path = '', query = ''] = typed.split(/\?(.*)/s);
  return { path, query, args: undefined };
}

export function isRelative(path: string): boolean {
  return path.startsWith('./');
}

export const NO_FOLDER =
  "./ means the namespace's folder in Vault, and this pod has none: write the full path";

/** Replaces the dot of a relative path with the namespace's folder. Returns undefined if that is needed, but unknown. */
export function inFolder(
  request: SecretRequest,
  folder: string | undefined,
): SecretRequest | undefined {
  if (!isRelative(request.path)) return request;
  return folder === undefined ? undefined : { ...request, path: folder + request.path.slice(1) };
}

/** Whether the request asks for one version of a KV secret. In Vault, `?version=0` means the latest version. */
export function namesVersion({ query }: SecretRequest): boolean {
  return Number(new URLSearchParams(query).get('version')) > 0;
}

/** Removes duplicate requests, and keys the result by `requestKey`. A secret is optional only if all its uses are. */
export function mergeRequested(secrets: readonly RequestedSecret[]): Map<string, RequestedSecret> {
  const merged = new Map<string, RequestedSecret>();
  for (const { request, optional, inTemplate } of secrets) {
    const key = requestKey(request);
    const existing = merged.get(key);
    merged.set(key, {
      request: existing?.request ?? request,
      optional: optional && (existing?.optional ?? true),
      inTemplate: inTemplate || existing?.inTemplate,
    });
  }
  return merged;
}

/** Returns the Vault policy rule that allows the request. */
export function policyLine({ path, args }: SecretRequest): string {
  const quoted = sanitize(path).replaceAll('"', '\\"');
  return `path "${quoted}" { capabilities = ["${args === undefined ? 'read' : 'update'}"] }`;
}

/** Guesses from its name whether a path belongs to a KV engine. */
export function looksLikeKv(path: string): boolean {
  return /^(?:secret|kv|cubbyhole|[^/]+\/data)\//.test(path) && !looksLikeAction(path);
}

/** Whether the policy may need `data/` inserted into this path. Only Vault knows which mounts are KV version 2. */
export function mayNeedDataSegment({ path, args }: SecretRequest): boolean {
  return (
    args === undefined && !/^(?:sys|auth|identity)\/|\/(?:data|creds|static-creds?)\//.test(path)
  );
}

/** Guesses whether a request to this path makes the engine create something, such as a credential. */
export function looksLikeAction(path: string): boolean {
  return /\/(?:creds|sts|token|issue|sign|encrypt|decrypt)\//.test(path);
}

/** Whether the request reads a path at which the standard engines accept only writes. */
export function needsArguments({ path, args }: SecretRequest): boolean {
  const writeOnly =
    /\/(?:issue|sign|encrypt|decrypt|datakey\/\w+)\/[^/]+$|^auth\/.+\/(?:secret-id|create)$/;
  return args === undefined && writeOnly.test(path) && !/^(?:secret|kv|[^/]+\/data)\//.test(path);
}

export const WOULD_OVERWRITE =
  'arguments would overwrite this KV secret: remove them, and write PATH?version=3 to read an older version';

/** Common mistakes in paths that were copied from other tools, each with its error message. */
const PATH_MISTAKES: readonly (readonly [RegExp, string])[] = [
  [/^https?:|^ui\/vault\//, `is a URL: write only the path, such as ${EXAMPLE_FOLDER}db`],
  [/^[^/]*:/, 'has the prefix of another tool, such as vault: or <path:, so remove the prefix'],
  [/^v1\/.+\//, 'starts with the v1/ of the HTTP API: remove it'],
  [/^["'`“‘]|["'`”’]$|\p{Cf}/u, 'has a stray quote or an invisible character: remove it'],
  [
    /^\.\.\/|^\.\/(?:.*\/)?\.\.(?:\/|$)/s,
    "can't leave the namespace's folder: write the full path, which needs a grant",
  ],
  [
    /(?:^(?!\.\/)|\/)\.{0,2}(?:\/|$)/,
    `has an empty part, "." or "..": write it like ${EXAMPLE_FOLDER}db`,
  ],
];

/**
 * Returns why a request must not be sent. The text never quotes the request, which can contain values from a secret.
 */
export function requestProblem({ path, args }: SecretRequest): string | undefined {
  const [, problem] = PATH_MISTAKES.find(([pattern]) => pattern.test(path)) ?? [];
  if (problem !== undefined) return `the path ${problem}`;
  if (args === undefined) return undefined;
  if (isRelative(path)) return WOULD_OVERWRITE;
  const meansRead = Object.keys(args).some((name) => /^-*(?:version|field)$/.test(name));
  return looksLikeKv(path) || (meansRead && !looksLikeAction(path)) ? WOULD_OVERWRITE : undefined;
}
