export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** Node's code of an error, such as `ENOENT`. Empty if it has none. */
export function codeOf(error: unknown): string {
  return error instanceof Error && 'code' in error ? String(error.code) : '';
}

export interface RequestErrorOptions<Reason> extends ErrorOptions {
  readonly reason?: Reason | undefined;
}

/**
 * A failed request to a server. The message names the request and has the server's reason,
 * sanitised.
 */
export abstract class RequestError<Kind extends string, Reason extends string> extends Error {
  readonly kind: Kind;
  /** The cause, if the client has recognized it. Programs decide by this and by `kind`, never by `detail`. */
  readonly reason: Reason | undefined;
  /** Whether retrying the same request may succeed without any other change. */
  abstract readonly retryable: boolean;
  /** Such as `list pods` or `mint a secret_id for role web`. */
  readonly request: string;
  /** The message without the request's name. Safe to log. */
  readonly detail: string;

  constructor(kind: Kind, request: string, detail: string, options?: RequestErrorOptions<Reason>) {
    super(`${request}: ${detail}`, options);
    this.kind = kind;
    this.reason = options?.reason;
    this.request = request;
    this.detail = detail;
  }
}
