/** Reads Vault for one entry, with a token that is obtained only when the entry needs one. */

import type { RetryDeps } from '../../pod/base/retry.ts';
import type { VaultAccess } from '../../pod/context/pod-secrets.ts';
import { SecretReader } from '../../pod/secrets/read/reader.ts';
import { messageOf } from '../../shared/base/errors.ts';
import { Secret } from '../../shared/base/secret.ts';
import { RetryableVaultError } from '../../shared/vault/client/vault-error.ts';
import type { ClientToken } from '../../shared/vault/token.ts';
import { InitError } from '../../shared/wire/termination.ts';
import { EntryError } from '../entry-error.ts';
import type { Reading } from '../entry-keeper.ts';
import type { HeldLogin } from './held-login.ts';

/** No request is sent with it, because the guard logs in first. */
const NOT_LOGGED_IN: ClientToken = {
  token: new Secret('none'),
  accessor: '',
  leaseDurationSeconds: 0,
  renewable: false,
  uses: 0,
};

export function readingWith(
  deps: RetryDeps,
  held: HeldLogin,
  given: Omit<VaultAccess, 'login'>,
): Reading {
  const access = { ...given, login: NOT_LOGGED_IN };
  const reader = new SecretReader(deps, access);
  return {
    reader,
    seen: new Map(),
    async guard(requested) {
      access.login = await held.get().catch((error: unknown) => {
        throw loginError(error, given.role);
      });
      await reader.load(requested).catch((error: unknown) => {
        if (error instanceof InitError && error.reason === 'secret-denied') held.suspect();
        throw error;
      });
    },
  };
}

function loginError(error: unknown, role: string): InitError {
  const text = `the writer cannot log in with the role ${role}: ${messageOf(error)}`;
  if (error instanceof RetryableVaultError) return new InitError('vault-unavailable', text);
  return new EntryError(new InitError('secret-rejected', text), { cause: 'no-login' });
}
