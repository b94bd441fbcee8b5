import { messageOf } from '../base/errors.ts';
import { createLog } from '../base/logger.ts';
import { sanitize } from '../base/sanitize.ts';
import type { ClientToken } from '../vault/token.ts';
import {
  encodeFailure,
  encodeToken,
  HANDED_OVER,
  InitError,
  NO_TOKEN,
} from '../wire/termination.ts';
import { writeCredential } from './credential-files.ts';
import { type LogIn, type Login, tokenOf } from './login.ts';
import { BadSettingsError, listen, type Machine, type OwnPod, readOwnPod } from './pod.ts';
import type { WrittenSecrets } from './pod-secrets.ts';
import { serveProbes } from './probes.ts';
import { currentProblems } from './problems.ts';
import { logInByPush } from './push/log-in-by-push.ts';
import { resumeOr } from './resume.ts';
import { revoke } from './retry.ts';
import type { Server } from './server.ts';
import { logInByAccount } from './service-account.ts';
import { startSidecar } from './sidecar.ts';
import { EXIT } from './usage.ts';

/** The report of a failure waits no longer than this for the revocation of the token. */
const REVOKE_AFTER_FAILURE_MS = 2_000;

/** Runs the init container. Resolves with the exit code; errors are in the log and in the termination message. */
export function run(machine: Machine, logIn: LogIn = logInAsSet): Promise<number> {
  return provideSecrets(machine, logIn).catch((error: unknown) => explainFailure(machine, error));
}

/**
 * All that happens in the pod, in its order.
 * @throws BadSettingsError, or InitError
 */
async function provideSecrets(machine: Machine, logIn: LogIn): Promise<number> {
  // Read the settings, and open the port for pushes and probes.
  const pod = readOwnPod(machine);
  using port = await listen(pod);
  const probes = serveProbes(pod, port);

  // Get a token, unless the last run has left one. From then on, a stop signal must leave time to revoke it.
  using login = await resumeOr(logIn)(pod, port);
  const token = tokenOf(login);
  const stopSignal = pod.catchStopSignal();

  // Write the secrets, and then the token.
  const written = await writeFiles(pod, login, stopSignal);
  if ('stoppedWith' in written) return written.stoppedWith;
  if (token === undefined || !pod.settings.keepRenewing) {
    pod.writeTermination(successMessage(pod, token, written.secrets));
    return EXIT.written;
  }

  // As a native sidecar, keep the token and the secrets fresh.
  const sidecar = startSidecar(pod, login, token, written.secrets);
  probes.follow(sidecar);
  pod.keepMemorySmall();
  const cause = await Promise.race([sidecar.needsPush, stopSignal, probes.oldKubelet]);
  if (cause === 'spent') {
    sidecar.stop('spent');
    pod.log.warn({}, 'the token cannot be renewed: exiting to get a new one on restart');
    return EXIT.spent;
  }
  if (cause === 'denied') {
    sidecar.stop('kept');
    pod.log.warn({}, 'the token has lost its rights: exiting to try a new one on restart');
    return EXIT.spent;
  }

  // The pod ends: revoke the token, and with it the leases of its secrets.
  const revokes = pod.settings.revokeOnExit || cause instanceof InitError;
  sidecar.stop(revokes ? 'revoked' : 'kept');
  const isDone = !revokes || (await sidecar.revoke());
  if (cause instanceof InitError) throw cause;
  return isDone ? EXIT.written : EXIT.failed;
}

/** With VAULT_ROLE the pod logs in by itself. Otherwise it waits for the controller's push. */
function logInAsSet(pod: OwnPod, port: Server): Promise<Login> {
  const { account, pins } = pod.settings;
  return account?.gets === 'token' && pins !== undefined
    ? logInByAccount(pod, account, pins)
    : logInByPush(pod, port);
}

/**
 * Writes the secrets and the credential, and reports the result to the credential's sender. Revokes a new token unless
 * all is written, or each restart would leave a database user behind.
 * @throws InitError
 */
async function writeFiles(
  pod: OwnPod,
  login: Login,
  stopSignal: Promise<number>,
): Promise<{ secrets: WrittenSecrets | undefined } | { stoppedWith: number }> {
  const { vault, role, accessors } = login;
  const token = tokenOf(login);
  let secrets: WrittenSecrets | undefined;
  try {
    if (token !== undefined && pod.secrets !== undefined) {
      const writing = pod.secrets.write({ vault, login: token, role }, pod.until);
      const first = await Promise.race([writing, stopSignal]);
      if (typeof first === 'number') {
        if (pod.settings.revokeOnExit || !login.isResumed) await revoke(pod, vault, token);
        return { stoppedWith: first };
      }
      secrets = first;
    }
    writeCredential(pod.files, pod.settings, login.credential, login);
  } catch (error) {
    if (token && !login.isResumed) {
      await revoke(pod, vault, token, accessors, REVOKE_AFTER_FAILURE_MS);
    }
    await login.reportFailure(messageOf(error));
    throw error;
  }
  pod.log.info({ ...accessors, vaultAddr: sanitize(login.address) }, 'the credential is written');
  await login.reportSuccess();
  return { secrets };
}

/** Tells the controllers which token to keep alive, and what expires when. */
function successMessage(
  { clock, settings }: OwnPod,
  login: ClientToken | undefined,
  secrets?: WrittenSecrets,
): string {
  if (login === undefined) return NO_TOKEN;
  if (settings.statePath !== undefined) return HANDED_OVER;
  const { token, accessor, leaseDurationSeconds: ttlSeconds } = login;
  const { shortestTtlMs = Infinity, hasLeases = false, expiring, problems = [] } = secrets ?? {};
  const isWritten = settings.writeToken || settings.tokenFile !== undefined;
  return encodeToken(
    {
      accessor: sanitize(accessor, [token]),
      ttlSeconds,
      secretTtlSeconds:
        shortestTtlMs === Infinity ? undefined : Math.max(0, Math.round(shortestTtlMs / 1_000)),
      expiring,
      use: isWritten ? undefined : hasLeases ? 'leases' : 'none',
      problems: currentProblems(problems, clock),
    },
    secrets?.versions,
  );
}

/**
 * Says why the container ends, and returns its exit code.
 * @throws an error that is a bug
 */
function explainFailure({ clock, writeLine, writeTermination }: Machine, error: unknown): number {
  const log = createLog('warn', clock, writeLine);
  if (error instanceof BadSettingsError) {
    // A misspelt name often explains the problem.
    for (const warning of error.warnings) log.warn({}, warning);
    for (const { variable, problem } of error.problems) {
      log.error({ variable }, `${variable} ${problem}`);
    }
    writeTermination(encodeFailure({ reason: 'bad-settings', message: error.message }));
    return EXIT.badSettings;
  }
  if (!(error instanceof InitError)) throw error;
  log.error({}, error.message);
  writeTermination(encodeFailure(error));
  return EXIT.failed;
}
