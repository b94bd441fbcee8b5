import { shortened } from '../../base/bounded.ts';
import { TRY_HTTPS } from '../../base/connection-problem.ts';
import { RequestError, type RequestErrorOptions } from '../../base/errors.ts';
import { count, elements, type Fields, fields, fieldsIn } from '../../base/json.ts';
import { sanitize } from '../../base/sanitize.ts';
import type { Secret } from '../../base/secret.ts';
import type { HttpAnswer } from './http-round-trip.ts';
import { reasonOfAnswer, type VaultReason } from './vault-reason.ts';

/**
 * Why a request to Vault failed.
 * - `denied` 403 · `missing` 404 · `rejected` any other 4xx (400: Vault read it and said no)
 * - `unavailable` sealed, a node that cannot serve it, or any other 5xx · `throttled` 429
 * - `unreachable` no answer: connection, TLS, deadline
 * - `malformed` an answer that is not what the API documents
 */
export type VaultErrorKind = RetryableKind | FinalKind;
type RetryableKind = 'unavailable' | 'throttled' | 'unreachable' | 'malformed';
type FinalKind = 'denied' | 'missing' | 'rejected';

interface Options extends RequestErrorOptions<VaultReason> {
  readonly status?: number | undefined;
  readonly words?: string;
}

abstract class BaseVaultError<Kind extends VaultErrorKind> extends RequestError<Kind, VaultReason> {
  /** The HTTP status of the answer, if there was one. A gateway's own 500 is left out. */
  readonly status: number | undefined;
  /** Vault's own part of `detail`, to quote. */
  readonly words: string;

  constructor(kind: Kind, request: string, detail: string, options?: Options) {
    super(kind, request, detail, options);
    this.status = options?.status;
    this.words = options?.words ?? detail;
  }
}

interface RetryableOptions extends Options {
  /** See {@link RetryableVaultError.maybeDone}; false where it is left out. */
  readonly maybeDone?: boolean;
  readonly retryAfterMs?: number;
}

/** Vault could not serve the request now; asking again later may help. */
export class RetryableVaultError extends BaseVaultError<RetryableKind> {
  override readonly name = 'RetryableVaultError';
  override readonly retryable = true;
  /** Whether Vault may have carried out the request: it was sent, but its result was lost. */
  readonly maybeDone: boolean;
  /** From the Retry-After header of an answer 429; 0 without one. */
  readonly retryAfterMs: number;

  constructor(kind: RetryableKind, request: string, detail: string, options?: RetryableOptions) {
    super(kind, request, detail, options);
    this.maybeDone = options?.maybeDone ?? false;
    this.retryAfterMs = options?.retryAfterMs ?? 0;
  }
}

/** Vault understood and said no; only a change in Vault's or our configuration helps. */
export class FinalVaultError extends BaseVaultError<FinalKind> {
  override readonly name = 'FinalVaultError';
  override readonly retryable = false;
}

/** The requested version of a KV secret is deleted but not destroyed, so it can be undeleted. */
export class DeletedVersionError extends FinalVaultError {
  readonly version: number;

  constructor(request: string, detail: string, version: number) {
    super('missing', request, detail, { status: 404 });
    this.version = version;
  }
}

/** A 404 with a message. Vault gives none for a secret or list that doesn't exist, so this one has another cause. */
export class NoRouteError extends FinalVaultError {
  constructor(request: string, detail: string, reason?: VaultReason) {
    super('missing', request, detail, { status: 404, reason });
  }
}

export type VaultError = RetryableVaultError | FinalVaultError;

export function isVaultError(error: unknown): error is VaultError {
  return error instanceof RetryableVaultError || error instanceof FinalVaultError;
}

/** Whether Vault has passed a request for a secret to its engine, and the engine or the system behind it has failed. */
export function isEngineError(error: unknown): boolean {
  return (
    error instanceof RetryableVaultError &&
    error.status === 500 &&
    error.reason !== 'no-active-node'
  );
}

