import { sanitize } from '../base/sanitize.ts';

/** What is asked of Vault. Two requests with the same `keyOf` are sent once. */
export interface SecretRequest {
  /** Below `v1/`. */
  readonly path: string;
  readonly query: string;
  /** Makes the request a write. */
  readonly args: Readonly<Record<string, string>> | undefined;
}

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

/** Every request once, by its `keyOf`. A secret that one file needs is not optional for the others. */
export function mergeRequested(all: readonly RequestedSecret[]): Map<string, RequestedSecret> {
  const merged = new Map<string, RequestedSecret>();
  for (const { request, optional, inTemplate } of all) {
    const key = requestKey(request);
    const known = merged.get(key);
    merged.set(key, {
      request: known?.request ?? request,
      optional: optional && (known?.optional ?? true),
      inTemplate: inTemplate || known?.inTemplate,
    });
  }
  return merged;
}

/** A line of a Vault policy that allows the request. */
export function policyLine({ path, args }: SecretRequest): string {
  const quoted = sanitize(path).replaceAll('"', '\\"');
  return `path "${quoted}" { capabilities = ["${args === undefined ? 'read' : 'update'}"] }`;
}

/** Whether the path looks like one of a KV engine. Only Vault knows for sure. */
export function looksLikeKv(path: string): boolean {
  return /^(?:secret|kv|cubbyhole|[^/]+\/data)\//.test(path) && !looksLikeAction(path);
}

/** Whether a policy may need the path with `data/` in it. Only Vault knows which mounts are of KV version 2. */
export function mayNeedDataSegment({ path, args }: SecretRequest): boolean {
  return args === undefined && !/\/(?:data|creds|static-creds?)\//.test(path);
}

/** Whether the path looks like one at which an engine creates something. */
export function looksLikeAction(path: string): boolean {
  return /\/(?:creds|sts|token|issue|sign|encrypt|decrypt)\//.test(path);
}

/** Whether the request is a read of a path at which the usual engines take only writes. */
export function needsArguments({ path, args }: SecretRequest): boolean {
  const writeOnly =
    /\/(?:issue|sign|encrypt|decrypt|datakey\/\w+)\/[^/]+$|^auth\/.+\/(?:secret-id|create)$/;
  return args === undefined && writeOnly.test(path) && !/^(?:secret|kv|[^/]+\/data)\//.test(path);
}

export const WOULD_OVERWRITE =
  'arguments would overwrite this KV secret: remove them, and write PATH?version=3 to read an older version';

/** Paths as they are copied from other tools. */
const NOT_A_PATH: readonly (readonly [RegExp, string])[] = [
  [/^https?:|^ui\/vault\//, 'is a URL: write only the path, such as secret/data/shop'],
  [/^[^/]*:/, 'has the prefix of another tool, such as vault: or <path:, so remove that'],
  [/^v1\/.+\//, 'starts with the v1/ of the HTTP API: remove it'],
  [/^["'`“‘]|["'`”’]$|\p{Cf}/u, 'has a stray quote or an invisible character: remove it'],
  [/(?:^|\/)\.{0,2}(?:\/|$)/, 'has an empty part, "." or "..": write it like secret/data/shop'],
];

/** Why a line or a template must not send this request. Repeats none of it: it can come from a secret. */
export function requestProblem({ path, args }: SecretRequest): string | undefined {
  const [, problem] = NOT_A_PATH.find(([form]) => form.test(path)) ?? [];
  if (problem !== undefined) return `the path ${problem}`;
  if (args === undefined) return undefined;
  const meansRead = Object.keys(args).some((name) => /^-*(?:version|field)$/.test(name));
  return looksLikeKv(path) || (meansRead && !looksLikeAction(path)) ? WOULD_OVERWRITE : undefined;
}
