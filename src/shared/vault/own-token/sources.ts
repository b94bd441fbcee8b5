import { join } from 'node:path';
import type { Clock } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import type { ReadTextFile } from '../../base/keep-fresh.ts';
import { sanitize } from '../../base/sanitize.ts';
import { type OwnTokenSettings, Secret } from '../../base/secret.ts';
import { credentialProblem } from '../../base/user-text.ts';
import type { CallOptions, VaultClient } from '../client/vault-client.ts';
import { FinalVaultError } from '../client/vault-error.ts';
import { loginAppRole, loginKubernetes } from '../token.ts';

/** Makes a new token each time. Throws VaultError, or UnreadableCredentialError. */
export type ControllerLogin = (options?: CallOptions) => Promise<Secret>;

export interface LoginDeps {
  /** Its own token, if it has one, is never used: requests carry the token they are about. */
  readonly client: VaultClient;
  readonly clock: Clock;
  readonly read: ReadTextFile;
  readonly serviceAccountDir: string;
}

type LoginSettings = Extract<OwnTokenSettings, { mount: string }>;

/** Each login reads its file again, since the kubelet replaces it. */
export function loginBy(settings: LoginSettings, deps: LoginDeps): ControllerLogin {
  if (settings.kind === 'approle') return appRoleLogin(settings, deps);
  const { mount, role, jwtFile = join(deps.serviceAccountDir, 'token') } = settings;
  return async (options) => {
    const jwt = await readCredential(jwtFile, deps.read);
    return (await loginKubernetes(deps.client, { mount, role, jwt }, options)).token;
  };
}

/**
 * Five rejected secret_ids lock the role for 15 minutes, unless 15 minutes pass between two of them (user lockout).
 * With an hour between the attempts of each controller, four controllers never lock it.
 */
const REJECTED_AGAIN_MS = 60 * 60_000;

function appRoleLogin(
  { mount, roleId, secretIdFile }: Extract<LoginSettings, { kind: 'approle' }>,
  { client, read, clock }: LoginDeps,
): ControllerLogin {
  let rejected: { secretId: string; until: number; error: FinalVaultError } | undefined;
  return async (options) => {
    const secretId = await readCredential(secretIdFile, read);
    if (rejected?.secretId === secretId.reveal() && clock.now() < rejected.until) {
      throw rejected.error;
    }
    try {
      return (await loginAppRole(client, { mount, roleId, secretId }, options)).token;
    } catch (error) {
      if (!(error instanceof FinalVaultError && error.reason === 'secret-id-rejected')) throw error;
      const remedy = `check roleId, and write a new secret_id to ${sanitize(secretIdFile)} (the rejected one is tried only once an hour, since failed logins lock the role)`;
      rejected = {
        secretId: secretId.reveal(),
        until: clock.now() + REJECTED_AGAIN_MS,
        error: new FinalVaultError('rejected', error.request, `${error.detail}; ${remedy}`, error),
      };
      throw rejected.error;
    }
  };
}

/** A file does not contain a credential. The message repeats nothing of its content. */
export class UnreadableCredentialError extends Error {
  override readonly name = 'UnreadableCredentialError';
}

/** @throws UnreadableCredentialError */
export async function readCredential(path: string, read: ReadTextFile): Promise<Secret> {
  try {
    return parseCredential(path, await read(path));
  } catch (cause) {
    throw asUnreadable(cause);
  }
}

export function asUnreadable(cause: unknown): UnreadableCredentialError {
  if (cause instanceof UnreadableCredentialError) return cause;
  return new UnreadableCredentialError(sanitize(messageOf(cause)), { cause });
}

/**
 * The credential in a file's text, without the newline that editors add.
 * @throws UnreadableCredentialError
 */
export function parseCredential(path: string, text: string): Secret {
  const value = text.trim();
  const problem = credentialProblem(value);
  if (problem === undefined) return new Secret(value);
  throw new UnreadableCredentialError(`the file ${sanitize(path)} ${problem}`);
}
