import type { Logger } from '../../base/logger.ts';
import { sanitize } from '../../base/sanitize.ts';
import type { CallOptions } from '../../vault/client/vault-client.ts';
import { FinalVaultError, RetryableVaultError } from '../../vault/client/vault-error.ts';
import { lookupWrappingToken } from '../../vault/secret-id.ts';
import type { Push } from '../../wire/push.ts';
import { roleOfCreationPath, secretIdPath } from '../../wire/role-name.ts';
import { namespacePath } from '../../wire/vault-address.ts';
import { type LookUpOutcome, refusal } from './push-selector.ts';
import type { Target } from './target.ts';

/**
 * Asks Vault whether a pushed token may be exchanged here, without using up the token.
 * @throws the signal's reason
 */
export async function checkToken(
  push: Push,
  target: Target,
  log: Logger,
  options: CallOptions,
): Promise<LookUpOutcome> {
  const { namespace, role, vault } = target;
  const pushed = push.vaultNamespace;
  if (pushed !== undefined && namespacePath(pushed) !== namespacePath(namespace ?? '')) {
    const difference = `VAULT_NAMESPACE is ${namespace ?? 'not set'}, but the controller uses the Vault namespace ${sanitize(pushed)}`;
    // A parent namespace looks a token up and unwraps it, too, but then refuses the login, and the secret_id is lost.
    if (namespace === undefined) return mismatch(`${difference}: set VAULT_NAMESPACE to it`);
    log.warn({}, difference);
  }
  try {
    const found = await lookupWrappingToken(vault, push.token, options);
    if (found === undefined) return { kind: 'gone' };
    return checkCreationPath(found.creationPath, target, log);
  } catch (error) {
    if (error instanceof RetryableVaultError) return { kind: 'failed', reason: error.message };
    if (!(error instanceof FinalVaultError)) throw error;
    // Vault before 0.8 has no lookup without a token, so a pinned role cannot be checked.
    const problem = 'Vault does not support token lookups';
    const reason = error.detail;
    if (role !== undefined) return mismatch(`VAULT_APPROLE is ${role}, but ${problem}: ${reason}`);
    log.warn({ reason }, `${problem}: unwrapping it unchecked`);
    return { kind: 'accepted' };
  }
}

function mismatch(reason: string): LookUpOutcome {
  return { kind: 'refused', answer: refusal('pin-mismatch', sanitize(reason)) };
}

/**
 * Whether a wrapping token holds a secret_id that may be exchanged here: one minted at the AppRole
 * mount, and for `role` where one is pinned. The path is in Vault's own spelling.
 * @param creationPath from `sys/wrapping/lookup`; undefined if this version of Vault omits it
 */
export function checkCreationPath(
  creationPath: string | undefined,
  { mount, role }: Pick<Target, 'mount' | 'role'>,
  log: Logger,
): LookUpOutcome {
  if (creationPath === undefined) {
    if (role !== undefined) {
      return mismatch(
        `this Vault does not report which role a token is for; VAULT_APPROLE is ${role}`,
      );
    }
    log.warn({}, 'Vault does not report which role the token is for: unwrapping it unchecked');
    return { kind: 'accepted' };
  }
  const made = roleOfCreationPath(mount, creationPath);
  if (made === undefined) {
    return mismatch(`the token holds no secret_id of the auth method at ${mount}`);
  }
  if (role !== undefined && made !== role) {
    return mismatch(`the token is for ${secretIdPath(mount, made)}, VAULT_APPROLE is ${role}`);
  }
  log.debug({ role: made }, 'the token wraps a secret_id for this role');
  return { kind: 'accepted' };
}
