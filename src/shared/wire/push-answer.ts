import { fieldsIn } from '../base/json.ts';

/**
 * The results of a push, with their HTTP statuses. An init container of the original answers 200 with an
 * empty body as soon as it has read the push.
 */
export const STATUS_OF = {
  exchanged: 200,
  'bad-push': 400,
  'pin-mismatch': 403,
  busy: 409,
  done: 409,
  'token-gone': 410,
  'login-refused': 502,
  'vault-unreachable': 503,
  'write-failed': 507,
} as const;

export type Result = keyof typeof STATUS_OF;

export interface Answer {
  readonly result: Result;
  /** For people. Contains no secret. */
  readonly reason: string;
  /** Whether this init container has used up the wrapping token. */
  readonly tokenUsed: boolean;
}

/** A controller reads no more of an answer's headers, and no more of its body. */
export const LARGEST_ANSWER_BYTES = 4096;

/** An exchange ends after this, or after the pushed TTL if that is shorter, with `vault-unreachable`. */
export const EXCHANGE_BUDGET_MS = 20_000;
/** Longer than an exchange may take. The outcome of a push without an answer by then is unknown. */
export const PUSH_DEADLINE_MS = 25_000;

export function encodeAnswer(answer: Answer): string {
  return JSON.stringify(answer);
}

/** What a receiver's HTTP answer means to the controller. */
export type Reply =
  /** A 2xx without our answer: an init container of the original, which exchanges the token only now. */
  | { readonly kind: 'taken' }
  | ({ readonly kind: 'answered' } & Answer)
  /** Not an answer of this protocol. */
  | { readonly kind: 'foreign'; readonly status: number; readonly text: string };

/** Reads a receiver's answer. The peer is not authenticated, so this is a hint and not a proof. */
export function parseReply(status: number, body: string): Reply {
  const answer = parseAnswer(body);
  if (answer !== undefined && STATUS_OF[answer.result] === status) {
    return { kind: 'answered', ...answer };
  }
  if (answer === undefined && status >= 200 && status < 300) return { kind: 'taken' };
  return { kind: 'foreign', status, text: body };
}

function parseAnswer(body: string): Answer | undefined {
  const { result, reason, tokenUsed } = fieldsIn(body);
  if (typeof result !== 'string' || !Object.hasOwn(STATUS_OF, result)) return undefined;
  return {
    result: result as Result,
    reason: typeof reason === 'string' ? reason : '',
    tokenUsed: tokenUsed === true,
  };
}

/** Whether Vault counts a refused login for the user lockout, by its words. Older versions say `invalid secret id`. */
export function saysSecretIdRejected(words: string): boolean {
  return /invalid (?:role or )?secret[ _]id/i.test(words);
}
