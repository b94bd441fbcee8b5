import { backoffDelay } from '../base/backoff.ts';
import { pause } from '../base/clock.ts';
import { formatDuration } from '../base/duration.ts';
import { sanitize } from '../base/sanitize.ts';
import type { CallOptions, VaultClient } from '../vault/client/vault-client.ts';
import { isVaultError, RetryableVaultError } from '../vault/client/vault-error.ts';
import { readCredential, UnreadableCredentialError } from '../vault/own-token/sources.ts';
import { RefusedLoginError } from '../vault/refused-login.ts';
import { type ClientToken, loginKubernetes } from '../vault/token.ts';
import { InitError } from '../wire/termination.ts';
import { type Login, loginWithToken } from './login.ts';
import type { AccountLogin } from './login-settings.ts';
import type { Pins } from './pins.ts';
import type { OwnPod } from './pod.ts';
import { pinnedVault } from './vault-connection.ts';

/** At its start, a pod should not wait long after Vault is back. A running app still has its files. */
const AT_START = { baseMs: 200, capMs: 5_000 };
const WHILE_RUNNING = { baseMs: 500, capMs: 30_000 };
/** Each attempt may take this much longer than the last: Vault refuses only after its TokenReview has timed out. */
const ATTEMPT_STEP_MS = 10_000;
const LONGEST_ATTEMPT_MS = 60_000;
const SHORTEST_ATTEMPT_MS = 2_000;
/** One failed TokenReview must not fail a Job. */
const VAGUE_REFUSALS = 5;

/**
 * Logs in once with the token of the service account. Reads its file each time, since the kubelet replaces it.
 * @throws RetryableVaultError, or InitError for a refusal
 */
export async function logInWithAccount(
  { readFile, log }: Pick<OwnPod, 'readFile' | 'log'>,
  vault: VaultClient,
  { mount, role, jwtFile }: AccountLogin,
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
    throw new InitError('login-refused', error.advice, { cause: error });
  }
}

/**
 * The login of a pod with VAULT_ROLE, which needs no controller. Retries until TIMEOUT while Vault is away.
 * @throws InitError
 */
export async function logInByAccount(
  pod: OwnPod,
  account: AccountLogin,
  pins: Pins,
): Promise<Login> {
  const { clock, log, settings, until } = pod;
  const [mount, role] = [account.mount, sanitize(account.role)];
  log.info({ mount, role }, 'logging in with the service account');
  const connection = pinnedVault(pod, pins);
  try {
    const token = await keepTrying(pod, connection.vault, account, { until });
    return loginWithToken(connection, token, role, clock.now());
  } catch (error) {
    connection.vault.close();
    if (!isVaultError(error)) throw error;
    const problem = `could not log in within ${formatDuration(settings.timeoutMs)} (TIMEOUT)`;
    throw new InitError('vault-unavailable', `${problem}: ${error.detail}`);
  }
}

/**
 * The next token of a sidecar. Retries after a refusal, too: an exit would only take the running app out of service.
 * @throws the signal's reason
 */
export function logInAgain(
  pod: OwnPod,
  vault: VaultClient,
  account: AccountLogin,
  signal: AbortSignal,
): Promise<ClientToken> {
  return keepTrying(pod, vault, account, { until: Infinity, signal });
}

/** Logs each new reason for a failure. With a time limit, a refusal ends it, unless it may pass. */
async function keepTrying(
  pod: OwnPod,
  vault: VaultClient,
  account: AccountLogin,
  { until, ...options }: { readonly until: number } & Pick<CallOptions, 'signal'>,
): Promise<ClientToken> {
  const { clock, random, log } = pod;
  const isRunning = until === Infinity;
  let [reported, refusals] = ['', 0];
  for (let attempt = 1; ; attempt += 1) {
    const leftMs = Math.max(SHORTEST_ATTEMPT_MS, until - clock.now());
    const deadlineMs = Math.min(attempt * ATTEMPT_STEP_MS, LONGEST_ATTEMPT_MS, leftMs);
    try {
      return await logInWithAccount(pod, vault, account, { ...options, deadlineMs });
    } catch (error) {
      if (!(error instanceof InitError || error instanceof RetryableVaultError)) throw error;
      const isVague = error.cause instanceof RefusedLoginError && error.cause.isVague;
      const goesOn =
        isRunning || !(error instanceof InitError) || (isVague && ++refusals < VAGUE_REFUSALS);
      const delay = backoffDelay(isRunning ? WHILE_RUNNING : AT_START, attempt, random());
      if (!goesOn || clock.now() + delay >= until) throw error;
      const reason = error.message;
      if (reason !== reported) log.warn({ reason }, 'could not log in: retrying');
      reported = reason;
      await pause(clock, delay, options.signal);
    }
  }
}
