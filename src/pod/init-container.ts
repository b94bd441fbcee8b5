import { messageOf } from '../shared/base/errors.ts';
import { createLog } from '../shared/base/logger.ts';
import { sanitize } from '../shared/base/sanitize.ts';
import { DEFAULT_DEADLINE_MS } from '../shared/vault/client/vault-client.ts';
import type { ClientToken } from '../shared/vault/token.ts';
import {
  encodeFailure,
  encodeToken,
  HANDED_OVER,
  InitError,
  NO_TOKEN,
} from '../shared/wire/termination.ts';
import { currentProblems } from './base/problems.ts';
import { BadSettingsError, listen, type Machine, type OwnPod, readOwnPod } from './context/pod.ts';
import type { WrittenSecrets } from './context/pod-secrets.ts';
import { writeCredential } from './credential/credential-files.ts';
import { type LogIn, type Login, tokenOf } from './login/login.ts';
import { logInByPush } from './login/push/log-in-by-push.ts';
import { logInByServiceAccount } from './login/service-account.ts';
import { logInUntilStopped } from './login/until-stopped.ts';
import { ReverseConnector } from './server/reverse-connector.ts';
import type { Server } from './server/server.ts';
import { appHasToken } from './settings/settings.ts';
import { EXIT } from './settings/usage.ts';
import { followPodEnd } from './sidecar/pod-end.ts';
import { serveProbes } from './sidecar/probes.ts';
import { resumeOrLogIn } from './sidecar/resume.ts';
import { startSidecar } from './sidecar/sidecar.ts';
import { claimState } from './sidecar/state-owner.ts';
import { Tokens } from './sidecar/tokens.ts';
import { revokeIfUnused } from './unused-token.ts';
import { Wait, type WaitDeps } from './waiting.ts';

/** After a failure, the revocation of the token may delay the error report by at most this long. */
const REVOKE_AFTER_FAILURE_MS = 2_000;

const LEASES_NOT_REVOKED =
  "Vault has not revoked the leases of this container's last run, and the pod takes no new ones until it has";

/** A signal to stop, with its exit code, and whether the app's token should be revoked. */
interface StopSignal {
  readonly exitCode: number;
  readonly shouldRevoke: boolean;
}

/** Why a sidecar stops: its token is `spent` or `denied`, it gets a signal, or its kubelet is too old for variables. */
type StopCause =
  | { readonly kind: 'spent' | 'denied' }
  | { readonly kind: 'signal'; readonly shouldRevoke: boolean }
  | { readonly kind: 'old-kubelet'; readonly error: InitError };

/** Runs the init container and resolves with its exit code. Errors go to the log and to the termination message. */
export function run(machine: Machine, logIn: LogIn = logInAsConfigured): Promise<number> {
  return provideSecrets(machine, logIn).catch((error: unknown) => reportError(machine, error));
}

/**
 * Runs every step of the init container, in order, and resolves with the exit code.
 * @throws BadSettingsError, or InitError
 */
