import { count, fields, time } from '../base/json.ts';
import { ask, type VaultClient } from '../vault/client/vault-client.ts';
import { isVaultError, RetryableVaultError, vaultFailure } from '../vault/client/vault-error.ts';
import { type KvVersion, NO_VERSION } from '../wire/versions.ts';

export interface LatestVersion extends KvVersion {
  /** The secret is deleted, destroyed or was never written, so a new pod could not read it. */
  readonly isDeleted: boolean;
  /** How long ago the version was written, by Vault's clock. */
  readonly ageMs: number;
}

const NO_SECRET = { ...NO_VERSION, isDeleted: true, ageMs: Infinity };

/**
 * Reads `MOUNT/metadata/NAME` of a KV version 2 engine. The metadata reveals neither the secret's values nor its keys.
 * @param now milliseconds since the Unix epoch, used if Vault's response has no Date header
 * @throws VaultError if the request fails
 * @throws the abort reason if the signal is aborted
 */
export async function readLatestVersion(
  vault: VaultClient,
  path: string,
  now: number,
  signal: AbortSignal,
): Promise<LatestVersion> {
  const name = `read ${path}`;
  let vaultTime = now;
  const onDate = (header: string) => {
    vaultTime = time(header) ?? now;
  };
  const request = { name, method: 'GET', path } as const;
  // `vaultFailure` returns a VaultError as the result, and rethrows any other error.
  const answer = await ask(vault, request, { signal, onDate }).catch(vaultFailure);
  if (isVaultError(answer)) {
    if (answer.kind === 'missing') return NO_SECRET;
    throw answer;
  }
  const { current_version: current, versions } = fields(answer.values['data']);
  const version = count(current);
  if (version === 0) return NO_SECRET;
  const { created_time, deletion_time, destroyed } = fields(fields(versions)[String(version)]);
  const createdAt = time(created_time);
  if (version === undefined || createdAt === undefined) {
    throw new RetryableVaultError('malformed', name, 'the answer names no version');
  }
  // With delete_version_after, `deletion_time` can be in the future. The Date header is rounded down to a whole
  // second, so Vault's real time can be up to a second later.
  const isDeleted = destroyed === true || (time(deletion_time) ?? Infinity) < vaultTime + 1_000;
  return { version, createdAt, isDeleted, ageMs: Math.max(0, vaultTime - createdAt) };
}
