import type { Logger } from '../../../shared/base/logger.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import type { CallOptions } from '../../../shared/vault/client/vault-client.ts';
import { FinalVaultError, RetryableVaultError } from '../../../shared/vault/client/vault-error.ts';
import { lookupWrappingToken } from '../../../shared/vault/secret-id.ts';
import type { Push } from '../../../shared/wire/push.ts';
import { roleOfCreationPath, secretIdPath } from '../../../shared/wire/role-name.ts';
import { namespacePath } from '../../../shared/wire/vault-address.ts';
import { failedRequest, type LookUpOutcome, refusal } from './push-selector.ts';
import type { Target } from './target.ts';

/**
 * The controller pushes a single-use wrapping token that holds an AppRole secret_id. This looks the token up in Vault,
 * without using it up, and checks that it matches the pod's settings.
 * @throws the abort reason if the signal is aborted
 */
export async function checkToken(
  push: Push,
  target: Target,
  log: Logger,
  options: CallOptions,
): Promise<LookUpOutcome> {
  const { namespace, role, vault } = target;
  const pushedNamespace = push.vaultNamespace;
  if (
    pushedNamespace !== undefined &&
    namespacePath(pushedNamespace) !== namespacePath(namespace ?? '')
  ) {
    const difference = `VAULT_NAMESPACE is ${namespace ?? 'not set'}, but the controller uses the Vault namespace ${sanitize(pushedNamespace)}`;
    // Without VAULT_NAMESPACE, the pod would use a parent of the controller's Vault namespace. Vault would unwrap the
    // token there, but then refuse the login. That would waste the secret_id, so the push is refused first.
    if (namespace === undefined) return pinMismatch(`${difference}: set VAULT_NAMESPACE to it`);
    log.warn({}, difference);
  }
  try {
    const wrapping = await lookupWrappingToken(vault, push.token, options);
    if (wrapping === undefined) return { kind: 'gone' };
    return checkCreationPath(wrapping.creationPath, target, log);
  } catch (error) {
    if (error instanceof RetryableVaultError) return { kind: 'failed', ...failedRequest(error) };
    if (!(error instanceof FinalVaultError)) throw error;
    // Vault before 0.8 answers an unauthenticated lookup in this way. Any other refusal says nothing about its version.
    if (error.kind !== 'rejected' || error.reason !== 'token-required') {
      const failure = failedRequest(error);
      return { kind: 'refused', answer: { result: 'login-refused', ...failure, tokenUsed: false } };
    }
    const problem = 'Vault does not support token lookups';
    const reason = error.detail;
    if (role !== undefined) {
      return pinMismatch(`VAULT_APPROLE is ${role}, but ${problem}: ${reason}`);
    }
    log.warn({ reason }, `${problem}: unwrapping it unchecked`);
    return { kind: 'accepted' };
  }
}

/** Refuses a push that does not match a setting that the pod has fixed, such as VAULT_APPROLE. */
function pinMismatch(reason: string): LookUpOutcome {
  return { kind: 'refused', answer: refusal('pin-mismatch', sanitize(reason)) };
}

/**
 * Checks that a wrapping token holds a secret_id from the expected AppRole mount and, if VAULT_APPROLE is set, for that
 * role.
 * @param creationPath as `sys/wrapping/lookup` spells it, or undefined if this version of Vault omits it
 */
export function checkCreationPath(
  creationPath: string | undefined,
  { mount, role }: Pick<Target, 'mount' | 'role'>,
  log: Logger,
): LookUpOutcome {
  if (creationPath === undefined) {
    if (role !== undefined) {
      return pinMismatch(
        `this Vault does not report which role a token is for; VAULT_APPROLE is ${role}`,
      );
    }
    log.warn({}, 'Vault does not report which role the token is for: unwrapping it unchecked');
    return { kind: 'accepted' };
  }
  const tokenRole = roleOfCreationPath(mount, creationPath);
  if (tokenRole === undefined) {
    return pinMismatch(`the token holds no secret_id of the auth method at ${mount}`);
  }
  if (role !== undefined && tokenRole !== role) {
    return pinMismatch(
      `the token is for ${secretIdPath(mount, tokenRole)}, VAULT_APPROLE is ${role}`,
    );
  }
  log.debug({ role: tokenRole }, 'the token wraps a secret_id for this role');
  return { kind: 'accepted' };
}
