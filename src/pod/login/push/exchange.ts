/**
 * The controller pushes a wrapping token to the init container. This file unwraps the secret_id in it, and logs in to
 * Vault. An `Answer` is the init container's response to the push.
 */
import { pause } from '../../../shared/base/clock.ts';
import { messageOf } from '../../../shared/base/errors.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import type { Secret } from '../../../shared/base/secret.ts';
import { DEFAULT_DEADLINE_MS } from '../../../shared/vault/client/vault-client.ts';
import { FinalVaultError, isVaultError } from '../../../shared/vault/client/vault-error.ts';
import { type Unwrapped, unwrapSecretId } from '../../../shared/vault/secret-id.ts';
import { type ClientToken, loginAppRole } from '../../../shared/vault/token.ts';
import { type Answer, withReason } from '../../../shared/wire/push-answer.ts';
import { InitError } from '../../../shared/wire/termination.ts';
import { type RetryDeps, retryUntilDeadline } from '../../base/retry.ts';
import type { OwnPod } from '../../context/pod.ts';
import type { Credential } from '../../credential/credential-files.ts';
import type { Settings } from '../../settings/settings.ts';
import { failedRequest, type PendingPush, TOKEN_GONE } from './push-selector.ts';
import type { RoleIdSource } from './role-id.ts';

type ExchangeDeps = RetryDeps & Pick<OwnPod, 'onLoginRequest'>;

interface ExchangeSettings extends Pick<Settings, 'mode'> {
  readonly roleId: string | RoleIdSource;
}

/** How far an exchange has come, which decides the answer to the push if a step fails. */
interface Progress {
  /** Whether Vault may have used up the wrapping token. */
  tokenUsed: boolean;
  /** The secrets that are known so far, which Vault may echo in its errors. */
  readonly secrets: Secret[];
}

/**
 * An unwrap that does not find the wrapping token is repeated after this delay. The token was looked up successfully
 * when the push was accepted, but the unwrap may have reached a Vault standby that does not know it yet.
 */
const STANDBY_LAG_MS = 500;

/**
 * Exchanges an accepted wrapping token for the credential that the mode asks for. While Vault is unavailable, it
 * retries until the push's deadline.
 * @returns the credential, or the answer to the push if the exchange failed
 */
export async function exchange(
  deps: ExchangeDeps,
  settings: ExchangeSettings,
  pending: PendingPush,
): Promise<Credential | Answer> {
  const progress = { tokenUsed: false, secrets: [pending.push.token] };
  try {
    const outcome = unwrapAndLogIn(deps, settings, pending, progress);
    return await outcome.catch((error: unknown) => errorAnswer(error, progress));
  } catch (error) {
    // An unexpected error must not crash the container, because the next push may succeed.
    const reason = 'the exchange failed unexpectedly';
    deps.log.error({ reason: messageOf(error) }, reason);
    return { result: 'vault-unreachable', reason, tokenUsed: true };
  }
}

async function unwrapAndLogIn(
  deps: ExchangeDeps,
  { mode, roleId: source }: ExchangeSettings,
  pending: PendingPush,
  progress: Progress,
): Promise<Credential | Answer> {
  const { token, ttl } = pending.push;
  const { secrets } = progress;
  if (mode === 'wrapped-secret-id') return { kind: mode, wrappingToken: token, ttlSeconds: ttl };
  // The role_id is fetched before the unwrap, so that a mistake in Vault's setup leaves the wrapping token unused.
  const getRoleId = () => roleIdFrom(source, deps, pending, secrets);
  const { roleId, isEarly } = await getRoleId();
  const unwrapped = await unwrap(deps, pending, progress);
  if ('result' in unwrapped) return unwrapped;
  const { secretId, accessor } = unwrapped;
  if (mode === 'secret-id') return { kind: mode, secretId, accessor };
  progress.tokenUsed = true;
  secrets.push(secretId);
  const logIn = loginWith(deps, pending, unwrapped, secrets);
  const login = await logIn(roleId).catch(async (error: unknown) => {
    if (!isEarly || !(error instanceof FinalVaultError)) throw error;
    // The role may have been replaced while the pod waited. A login with its old role_id hasn't used up the secret_id.
    const current = (await getRoleId()).roleId;
    if (textOf(current) === textOf(roleId)) throw error;
    return await logIn(current);
  });
  return { kind: mode, token: login };
}

