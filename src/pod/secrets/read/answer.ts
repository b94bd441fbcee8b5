import { count, type Fields, fields, isObject, time } from '../../../shared/base/json.ts';
import type { KvVersion } from '../../../shared/wire/versions.ts';
import { endpointOf } from './engine.ts';
import type { Exchange, Lifetime } from './lifetime.ts';

/**
 * Vault's answer to a request for a secret. It is plain data, because the sidecar saves it in its state file and
 * restores it after a restart. Renaming a field therefore changes the format of that file.
 */
export interface SecretAnswer extends Exchange {
  /**
   * The Vault namespace at the start of the path, relative to the token's namespace, such as `team/`, or ''. It is
   * reliable only if the secret has a lease.
   */
  readonly namespace: string;
  readonly lifetime: Lifetime;
  /** When the secret expires, on the monotonic clock. Each renewal moves this time. */
  endsAt: number;
  /** Set while Vault is sealed or down, and so can't rotate this password of a static role. */
  isRotationSuspended?: boolean;
}

/** A reviver for `JSON.parse` that keeps the original digits of numbers that JavaScript would round or reformat. */
export function keepDigits(_name: string, value: unknown, context?: { source?: string }): unknown {
  const source = context?.source;
  if (typeof value !== 'number' || source === undefined || String(value) === source) return value;
  return JSON.rawJSON(source);
}

/** Returns the secret's own fields. KV version 2 nests them in `data.data`, and a new token has them in `auth`. */
export function fieldsOf(answer: Exchange): Fields {
  const outer = fields(answer.json['data'] ?? answer.json['auth']);
  return kvVersionOf(answer) === 2 && isObject(outer['data']) ? outer['data'] : outer;
}

/**
 * Returns the version of the KV engine that answered, or undefined for other engines. If the mount is unknown, the
 * version is inferred: only version 1 reports a duration without a lease, and version 2 has `/data/` in the path and a
 * version in the metadata.
 */
export function kvVersionOf({ request, engine, json }: Exchange): 1 | 2 | undefined {
  if (endpointOf(request.path, engine) !== undefined) return engine?.kvVersion;
  if (json['lease_duration']) return json['lease_id'] ? undefined : 1;
  const { metadata } = fields(json['data']);
  return request.path.includes('/data/') && 'version' in fields(metadata) ? 2 : undefined;
}

/** Returns which version of a secret the answer holds, or undefined unless it comes from KV version 2. */
export function secretVersionOf(answer: Exchange): KvVersion | undefined {
  if (kvVersionOf(answer) !== 2) return undefined;
  const metadata = fields(fields(answer.json['data'])['metadata']);
  const [version, createdAt] = [count(metadata['version']), time(metadata['created_time'])];
  return version === undefined || createdAt === undefined ? undefined : { version, createdAt };
}

/** A secret of KV version 1 can hold a copy of such an answer, but then has a duration, or a third field that sets it to 0. */
export function provesKvV2(answer: Exchange): boolean {
  const { data, lease_duration: duration } = answer.json;
  return (
    secretVersionOf(answer) !== undefined && !duration && Object.keys(fields(data)).length === 2
  );
}

/**
 * Serializes an answer so that two reads can be compared. It leaves out what differs on every read: the request ID, and
 * the `ttl` of a static role.
 */
export function comparableValues(answer: SecretAnswer): string {
  const { lease_id, data, auth } = answer.json;
  const isRotated = answer.lifetime.kind === 'rotated';
  return JSON.stringify([lease_id, auth, isRotated ? { ...fieldsOf(answer), ttl: 0 } : data]);
}

/**
 * Finds the Vault namespace in a request's path. A lease ID starts with the same path without the namespace, so the
 * difference between the two is the namespace.
 */
export function namespaceOf({ request: { path }, engine, json }: Exchange): string {
  const { lease_id: id } = json;
  const leasePath = typeof id === 'string' ? id.slice(0, Math.max(0, id.lastIndexOf('/'))) : '';
  return path.endsWith(`/${leasePath}`)
    ? path.slice(0, -leasePath.length)
    : (engine?.namespace ?? '');
}

/** Whether the answer is from a static role that Vault rotates on a `rotation_schedule`. */
export function hasRotationSchedule(answer: SecretAnswer): boolean {
  return answer.lifetime.kind === 'rotated' && Boolean(fieldsOf(answer)['rotation_schedule']);
}

/** Whether Vault has rotated a static role's password between two reads, and not just changed when it will do so. */
export function wasRotated(current: SecretAnswer, next: SecretAnswer): boolean {
  const credentialOf = (answer: SecretAnswer) =>
    JSON.stringify(
      Object.entries(fieldsOf(answer)).filter(([name]) => /password|key|secret/.test(name)),
    );
  return current.lifetime.kind === 'rotated' && credentialOf(current) !== credentialOf(next);
}

/** Two readings of one `ttl` can be this far apart, because it is rounded to seconds and the answer takes time. */
const TTL_TOLERANCE_MS = 5_000;

/**
 * Whether Vault is about to rotate the password of a static role with a `rotation_schedule`, judging by two consecutive
 * reads. At the scheduled time, Vault resets the `ttl` at once, but changes the password and `last_vault_rotation` only
 * seconds later. In between, the password must be treated as about to expire, whatever its `ttl` says.
 */
export function isRotationPending(current: SecretAnswer, next: SecretAnswer, now: number): boolean {
  const wasDue = current.endsAt - now < TTL_TOLERANCE_MS;
  const wasTtlReset = next.endsAt - current.endsAt > TTL_TOLERANCE_MS;
  return (
    hasRotationSchedule(next) &&
    wasDue &&
    wasTtlReset &&
    comparableValues(next) === comparableValues(current)
  );
}
