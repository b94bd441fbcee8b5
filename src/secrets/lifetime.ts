import { X509Certificate } from 'node:crypto';
import { type Fields, fields, isObject } from '../base/json.ts';
import { type Engine, endpointOf, KV_ENGINE_TYPE } from './engine.ts';
import type { SecretRequest } from './request.ts';

/**
 * How a secret ends.
 * - `leased`: after `ms`, or with the token that fetched it
 * - `expiring`: after `ms`, like a certificate
 * - `rotated`: Vault replaces it after `ms`, so its successor cannot be fetched in advance
 * - `lasting`: never
 */
export interface Lifetime {
  readonly kind: 'leased' | 'expiring' | 'rotated' | 'lasting';
  readonly ms: number;
}

/** A request, the engine that it went to, and Vault's answer. */
export interface Exchange {
  /** As it was sent. */
  readonly request: SecretRequest;
  /** Undefined if Vault would not name it. The path and the answer's fields are the only clues then. */
  readonly engine?: Engine | undefined;
  /** As Vault sent it; numbers that JavaScript would change are what `JSON.rawJSON` makes. */
  readonly json: Fields;
}

const NEVER = Number.POSITIVE_INFINITY;
const LASTING: Lifetime = { kind: 'lasting', ms: NEVER };

/** @param now when Vault answered, by its own clock, in ms since the Unix epoch */
export function lifetimeOf(exchange: Exchange, now: number): Lifetime {
  const { auth, lease_id: id, lease_duration: duration } = exchange.json;
  if (isObject(auth)) {
    return { kind: auth['orphan'] ? 'expiring' : 'leased', ms: msOf(auth['lease_duration']) };
  }
  if (id) return { kind: 'leased', ms: msOf(duration) };
  if (isStored(exchange)) return LASTING;
  const data = fields(exchange.json['data']);
  const { ttl, expiration, expires_at, expires_at_seconds, certificate, signed_key } = data;
  const untilDate = dateOf(expiration ?? expires_at ?? expires_at_seconds) - now;
  if (isStaticRole(exchange)) {
    const ms = typeof ttl === 'number' ? ttl * 1_000 : untilDate;
    return ms === NEVER ? LASTING : { kind: 'rotated', ms: Math.max(0, ms) };
  }
  const ms = Math.min(
    untilDate,
    msOf('token' in data && (ttl ?? data['token_ttl'])),
    msOf('secret_id' in data && data['secret_id_ttl']),
    exchange.request.args === undefined ? NEVER : certificateEnd(certificate ?? signed_key) - now,
  );
  return ms === NEVER ? LASTING : { kind: 'expiring', ms };
}

/** Whether the fields are a user's own, so that their names mean nothing. */
function isStored({ request, engine, json }: Exchange): boolean {
  if (engine !== undefined) return engine.kvVersion !== undefined;
  // Newer versions of HashiCorp's Vault name the type in most answers.
  const { mount_type: type, lease_duration: duration } = json;
  if (typeof type === 'string' && KV_ENGINE_TYPE.test(type)) return true;
  // A duration without a lease marks KV version 1.
  return request.args === undefined && (Boolean(duration) || request.path.startsWith('cubbyhole/'));
}

/** The database, LDAP, AWS and Azure engines have such roles. `last_vault_rotation` is missing until the first one. */
function isStaticRole(exchange: Exchange): boolean {
  const data = fields(exchange.json['data']);
  return goesTo(exchange, 'static-creds?/.+') || ('last_vault_rotation' in data && 'ttl' in data);
}

/** Endpoints that make a new secret at each read, without a lease, by the type of their engine. */
const GENERATORS: Readonly<Record<string, string>> = {
  system: 'policies/password/.+/generate',
  identity: 'oidc/token/.+',
  gcp: 'token/.+|(?:roleset|static-account|impersonated-account)/[^/]+/token',
};

/** Whether asking again would make another secret, so that only the end of this one is a reason to ask. */
export function isGenerated(exchange: Exchange & { readonly lifetime: Lifetime }): boolean {
  const { request, engine, json, lifetime } = exchange;
  if (request.args !== undefined || lifetime.kind === 'leased') return true;
  if (isStored(exchange)) return false;
  const endpoint = GENERATORS[engine?.type ?? 'system'];
  if (endpoint !== undefined && goesTo(exchange, endpoint)) return true;
  // A plugin can be registered under any name.
  return lifetime.kind === 'expiring' && 'token' in fields(json['data']);
}

/** Whether the answer is a one-time password of the TOTP engine. */
export function isOneTimeCode(exchange: Exchange): boolean {
  const { request, engine, json } = exchange;
  const type = engine?.type ?? json['mount_type'] ?? request.path.split('/')[0];
  return type === 'totp' && request.args === undefined && goesTo(exchange, 'code/.+');
}

/** Where the mount is unknown, the endpoint may begin after any slash. */
function goesTo({ request: { path }, engine }: Exchange, pattern: string): boolean {
  const endpoint = endpointOf(path, engine);
  return new RegExp(`${endpoint === undefined ? '/' : '^'}(?:${pattern})$`).test(endpoint ?? path);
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
