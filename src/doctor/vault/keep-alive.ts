import { formatDuration } from '../../base/duration.ts';
import { ACCESSOR_PATHS, RISKS, vaultAccessors } from '../../tokens/accessors.ts';
import { type ClaimingPod, hasEnded, KEEP_ALIVE } from '../../tokens/claim.ts';
import type { VaultClient } from '../../vault/client/vault-client.ts';
import { isVaultError, vaultFailure } from '../../vault/client/vault-error.ts';
import { allows, readCapabilities } from '../../vault/token.ts';
import { examineVault } from '../examine-vault.ts';
import { about, type Finding } from '../finding.ts';
import type { VaultParts } from '../parts.ts';

/** Checks that the controller's policy has what `tokens.keepAlive` needs. */
export async function examineKeepAlive(client: VaultClient | undefined): Promise<Finding> {
  const it = about('vault.keep-alive');
  if (client === undefined) return it.skipped('cannot query Vault');
  const granted = await readCapabilities(client, ACCESSOR_PATHS).catch(vaultFailure);
  if (isVaultError(granted)) {
    return it.failed(
      `cannot check what the token may do: ${granted.detail}`,
      'check that Vault is healthy',
    );
  }
  const denied = ACCESSOR_PATHS.filter((_, at) => !allows(granted[at] ?? [], 'update'));
  if (denied.length === 0) return it.ok('the token may renew and revoke pod tokens');
  const rules = denied.map((path) => `path "${path}" { capabilities = ["update"] }`);
  return it.failed(
    "the controller's token lacks permissions that tokens.keepAlive needs",
    `add this to one of the token's policies: ${rules.join(' ')}`,
  );
}

/** Checks that the token of a served pod will last as long as the pod, without renewing it. */
export async function examinePodToken(parts: VaultParts, pod: ClaimingPod): Promise<Finding[]> {
  const { tokens, vault } = parts.settings;
  if (!tokens.keepAlive || hasEnded(pod)) return [];
  const it = about('pod.token');
  const { claim } = pod;
  if (claim === 'opted-out') return [it.skipped(`the pod opts out with ${KEEP_ALIVE}`)];
  if (claim === undefined) return [it.skipped('its sidecar or its app looks after the token')];
  const { client, findings } = await examineVault(parts);
  const before = [...findings, await examineKeepAlive(client)];
  if (client === undefined) return [...before, it.skipped('cannot query Vault')];
  const found = await vaultAccessors(client, vault.appRoleMount).lookUp(claim).catch(vaultFailure);
  if (isVaultError(found)) return [...before, it.skipped(`its lookup failed: ${found.detail}`)];
  const left = found.isOwn ? `; it has ${formatDuration(found.leftMs)} left` : '';
  if (found.risk === undefined) return [...before, it.ok(`its token can be kept alive${left}`)];
  const [reason, remedy] = RISKS[found.risk];
  return [...before, (found.risk === 'gone' ? it.failed : it.warning)(reason + left, remedy)];
}
