import { backoffDelay } from '../../shared/base/backoff.ts';
import { pause } from '../../shared/base/clock.ts';
import { formatDuration } from '../../shared/base/duration.ts';
import { sanitize } from '../../shared/base/sanitize.ts';
import { diagnoseRequest } from '../../shared/vault/client/outage.ts';
import type { CallOptions, VaultClient } from '../../shared/vault/client/vault-client.ts';
import type { VaultError } from '../../shared/vault/client/vault-error.ts';
import { isVaultError, RetryableVaultError } from '../../shared/vault/client/vault-error.ts';
import { readCredential, UnreadableCredentialError } from '../../shared/vault/own-token/sources.ts';
import { RefusedLoginError } from '../../shared/vault/refused-login.ts';
import { type ClientToken, loginKubernetes } from '../../shared/vault/token.ts';
import { isAssignedRole } from '../../shared/wire/role-name.ts';
import { APPLY_COMMAND } from '../../shared/wire/setup-remedy.ts';
import { InitError } from '../../shared/wire/termination.ts';
import type { OwnPod } from '../context/pod.ts';
import type { Server } from '../server/server.ts';
import { serveWaitReason } from '../server/wait-reason.ts';
import type { FixedVault } from '../settings/fixed-vault.ts';
import type { ServiceAccountLogin } from '../settings/login-settings.ts';
import { type Login, loginWithToken } from './login.ts';
import { connectToFixedVault } from './vault-connection.ts';

/**
 * A starting pod should log in soon after a Vault outage ends. A running app still has its files, so it can wait
 * longer.
 */
const STARTUP_BACKOFF = { baseMs: 200, capMs: 5_000 };
const SIDECAR_BACKOFF = { baseMs: 500, capMs: 30_000 };
/**
 * Each attempt gets this much more time than the previous one. If the API server hangs, Vault reports that only after
 * its own TokenReview request has timed out, so a short attempt would never see the cause.
 */
const ATTEMPT_TIMEOUT_STEP_MS = 10_000;
const MAX_ATTEMPT_TIMEOUT_MS = 60_000;
const MIN_ATTEMPT_TIMEOUT_MS = 2_000;
/**
 * Vault answers a failed TokenReview with a bare "permission denied". The pod gives up only after this many such
 * refusals, so that a brief API server failure does not fail a Job.
 */
const MAX_UNEXPLAINED_REFUSALS = 5;

/** These refusals have nothing to do with the pod's role or service account, so its neighbours would get them too. */
const OF_THE_MOUNT: readonly VaultError['reason'][] = [
  'unknown-key',
  'wrong-signature',
  'wrong-issuer',
  'wrong-algorithm',
  'not-configured',
];

const OF_THE_ROLE: readonly VaultError['reason'][] = [
  'role-missing',
  'subject-not-bound',
  'namespace-claim-not-bound',
  'claim-not-bound',
];

/**
 * Makes one login request with the service account token. The token's file is read each time, because the kubelet
 * rotates it.
 * @throws RetryableVaultError, or InitError if the login is refused
 */
export async function requestToken(
  { readFile, log }: Pick<OwnPod, 'readFile' | 'log'>,
  vault: VaultClient,
  { gets, mount, role, jwtFile }: ServiceAccountLogin,
  options: CallOptions,
): Promise<ClientToken> {
  try {
    const jwt = await readCredential(jwtFile, async (path) => readFile(path));
    return await loginKubernetes(vault, { mount, role, jwt }, options);
  } catch (error) {
    if (error instanceof UnreadableCredentialError) {
      const advice = 'mount one, or correct VAULT_LOGIN_TOKEN_FILE';
      throw new InitError(
        'login-refused',
        `no service account token: ${advice} (${error.message})`,
      );
    }
    if (!(error instanceof RefusedLoginError)) throw error;
    log.debug({ reason: error.message }, 'Vault has refused the service account token');
    const cause = OF_THE_MOUNT.includes(error.reason) ? 'untrusted-token' : undefined;
    // `apply` writes these roles, so the usual advice to create or widen one would undo a change of the access file.
    const isOutdated =
      gets === 'role-id' && isAssignedRole(role) && OF_THE_ROLE.includes(error.reason);
    const text = isOutdated
      ? `the role ${role} is gone or does not admit this pod: re-create the pod, and if it gets the same role, run ${APPLY_COMMAND}`
      : error.advice;
    throw new InitError('login-refused', { text, cause }, { cause: error });
  }
}

