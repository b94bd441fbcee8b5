export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** Node's code of an error, such as `ENOENT`. Empty if it has none. */
export function codeOf(error: unknown): string {
  return error instanceof Error && 'code' in error ? String(error.code) : '';
}

/**
 * A failed request to a server. The message names the request and has the server's reason,
 * sanitised.
 */
export abstract class RequestError<Kind extends string> extends Error {
  readonly kind: Kind;
  /** Whether retrying the same request may succeed without any other change. */
  abstract readonly retryable: boolean;
  /** Such as `list pods` or `mint a secret_id for role web`. */
  readonly request: string;
  /** The reason without the request's name. Safe to log. */
  readonly detail: string;

  constructor(kind: Kind, request: string, detail: string, options?: ErrorOptions) {
    super(`${request}: ${detail}`, options);
    this.kind = kind;
    this.request = request;
    this.detail = detail;
  }
}
