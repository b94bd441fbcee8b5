import { Secret } from '../base/secret.ts';
import { ask, type CallOptions, type VaultClient } from './client/vault-client.ts';
import { FinalVaultError } from './client/vault-error.ts';

export interface AppRoleCredentials {
  /** Where the AppRole method is mounted, such as `approle`. */
  readonly mount: string;
  readonly roleId: string;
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
  const ifDenied = 'failed logins may have locked the role for 15 minutes (user lockout)';
  return logIn(client, { name: 'log in with the AppRole', mount, body, ifDenied }, options);
}

export interface KubernetesCredentials {
  /** Where the Kubernetes method is mounted, such as `kubernetes`. */
  readonly mount: string;
  readonly role: string;
  /** The token of a Kubernetes service account. */
  readonly jwt: Secret;
}

/**
 * Logs in with the token of a service account.
 * Vault API: Kubernetes auth method, "Login".
 * @throws VaultError: `denied` for a token or account that Vault does not accept, `rejected` for an unknown role
 */
export function loginKubernetes(
  client: VaultClient,
  { mount, role, jwt }: KubernetesCredentials,
  options?: CallOptions,
): Promise<ClientToken> {
  const name = 'log in with the service account';
  const ifDenied = `check that auth/${mount} is enabled, can verify tokens of this cluster, and that its role allows this service account and namespace`;
  return logIn(client, { name, mount, body: { role, jwt }, ifDenied }, options);
}

interface LoginRequest {
  /** What is asked, for errors. */
  readonly name: string;
  /** Where the auth method is mounted, below `auth/`. */
  readonly mount: string;
  readonly body: Readonly<Record<string, string | Secret>>;
  /** What to check if Vault answers only that it denies the login. */
  readonly ifDenied: string;
}

export interface ClientToken {
  readonly token: Secret;
  /** Empty for a batch token, which has none. */
  readonly accessor: string;
  readonly leaseDurationSeconds: number;
  readonly renewable: boolean;
  /** How many requests it allows; 0 for any number. */
  readonly uses: number;
}

/**
 * Logs in at an auth method: all answer alike.
 * @throws VaultError: `rejected` also if login MFA is enforced
 */
async function logIn(
  client: VaultClient,
  { name, mount, body, ifDenied }: LoginRequest,
  options?: CallOptions,
): Promise<ClientToken> {
  const path = `auth/${mount}/login`;
  const request = { name, method: 'POST', path, token: 'none', upToDate: true, body } as const;
  const answer = await ask(client, request, options).catch((error: unknown) => {
    if (!(error instanceof FinalVaultError && error.kind === 'denied')) throw error;
    throw new FinalVaultError('denied', name, `${error.detail}; ${ifDenied}`);
  });
  const auth = answer.object('auth');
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
  };
}
