import { fields } from '../base/json.ts';
import { sanitize } from '../base/sanitize.ts';
import { Secret } from '../base/secret.ts';
import { ask, type CallOptions, type VaultClient } from './client/vault-client.ts';
import { FinalVaultError, RetryableVaultError, vaultFailure } from './client/vault-error.ts';
import {
  explainRefusedLogin,
  type KubernetesCredentials,
  RefusedLoginError,
} from './refused-login.ts';

export interface AppRoleCredentials {
  /** Where the AppRole method is mounted, such as `approle`. */
  readonly mount: string;
  /** That of a namespace's role is a secret. */
  readonly roleId: string | Secret;
  readonly secretId: Secret;
}

/**
 * Logs in with a role_id and a secret_id.
 * Vault API: AppRole, "Login with AppRole".
 * @throws VaultError: `rejected` for a wrong or used-up secret_id, `denied` for a role that failed logins have locked
 */
export function loginAppRole(
  client: VaultClient,
  { mount, roleId, secretId }: AppRoleCredentials,
  options?: CallOptions,
): Promise<ClientToken> {
  const body = { role_id: roleId, secret_id: secretId };
  const name = 'log in with the AppRole';
  return logIn(client, { name, mount, body }, options).catch((error: unknown) => {
    if (!(error instanceof FinalVaultError && error.kind === 'denied')) throw error;
    const cause = 'failed logins may have locked the role for 15 minutes (user lockout)';
    throw new FinalVaultError('denied', name, `${error.detail}; ${cause}`, error);
  });
}

/**
 * Reads the role_id of an AppRole.
 * Vault API: AppRole, "Read AppRole role ID".
 * @param path such as `auth/approle/role/web/role-id`
 * @throws VaultError
 */
export async function readRoleId(
  client: VaultClient,
  path: string,
  token?: Secret,
  options?: CallOptions,
): Promise<Secret> {
  // The role can be new, and so can the token's entity.
  const request = { name: 'read the role_id', method: 'GET', path, token, upToDate: true } as const;
  return new Secret((await ask(client, request, options)).object('data').text('role_id'));
}

/**
 * Logs in with the token of a service account.
 * Vault API: "Login" of the Kubernetes method, and "JWT login", which is the same request.
 * @throws RefusedLoginError, or RetryableVaultError
 */
export function loginKubernetes(
  client: VaultClient,
  credentials: KubernetesCredentials,
  options?: CallOptions,
): Promise<ClientToken> {
  const { mount, role, jwt } = credentials;
  const name = 'log in with the service account';
  return logIn(client, { name, mount, body: { role, jwt } }, options).catch((cause: unknown) => {
    const error = vaultFailure(cause);
    const advice = explainRefusedLogin(error, credentials);
    if (advice !== undefined) throw new RefusedLoginError(error, advice);
    throw error.retryable
      ? error
      : new RetryableVaultError('unavailable', name, error.detail, error);
  });
}

interface LoginRequest {
  /** What is asked, for errors. */
  readonly name: string;
  /** Where the auth method is mounted, below `auth/`. */
  readonly mount: string;
  readonly body: Readonly<Record<string, string | Secret>>;
}

export interface ClientToken {
  readonly token: Secret;
  /** Empty for a batch token, which has none. */
  readonly accessor: string;
  readonly leaseDurationSeconds: number;
  readonly renewable: boolean;
  /** How many requests it allows; 0 for any number. */
  readonly uses: number;
  /** Such a token may be valid, and yet be allowed neither to look itself up nor to renew itself. */
  readonly lacksDefaultPolicy?: boolean | undefined;
  /** Whether its metadata has a pod's UID. The controllers renew and revoke only such tokens. */
  readonly hasPodUid?: boolean | undefined;
}

/**
 * Logs in at an auth method: all answer alike.
 * @throws VaultError: `rejected` also if login MFA is enforced
 */
async function logIn(
  client: VaultClient,
  { name, mount, body }: LoginRequest,
  options?: CallOptions,
): Promise<ClientToken> {
  const path = `auth/${mount}/login`;
  const request = { name, method: 'POST', path, token: 'none', upToDate: true, body } as const;
  const auth = (await ask(client, request, options)).object('auth');
  if (auth.values['mfa_requirement'] && !auth.values['client_token']) {
    const remedy = 'exempt it from the login enforcement (identity/mfa/login-enforcement)';
    const detail = `auth/${mount} enforces login MFA, which a program cannot pass: ${remedy}`;
    throw new FinalVaultError('rejected', name, detail);
  }
  return {
    token: new Secret(auth.text('client_token')),
    accessor: auth.optionalText('accessor') ?? '',
    leaseDurationSeconds: auth.number('lease_duration'),
    renewable: auth.boolean('renewable'),
    uses: auth.number('num_uses', 0),
    ...(lacksDefaultPolicy(auth.values) && { lacksDefaultPolicy: true }),
    ...('kv_uid' in fields(auth.values['metadata']) && { hasPodUid: true }),
  };
}

/** @param auth of the answer that has created a token */
export function lacksDefaultPolicy({ policies }: Readonly<Record<string, unknown>>): boolean {
  return Array.isArray(policies) && !policies.includes('default');
}

