import { type Fields, fields, isObject } from '../base/json.ts';
import { endpointOf } from './engine.ts';
import type { Exchange, Lifetime } from './lifetime.ts';

/** What Vault answered to a request for a secret. Plain data, so that a restarted sidecar can restore it. */
export interface SecretAnswer extends Exchange {
  /** The child namespace with which the path begins, such as `team/`, or ''. Certain only for a lease. */
  readonly namespace: string;
  readonly lifetime: Lifetime;
  /** On the clock. Renewals move it. */
  endsAt: number;
}

/** Numbers that JavaScript would round or shorten are written as Vault sent them. */
export function keepDigits(_name: string, value: unknown, context?: { source?: string }): unknown {
  const source = context?.source;
  if (typeof value !== 'number' || source === undefined || String(value) === source) return value;
  return JSON.rawJSON(source);
}

/** The fields of the secret itself: KV version 2 has them beside its metadata, and a new token is in `auth`. */
export function fieldsOf(answer: Exchange): Fields {
  const outer = fields(answer.json['data'] ?? answer.json['auth']);
  return kvVersionOf(answer) === 2 && isObject(outer['data']) ? outer['data'] : outer;
}

/** Without an engine, version 2 shows by its path and shape. Only version 1 gives a duration without a lease. */
export function kvVersionOf({ request, engine, json }: Exchange): 1 | 2 | undefined {
  if (endpointOf(request.path, engine) !== undefined) return engine?.kvVersion;
  if (json['lease_duration']) return json['lease_id'] ? undefined : 1;
  const { metadata } = fields(json['data']);
  return request.path.includes('/data/') && 'version' in fields(metadata) ? 2 : undefined;
}

/** An answer without what differs at each reading: its ID, and the `ttl` of a static role. */
export function comparableValues(answer: SecretAnswer): string {
  const { lease_id, data, auth } = answer.json;
  const isRotated = answer.lifetime.kind === 'rotated';
  return JSON.stringify([lease_id, auth, isRotated ? { ...fieldsOf(answer), ttl: 0 } : data]);
}

/** The ID of a lease begins with the path of its request, without the namespace. */
export function namespaceOf({ request: { path }, engine, json }: Exchange): string {
  const { lease_id: id } = json;
  const leased = typeof id === 'string' ? id.slice(0, Math.max(0, id.lastIndexOf('/'))) : '';
  return path.endsWith(`/${leased}`) ? path.slice(0, -leased.length) : (engine?.namespace ?? '');
}

/** Whether Vault rotates the password at the times of a `rotation_schedule`. */
export function isScheduled(answer: SecretAnswer): boolean {
  return answer.lifetime.kind === 'rotated' && Boolean(fieldsOf(answer)['rotation_schedule']);
}

/** A `ttl` has whole seconds, and its answer takes a while. */
const TTL_ERROR_MS = 5_000;

/**
 * At a scheduled time, Vault starts the `ttl` of the next period, but changes the password and `last_vault_rotation`
 * only seconds later. Until then, the password is due, whatever its `ttl` says.
 */
export function isRotationPending(held: SecretAnswer, next: SecretAnswer, now: number): boolean {
  const wasDue = held.endsAt - now < TTL_ERROR_MS;
  const isPutOff = next.endsAt - held.endsAt > TTL_ERROR_MS;
  return (
    isScheduled(next) && wasDue && isPutOff && comparableValues(next) === comparableValues(held)
  );
}