/**
 * Logs in a pod with VAULT_ROLE, which needs no controller. While Vault is unavailable, it retries until TIMEOUT.
 * @throws InitError
 */
export async function logInByServiceAccount(
  pod: OwnPod,
  server: Server,
  serviceAccountLogin: ServiceAccountLogin,
  fixedVault: FixedVault,
): Promise<Login> {
  const { clock, log, settings, timeoutAt } = pod;
  const { mount } = serviceAccountLogin;
  const role = sanitize(serviceAccountLogin.role);
  log.info({ mount, role }, 'logging in with the service account');
  const connection = connectToFixedVault(pod, fixedVault);
  try {
    const token = await requestTokenWithRetries(pod, connection.vault, serviceAccountLogin, {
      timeoutAt,
      onOutage: (error) => serveWaitReason(pod, server, outage(error)),
    });
    serveWaitReason(pod, server, undefined);
    return loginWithToken(connection, token, role, clock.now());
  } catch (error) {
    connection.vault.close();
    if (!isVaultError(error)) throw error;
    const problem = `could not log in within ${formatDuration(settings.timeoutMs)} (TIMEOUT)`;
    throw outage(error, `${problem}: ${error.detail}`);
  }
}

function outage(error: VaultError, text = error.detail): InitError {
  return new InitError('vault-unavailable', { ...diagnoseRequest(error), text });
}

interface RetryOptions extends Pick<CallOptions, 'signal'> {
  readonly timeoutAt: number;
  readonly onOutage?: (error: RetryableVaultError) => void;
}

/**
 * Retries the login until `timeoutAt`, and logs each new reason for a failure. A starting pod gives up when Vault
 * refuses the login, unless the refusal may be temporary. A running sidecar passes Infinity, and never gives up,
 * because exiting would only make the running app unready.
 * @throws the abort reason if the signal is aborted
 */
export async function requestTokenWithRetries(
  pod: OwnPod,
  vault: VaultClient,
  serviceAccountLogin: ServiceAccountLogin,
  { timeoutAt, onOutage, ...options }: RetryOptions,
): Promise<ClientToken> {
  const { clock, random, log } = pod;
  const isAppRunning = timeoutAt === Infinity;
  let lastReason = '';
  let unexplainedRefusals = 0;
  for (let attempt = 1; ; attempt += 1) {
    const leftMs = Math.max(MIN_ATTEMPT_TIMEOUT_MS, timeoutAt - clock.now());
    const deadlineMs = Math.min(attempt * ATTEMPT_TIMEOUT_STEP_MS, MAX_ATTEMPT_TIMEOUT_MS, leftMs);
    try {
      const response = requestToken(pod, vault, serviceAccountLogin, { ...options, deadlineMs });
      pod.onLoginRequest?.({ vault, response });
      return await response;
    } catch (error) {
      if (!(error instanceof InitError || error instanceof RetryableVaultError)) throw error;
      const isVague =
        error.cause instanceof RefusedLoginError && error.cause.reason === 'login-denied';
      const shouldRetry =
        isAppRunning ||
        !(error instanceof InitError) ||
        (isVague && ++unexplainedRefusals < MAX_UNEXPLAINED_REFUSALS);
      const delay = backoffDelay(
        isAppRunning ? SIDECAR_BACKOFF : STARTUP_BACKOFF,
        attempt,
        random(),
      );
      if (!shouldRetry || clock.now() + delay >= timeoutAt) throw error;
      const reason = error.message;
      if (reason !== lastReason) log.warn({ reason }, 'could not log in: retrying');
      lastReason = reason;
      if (error instanceof RetryableVaultError) onOutage?.(error);
      await pause(clock, delay, options.signal);
    }
  }
}