async function provideSecrets(machine: Machine, logIn: LogIn): Promise<number> {
  // Read the settings, discard what another pod has saved, and open the port for pushes and probes.
  const pod = readOwnPod(machine);
  claimState(pod);
  using server = await listen(pod);
  using connector = new ReverseConnector(pod, server);
  connector.stayConnectedFor('push');
  const podEnd = followPodEnd(pod);
  const probes = serveProbes(pod, server, connector, podEnd);

  // Get a token, or reuse the one that an earlier run saved. From here on, SIGTERM is caught instead of ending the
  // process, because a token has to be revoked first. If the kubelet only restarts a sidecar that has failed a
  // probe, it kills the process before `stopSignal` resolves.
  const tokens = new Tokens(pod);
  const signal = pod.catchStopSignal();
  const stopSignal = signal.then(async (exitCode): Promise<StopSignal> => {
    const isPodEnding = await podEnd.isPodEnding();
    return { exitCode, shouldRevoke: isPodEnding && pod.settings.revokeOnExit };
  });
  const missingControllers = podEnd.followsEarlierRun ? undefined : connector.missingControllers;
  const loggedIn = await logInUntilStopped(
    { ...pod, missingControllers },
    stopSignal,
    (loggingIn) => resumeOrLogIn(loggingIn, server, logIn, tokens, probes),
  );
  if ('exitCode' in loggedIn) return loggedIn.exitCode;
  using firstLogin = loggedIn.result;
  if (firstLogin === undefined) {
    pod.log.warn({}, 'there is still no token: exiting to get one on restart');
    return EXIT.spent;
  }

  // Write the secrets, after waiting for any that are missing, and then the token.
  const written = await writeFiles({ pod, server, connector, tokens }, firstLogin, stopSignal);
  if ('exitCode' in written) return written.exitCode;
  const { login, secrets } = written;
  const token = tokenOf(login);
  if (token === undefined || !pod.settings.keepRenewing) {
    // After a stop signal, the app won't start, and the pod may be gone before the controllers learn of its token.
    const exitCode = await Promise.race([signal, Promise.resolve(undefined)]);
    if (token !== undefined && exitCode !== undefined) {
      await tokens.revokeAll(login.vault, token);
      return exitCode;
    }
    pod.writeTermination(successMessage(pod, token, secrets?.summary));
    await revokeIfUnused(pod, login, secrets?.summary);
    return EXIT.written;
  }

  // As a native sidecar, keep the token and the secrets fresh.
  const sidecar = startSidecar({ ...pod, tokens, probes }, login, token, secrets);
  probes.setSidecar(sidecar);
  pod.keepMemorySmall();
  const cause = await Promise.race<StopCause>([
    sidecar.needsPush.then((kind) => ({ kind })),
    stopSignal.then(({ shouldRevoke }) => ({ kind: 'signal', shouldRevoke })),
    probes.waitForOldKubelet().then((error) => ({ kind: 'old-kubelet', error })),
  ]);
  sidecar.stop(cause.kind === 'spent' ? 'spent' : 'kept');

  // Revoking the token also revokes the leases of its secrets.
  switch (cause.kind) {
    case 'spent':
      pod.log.warn({}, 'the token cannot be renewed: exiting to get a new one on restart');
      return EXIT.spent;
    case 'denied':
      pod.log.warn({}, 'the token has lost its permissions: exiting to try a new one on restart');
      return EXIT.spent;
    case 'signal':
      return cause.shouldRevoke && !(await sidecar.revoke()) ? EXIT.failed : EXIT.written;
    case 'old-kubelet':
      await sidecar.revoke();
      throw cause.error;
  }
}

/** With VAULT_ROLE the pod logs in by itself. Otherwise it waits for the controller's push. */
function logInAsConfigured(pod: OwnPod, server: Server): Promise<Login> {
  const { serviceAccountLogin, fixedVault } = pod.settings;
  return serviceAccountLogin?.gets === 'token' && fixedVault !== undefined
    ? logInByServiceAccount(pod, server, serviceAccountLogin, fixedVault)
    : logInByPush(pod, server);
}

/**
 * Writes the secrets and the credential, and reports the result to the controller if it pushed the credential. If
 * writing fails, a new token is revoked, so that restarts don't leave leases behind, such as database users.
 * @returns the written secrets and the login as it is now, or the exit code if a stop signal arrived first
 * @throws InitError
 */
