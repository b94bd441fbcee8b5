import { Secret } from '../base/secret.ts';
import { secretIdPath } from '../wire/role-name.ts';
import { ask, type CallOptions, type VaultClient } from './client/vault-client.ts';
import { FinalVaultError, vaultFailure } from './client/vault-error.ts';

export interface MintRequest {
  /** Where the AppRole method is mounted, such as `approle`. */
  readonly mount: string;
  readonly role: string;
  readonly wrappingTtlSeconds: number;
  /** Goes to Vault's audit log, and onto the identity alias that all pods of the role share. */
  readonly metadata?: Readonly<Record<string, string>>;
  /** CIDR blocks from which the secret_id may be used. */
  readonly cidrList?: readonly string[];
  /** CIDR blocks from which the token that it logs in to may be used. */
  readonly tokenBoundCidrs?: readonly string[];
}

/** A secret_id that is still inside its wrapping token. */
export interface MintedSecretId {
  /** The wrapping token. */
  readonly token: Secret;
  /** The secret_id's accessor, to destroy it without unwrapping it. Old versions of Vault omit it. */
  readonly accessor: string | undefined;
  /** RFC 3339, by Vault's clock. */
  readonly creationTime: string;
  readonly ttlSeconds: number;
}

/**
 * Asks for a response-wrapped secret_id of a role.
 * Vault API: AppRole, "Generate new secret ID"; response wrapping.
 * @throws VaultError: `missing` where the role does not exist, `denied` where the policy does not allow it, `rejected` if
 * the answer is not wrapped
 */
export async function mintSecretId(
  client: VaultClient,
  { mount, role, wrappingTtlSeconds, metadata, cidrList, tokenBoundCidrs }: MintRequest,
): Promise<MintedSecretId> {
  const name = `mint a secret_id for role ${role}`;
  const body = {
    // Vault expects a JSON object in a string here.
    metadata: metadata && JSON.stringify(metadata),
    cidr_list: cidrList,
    token_bound_cidrs: tokenBoundCidrs,
  };
  const path = secretIdPath(mount, role);
  const request = { name, method: 'POST', path, wrappingTtlSeconds, body } as const;
  const answer = await ask(client, request);
  if (answer.values['data'] && !answer.values['wrap_info']) {
    const cause = 'a proxy may be stripping the X-Vault-Wrap-TTL header';
    throw new FinalVaultError('rejected', name, `Vault did not wrap the secret_id: ${cause}`);
  }
  const wrapInfo = answer.object('wrap_info');
  return {
    token: new Secret(wrapInfo.text('token')),
    accessor: wrapInfo.optionalText('wrapped_accessor'),
    creationTime: wrapInfo.text('creation_time'),
    ttlSeconds: wrapInfo.number('ttl'),
  };
}

interface WrappingLookup {
  /** The path of the request whose answer is wrapped. Vault before 0.8 omits it. */
  readonly creationPath: string | undefined;
  readonly creationTtlSeconds: number;
}

/**
 * Looks up a wrapping token without using it. The token goes in the body: Vault before 0.8 would
 * use it up if it came as X-Vault-Token.
 * Vault API: `sys/wrapping/lookup`.
 * @returns undefined if the token is gone
 * @throws VaultError
 */
export async function lookupWrappingToken(
  client: VaultClient,
  token: Secret,
  options?: CallOptions,
): Promise<WrappingLookup | undefined> {
  const name = 'look up a wrapping token';
  const path = 'sys/wrapping/lookup';
  const request = { name, method: 'POST', path, token: 'none', body: { token } } as const;
  const data = (await ask(client, request, options).catch(ifGone))?.object('data');
  if (data === undefined) return undefined;
  return {
    creationPath: data.optionalText('creation_path'),
    creationTtlSeconds: data.number('creation_ttl'),
  };
}

export interface Unwrapped {
  readonly secretId: Secret;
  readonly accessor: string;
  /** How many logins it allows; 0 where that is unlimited or unknown. */
  readonly uses: number;
}

/**
 * Unwraps the secret_id, which uses up the wrapping token.
 * Vault API: `sys/wrapping/unwrap`.
 * @returns undefined if the token is gone
 * @throws VaultError; a retryable one says in `maybeDone` whether the token may be used up
 */
export async function unwrapSecretId(
  client: VaultClient,
  token: Secret,
  options?: CallOptions,
): Promise<Unwrapped | undefined> {
  const name = 'unwrap a secret_id';
  const request = { name, method: 'POST', path: 'sys/wrapping/unwrap', token } as const;
  const data = (await ask(client, request, options).catch(ifGone))?.object('data');
  if (data === undefined) return undefined;
  return {
    secretId: new Secret(data.text('secret_id')),
    accessor: data.text('secret_id_accessor'),
    uses: data.number('secret_id_num_uses', 0),
  };
}

/** A wrapping token that is used up, expired, revoked or unknown is gone: Vault gives the same answer to all of these. */
function ifGone(error: unknown): undefined {
  if (vaultFailure(error).reason !== 'wrapping-token-gone') throw error;
}

export interface MintedAccessor {
  readonly mount: string;
  /** As it was written at the mint. */
  readonly role: string;
  /** The secret_id's own, not the wrapping token's. */
  readonly accessor: string;
}

/**
 * Destroys a secret_id by its accessor. Succeeds if it no longer exists.
 * Vault API: AppRole, "Destroy AppRole secret ID accessor".
 * @throws VaultError: `denied` where the policy does not allow it
 */
export async function destroySecretId(
  client: VaultClient,
  { mount, role, accessor }: MintedAccessor,
): Promise<void> {
  const name = `destroy a secret_id of role ${role}`;
  const path = `${secretIdPath(mount, role)}-accessor/destroy`;
  const body = { secret_id_accessor: accessor };
  try {
    await client.send({ name, method: 'POST', path, body });
  } catch (error) {
    if (vaultFailure(error).reason !== 'secret-id-gone') throw error;
  }
}
