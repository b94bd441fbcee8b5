import { join } from 'node:path';
import { messageOf } from '../../base/errors.ts';
import {
  type FileReading,
  type FollowedText,
  followFile,
  type ReadTextFile,
} from '../../base/follow-file.ts';
import { sanitize } from '../../base/sanitize.ts';
import { type OwnTokenSettings, Secret } from '../../base/secret.ts';
import { credentialProblem } from '../../base/user-text.ts';
import { saysSecretIdRejected } from '../../wire/answer.ts';
import type { CallOptions, VaultClient } from '../client/vault-client.ts';
import { FinalVaultError } from '../client/vault-error.ts';
import { loginAppRole, loginKubernetes } from '../login.ts';

/** Where the controller's token comes from. */
export type TokenSource = GivenSource | { readonly kind: 'login'; readonly logIn: LogIn };

/** A token that is configured, or written to a file by something else. */
interface GivenSource {
  readonly kind: 'given';
  /** Whether it may be replaced. */
  readonly changes: boolean;
  /** Passes on the token now, and each replacement later. */
  follow(listener: GivenListener): FollowedText | undefined;
}

interface GivenListener {
  offered(token: Secret): void;
  /** There is no token. `detail` is sanitised. */
  unreadable(detail: string): void;
}

/** Makes a new token each time. Throws VaultError, or UnreadableCredentialError. */
type LogIn = (options?: CallOptions) => Promise<Secret>;

interface SourceParts extends FileReading {
  readonly client: VaultClient;
  readonly serviceAccountDir: string;
}

export function tokenSource(settings: OwnTokenSettings, parts: SourceParts): TokenSource {
  switch (settings.kind) {
    case 'token': {
      const follow = ({ offered }: GivenListener): undefined => {
        offered(settings.token);
      };
      return { kind: 'given', changes: false, follow };
    }
    case 'file': {
      // Such as a mounted Secret, or the sink of Vault Agent.
      const follow = ({ offered, unreadable }: GivenListener) =>
        followFile(settings.path, parts, {
          changed: (text) => offered(parseCredential(settings.path, text)),
          failed: (error) => unreadable(asUnreadable(error).message),
        });
      return { kind: 'given', changes: true, follow };
    }
    default:
      return { kind: 'login', logIn: loginBy(settings, parts) };
  }
}

type LoginSettings = Extract<OwnTokenSettings, { mount: string }>;

/** Each login reads its file again, since the kubelet replaces it. */
export function loginBy(settings: LoginSettings, parts: Omit<SourceParts, 'random'>): LogIn {
  if (settings.kind === 'approle') return appRoleLogin(settings, parts);
  const { mount, role, jwtFile = join(parts.serviceAccountDir, 'token') } = settings;
  return async (options) => {
    const jwt = await readCredential(jwtFile, parts.read);
    return (await loginKubernetes(parts.client, { mount, role, jwt }, options)).token;
  };
}

/**
 * Five rejected secret_ids lock the role for 15 minutes, unless 15 minutes pass between two of them (user lockout).
 * With an hour between the attempts of each controller, four controllers never lock it.
 */
const REJECTED_AGAIN_MS = 60 * 60_000;

function appRoleLogin(
  { mount, roleId, secretIdFile }: Extract<LoginSettings, { kind: 'approle' }>,
  { client, read, clock }: Omit<SourceParts, 'random'>,
): LogIn {
  let rejected: { secretId: string; until: number; error: FinalVaultError } | undefined;
  return async (options) => {
    const secretId = await readCredential(secretIdFile, read);
    if (rejected?.secretId === secretId.reveal() && clock.now() < rejected.until) {
      throw rejected.error;
    }
    try {
      return (await loginAppRole(client, { mount, roleId, secretId }, options)).token;
    } catch (error) {
      if (!(error instanceof FinalVaultError && saysSecretIdRejected(error.detail))) throw error;
      const remedy = `check roleId, and write a new secret_id to ${sanitize(secretIdFile)} (the rejected one is tried only once an hour, since failed logins lock the role)`;
      rejected = {
        secretId: secretId.reveal(),
        until: clock.now() + REJECTED_AGAIN_MS,
        error: new FinalVaultError('rejected', error.request, `${error.detail}; ${remedy}`),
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
