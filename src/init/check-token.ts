import type { Logger } from '../base/logger.ts';
import { sanitize } from '../base/sanitize.ts';
import type { CallOptions } from '../vault/client/vault-client.ts';
import { FinalVaultError, RetryableVaultError } from '../vault/client/vault-error.ts';
import { lookupWrappingToken } from '../vault/secret-id.ts';
import type { Answer } from '../wire/answer.ts';
import type { Push } from '../wire/push.ts';
import { roleOfCreationPath, secretIdPath } from '../wire/role-name.ts';
import type { Target } from './target.ts';

/** The result of looking up a pushed token. */
export type LookUpOutcome =
  | { readonly kind: 'accepted' }
  | { readonly kind: 'refused'; readonly answer: Answer }
  /** Vault does not know the token. */
  | { readonly kind: 'gone' }
  /** Vault did not answer. */
  | { readonly kind: 'failed'; readonly reason: string };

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
  const wrongNamespace = checkNamespace(push, target, log);
  if (wrongNamespace !== undefined) return mismatch(wrongNamespace);
  try {
    const found = await lookupWrappingToken(target.vault, push.token, options);
    if (found === undefined) return { kind: 'gone' };
    return checkCreationPath(found.creationPath, target, log);
  } catch (error) {
    if (error instanceof RetryableVaultError) return { kind: 'failed', reason: error.message };
    if (!(error instanceof FinalVaultError)) throw error;
    return lookUpRefused(error, target, log);
  }
}

/**
 * A parent namespace looks a token up and unwraps it, too, but then refuses the login, and the secret_id is lost.
 * @returns why the token is refused; undefined if it may be used
 */
function checkNamespace(push: Push, { namespace }: Target, log: Logger): string | undefined {
  const { vaultNamespace: pushed } = push;
  if (pushed === undefined || pathOf(pushed) === pathOf(namespace ?? '')) return undefined;
  const difference = `VAULT_NAMESPACE is ${namespace ?? 'not set'}, but the controller uses the Vault namespace ${sanitize(pushed)}`;
  if (namespace === undefined) return `${difference}: set VAULT_NAMESPACE to it`;
  log.warn({}, difference);
  return undefined;
}

/** Vault ignores slashes at the ends; `root` is the namespace without a name. */
function pathOf(namespace: string): string {
  return namespace.replace(/^\/+|\/+$/g, '').replace(/^root$/, '');
}

/** Vault before 0.8 has no lookup without a token, so a pinned role cannot be checked. */
function lookUpRefused(error: FinalVaultError, { role }: Target, log: Logger): LookUpOutcome {
  if (role === undefined) {
    log.warn(
      { reason: error.detail },
      'Vault does not support token lookups: unwrapping it unchecked',
    );
    return { kind: 'accepted' };
  }
  return mismatch(
    `VAULT_APPROLE is ${role}, but Vault does not support token lookups: ${error.detail}`,
  );
}

function mismatch(reason: string): LookUpOutcome {
  const answer = { result: 'pin-mismatch', reason: sanitize(reason), tokenUsed: false } as const;
  return { kind: 'refused', answer };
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