type RoleId = string | Secret;

function textOf(roleId: RoleId): string {
  return typeof roleId === 'string' ? roleId : roleId.reveal();
}

/** `isEarly` tells whether the role_id may have been read before the push. */
async function roleIdFrom(
  source: ExchangeSettings['roleId'],
  deps: RetryDeps,
  pending: PendingPush,
  secrets: readonly Secret[],
): Promise<{ roleId: RoleId; isEarly: boolean }> {
  if (typeof source === 'string') return { roleId: source, isEarly: false };
  const early = await source.takeEarly();
  if (early !== undefined) return { roleId: early, isEarly: true };
  const retry = { deadlineAt: stepDeadline(deps, pending), secrets };
  return { roleId: await retryUntilDeadline(deps, retry, source.fetch), isEarly: false };
}

/** Returns a function that logs in with the secret_id. */
function loginWith(
  deps: ExchangeDeps,
  pending: PendingPush,
  { secretId, uses }: Unwrapped,
  secrets: readonly Secret[],
): (roleId: RoleId) => Promise<ClientToken> {
  // A login whose response was lost may have used up the secret_id. Another login would then fail, and after five
  // failures Vault locks the role for all pods (user lockout). So `onResponseLost` allows a retry only while uses are
  // left. In Vault, 0 uses means unlimited.
  let usesLeft = uses === 0 ? Number.POSITIVE_INFINITY : uses;
  const onResponseLost = () => {
    usesLeft -= 1;
    return usesLeft > 0;
  };
  const { vault, mount } = pending.target;
  return (roleId) => {
    const retry = { deadlineAt: stepDeadline(deps, pending), secrets, onResponseLost };
    return retryUntilDeadline(deps, retry, (options) => {
      const response = loginAppRole(vault, { mount, roleId, secretId }, options);
      deps.onLoginRequest?.({ vault, response });
      return response;
    });
  };
}

/** Each step gets the time for one whole request, even if a slow Vault has used up the push's time on earlier steps. */
function stepDeadline({ clock }: RetryDeps, { deadlineAt, extendsTo }: PendingPush): number {
  return Math.min(extendsTo, Math.max(deadlineAt, clock.now() + DEFAULT_DEADLINE_MS));
}

async function unwrap(
  deps: RetryDeps,
  pending: PendingPush,
  progress: Progress,
): Promise<Unwrapped | Answer> {
  const { push, target } = pending;
  const deadlineAt = stepDeadline(deps, pending);
  const { secrets } = progress;
  const onResponseLost = () => {
    progress.tokenUsed = true;
    return true;
  };
  const attempt = () =>
    retryUntilDeadline(deps, { deadlineAt, secrets, onResponseLost }, (options) =>
      unwrapSecretId(target.vault, push.token, options),
    );
  let unwrapped = await attempt();
  if (unwrapped === undefined && !progress.tokenUsed) {
    await pause(deps.clock, STANDBY_LAG_MS);
    unwrapped = await attempt();
  }
  if (unwrapped !== undefined) return unwrapped;
  if (!progress.tokenUsed) return TOKEN_GONE;
  const lost = `the answer to an unwrap was lost, and with it the secret_id (${target.address})`;
  return { result: 'vault-unreachable', reason: sanitize(lost, secrets), tokenUsed: true };
}

/** Turns a Vault error, or the refusal of the role_id, into the answer to the push. Any other error is rethrown. */
function errorAnswer(error: unknown, { tokenUsed, secrets }: Progress): Answer {
  if (error instanceof InitError) {
    const { message, diagnosis } = error;
    const details = diagnosis.cause && withReason(diagnosis);
    return { result: 'login-refused', reason: message, ...details, tokenUsed };
  }
  if (!isVaultError(error)) throw error;
  const result = error.retryable ? 'vault-unreachable' : 'login-refused';
  return { result, ...failedRequest(error, secrets), tokenUsed };
}
