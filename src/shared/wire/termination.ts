/**
 * The format of the init container's termination message. The kubelet copies that message into the pod's status,
 * where the controllers read whether the container has failed, or what it has delivered.
 */
import { fieldsIn } from '../base/json.ts';
import { type Diagnosis, fitMistakes, readDiagnosis } from './diagnosis.ts';
import { withGrant } from './grant.ts';
import { fitNames, parseNames, parseProblems, type SecretProblem } from './secret-problem.ts';
import { encodeVersions, type VersionReport } from './versions.ts';

/** Why an init container exited without writing its files. These are also values of a metric's label. */
export const FAILURE_REASONS = [
  'bad-settings',
  'login-refused',
  'no-credential',
  'out-of-memory',
  'secret-denied',
  'secret-missing',
  'secret-rejected',
  'secret-unusable',
  'vault-unavailable',
  'write-failed',
] as const;

export type FailureReason = (typeof FAILURE_REASONS)[number];

/** An error that makes the init container exit. Users see the message in the pod's status, so it must contain no secret. */
export class InitError extends Error {
  override readonly name = 'InitError';
  readonly reason: FailureReason;
  readonly diagnosis: Diagnosis;
  /** The single problems, of which each gets a line in the log. */
  parts: readonly InitError[] = [this];

  constructor(reason: FailureReason, problem: string | Diagnosis, options?: ErrorOptions) {
    const diagnosis = typeof problem === 'string' ? { text: problem } : problem;
    super(withGrant(diagnosis.text, diagnosis.grant), options);
    this.reason = reason;
    this.diagnosis = diagnosis;
  }
}

/** The kubelet keeps only the last 4,096 bytes of a termination message, which would lose the reason at its start. */
const MAX_MESSAGE_BYTES = 4_096;
const TRUNCATION_SUFFIX = "… (the rest is in the container's log)";

/** Returns the termination message for a failure, as `REASON: MESSAGE`. Any fields follow as a line of JSON. */
export function encodeFailure({ reason, message, diagnosis }: InitError): string {
  const text = `${reason}: ${message}`;
  const { cause, grant, waits } = diagnosis;
  const listed = fitMistakes(diagnosis);
  const hasFields = listed.mistakes ?? cause ?? grant;
  const json = hasFields ? `\n${JSON.stringify({ ...listed, waits, cause, grant })}` : '';
  if (Buffer.byteLength(text + json) <= MAX_MESSAGE_BYTES) return text + json;
  // The grant is at the end of the message, and must not be lost.
  const end = withGrant(TRUNCATION_SUFFIX, grant) + json;
  const room = new Uint8Array(MAX_MESSAGE_BYTES - Buffer.byteLength(end));
  return text.slice(0, new TextEncoder().encodeInto(text, room).read) + end;
}

/**
 * Where an init container that is still waiting answers with its failure so far. That names paths in Vault, so the
 * caller has to know the pod's UID.
 */
export function waitReasonPath(podUid: string): string {
  return `/waiting/${podUid}`;
}

/** A failure as the controllers read it, with sanitised texts. */
export interface Failure extends Diagnosis {
  readonly reason: FailureReason;
}

/** Returns the failure, or undefined if the text is not a failure of our init container. */
export function parseFailure(text: string): Failure | undefined {
  const separator = text.indexOf(': ');
  const reason = FAILURE_REASONS.find((known) => known === text.slice(0, separator));
  if (reason === undefined) return undefined;
  const [message = '', json = '{}'] = text.slice(separator + 2).split(/\n(?=\{)/, 2);
  return { reason, ...readDiagnosis(message, fieldsIn(json)) };
}

export interface DeliveredToken {
  /** Empty for a batch token, which has no accessor. */
  readonly accessor: string;
  readonly ttlSeconds: number;
  /** The TTL of the secret that expires first. Undefined if no secret expires. */
  readonly secretTtlSeconds?: number | undefined;
  /** The names of the files and variables that expire. */
  readonly expiring?: readonly string[] | undefined;
  /**
   * Undefined if the app was given the token. Otherwise it says what still depends on the token: the `leases` of the
   * pod's secrets, or `none`.
   */
  readonly use?: 'leases' | 'none' | undefined;
  /** Problems that are already known at the start. Without a sidecar, the pod cannot report them later. */
  readonly problems?: readonly SecretProblem[] | undefined;
}

/** The termination message after a success, if the app was given a secret_id and logs in by itself. */
export const NO_TOKEN = 'delivered: secret_id';

/** The termination message if a sidecar takes over. It renews and revokes the token, so the controllers must not. */
export const HANDED_OVER = 'delivered: to the sidecar';

/** Limits the list of expiring names, to leave room for the problems in the termination message. */
const MAX_EXPIRING_BYTES = 400;

/** Returns the termination message after a login. With `tokens.keepAlive`, the controllers renew and revoke that token. */
export function encodeToken(token: DeliveredToken, versions?: VersionReport): string {
  const { accessor, ttlSeconds, secretTtlSeconds, use, expiring = [], problems = [] } = token;
  const secret = secretTtlSeconds === undefined ? '' : ` secret-ttl=${secretTtlSeconds}`;
  const line = `delivered: token accessor=${accessor} ttl=${ttlSeconds}${secret}${use ? ` use=${use}` : ''}`;
  const lists = {
    ...(expiring.length > 0 && { expiring: fitNames(expiring, MAX_EXPIRING_BYTES) }),
    ...(problems.length > 0 && { problems }),
  };
  const head = Object.keys(lists).length === 0 ? line : `${line}\n${JSON.stringify(lists)}`;
  const room = MAX_MESSAGE_BYTES - Buffer.byteLength(head);
  return versions === undefined ? head : head + encodeVersions(versions, room);
}

/**
 * Ignores unknown fields at the end of the first line and in the JSON of the second line, because a newer init
 * container may add some. Returns undefined for any other message, and for one that is longer than the kubelet allows.
 */
export function parseToken(message: string): DeliveredToken | undefined {
  if (message.length > MAX_MESSAGE_BYTES) return undefined;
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
