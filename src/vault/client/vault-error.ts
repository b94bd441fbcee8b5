import { RequestError } from '../../base/errors.ts';
import { elements, fieldsIn } from '../../base/json.ts';
import { sanitize } from '../../base/sanitize.ts';
import type { Secret } from '../../base/secret.ts';
import type { HttpAnswer } from './http-round-trip.ts';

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

interface RetryableOptions extends ErrorOptions {
  /** See {@link RetryableVaultError.maybeDone}; false where it is left out. */
  readonly maybeDone?: boolean;
}

/** Vault could not serve the request now; asking again later may help. */
export class RetryableVaultError extends RequestError<RetryableKind> {
  override readonly name = 'RetryableVaultError';
  override readonly retryable = true;
  /** Whether Vault may have carried out the request: it was sent, but its result was lost. */
  readonly maybeDone: boolean;

  constructor(kind: RetryableKind, request: string, detail: string, options?: RetryableOptions) {
    super(kind, request, detail, options);
    this.maybeDone = options?.maybeDone ?? false;
  }
}

/** Vault understood and said no; only a change in Vault's or our configuration helps. */
export class FinalVaultError extends RequestError<FinalKind> {
  override readonly name = 'FinalVaultError';
  override readonly retryable = false;
}

export type VaultError = RetryableVaultError | FinalVaultError;

export function isVaultError(error: unknown): error is VaultError {
  return error instanceof RetryableVaultError || error instanceof FinalVaultError;
}

/** For `.catch()`: makes a VaultError the result, and throws any other error again. */
export function vaultFailure(error: unknown): VaultError {
  if (isVaultError(error)) return error;
  throw error;
}

/**
 * The body of a 2xx answer; any other becomes the error that says what Vault meant by it.
 * @param secrets what was sent, which an error text may repeat
 * @param path of the request, below `v1/`
 * @throws VaultError
 */
export function checkAnswer(
  name: string,
  { status, origin, body }: HttpAnswer,
  secrets: readonly Secret[],
  path = '',
): string {
  if (status >= 200 && status < 300) return body;
  const errors = errorsIn(body);
  const text = sanitize((errors ?? body).trim(), secrets);
  const detail = `HTTP ${status} from ${origin}${text === '' ? '' : `: ${text}`}`;
  const temporary = TEMPORARY.find((one) => status === one.status && errors?.includes(one.error));
  if (temporary !== undefined) {
    const { kind, maybeDone } = temporary;
    throw new RetryableVaultError(kind, name, detail, { maybeDone });
  }
  if (status === 429) {
    // A proxy limits requests before it passes them on, and a standby of OpenBao that lags gives no text.
    throw new RetryableVaultError('throttled', name, detail, { maybeDone: Boolean(errors) });
  }
  if (status >= 500 && !errors?.includes(CIDR_MISMATCH)) {
    // Even after 503: a Vault that is sealed amid a login has used the secret_id up (OpenBao 2.7).
    throw new RetryableVaultError('unavailable', name, detail, { maybeDone: true });
  }
  const isOutsideApi = status === 404 && errors === '' && ALWAYS_THERE.test(path);
  // A proxy's own 403 or 404 says nothing about a role: only an answer of Vault's is final.
  if (status < 400 || errors === undefined || isOutsideApi) {
    const problem = `${detail} (not an answer from Vault; check scheme, host, port and path)`;
    throw new RetryableVaultError('malformed', name, problem);
  }
  if (status === 403) throw new FinalVaultError('denied', name, detail);
  if (status === 404) throw new FinalVaultError('missing', name, detail);
  throw new FinalVaultError('rejected', name, detail);
}

/** Where Vault gives a 404 without a text only if its address has a wrong path. */
const ALWAYS_THERE = /^(?:auth\/token\/\w+-self|sys\/wrapping\/\w+)$/;

/**
 * Errors 4xx that are not about the request: another node serves it, or this one does later. `maybeDone`: at a
 * login, Vault may find out only after it has used up the secret_id.
 */
const TEMPORARY = [
  // A performance standby that does not know the token yet.
  { status: 412, error: '', kind: 'unavailable', maybeDone: false },
  // A node that is no longer active. At a login, this can be the error of storing the new token.
  {
    status: 400,
    error: 'cannot write to readonly storage',
    kind: 'unavailable',
    maybeDone: true,
  },
  // A disaster recovery secondary, until it is promoted.
  {
    status: 400,
    error: 'path disabled in replication DR secondary mode',
    kind: 'unavailable',
    maybeDone: false,
  },
  // A KV engine, for a moment after it was enabled or upgraded.
  { status: 400, error: 'non-versioned to versioned data', kind: 'unavailable', maybeDone: false },
  // This quota is checked first; a lease count quota only after the secret_id.
  { status: 429, error: 'rate limit quota exceeded', kind: 'throttled', maybeDone: false },
] as const;

/** Vault answers 500 if the CIDR blocks of a secret_id are not within those of its role. */
export const CIDR_MISMATCH = 'failed to verify subset relationship between CIDR blocks';

/**
 * The texts in `{"errors": [...]}`; undefined if the body is not an error of Vault. For a deleted version of a KV
 * secret, Vault answers 404 without errors, and for a path that lacks `data/`, with a warning instead.
 */
function errorsIn(body: string): string | undefined {
  const { errors, warnings, request_id: id } = fieldsIn(body);
  if (!Array.isArray(errors) && typeof id !== 'string') return undefined;
  const texts = elements(errors ?? warnings)
    .filter((text) => typeof text === 'string')
    .join('; ');
  // Vault puts most errors into a list with a heading, even a single one.
  return texts.replace(/^\d+ errors? occurred:\s*\* /, '').replace(/\s+/g, ' ');
}
