import { fieldsIn } from '../base/json.ts';
import { sanitize } from '../base/sanitize.ts';
import { fitNames, parseNames, parseProblems, type SecretProblem } from './secret-problem.ts';
import { encodeVersions, type VersionReport } from './versions.ts';

/** Why an init container ended without its files. The values of a metric's label. */
export const FAILURE_REASONS = [
  'bad-settings',
  'login-refused',
  'no-credential',
  'secret-denied',
  'secret-missing',
  'secret-rejected',
  'secret-unusable',
  'vault-unavailable',
  'write-failed',
] as const;

export type FailureReason = (typeof FAILURE_REASONS)[number];

/** Ends the init container. The message is for people, and contains no secret. */
export class InitError extends Error {
  override readonly name = 'InitError';
  readonly reason: FailureReason;

  constructor(reason: FailureReason, message: string, options?: ErrorOptions) {
    super(message, options);
    this.reason = reason;
  }
}

/** Of a longer termination message, the kubelet keeps only the end, which lacks the reason. */
const LONGEST_END_BYTES = 4_096;
const CUT = "… (the rest is in the container's log)";

/** The container's termination message, which the kubelet copies into the pod's status. */
export function encodeFailure({ reason, message }: Pick<InitError, 'reason' | 'message'>): string {
  const text = `${reason}: ${message}`;
  if (Buffer.byteLength(text) <= LONGEST_END_BYTES) return text;
  const room = new Uint8Array(LONGEST_END_BYTES - Buffer.byteLength(CUT));
  return text.slice(0, new TextEncoder().encodeInto(text, room).read) + CUT;
}

/** What a termination message says; undefined if another program wrote it. The message is sanitised. */
export function parseFailure(text: string): Pick<InitError, 'reason' | 'message'> | undefined {
  const at = text.indexOf(': ');
  const reason = FAILURE_REASONS.find((known) => known === text.slice(0, at));
  return reason === undefined ? undefined : { reason, message: sanitize(text.slice(at + 2)) };
}

export interface DeliveredToken {
  /** Empty for a batch token. */
  readonly accessor: string;
  readonly ttlSeconds: number;
  /** Of the secret that expires first, if any does. */
  readonly secretTtlSeconds?: number | undefined;
  /** The names of the files and variables that expire. */
  readonly expiring?: readonly string[] | undefined;
  /** What depends on a token that the app does not have. Undefined if the app has it. */
  readonly use?: 'leases' | 'none' | undefined;
  /** What is known to go wrong with the secrets of a pod that has no sidecar to say so later. */
  readonly problems?: readonly SecretProblem[] | undefined;
}

/** The termination message after a success, if the app logs in by itself. */
export const NO_TOKEN = 'delivered: secret_id';

/** The same, if a sidecar follows. It renews and revokes the token, so the controllers must not. */
export const HANDED_OVER = 'delivered: to the sidecar';

/** Leaves room for the problems in a termination message. */
const EXPIRING_BYTES = 400;

/** The termination message after a login. With `tokens.keepAlive`, the controllers renew and revoke that token. */
export function encodeToken(token: DeliveredToken, versions?: VersionReport): string {
  const { accessor, ttlSeconds, secretTtlSeconds, use, expiring = [], problems = [] } = token;
  const secret = secretTtlSeconds === undefined ? '' : ` secret-ttl=${secretTtlSeconds}`;
  const line = `delivered: token accessor=${accessor} ttl=${ttlSeconds}${secret}${use ? ` use=${use}` : ''}`;
  const lists = {
    ...(expiring.length > 0 && { expiring: fitNames(expiring, EXPIRING_BYTES) }),
    ...(problems.length > 0 && { problems }),
  };
  const head = Object.keys(lists).length === 0 ? line : `${line}\n${JSON.stringify(lists)}`;
  const room = LONGEST_END_BYTES - Buffer.byteLength(head);
  return versions === undefined ? head : head + encodeVersions(versions, room);
}

/**
 * Later versions may add fields at the end of the first line, and to the JSON in the second. A message that is
 * too long for the kubelet is not from an init container.
 */
export function parseToken(message: string): DeliveredToken | undefined {
  if (message.length > LONGEST_END_BYTES) return undefined;
  const [text = '', json = '{}'] = message.split('\n', 2);
  const [, accessor, ttl] =
    /^delivered: token accessor=([\w.-]{0,128}) ttl=(\d{1,10})\b/.exec(text) ?? [];
  if (accessor === undefined) return undefined;
  const secretTtl = / secret-ttl=(\d{1,10})\b/.exec(text)?.[1];
  const { expiring, problems } = fieldsIn(json);
  return {
    accessor,
    ttlSeconds: Number(ttl),
    secretTtlSeconds: secretTtl === undefined ? undefined : Number(secretTtl),
    use: (['leases', 'none'] as const).find((use) => text.includes(` use=${use}`)),
    ...(expiring !== undefined && { expiring: parseNames(expiring) }),
    ...(problems !== undefined && { problems: parseProblems(problems) }),
  };
}
