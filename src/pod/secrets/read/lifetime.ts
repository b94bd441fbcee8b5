import { X509Certificate } from 'node:crypto';
import { type Fields, fields, isObject } from '../../../shared/base/json.ts';
import { OWN_TOKEN_PATH } from '../../../shared/wire/versions.ts';
import { type Engine, endpointOf, KV_ENGINE_TYPE } from './engine.ts';
import type { SecretRequest } from './request.ts';

/**
 * Describes when a secret stops being valid.
 * - `leased`: It expires after `ms`, or earlier with the token that fetched it.
 * - `expiring`: It expires after `ms` and has no lease, like a certificate.
 * - `rotated`: It is the password of a static role. Vault replaces it after `ms`, so it cannot be fetched in advance.
 * - `lasting`: It never expires.
 */
export interface Lifetime {
  readonly kind: 'leased' | 'expiring' | 'rotated' | 'lasting';
  readonly ms: number;
}

/** A request, the engine that it went to, and Vault's answer. */
export interface Exchange {
  /** The request as it was sent, including any `data/` that was added for KV version 2. */
  readonly request: SecretRequest;
  /** Undefined if Vault did not identify the engine. Its kind must then be inferred from the path and the answer. */
  readonly engine?: Engine | undefined;
  /** The body of Vault's answer. Numbers that JavaScript would alter are kept as `JSON.rawJSON` values. */
  readonly json: Fields;
}

const NEVER = Number.POSITIVE_INFINITY;
const LASTING: Lifetime = { kind: 'lasting', ms: NEVER };

/**
 * Works out a secret's lifetime from Vault's answer.
 * @param now when Vault answered, by Vault's clock, in milliseconds since the Unix epoch
 */
export function lifetimeOf(exchange: Exchange, now: number): Lifetime {
  const { auth, lease_id: id, lease_duration: duration } = exchange.json;
  // An answer with `auth` is a new token. Unless it is an orphan, it is revoked with the token that created it.
  if (isObject(auth)) {
    return {
      kind: auth['orphan'] ? 'expiring' : 'leased',
      ms: secondsToMs(auth['lease_duration']),
    };
  }
  if (id) return { kind: 'leased', ms: secondsToMs(duration) };
  if (isOwnToken(exchange)) return { kind: 'leased', ms: NEVER };
  if (isUserData(exchange)) return LASTING;
  const data = fields(exchange.json['data']);
  const { ttl, expiration, expires_at, expires_at_seconds, certificate, signed_key } = data;
  const untilDate = parseTime(expiration ?? expires_at ?? expires_at_seconds) - now;
  if (isStaticRole(exchange)) {
    const ms = typeof ttl === 'number' ? ttl * 1_000 : untilDate;
    return ms === NEVER ? LASTING : { kind: 'rotated', ms: Math.max(0, ms) };
  }
  const ms = Math.min(
    untilDate,
    secondsToMs('token' in data && (ttl ?? data['token_ttl'])),
    secondsToMs('secret_id' in data && data['secret_id_ttl']),
    exchange.request.args === undefined
      ? NEVER
      : certificateExpiry(certificate ?? signed_key) - now,
  );
  return ms === NEVER ? LASTING : { kind: 'expiring', ms };
}

export function isOwnToken({ request }: Exchange): boolean {
  return request.path === OWN_TOKEN_PATH;
}

/** Whether the answer is data that a user stored, in which a field such as `ttl` has no special meaning. */
function isUserData({ request, engine, json }: Exchange): boolean {
  if (engine !== undefined) return engine.kvVersion !== undefined;
  // Newer versions of HashiCorp Vault include the engine's type in most answers.
  const { mount_type: type, lease_duration: duration } = json;
  if (typeof type === 'string' && KV_ENGINE_TYPE.test(type)) return true;
  // Only KV version 1 reports a duration without a lease.
  return request.args === undefined && (Boolean(duration) || request.path.startsWith('cubbyhole/'));
}

/**
 * Whether the answer is from a static role, as in the database, LDAP, AWS and Azure engines. The path is checked too,
 * because `last_vault_rotation` is missing until the first rotation.
 */
function isStaticRole(exchange: Exchange): boolean {
  const data = fields(exchange.json['data']);
  return (
    matchesEndpoint(exchange, 'static-creds?/.+') ||
    ('last_vault_rotation' in data && 'ttl' in data)
  );
}

