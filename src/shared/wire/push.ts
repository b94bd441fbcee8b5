import { Secret } from '../base/secret.ts';
import { StrictFields } from '../base/strict-fields.ts';

/** The port an init container listens on unless its pod's annotation names another. */
export const DEFAULT_INIT_PORT = 50_000;
/** The controllers' port for reverse connections. It is below the node ports and the ephemeral ports. */
export const DEFAULT_REVERSE_PORT = 28_200;
/** Both ends close a reverse connection that has been unused for this long, because the other end may be gone. */
export const REVERSE_IDLE_MS = 60_000;
/** The largest push an init container reads. */
export const MAX_PUSH_BYTES = 1024 * 1024;

/** What a controller pushes to an init container: `POST /`, `content-type: application/json`. */
export interface Push {
  /** The response-wrapping token around the secret_id. */
  readonly token: Secret;
  /** When Vault made the token, RFC 3339, by Vault's clock. */
  readonly creationTime: string;
  /** The wrapping token's TTL in seconds. */
  readonly ttl: number;
  readonly vaultAddr: string;
  /** The PEM bundle that verifies Vault, if it needs one. */
  readonly vaultCas?: string | undefined;
  readonly role?: string | undefined;
  readonly appRoleMount?: string | undefined;
  readonly vaultNamespace?: string | undefined;
  /** For a pod with variables: the version of its node's kubelet, if the controller may read it. */
  readonly kubeletVersion?: string | undefined;
}

/** The original's fields in their order, then new ones, which old init containers ignore. */
export function encodePush(push: Push): string {
  return JSON.stringify({
    token: push.token.reveal(),
    creationTime: push.creationTime,
    ttl: push.ttl,
    vaultAddr: push.vaultAddr,
    vaultCAs: push.vaultCas === undefined ? null : Buffer.from(push.vaultCas).toString('base64'),
    role: push.role,
    appRoleMount: push.appRoleMount,
    vaultNamespace: push.vaultNamespace,
    kubeletVersion: push.kubeletVersion,
  });
}

/** An invalid push. The message names the field and repeats nothing of the body. */
export class BadPushError extends Error {
  override readonly name = 'BadPushError';
}

/**
 * Parses a push from this controller or the original's.
 * @throws BadPushError that names what is wrong
 */
export function parsePush(body: string): Push {
  const fields = StrictFields.parse('the body', body, (problem) => new BadPushError(problem));
  return {
    token: new Secret(fields.text('token')),
    creationTime: fields.optionalText('creationTime') ?? '',
    ttl: seconds(fields),
    vaultAddr: fields.text('vaultAddr'),
    vaultCas: certificates(fields),
    role: fields.optionalText('role'),
    appRoleMount: fields.optionalText('appRoleMount'),
    vaultNamespace: fields.optionalText('vaultNamespace'),
    kubeletVersion: fields.optionalText('kubeletVersion'),
  };
}

function seconds(fields: StrictFields): number {
  const value = fields.values['ttl'];
  if (typeof value !== 'number' || !Number.isFinite(value) || value <= 0) {
    throw new BadPushError('ttl is not a positive number of seconds');
  }
  return value;
}

function certificates(fields: StrictFields): string | undefined {
  const encoded = fields.optionalText('vaultCAs');
  if (encoded === undefined) return undefined;
  const pem = Buffer.from(encoded, 'base64').toString('utf8');
  if (!pem.includes('-----BEGIN CERTIFICATE-----')) {
    throw new BadPushError('vaultCAs is not base64-encoded PEM certificates');
  }
  return pem;
}
