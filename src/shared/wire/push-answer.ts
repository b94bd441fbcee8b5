import { shortened } from '../base/bounded.ts';
import { fieldsIn, text } from '../base/json.ts';
import { sanitize } from '../base/sanitize.ts';
import type { Secret } from '../base/secret.ts';
import { type Diagnosis, fitMistakes, fitText, readDiagnosis } from './diagnosis.ts';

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
  /** The reason as fields, if they say more than it does. */
  readonly diagnosis?: Diagnosis;
}

/** A controller reads no more of an answer's headers, and no more of its body. */
export const MAX_ANSWER_BYTES = 4096;

/**
 * An exchange that is stuck ends after this, or after the pushed TTL if that is shorter, with `vault-unreachable`. The
 * controller can then report the cause early.
 */
export const EXCHANGE_BUDGET_MS = 20_000;
/** An exchange that makes progress may take this long. A namespace role needs five requests of up to 10 s each. */
export const MAX_EXCHANGE_MS = 55_000;
/** Longer than an exchange may take. The outcome of a push without an answer by then is unknown. */
export const PUSH_DEADLINE_MS = MAX_EXCHANGE_MS + 5_000;

/** Controllers show the diagnosis instead of `reason`, so the diagnosis gets most of an answer's bytes. */
const MAX_REASON_LENGTH = 200;

/** Returns the parts of an answer that say what has failed. */
export function withReason(failure: Diagnosis): Pick<Answer, 'reason' | 'diagnosis'> {
  const { text } = failure;
  return {
    reason: shortened(text, MAX_REASON_LENGTH),
    diagnosis: { ...failure, text: fitText(text), ...fitMistakes(failure) },
  };
}

export function encodeAnswer(answer: Answer): string {
  return JSON.stringify(answer);
}

type ReadAnswer = Required<Omit<Answer, 'reason'>>;

/** What a receiver's HTTP answer means to the controller. */
export type Reply =
  /** A 2xx without our answer: an init container of the original, which exchanges the token only now. */
  | { readonly kind: 'taken' }
  | ({ readonly kind: 'answered' } & ReadAnswer)
  /** Not an answer of this protocol. */
  | { readonly kind: 'foreign'; readonly status: number; readonly text: string };

/** Reads a receiver's answer, and sanitises its texts. The peer is not authenticated, so this is a hint and not a proof. */
export function parseReply(status: number, body: string, secrets: readonly Secret[] = []): Reply {
  const answer = parseAnswer(body, secrets);
  if (answer !== undefined && STATUS_OF[answer.result] === status) {
    return { kind: 'answered', ...answer };
  }
  if (answer === undefined && status >= 200 && status < 300) return { kind: 'taken' };
  return { kind: 'foreign', status, text: sanitize(body, secrets) };
}

function parseAnswer(body: string, secrets: readonly Secret[]): ReadAnswer | undefined {
  const { result, reason, tokenUsed, diagnosis } = fieldsIn(body);
  if (typeof result !== 'string' || !Object.hasOwn(STATUS_OF, result)) return undefined;
  return {
    result: result as Result,
    tokenUsed: tokenUsed === true,
    diagnosis: readDiagnosis(text(reason) ?? '', diagnosis, secrets),
  };
}
