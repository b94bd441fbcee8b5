/** Finds out which leases Vault still has. One request covers all pods of a role, and reveals no secret's value. */
import { elements, fields, text } from '../../../shared/base/json.ts';
import { ask, type VaultClient } from '../../../shared/vault/client/vault-client.ts';
import {
  isVaultError,
  NoRouteError,
  RetryableVaultError,
  vaultFailure,
} from '../../../shared/vault/client/vault-error.ts';
import { leaseDigest } from '../../../shared/wire/versions.ts';

/** The path of a secret's metadata never ends with a slash. */
export function isLeaseListPath(path: string): boolean {
  return path.endsWith('/');
}

/**
 * Returns the digests of the leases. A lease's ID is enough to end the lease, so the IDs go no further.
 * @throws VaultError; the signal's reason
 */
export async function listLeases(
  vault: VaultClient,
  path: string,
  signal?: AbortSignal,
): Promise<Set<string>> {
  const request = { name: `list ${path}`, method: 'GET', path, query: 'list=true' } as const;
  const answer = await ask(vault, request, signal && { signal }).catch(vaultFailure);
  if (isVaultError(answer)) {
    if (answer.kind === 'missing' && !(answer instanceof NoRouteError)) return new Set();
    throw answer;
  }
  const { keys } = fields(answer.values['data']);
  if (!Array.isArray(keys))
    throw new RetryableVaultError('malformed', request.name, 'the answer has no list');
  return new Set(elements(keys).map((key) => leaseDigest(text(key) ?? '')));
}