/** The result of a token's lookup of itself. */
export interface OwnToken {
  readonly policies: readonly string[];
  readonly renewable: boolean;
  /** The time left; 0 for a token that never expires. */
  readonly ttlSeconds: number;
  /** The TTL at its creation. */
  readonly creationTtlSeconds: number;
  /** The TTL after each renewal; 0 if the token is not periodic, or the period is set by its token role. */
  readonly periodSeconds: number;
  /** The age at which it expires despite renewals; 0 for none of its own. */
  readonly explicitMaxTtlSeconds: number;
  /** How many more requests it allows; 0 for any number. */
  readonly usesLeft: number;
  /** The token role that made it, if one did. */
  readonly role: string | undefined;
}

/**
 * Looks up a token with that token.
 * Vault API: `auth/token/lookup-self`.
 * @param token instead of the client's own
 * @throws VaultError: `denied` for a token that is expired, revoked or none
 */
export async function lookupSelf(
  client: VaultClient,
  token?: Secret,
  options?: CallOptions,
): Promise<OwnToken> {
  const name = 'look up the token';
  const request = { name, method: 'GET', path: 'auth/token/lookup-self', token } as const;
  const data = (await ask(client, request, options)).object('data');
  return {
    policies: data.texts('policies'),
    // A token without a lease, such as the root token of `operator init`, has no such field.
    renewable: data.boolean('renewable', false),
    ttlSeconds: data.number('ttl'),
    creationTtlSeconds: data.number('creation_ttl'),
    periodSeconds: data.number('period', 0),
    explicitMaxTtlSeconds: data.number('explicit_max_ttl', 0),
    usesLeft: data.number('num_uses', 0),
    role: data.optionalText('role'),
  };
}

export interface RenewedToken {
  /** The new TTL, which may be less than before. */
  readonly ttlSeconds: number;
  readonly renewable: boolean;
}

/**
 * Renews a token with that token.
 * Vault API: `auth/token/renew-self`.
 * @throws VaultError: `denied` for a token that is expired or revoked, or may not; `rejected` for one that is not renewable
 */
export async function renewSelf(
  client: VaultClient,
  token: Secret,
  { incrementSeconds, ...options }: CallOptions & { readonly incrementSeconds?: number } = {},
): Promise<RenewedToken> {
  const name = 'renew the token';
  const body = { increment: incrementSeconds };
  const request = { name, method: 'POST', path: 'auth/token/renew-self', token, body } as const;
  const auth = (await ask(client, request, options)).object('auth');
  return {
    ttlSeconds: auth.number('lease_duration'),
    renewable: auth.boolean('renewable'),
  };
}

/**
 * Revokes a token with that token.
 * Vault API: `auth/token/revoke-self`.
 * @throws VaultError
 */
export async function revokeSelf(
  client: VaultClient,
  token: Secret,
  options?: CallOptions,
): Promise<void> {
  await client.send(
    { name: 'revoke the token', method: 'POST', path: 'auth/token/revoke-self', token },
    options,
  );
}

/** A token role, and what it sets for its tokens. */
export interface TokenRole {
  readonly renewable: boolean;
  /** 0 for none. */
  readonly periodSeconds: number;
  /** 0 for none. */
  readonly explicitMaxTtlSeconds: number;
}

/**
 * Reads a token role. Vault before 1.2 has its `period` and `explicit_max_ttl` under these names alone.
 * Vault API: `auth/token/roles/:role_name`.
 * @throws VaultError: `missing` where there is none, `denied` where the policy does not allow it
 */
export async function readTokenRole(
  client: VaultClient,
  role: string,
  token: Secret,
  options?: CallOptions,
): Promise<TokenRole> {
  const name = `read the token role ${sanitize(role)}`;
  const request = { name, method: 'GET', path: `auth/token/roles/${role}`, token } as const;
  const data = (await ask(client, request, options)).object('data');
  const eitherOf = (field: string) => data.number(`token_${field}`, 0) || data.number(field, 0);
  return {
    renewable: data.boolean('renewable'),
    periodSeconds: eitherOf('period'),
    explicitMaxTtlSeconds: eitherOf('explicit_max_ttl'),
  };
}

/** What a token may do with a path: `update`, `read`, …; `root` all of it, `deny` nothing. */
export type Capabilities = readonly string[];

/**
 * What a token may do with each of some paths, in their order.
 * Vault API: `sys/capabilities-self`.
 * @param token instead of the client's own. It can be new.
 * @throws VaultError
 */
export async function readCapabilities(
  client: VaultClient,
  paths: readonly string[],
  token?: Secret,
): Promise<Capabilities[]> {
  const name = 'look up what the token may do';
  const request = { name, method: 'POST', path: 'sys/capabilities-self' } as const;
  const asked = token === undefined ? request : { ...request, token, upToDate: true };
  const capabilities: Capabilities[] = [];
  for (const batch of capabilityBatches(paths)) {
    const data = (await ask(client, { ...asked, body: { paths: batch } })).object('data');
    capabilities.push(...batch.map((path) => data.texts(path)));
  }
  return capabilities;
}

/** By default, OpenBao refuses a request with more than 1,000 strings (`max_request_json_strings`). */
const PATHS_PER_REQUEST = 500;

/** Splits the paths, or the items that have one path each, into requests to `sys/capabilities-self`. */
export function capabilityBatches<T>(items: readonly T[]): T[][] {
  return [...Map.groupBy(items, (_, index) => Math.floor(index / PATHS_PER_REQUEST)).values()];
}

/** Whether one of these, or everything, is allowed. */
export function allows(capabilities: Capabilities, ...wanted: readonly string[]): boolean {
  return ['root', ...wanted].some((one) => capabilities.includes(one));
}