/** For `.catch()`: makes a VaultError the result, and throws any other error again. */
export function vaultFailure(error: unknown): VaultError {
  if (isVaultError(error)) return error;
  throw error;
}

/**
 * The body of a 2xx answer. The parameters are those of {@link errorOfAnswer}.
 * @throws VaultError for any other answer
 */
export function checkAnswer(
  name: string,
  answer: HttpAnswer,
  secrets: readonly Secret[],
  path: string,
): string {
  const error = errorOfAnswer(name, answer, secrets, path);
  if (error !== undefined) throw error;
  return answer.body;
}

/**
 * The error that says what Vault meant by an answer; undefined for 2xx.
 * @param secrets what was sent, which an error text may repeat
 * @param path of the request, below `v1/`
 */
export function errorOfAnswer(
  name: string,
  answer: HttpAnswer,
  secrets: readonly Secret[],
  path: string,
): VaultError | undefined {
  const { status, origin, body } = answer;
  if (status >= 200 && status < 300) return undefined;
  const errors = errorsIn(body);
  const words = (errors ?? body).trim();
  const reason = reasonOfAnswer(status, words, path);
  const isMistakeOfCaller = reason === 'cidr-mismatch' || reason === 'invalid-parameter';
  const mayQuoteEngine =
    (status === 500 && !isMistakeOfCaller && !/^(?:auth|sys)\//.test(path)) ||
    path === 'sys/leases/renew';
  const text = mayQuoteEngine ? engineText(words, secrets) : sanitize(words, secrets);
  const detail = `HTTP ${status} from ${origin}${text === '' ? '' : `: ${text}`}`;
  // A gateway's 500 must not count as the failure of an engine, which would show that Vault is running.
  const known = status === 500 && errors === undefined ? {} : { reason, status, words: text };
  const temporary = TEMPORARY.find((one) => status === one.status && errors?.includes(one.error));
  if (temporary !== undefined || reason === 'no-active-node' || NODE_STATES.includes(status)) {
    const maybeDone = temporary?.maybeDone ?? false;
    return new RetryableVaultError('unavailable', name, detail, { ...known, maybeDone });
  }
  if (status === 429) {
    // A proxy limits requests before it passes them on, and a standby of OpenBao that lags gives no text. Vault checks
    // a rate limit first, but a lease count quota only after it has used the secret_id.
    const maybeDone = Boolean(errors) && reason !== 'rate-quota';
    const retryAfterMs = retryAfterOf(answer);
    return new RetryableVaultError('throttled', name, detail, {
      ...known,
      maybeDone,
      retryAfterMs,
    });
  }
  if (status >= 500 && !isMistakeOfCaller) {
    // Even after 503: a Vault that is sealed amid a login has used the secret_id up (OpenBao 2.7).
    return new RetryableVaultError('unavailable', name, detail, { maybeDone: true, ...known });
  }
  const isOutsideApi = status === 404 && errors === '' && ALWAYS_THERE.test(path);
  // A proxy's own 403 or 404 says nothing about a role: only an answer of Vault's is final.
  if (status < 400 || errors === undefined || isOutsideApi) {
    const mayRequireTls = status === 400 && origin.startsWith('http:');
    const remedy = `${mayRequireTls ? `${TRY_HTTPS}, or ` : ''}check scheme, host, port and path`;
    const problem = `${detail} (not an answer from Vault; ${remedy})`;
    return new RetryableVaultError('malformed', name, problem, { status });
  }
  if (status === 403) return new FinalVaultError('denied', name, detail, known);
  if (status === 404) return missingError(name, detail, body, errors, reason);
  return new FinalVaultError('rejected', name, detail, known);
}

/** The 404 for a deleted or destroyed version includes that version's metadata. */
function missingError(
  name: string,
  detail: string,
  body: string,
  errors: string,
  reason?: VaultReason,
): FinalVaultError {
  const metadata = fields(fields(fieldsIn(body)['data'])['metadata']);
  const version = count(metadata['version']);
  if (version && metadata['destroyed'] === false)
    return new DeletedVersionError(name, detail, version);
  return errors === '' || version
    ? new FinalVaultError('missing', name, detail, { status: 404 })
    : new NoRouteError(name, detail, reason);
}

/** A database's driver names the cause last, after the user, the host and its addresses. */
export const MAX_ENGINE_ERROR_LENGTH = 600;

/**
 * An engine passes on its driver's errors, which can hold passwords that we don't know: in a connection string, or in
 * the piece of a URL or statement that a parser quotes.
 */
function engineText(words: string, secrets: readonly Secret[]): string {
  // More is searched than shown, so that no connection string is cut before it is recognized.
  const text = sanitize(words, secrets, 2 * MAX_ENGINE_ERROR_LENGTH)
    .replace(/(\b(?:parse|parsing|syntax)\b[^"'`]*)["'`].*/i, '$1[secret]')
    .replace(/[^\s:/]*:(?!\/\/)\S+@/g, '[secret]@')
    .replace(/((?:password|pwd) ?= ?)(?:'.*'|".*"|\S+)/gi, '$1[secret]');
  return shortened(text, MAX_ENGINE_ERROR_LENGTH);
}

/** Retry-After has seconds, or a time by the server's clock (RFC 9110, section 10.2.3). */
export function retryAfterOf({
  retryAfter = '',
  date = '',
}: Pick<HttpAnswer, 'retryAfter' | 'date'>): number {
  if (/^\d+$/.test(retryAfter)) return Number(retryAfter) * 1_000;
  return Math.max(0, Date.parse(retryAfter) - Date.parse(date)) || 0;
}

/** How `sys/health` names a disaster recovery secondary, a performance standby, and a standby without an active node. */
const NODE_STATES: readonly number[] = [472, 473, 474];

/** Where Vault gives a 404 without a text only if its address has a wrong path. */
const ALWAYS_THERE = /^(?:auth\/token\/\w+-self|sys\/wrapping\/\w+)$/;

/**
 * Errors that are not about the request: another node serves it, or this one does later. `maybeDone`: at a
 * login, Vault may find out only after it has used up the secret_id.
 */
const TEMPORARY = [
  // A performance standby that does not know the token yet.
  { status: 412, error: '', maybeDone: false },
  // A node that is no longer active. At a login, this can be the error of storing the new token.
  { status: 400, error: 'cannot write to readonly storage', maybeDone: true },
  // A disaster recovery secondary, until it is promoted.
  { status: 400, error: 'path disabled in replication DR secondary mode', maybeDone: false },
  // A KV engine, for a moment after it was enabled or upgraded.
  { status: 400, error: 'non-versioned to versioned data', maybeDone: false },
] as const;

/** The texts of Vault's errors or warnings; undefined if the body is not from Vault. */
export function errorsIn(body: string): string | undefined {
  const json = fieldsIn(body);
  if (!isErrorResponse(json) && !isLogicalResponse(json)) return undefined;
  const texts = elements(json['errors'] ?? json['warnings'])
    .filter((text) => typeof text === 'string')
    .join('; ');
  // Vault puts most errors into a list with a heading, even a single one.
  return texts.replace(/^\d+ errors? occurred:\s*\* /, '').replace(/\s+/g, ' ');
}

/**
 * What `RespondError` and `RespondErrorAndData` write in Vault and OpenBao. A gateway may have `errors` too, but as
 * objects, or next to fields of its own.
 */
function isErrorResponse({ errors, ...others }: Fields): boolean {
  const hasTexts = Array.isArray(errors) && errors.every((text) => typeof text === 'string');
  return hasTexts && Object.keys(others).every((name) => name === 'data');
}

/**
 * An engine can send an ordinary response with any status (`RespondWithStatusCode`). KV does so with 404 for a deleted
 * version, and for a path that lacks `data/`. A `request_id` alone proves nothing, because Kong's errors have one too.
 */
function isLogicalResponse({ request_id: id, lease_id: leaseId }: Fields): boolean {
  return typeof id === 'string' && typeof leaseId === 'string';
}