/** For each engine type, these endpoints generate a new secret without a lease on every read. */
const GENERATING_ENDPOINTS: Readonly<Record<string, string>> = {
  system: 'policies/password/.+/generate',
  identity: 'oidc/token/.+',
  gcp: 'token/.+|(?:roleset|static-account|impersonated-account)/[^/]+/token',
};

/** Whether repeating the request would generate a different secret. Such a secret is requested again only on expiry. */
export function isGenerated(exchange: Exchange & { readonly lifetime: Lifetime }): boolean {
  const { request, engine, json, lifetime } = exchange;
  if (request.args !== undefined || lifetime.kind === 'leased') return true;
  if (isUserData(exchange)) return false;
  const endpoint = GENERATING_ENDPOINTS[engine?.type ?? 'system'];
  if (endpoint !== undefined && matchesEndpoint(exchange, endpoint)) return true;
  // A plugin can be registered under any name, so a token that expires counts as generated whatever its engine.
  return lifetime.kind === 'expiring' && 'token' in fields(json['data']);
}

/** Whether the answer is a one-time password of the TOTP engine. */
export function isOneTimeCode(exchange: Exchange): boolean {
  const { request, engine, json } = exchange;
  const type = engine?.type ?? json['mount_type'] ?? request.path.split('/')[0];
  return type === 'totp' && request.args === undefined && matchesEndpoint(exchange, 'code/.+');
}

/** Whether the path after the mount matches `pattern`. If the mount is unknown, the match may start after any slash. */
function matchesEndpoint({ request: { path }, engine }: Exchange, pattern: string): boolean {
  const endpoint = endpointOf(path, engine);
  return new RegExp(`${endpoint === undefined ? '/' : '^'}(?:${pattern})$`).test(endpoint ?? path);
}

/** Converts seconds to milliseconds. In Vault, 0 means no limit. */
function secondsToMs(seconds: unknown): number {
  return typeof seconds === 'number' && seconds > 0 ? seconds * 1_000 : NEVER;
}

/** Parses a time that an engine reports either in Unix seconds or in RFC 3339 format. */
function parseTime(value: unknown): number {
  return secondsToMs(typeof value === 'string' ? Date.parse(value) / 1_000 : value);
}

/** Returns the expiry time of a certificate in PEM, base64-encoded DER or OpenSSH format. */
function certificateExpiry(text: unknown): number {
  if (typeof text !== 'string') return NEVER;
  const [, type = '', ssh] = /^(\S+)-cert-v01@openssh\.com (\S+)/.exec(text) ?? [];
  try {
    if (ssh !== undefined) return sshValidBefore(type, Buffer.from(ssh, 'base64'));
    return parseTime(decodeCertificate(text).validTo);
  } catch {
    return NEVER;
  }
}

/** Vault returns PEM, or DER in base64. Anything else throws. */
export function decodeCertificate(text: string): X509Certificate {
  return new X509Certificate(text.includes('-----') ? text : Buffer.from(text, 'base64'));
}

/**
 * Reads the expiry time from an SSH certificate, because Vault's answer does not include it. The binary layout is
 * described in OpenSSH's PROTOCOL.certkeys.
 */
function sshValidBefore(type: string, bytes: Buffer): number {
  const skipStrings = (count: number, offset: number): number =>
    count === 0 ? offset : skipStrings(count - 1, offset + 4 + bytes.readUInt32BE(offset));
  // The number of fields in the public key depends on its algorithm. RSA and ECDSA keys have two.
  const keyParts = type.endsWith('ed25519') ? 1 : type.endsWith('dss') ? 4 : 2;
  // Skip the type, the nonce and the public key. A security key (`sk-`) also has an application string.
  const serialOffset = skipStrings(2 + keyParts + (type.startsWith('sk-') ? 1 : 0), 0);
  // Skip 12 bytes for the serial number and the certificate type, and then the key ID and the principals.
  const validAfterOffset = skipStrings(2, serialOffset + 12);
  // The 8-byte `valid before` field, in Unix seconds, follows the 8-byte `valid after` field.
  return Number(bytes.readBigUInt64BE(validAfterOffset + 8)) * 1_000;
}
