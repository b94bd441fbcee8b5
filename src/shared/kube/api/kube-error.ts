import { RequestError, type RequestErrorOptions } from '../../base/errors.ts';
import { count, elements, fields, text } from '../../base/json.ts';
import { sanitize } from '../../base/sanitize.ts';
import type { Secret } from '../../base/secret.ts';
import { type KubeReason, reasonOfRefusal } from '../../wire/api-refusal.ts';
import { MalformedJsonError } from './json-stream.ts';

/**
 * Why a request to the API server failed.
 * - `throttled` 429 · `server` 5xx · `unreachable` connection, TLS or deadline
 * - `malformed` a response that does not follow the API
 * - `unauthorized` 401 · `forbidden` 403 · `notFound` 404 · `conflict` 409
 * - `gone` the server does not have the resource version: 410 if it is too old, 504 if it is from the future
 * - `rejected` any other 4xx
 */
export type KubeErrorKind = RetryableKind | FinalKind;
type RetryableKind = 'throttled' | 'server' | 'unreachable' | 'malformed';
type FinalKind = 'unauthorized' | 'forbidden' | 'notFound' | 'conflict' | 'gone' | 'rejected';

/** Retrying later may help. */
export class RetryableKubeError extends RequestError<RetryableKind, KubeReason> {
  override readonly name = 'RetryableKubeError';
  override readonly retryable = true;
  /** From the Retry-After header, in milliseconds. */
  readonly retryAfterMs: number;

  constructor(
    kind: RetryableKind,
    request: string,
    detail: string,
    options: RequestErrorOptions<KubeReason> & { readonly retryAfterMs?: number } = {},
  ) {
    super(kind, request, detail, options);
    this.retryAfterMs = options.retryAfterMs ?? 0;
  }
}

/**
 * Retrying the same request does not help until someone changes the permissions or the
 * configuration.
 */
export class FinalKubeError extends RequestError<FinalKind, KubeReason> {
  override readonly name = 'FinalKubeError';
  override readonly retryable = false;
  /** The RBAC rule that would allow the request, if the API server has denied it for lack of one. */
  readonly missingRule: string | undefined;

  constructor(
    kind: FinalKind,
    request: string,
    detail: string,
    options: RequestErrorOptions<KubeReason> & { readonly missingRule?: string | undefined } = {},
  ) {
    super(kind, request, detail, options);
    this.missingRule = options.missingRule;
  }
}

export type KubeError = RetryableKubeError | FinalKubeError;

export function isKubeError(error: unknown): error is KubeError {
  return error instanceof RetryableKubeError || error instanceof FinalKubeError;
}

/** @throws any other error: the reason of a signal, or a bug */
export function asKubeError(error: unknown): KubeError {
  if (isKubeError(error)) return error;
  throw error;
}

const KIND_OF_STATUS: Readonly<Record<number, FinalKind>> = {
  401: 'unauthorized',
  403: 'forbidden',
  404: 'notFound',
  409: 'conflict',
  410: 'gone',
};

/** Longer values are cut: the server may have been restarted since. */
const MAX_RETRY_AFTER_MS = 120_000;

/** The names before a policy's own message would leave no room for it. */
const DENIED_BY_POLICY =
  /^\S+ "\S*" is forbidden: ValidatingAdmissionPolicy '(\S*)' with binding '\S*' denied request: (.*)/s;

/** The words of `forbiddenMessage` in k8s.io/apiserver, which has no fields for them. */
const DENIED_BY_AUTHORIZER =
  /^\S+ (?:"\S*" )?is forbidden: User ".*?" cannot (\w{1,20}) resource "([\w/-]{1,100})" in API group "([\w.-]{0,100})"/;

/** A 4xx or 5xx response, or the ERROR event of a watch. */
interface Refusal {
  /** The HTTP status code. */
  readonly code: number;
  /** The parsed body: a `v1` Status object, or anything else. */
  readonly status: unknown;
  /** The header Retry-After, in seconds. */
  readonly retryAfter?: string | undefined;
}

export function refusalError(
  request: string,
  refusal: Refusal,
  secrets: readonly Secret[] = [],
): KubeError {
  const status = fields(refusal.status);
  const words = text(status['message']) ?? text(status['reason']) ?? 'no reason given';
  const detail = `${refusal.code} ${sanitize(words.replace(DENIED_BY_POLICY, '$2 (policy $1)'), secrets)}`;
  // After etcd was restored from a backup, the server may not reach that version for days.
  const causes = elements(fields(status['details'])['causes']).map(fields);
  if (causes.some(({ reason }) => reason === 'ResourceVersionTooLarge')) {
    return new FinalKubeError('gone', request, detail);
  }
  const reason = reasonOfRefusal(refusal.code, status);
  if (refusal.code === 429 || refusal.code >= 500) {
    const kind = refusal.code === 429 ? 'throttled' : 'server';
    return new RetryableKubeError(kind, request, detail, {
      reason,
      retryAfterMs: retryAfterMs(refusal),
    });
  }
  const kind = KIND_OF_STATUS[refusal.code] ?? 'rejected';
  // The detail is cut, so long names can push the verb and the resource out of it.
  const [, verb, resource = '', group = ''] = DENIED_BY_AUTHORIZER.exec(words) ?? [];
  const missingRule = verb && formatRbacRule({ verb, group, resource });
  return new FinalKubeError(kind, request, detail, { reason, missingRule });
}

/** As it is written under `rules` in a Role. */
export function formatRbacRule({
  verb,
  group,
  resource,
}: Readonly<Record<'verb' | 'group' | 'resource', string>>): string {
  return `{apiGroups: ["${group}"], resources: [${resource}], verbs: [${verb}]}`;
}

function retryAfterMs(refusal: Refusal): number {
  const inBody = count(fields(fields(refusal.status)['details'])['retryAfterSeconds']);
  const seconds = /^\d{1,6}$/.test(refusal.retryAfter ?? '') ? Number(refusal.retryAfter) : inBody;
  return Math.min((seconds ?? 0) * 1_000, MAX_RETRY_AFTER_MS);
}

/**
 * Adds the missing RBAC rule to a 403 error, and turns a MalformedJsonError into a KubeError that
 * names its request. Returns any other error unchanged.
 */
export function withRbacHint(error: unknown, request: string, rbacRule: string): unknown {
  if (error instanceof MalformedJsonError) {
    return new RetryableKubeError('malformed', request, error.message, { cause: error });
  }
  if (error instanceof FinalKubeError && error.kind === 'forbidden') {
    const detail = `${error.detail} (the service account needs ${rbacRule})`;
    return new FinalKubeError(error.kind, request, detail, {
      cause: error,
      reason: error.reason,
      missingRule: error.missingRule,
    });
  }
  return error;
}
