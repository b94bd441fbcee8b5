/**
 * Lets a restarted sidecar continue with its saved Vault token. Otherwise it has to log in again, usually with a push:
 * a credential that a controller sends to the pod.
 */

import { vaultFailure } from '../../shared/vault/client/vault-error.ts';
import { type Answer, withReason } from '../../shared/wire/push-answer.ts';
import { InitError } from '../../shared/wire/termination.ts';
import type { OwnPod } from '../context/pod.ts';
import { errorIfTokenInvalid } from '../credential/renewal.ts';
import { type LogIn, type Login, loginWithToken, tokenOf } from '../login/login.ts';
import { declinePushes } from '../login/push/push-endpoint.ts';
import { DONE, refusal } from '../login/push/push-selector.ts';
import { connectToFixedVault } from '../login/vault-connection.ts';
import type { Server } from '../server/server.ts';
import { logsInItself } from '../settings/login-settings.ts';
import { appHasToken } from '../settings/settings.ts';
import { keepIfBetter, type TokenUsage, takeSavedTokenUsage } from './denials.ts';
import { logInOrKeepSecrets, NEW_TOKEN_TIMEOUT_MS } from './lost-token.ts';
import type { Probes } from './probes.ts';
import type { Tokens } from './tokens.ts';

/**
 * If Vault takes longer to verify a saved token, the sidecar uses the token unverified. The app is already running, and
 * its pod is unready during the wait.
 */
const VERIFY_TIMEOUT_MS = 2_000;

const CHECKING_SAVED_TOKEN = refusal('busy', 'the token of the last run is being checked');
const PUSH_NOT_NEEDED = refusal(
  'pin-mismatch',
  'VAULT_ROLE is set, so this container needs no push: remove the annotation vault-approle',
);

/**
 * Resumes with the token that the sidecar's previous run or a preceding init container saved, so that the app's leases
 * stay valid. If there is no valid saved token, it calls `logIn`.
 * @returns undefined if the sidecar should restart to get a push
 */
export async function resumeOrLogIn(
  pod: OwnPod,
  server: Server,
  logIn: LogIn,
  tokens: Tokens,
  probes: Probes,
): Promise<Login | undefined> {
  const decline = (answer: Answer) =>
    declinePushes(server, logsInItself(pod.settings) ? PUSH_NOT_NEEDED : answer, pod.log);
  decline(CHECKING_SAVED_TOKEN);
  const tokenUsage = takeSavedTokenUsage(pod);
  const resumed = await resume(pod, tokens);
  if (resumed === undefined)
    return await logInOrKeepSecrets(pod, probes, (waiting) => logIn(waiting, server));
  // `tokenUsage` exists only if the previous run exited after Vault denied a request, in order to try a new token.
  const better = tokenUsage && (await tryNewToken(pod, server, logIn, tokens, resumed, tokenUsage));
  if (better !== undefined) return better;
  decline(DONE);
  return {
    ...resumed,
    reportWait: (diagnosis) =>
      decline({ result: 'write-failed', ...withReason(diagnosis), tokenUsed: false }),
    reportSuccess: async () => decline(DONE),
  };
}

/**
 * Waits for a new token, and keeps it only if it has more of the required capabilities than the old one. Returns the
 * login to continue with, or undefined if no token arrives in time.
 */
async function tryNewToken(
  pod: OwnPod,
  server: Server,
  logIn: LogIn,
  tokens: Tokens,
  oldLogin: Login,
  { needs, isInUse }: TokenUsage,
): Promise<Login | undefined> {
  const { clock, log } = pod;
  const timeoutAt = clock.now() + NEW_TOKEN_TIMEOUT_MS;
  const newLogin = await logIn({ ...pod, timeoutAt }, server).catch((error) => {
    if (!(error instanceof InitError)) throw error;
    log.warn({}, 'timed out waiting for a push with a new token: keeping the old one');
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
  const endsAt = oldLogin.loggedInAt + oldToken.leaseDurationSeconds * 1_000;
  tokens.setAside(oldToken, { endsAt, isInUse });
  log.info(newLogin.accessors, 'logged in again, because the last token had lost its permissions');
  return newLogin;
}

/** Returns a login with the saved token. A token that can't be resumed is set aside. */
async function resume(pod: OwnPod, tokens: Tokens): Promise<Login | undefined> {
  const { clock, log, settings } = pod;
  const saved = tokens.saved();
  if (saved === undefined) return undefined;
  const { token, role, renewedAt, isHandedOver } = saved;
  const endsAt = renewedAt + token.leaseDurationSeconds * 1_000;
  // An ordinary init container runs before the app, so nothing uses the token any more. `fixedVault` is the Vault that
  // VAULT_ADDR names. Without it, only a push could tell the sidecar Vault's address.
  if (!settings.keepRenewing || settings.fixedVault === undefined) {
    tokens.setAside(token, { endsAt, isInUse: settings.keepRenewing });
    return undefined;
  }
  const connection = connectToFixedVault(pod, settings.fixedVault);
  const login = loginWithToken(connection, token, role, renewedAt);
  const failure = await errorIfTokenInvalid(login.vault, token.token, {
    deadlineMs: VERIFY_TIMEOUT_MS,
  }).catch(vaultFailure);
  const source = isHandedOver ? 'the init container' : 'its last run';
  const isRefused = failure?.retryable === false;
  if (isRefused || (failure !== undefined && endsAt <= clock.now())) {
    const hasLeases = pod.secrets?.endLeasesOf?.(token.token);
    // While Vault is down, an app that needs nothing from an expired token can still start with its saved secrets.
    if (isRefused || hasLeases || appHasToken(settings)) {
      const message = isRefused
        ? `Vault no longer accepts the token that the sidecar has from ${source}`
        : `the token that the sidecar has from ${source} has expired`;
      log.info(login.accessors, `${message}: getting a new one`);
      // The answer to its last renewal may have been lost, so an expired token is revoked too.
      tokens.setAside(token, isRefused ? { endsAt: clock.now() } : {});
      login.vault.close();
      return undefined;
    }
  }
  // The last run may have been killed while the token was in both files.
  tokens.save(token, role, renewedAt);
  log.info(login.accessors, `the sidecar continues with the token and leases of ${source}`);
  return { ...login, isResumed: true };
}
