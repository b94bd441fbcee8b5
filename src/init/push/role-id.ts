import type { Secret } from '../../base/secret.ts';
import type { CallOptions } from '../../vault/client/vault-client.ts';
import { FinalVaultError } from '../../vault/client/vault-error.ts';
import { readRoleId } from '../../vault/token.ts';
import { InitError } from '../../wire/termination.ts';
import type { AccountLogin } from '../login-settings.ts';
import type { OwnPod } from '../pod.ts';
import { logInWithAccount } from '../service-account.ts';
import type { Target } from './target.ts';

/**
 * Gets the role_id of a namespace's role with the token of the service account. The controllers cannot read it, so
 * neither their token nor the pod's is enough to log in.
 * @throws RetryableVaultError, or InitError for a refusal
 */
export async function fetchRoleId(
  pod: Pick<OwnPod, 'readFile' | 'log'>,
  account: AccountLogin,
  { vault, mount, role }: Target,
  options: CallOptions,
): Promise<Secret> {
  const path = `auth/${mount}/role/${role}/role-id`;
  const { token } = await logInWithAccount(pod, vault, account, options);
  try {
    return await readRoleId(vault, path, token, options);
  } catch (error) {
    if (!(error instanceof FinalVaultError)) throw error;
    const problem =
      error.kind === 'denied'
        ? `the policy of auth/${account.mount}/role/${account.role} is missing or was changed, or ${role} is another namespace's role`
        : error.kind === 'missing'
          ? 'the role was deleted after the push'
          : error.detail;
    throw new InitError('login-refused', `the service account cannot read ${path}: ${problem}`);
  }
}
