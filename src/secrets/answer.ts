import { X509Certificate } from 'node:crypto';
import { type Fields, fields, isObject } from '../base/json.ts';
import type { SecretRequest } from './request.ts';

/** What Vault answered to a request for a secret. */
export interface SecretAnswer {
  readonly request: SecretRequest;
  /** As Vault sent it; numbers that JavaScript would change are what `JSON.rawJSON` makes. */
  readonly json: Fields;
  readonly lifetime: Lifetime;
  /** On the clock. Renewals move it. */
  endsAt: number;
}

/**
 * How a secret ends.
 * - `leased`: after `ms`, or with the token that fetched it
 * - `expiring`: after `ms`, like a certificate
 * - `rotated`: Vault replaces it after `ms`, so its successor cannot be fetched in advance
 * - `lasting`: never
 */
interface Lifetime {
  readonly kind: 'leased' | 'expiring' | 'rotated' | 'lasting';
  readonly ms: number;
}

declare global {
  interface JSON {
    rawJSON(text: string): unknown;
  }
}

/** Numbers that JavaScript would round or shorten are written as Vault sent them. */
export function keepDigits(_name: string, value: unknown, context?: { source?: string }): unknown {
  const source = context?.source;
  if (typeof value !== 'number' || source === undefined || String(value) === source) return value;
  return JSON.rawJSON(source);
}

/** The fields of the secret itself: KV version 2 has them beside its metadata, and a new token is in `auth`. */
export function fieldsOf({ json }: SecretAnswer): Fields {
  const outer = fields(json['data'] ?? json['auth']);
  return isObject(outer['data']) && 'version' in fields(outer['metadata']) ? outer['data'] : outer;
}

/** An answer without what differs at each reading: its ID, and the `ttl` of a static role. */
export function valuesOf(answer: SecretAnswer): string {
  const { lease_id, data, auth } = answer.json;
  const isRotated = answer.lifetime.kind === 'rotated';
  return JSON.stringify([lease_id, auth, isRotated ? { ...fieldsOf(answer), ttl: 0 } : data]);
}

const NEVER = Number.POSITIVE_INFINITY;
const LASTING: Lifetime = { kind: 'lasting', ms: NEVER };

/** @param now when Vault answered, by its own clock, in ms since the Unix epoch */
export function lifetimeOf(request: SecretRequest, answer: Fields, now: number): Lifetime {
  const { auth, data, lease_id: id, lease_duration: duration } = answer;
  if (isObject(auth)) {
    return { kind: auth['orphan'] ? 'expiring' : 'leased', ms: msOf(auth['lease_duration']) };
  }
  if (id) return { kind: 'leased', ms: msOf(duration) };
  // A duration without a lease marks KV version 1, where `ttl` or `expiration` is the user's own field.
  if (!isObject(data) || (duration && request.args === undefined)) return LASTING;
  const { ttl, expiration, expires_at, expires_at_seconds, certificate, signed_key } = data;
  if ('last_vault_rotation' in data && typeof ttl === 'number') {
    return { kind: 'rotated', ms: Math.max(0, ttl) * 1_000 };
  }
  const ms = Math.min(
    msOf('token' in data ? ttl : 'secret_id' in data && data['secret_id_ttl']),
    dateOf(expiration ?? expires_at ?? expires_at_seconds) - now,
    request.args === undefined ? NEVER : certificateEnd(certificate ?? signed_key) - now,
  );
  if (ms === NEVER) return LASTING;
  const isRotated = request.path.includes('/static-cred');
  return isRotated ? { kind: 'rotated', ms: Math.max(0, ms) } : { kind: 'expiring', ms };
}

/** For Vault, 0 means no limit. */
function msOf(seconds: unknown): number {
  return typeof seconds === 'number' && seconds > 0 ? seconds * 1_000 : NEVER;
}

/** Engines give Unix time or RFC 3339. */
function dateOf(value: unknown): number {
  return msOf(typeof value === 'string' ? Date.parse(value) / 1_000 : value);
}

/** The end of a certificate in PEM, in DER as base64, or in the format of OpenSSH. */
function certificateEnd(text: unknown): number {
  if (typeof text !== 'string') return NEVER;
  const [, type = '', ssh] = /^(\S+)-cert-v01@openssh\.com (\S+)/.exec(text) ?? [];
  try {
    if (ssh !== undefined) return sshValidBefore(type, Buffer.from(ssh, 'base64'));
    const encoded = text.includes('-----') ? text : Buffer.from(text, 'base64');
    return dateOf(new X509Certificate(encoded).validTo);
  } catch {
    return NEVER;
  }
}

/** Vault's answer does not say when an SSH certificate ends. The layout is in OpenSSH's PROTOCOL.certkeys. */
function sshValidBefore(type: string, bytes: Buffer): number {
  const afterStrings = (count: number, at: number): number =>
    count === 0 ? at : afterStrings(count - 1, at + 4 + bytes.readUInt32BE(at));
  const keyParts = type.endsWith('ed25519') ? 1 : type.endsWith('dss') ? 4 : 2;
  // Type, nonce and key, and the application of a security key.
  const serial = afterStrings(2 + keyParts + (type.startsWith('sk-') ? 1 : 0), 0);
  // After 12 bytes of serial and kind come the key ID and the principals.
  const validAfter = afterStrings(2, serial + 12);
  return Number(bytes.readBigUInt64BE(validAfter + 8)) * 1_000;
}
