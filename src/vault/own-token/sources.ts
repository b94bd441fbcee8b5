import { messageOf } from '../../base/errors.ts';
import {
  type FileReading,
  type FollowedText,
  followFile,
  type ReadTextFile,
} from '../../base/follow-file.ts';
import { sanitize } from '../../base/sanitize.ts';
import { Secret } from '../../base/secret.ts';
import { credentialProblem } from '../../base/user-text.ts';
import type { VaultClient } from '../client/vault-client.ts';
import { FinalVaultError } from '../client/vault-error.ts';
import { isSecretIdRejected, loginAppRole, loginKubernetes } from '../login.ts';

/** Where the controller's token comes from. */
export type TokenSource = GivenSource | LoginSource;

/** A token that is configured, or written to a file by something else. */
export interface GivenSource {
  readonly kind: 'given';
  /** Whether it may be replaced. */
  readonly changes: boolean;
  /** Passes on the token now, and each replacement later. */
  follow(listener: GivenListener): FollowedText;
}

interface GivenListener {
  offered(token: Secret): void;
  /** There is no token. `detail` is sanitised. */
  unreadable(detail: string): void;
}

/** An auth method: each login makes a new token. */
export interface LoginSource {
  readonly kind: 'login';
  /** @throws VaultError, or UnreadableCredentialError */
  logIn(signal: AbortSignal): Promise<Secret>;
}

/** The token in the configuration. */
export function fixedToken(token: Secret): GivenSource {
  return {
    kind: 'given',
    changes: false,
    follow(listener) {
      listener.offered(token);
      return { look: () => {}, stop: () => {} };
    },
  };
}

/** The token in a file, such as a mounted Secret or the sink of Vault Agent. Follows its changes. */
export function tokenInFile(path: string, reading: FileReading): GivenSource {
  return {
    kind: 'given',
    changes: true,
    follow: ({ offered, unreadable }) =>
      followFile(path, reading, {
        changed: (text) => offered(parseCredential(path, text)),
        failed: (error) => unreadable(asUnreadable(error).message),
      }),
  };
}

/** Logs in with a service account's token. Reads the file each time, since the kubelet replaces it. */
export function kubernetesLogin(
  client: VaultClient,
  { mount, role, jwtFile }: { mount: string; role: string; jwtFile: string },
  read: ReadTextFile,
): LoginSource {
  return {
    kind: 'login',
    async logIn(signal) {
      const jwt = await readCredential(jwtFile, read);
      return (await loginKubernetes(client, { mount, role, jwt }, { signal })).token;
    },
  };
}

/**
 * Five rejected secret_ids lock the role for 15 minutes, unless 15 minutes pass between two of them (user lockout).
 * With an hour between the attempts of each controller, four controllers never lock it.
 */
const REJECTED_AGAIN_MS = 60 * 60_000;

/** Logs in with a role_id and a secret_id, whose file is read each time. */
export function appRoleLogin(
  client: VaultClient,
  { mount, roleId, secretIdFile }: { mount: string; roleId: string; secretIdFile: string },
  { read, clock }: Pick<FileReading, 'read' | 'clock'>,
): LoginSource {
  let rejected: { secretId: string; until: number; error: FinalVaultError } | undefined;
  return {
    kind: 'login',
    async logIn(signal) {
      const secretId = await readCredential(secretIdFile, read);
      if (rejected?.secretId === secretId.reveal() && clock.now() < rejected.until) {
        throw rejected.error;
      }
      try {
        return (await loginAppRole(client, { mount, roleId, secretId }, { signal })).token;
      } catch (error) {
        if (!isSecretIdRejected(error)) throw error;
        const remedy = `check roleId, and write a new secret_id to ${sanitize(secretIdFile)} (the rejected one is tried only once an hour, since failed logins lock the role)`;
        rejected = {
          secretId: secretId.reveal(),
          until: clock.now() + REJECTED_AGAIN_MS,
          error: new FinalVaultError('rejected', error.request, `${error.detail}; ${remedy}`),
        };
        throw rejected.error;
      }
    },
  };
}

/** A file does not contain a credential. The message repeats nothing of its content. */
export class UnreadableCredentialError extends Error {
  override readonly name = 'UnreadableCredentialError';
}

/** @throws UnreadableCredentialError */
export async function readCredential(path: string, read: ReadTextFile): Promise<Secret> {
  let text: string;
  try {
    text = await read(path);
  } catch (cause) {
    throw asUnreadable(cause);
  }
  return parseCredential(path, text);
}

/** Turns an error of reading or parsing into an UnreadableCredentialError. */
function asUnreadable(cause: unknown): UnreadableCredentialError {
  if (cause instanceof UnreadableCredentialError) return cause;
  return new UnreadableCredentialError(sanitize(messageOf(cause)), { cause });
}

/**
 * The credential in a file's text, without the newline that editors add.
 * @throws UnreadableCredentialError
 */
function parseCredential(path: string, text: string): Secret {
  const value = text.trim();
  const problem = credentialProblem(value);
  if (problem === undefined) return new Secret(value);
  throw new UnreadableCredentialError(`the file ${sanitize(path)} ${problem}`);
}