async function writeFiles(
  deps: WaitDeps,
  firstLogin: Login,
  stopSignal: Promise<StopSignal>,
): Promise<{ login: Login; secrets: WrittenSecrets | undefined } | { exitCode: number }> {
  const { pod, tokens } = deps;
  let login = firstLogin;
  const { vault, role, accessors } = login;
  const token = tokenOf(login);
  const newToken = login.isResumed ? undefined : token;
  let secrets: WrittenSecrets | undefined;
  try {
    if (newToken !== undefined) {
      const areOldLeasesGone = await tokens.revokeUnused(vault, DEFAULT_DEADLINE_MS);
      tokens.setAside(newToken);
      if (!areOldLeasesGone) throw new InitError('vault-unavailable', LEASES_NOT_REVOKED);
    }
    // Any pod can send a push, so the version counts only now that the push has led to a login.
    const oldKubelet = pod.secrets?.kubeletProblem?.(login.kubeletVersion);
    if (oldKubelet !== undefined) throw oldKubelet;
    if (token !== undefined && pod.secrets !== undefined) {
      // Waiting would use up a token with limited uses.
      using wait =
        pod.settings.waitForSecrets && token.uses === 0 ? new Wait(deps, login, token) : undefined;
      const writing = pod.secrets.write(
        { vault, login: token, role, issuer: login, reportWait: login.reportWait },
        pod.timeoutAt,
        wait?.after.bind(wait),
      );
      const result = await Promise.race([writing, stopSignal]);
      if ('exitCode' in result) {
        if (result.shouldRevoke) await tokens.revokeAll(vault, token);
        else await tokens.revokeUnused(vault);
        return result;
      }
      secrets = result;
      login = wait?.finish() ?? login;
    }
    writeCredential(pod.files, pod.settings, login.credential, login);
  } catch (error) {
    const areLeasesGone = await tokens.revokeUnused(vault, REVOKE_AFTER_FAILURE_MS);
    await login.reportFailure(
      error instanceof InitError ? error.diagnosis : { text: messageOf(error) },
    );
    // Without STATE_PATH, the next run wouldn't know of these leases.
    if (!areLeasesGone && pod.settings.statePath === undefined)
      await Promise.race([tokens.revokeUnused(vault, pod.settings.timeoutMs), stopSignal]);
    throw error;
  }
  if (token !== undefined) tokens.save(tokenOf(login) ?? token, role, login.loggedInAt);
  pod.log.info({ ...accessors, vaultAddr: sanitize(login.address) }, 'the credential is written');
  await login.reportSuccess();
  return { login, secrets };
}

/** Builds the termination message that tells the controllers which token to keep alive, and when the secrets expire. */
function successMessage(
  { clock, settings }: OwnPod,
  clientToken: ClientToken | undefined,
  secrets: WrittenSecrets['summary'],
): string {
  if (clientToken === undefined) return NO_TOKEN;
  // The token is saved for a sidecar that starts next. That sidecar renews it, so the controllers must not.
  if (settings.statePath !== undefined) return HANDED_OVER;
  const { token, accessor, leaseDurationSeconds: ttlSeconds } = clientToken;
  const { shortestTtlMs = Infinity, hasLeases = false, expiring, problems = [] } = secrets ?? {};
  const secretTtlSeconds =
    shortestTtlMs === Infinity ? undefined : Math.max(0, Math.round(shortestTtlMs / 1_000));
  return encodeToken(
    {
      accessor: sanitize(accessor, [token]),
      ttlSeconds,
      secretTtlSeconds,
      expiring,
      // If the app does not get the token, `use` tells the controllers whether any leases depend on the token.
      use: appHasToken(settings) ? undefined : hasLeases ? 'leases' : 'none',
      problems: currentProblems(problems, clock),
    },
    secrets?.versions,
  );
}

/**
 * Writes the error to the log and to the termination message, and returns the exit code.
 * @throws the error itself if it is unexpected, which means a bug
 */
function reportError({ clock, writeLine, writeTermination }: Machine, error: unknown): number {
  const log = createLog('warn', clock, writeLine);
  if (error instanceof BadSettingsError) {
    // The warnings are logged too, because a misspelled variable name often explains the error.
    for (const warning of error.warnings) log.warn({}, warning);
    for (const { variable, problem } of error.problems) {
      log.error({ variable }, `${variable} ${problem}`);
    }
    const mistakes = error.problems.flatMap(({ mistake }) => mistake ?? []);
    const listed = mistakes.length === error.problems.length && { mistakes };
    writeTermination(
      encodeFailure(new InitError('bad-settings', { text: error.message, ...listed })),
    );
    return EXIT.badSettings;
  }
  if (!(error instanceof InitError)) throw error;
  for (const { message } of error.parts) log.error({}, message);
  writeTermination(encodeFailure(error));
  return EXIT.failed;
}
