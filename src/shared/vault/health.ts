import { fieldsIn } from '../base/json.ts';
import type { CallOptions, VaultClient } from './client/vault-client.ts';
import { isVaultError, vaultFailure } from './client/vault-error.ts';

/**
 * A standby serves or forwards requests, so it counts as healthy. A sealed node answers 200 too, so that the connection
 * stays open, and the caller's next request gets that node's own error message.
 */
const QUERY = 'standbyok=true&perfstandbyok=true&sealedcode=200';

/**
 * Whether an unsealed node of Vault answers. Vault doesn't audit this request. Neither result proves that other requests
 * would end alike: a full audit disk fails only those, and a proxy may block only this path.
 * Vault API: `sys/health`.
 * @param client must have no Vault namespace, because the path exists only in the root namespace
 */
export async function isHealthy(client: VaultClient, options?: CallOptions): Promise<boolean> {
  const name = "check Vault's health";
  const request = { name, method: 'GET', path: 'sys/health', query: QUERY, token: 'none' } as const;
  const answer = await client.send(request, options).catch(vaultFailure);
  return !isVaultError(answer) && fieldsIn(answer)['sealed'] === false;
}
