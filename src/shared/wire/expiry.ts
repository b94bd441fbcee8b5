import { bounded } from '../base/bounded.ts';
import { fieldsIn } from '../base/json.ts';
import {
  encodeFailing,
  type FailingSecrets,
  type ProblemsBySecret,
  parseFailing,
  withSecrets,
} from './failing-secrets.ts';
import {
  encodeChanges,
  LIST_SECRETS_HEADER,
  parseChanges,
  type SecretChanges,
} from './secret-changes.ts';
import { parseProblems, type SecretProblem } from './secret-problem.ts';

/** Where a native sidecar says what it has failed to renew. Anyone can ask, so the answer has only times and names. */
export const EXPIRY_PATH = '/expiry';
/** Tells the leader's request from others, such as the doctor's. It proves nothing, and doesn't change the answer. */
export const FROM_LEADER_HEADER = 'x-from-leader';
/** That header's value while the leader could deliver no credential. Otherwise, it is `true`. */
export const LEADER_WITHOUT_VAULT = 'without-vault';

/** The milliseconds that are left, negative after the end. A field is missing unless it expires soon. */
export interface Expiry {
  readonly tokenMs?: number | undefined;
  /** Of the secret that expires first. */
  readonly secretMs?: number | undefined;
  /** One for each group of `groupProblems`. Missing if there is none. */
  readonly problems?: readonly SecretProblem[] | undefined;
  /** Only a writer has these two, and lists them only if it is asked to. */
  readonly secrets?: SecretChanges | undefined;
  readonly failing?: FailingSecrets | undefined;
}

/** A writer adds its lists only on request, because other callers read no more than a sidecar's short answer. */
export function encodeExpiry(
  { secrets, ...expiry }: Expiry,
  headers: Readonly<Record<string, unknown>>,
  failing: () => ProblemsBySecret,
): string {
  const listsSecrets = secrets !== undefined && LIST_SECRETS_HEADER in headers;
  return JSON.stringify({
    ...expiry,
    ...(listsSecrets && {
      secrets: encodeChanges(secrets, headers[LIST_SECRETS_HEADER]),
      failing: encodeFailing(failing()),
    }),
  });
}

const TEN_YEARS_MS = 520 * 7 * 24 * 3_600_000;

/** The pod can answer anything. What is not a plausible time counts as missing. */
export function parseExpiry(body: string): Expiry {
  const { tokenMs, secretMs, problems, secrets, failing } = fieldsIn(body);
  const plausible = (ms: unknown) =>
    typeof ms === 'number' && Math.abs(ms) < TEN_YEARS_MS ? ms : undefined;
  const list = failing === undefined ? undefined : parseFailing(failing);
  const summary = parseProblems(problems).map((one) => (list ? withSecrets(one, list) : one));
  return {
    tokenMs: plausible(tokenMs),
    secretMs: plausible(secretMs),
    ...(problems !== undefined && { problems: bounded(summary) }),
    ...(secrets !== undefined && { secrets: parseChanges(secrets) }),
    ...(list && { failing: list }),
  };
}
