/**
 * Lets a restarted sidecar continue with its saved Vault token. Otherwise it has to log in again, usually with a push:
 * a credential that a controller sends to the pod.
 */

import { Secret } from '../../shared/base/secret.ts';
import { vaultFailure } from '../../shared/vault/client/vault-error.ts';
import type { ClientToken } from '../../shared/vault/token.ts';
import type { Answer } from '../../shared/wire/push-answer.ts';
import { InitError } from '../../shared/wire/termination.ts';
import type { OwnPod } from '../context/pod.ts';
import { errorIfTokenInvalid } from '../credential/renewal.ts';
import { fromUnixTime, type StateFile, stateFile, toUnixTime } from '../credential/state-file.ts';
import { type LogIn, type Login, loginWithToken, tokenOf } from '../login/login.ts';
import { declinePushes } from '../login/push/push-endpoint.ts';
import { DONE, refusal } from '../login/push/push-selector.ts';
import { connectToPinnedVault } from '../login/vault-connection.ts';
import type { Server } from '../server/server.ts';
import { logsInItself } from '../settings/login-settings.ts';
import { keepIfBetter, type TokenUsage, takeSavedTokenUsage } from './denials.ts';
import { FormerTokens } from './former-tokens.ts';

/**
 * If Vault takes longer to verify a saved token, the sidecar uses the token unverified. The app is already running, and
 * its pod is unready during the wait.
 */
const VERIFY_TIMEOUT_MS = 2_000;

/** How long a sidecar waits for a push if its old token still works. The pod is unready during the wait. */
const NEW_TOKEN_TIMEOUT_MS = 30_000;

const CHECKING_SAVED_TOKEN = refusal('busy', 'the token of the last run is being checked');
const PUSH_NOT_NEEDED = refusal(
  'pin-mismatch',
  'VAULT_ROLE is set, so this container needs no push: remove the annotation vault-approle',
);

/** The token as it is stored in `token.json`. */
interface SavedToken extends Omit<ClientToken, 'token'> {
  readonly token: string;
  readonly role: string;
  /** The time from which the TTL counts, in milliseconds since the Unix epoch. */
  readonly renewedAt: number;
  /** Whether an ordinary init container saved the token for the sidecar that follows it, as in a Job. */
  readonly isHandedOver?: boolean;
}

/**
 * Resumes with the token that the sidecar's previous run or a preceding init container saved, so that the app's leases
 * stay valid. If there is no valid saved token, it calls `logIn` and saves the new token.
 */
export async function resumeOrLogIn(pod: OwnPod, server: Server, logIn: LogIn): Promise<Login> {
  const decline = (answer: Answer) =>
    declinePushes(server, logsInItself(pod.settings) ? PUSH_NOT_NEEDED : answer, pod.log);
  decline(CHECKING_SAVED_TOKEN);
  const tokenUsage = takeSavedTokenUsage(pod);
  const resumed = pod.settings.keepRenewing ? await resume(pod) : undefined;
  if (resumed !== undefined) {
    // `tokenUsage` exists only if the previous run exited after Vault denied a request, in order to try a new token.
    const better = tokenUsage && (await tryNewToken(pod, server, logIn, resumed, tokenUsage));
    if (better === undefined) decline(DONE);
    return better ?? resumed;
  }
  const login = await logIn(pod, server);
  const { credential, role, loggedInAt } = login;
  if (credential.kind === 'token') saveToken(pod, credential.token, role, loggedInAt);
  return login;
}

/**
 * Waits for a new token, and keeps it only if it has more of the required capabilities than the old one. Returns the
 * login to continue with, or undefined if no token arrives in time.
 */
async function tryNewToken(
  pod: OwnPod,
  server: Server,
  logIn: LogIn,
  oldLogin: Login,
  { needs, isInUse }: TokenUsage,
): Promise<Login | undefined> {
  const { clock, log } = pod;
  const timeoutAt = clock.now() + NEW_TOKEN_TIMEOUT_MS;
  const newLogin = await logIn({ ...pod, timeoutAt }, server).catch((error) => {
    if (!(error instanceof InitError)) throw error;
    log.warn({}, 'no push has brought a new token in time: keeping the old one');
  });
  if (!newLogin) return undefined;
  const oldToken = tokenOf(oldLogin);
  const newToken = tokenOf(newLogin);
  if (oldToken === undefined || newToken === undefined) return undefined;

  oldLogin[Symbol.dispose]();
  if (!(await keepIfBetter(pod, newLogin.vault, oldToken, newToken, needs))) {
    // Keep the old token, but use the new login's connection and its reply to the push.
    const { credential, accessors, loggedInAt } = oldLogin;
    return { ...newLogin, credential, accessors, loggedInAt, isResumed: true };
  }
  const oldTokenEndsAt = oldLogin.loggedInAt + oldToken.leaseDurationSeconds * 1_000;
  new FormerTokens(pod).add(oldToken, oldTokenEndsAt, isInUse);
  saveToken(pod, newToken, newLogin.role, newLogin.loggedInAt);
  log.info(newLogin.accessors, 'logged in again, because the last token had lost its rights');
  return newLogin;
}

export function saveToken(pod: OwnPod, token: ClientToken, role: string, renewedAt: number): void {
  tokenStateFile(pod).write(() => ({
    ...token,
    token: token.token.reveal(),
    role,
    renewedAt: toUnixTime(pod.clock, renewedAt),
    isHandedOver: !pod.settings.keepRenewing,
  }));
}

/** Deletes the saved token, so that the sidecar's next run logs in again. */
export function forgetToken(pod: OwnPod): void {
  tokenStateFile(pod).remove();
}

function tokenStateFile(pod: OwnPod): StateFile {
  return stateFile(pod, 'token.json');
}

/** Returns a login with the saved token, or undefined if there is no such token or Vault no longer accepts it. */
async function resume(pod: OwnPod): Promise<Login | undefined> {
  const { clock, log, settings } = pod;
  const saved = tokenStateFile(pod).read() as SavedToken | undefined;
  // `pinnedVault` is the Vault that VAULT_ADDR names. Without it, only a push could tell the sidecar Vault's address.
  if (saved === undefined || settings.pinnedVault === undefined) return undefined;
  const { role, renewedAt, isHandedOver, ...rest } = saved;
  const token = { ...rest, token: new Secret(saved.token) };
  const connection = connectToPinnedVault(pod, settings.pinnedVault);
  const login = loginWithToken(connection, token, role, fromUnixTime(clock, renewedAt));
  const failure = await errorIfTokenInvalid(login.vault, token.token, {
    deadlineMs: VERIFY_TIMEOUT_MS,
  }).catch(vaultFailure);
  const source = isHandedOver ? 'the init container' : 'its last run';
  if (failure !== undefined && !failure.retryable) {
    log.info(
      login.accessors,
      `Vault no longer accepts the token that the sidecar has from ${source}: getting a new one`,
    );
    login.vault.close();
    return undefined;
  }
  log.info(login.accessors, `the sidecar goes on with the token and leases of ${source}`);
  return { ...login, isResumed: true };
}
