import { pause } from '../base/clock.ts';
import { messageOf } from '../base/errors.ts';
import type { Logger } from '../base/logger.ts';
import { sanitize } from '../base/sanitize.ts';
import type { Secret } from '../base/secret.ts';
import type { CallOptions } from '../vault/client/vault-client.ts';
import { FinalVaultError, isVaultError, RetryableVaultError } from '../vault/client/vault-error.ts';
import { lookupWrappingToken, type Unwrapped, unwrapSecretId } from '../vault/secret-id.ts';
import { type ClientToken, loginAppRole } from '../vault/token.ts';
import type { Answer } from '../wire/answer.ts';
import type { Push } from '../wire/push.ts';
import { roleOfCreationPath, secretIdPath } from '../wire/role-name.ts';
import { type Credential, writeCredential } from './credential-files.ts';
import type { Files } from './files.ts';
import { type Job, type LookUpOutcome, refusal, TOKEN_GONE } from './intake.ts';
import { type RetryParts, retryUntilDeadline, revoke } from './retry.ts';
import type { Settings } from './settings.ts';
import type { Target } from './target.ts';

/**
 * Asks Vault whether a pushed token may be exchanged here, without using up the token.
 * @throws the signal's reason
 */
export async function checkToken(
  push: Push,
  target: Target,
  log: Logger,
  options: CallOptions,
): Promise<LookUpOutcome> {
  const { namespace, role, vault } = target;
  const pushed = push.vaultNamespace;
  if (pushed !== undefined && pathOf(pushed) !== pathOf(namespace ?? '')) {
    const difference = `VAULT_NAMESPACE is ${namespace ?? 'not set'}, but the controller uses the Vault namespace ${sanitize(pushed)}`;
    // A parent namespace looks a token up and unwraps it, too, but then refuses the login, and the secret_id is lost.
    if (namespace === undefined) return mismatch(`${difference}: set VAULT_NAMESPACE to it`);
    log.warn({}, difference);
  }
  try {
    const found = await lookupWrappingToken(vault, push.token, options);
    if (found === undefined) return { kind: 'gone' };
    return checkCreationPath(found.creationPath, target, log);
  } catch (error) {
    if (error instanceof RetryableVaultError) return { kind: 'failed', reason: error.message };
    if (!(error instanceof FinalVaultError)) throw error;
    // Vault before 0.8 has no lookup without a token, so a pinned role cannot be checked.
    const problem = 'Vault does not support token lookups';
    const reason = error.detail;
    if (role !== undefined) return mismatch(`VAULT_APPROLE is ${role}, but ${problem}: ${reason}`);
    log.warn({ reason }, `${problem}: unwrapping it unchecked`);
    return { kind: 'accepted' };
  }
}

/** Vault ignores slashes at the ends; `root` is the namespace without a name. */
function pathOf(namespace: string): string {
  return namespace.replace(/^\/+|\/+$/g, '').replace(/^root$/, '');
}

function mismatch(reason: string): LookUpOutcome {
  return { kind: 'refused', answer: refusal('pin-mismatch', sanitize(reason)) };
}

/**
 * Whether a wrapping token holds a secret_id that may be exchanged here: one minted at the AppRole
 * mount, and for `role` where one is pinned. The path is in Vault's own spelling.
 * @param creationPath from `sys/wrapping/lookup`; undefined if this version of Vault omits it
 */
export function checkCreationPath(
  creationPath: string | undefined,
  { mount, role }: Pick<Target, 'mount' | 'role'>,
  log: Logger,
): LookUpOutcome {
  if (creationPath === undefined) {
    if (role !== undefined) {
      return mismatch(
        `this Vault does not report which role a token is for; VAULT_APPROLE is ${role}`,
      );
    }
    log.warn({}, 'Vault does not report which role the token is for: unwrapping it unchecked');
    return { kind: 'accepted' };
  }
  const made = roleOfCreationPath(mount, creationPath);
  if (made === undefined) {
    return mismatch(`the token holds no secret_id of the auth method at ${mount}`);
  }
  if (role !== undefined && made !== role) {
    return mismatch(`the token is for ${secretIdPath(mount, made)}, VAULT_APPROLE is ${role}`);
  }
  log.debug({ role: made }, 'the token wraps a secret_id for this role');
  return { kind: 'accepted' };
}

interface DeliverParts extends RetryParts {
  readonly settings: Settings;
  readonly files: Files;
  /** Writes the files with secrets, before the credential. */
  readonly writeSecrets?: ((login: ClientToken) => Promise<void>) | undefined;
  /** Called after a credential was written, with the Vault that it came from. */
  readonly written: (credential: Credential, target: Target, loggedInAt: number) => void;
}

/** The answer to the push waits no longer than this for the revocation of a token that could not be written. */
const REVOKE_MS = 2_000;
/** The lookup has just found the token, but the standby that unwraps it may not know it yet. */
const STANDBY_LAG_MS = 500;

/** Exchanges an accepted token, writes the credential, and returns the answer to the push. */
export async function deliver(parts: DeliverParts, job: Job): Promise<Answer> {
  const { settings, files, clock, log } = parts;
  const { target } = job;
  const credential = await exchange(parts, settings, job);
  if ('result' in credential) return credential;
  const loggedInAt = clock.now();
  const tokenUsed = credential.kind !== 'wrapped-secret-id';
  const login = credential.kind === 'token' ? credential.token : undefined;
  const about = accessorOf(credential, job);
  try {
    if (login !== undefined) await parts.writeSecrets?.(login);
    writeCredential(files, settings, credential, target);
  } catch (error) {
    if (login !== undefined) await revoke(parts, target.vault, login.token, about, REVOKE_MS);
    return { result: 'write-failed', reason: messageOf(error), tokenUsed };
  }
  log.info({ ...about, vaultAddr: sanitize(target.address) }, 'the credential is written');
  parts.written(credential, target, loggedInAt);
  return { result: 'exchanged', reason: '', tokenUsed };
}

/** For the log: finds the credential in Vault's audit log. */
function accessorOf(credential: Credential, { push }: Job): Readonly<Record<string, string>> {
  switch (credential.kind) {
    case 'token': {
      const { accessor, token } = credential.token;
      return { tokenAccessor: sanitize(accessor, [push.token, token]) };
    }
    case 'secret-id': {
      const { accessor, secretId } = credential;
      return { secretIdAccessor: sanitize(accessor, [push.token, secretId]) };
    }
    case 'wrapped-secret-id':
      return {};
  }
}

/**
 * Exchanges an accepted wrapping token for the credential that the mode asks for. Retries until the job's
 * deadline while Vault is unavailable.
 * @returns the answer to the push, if there is no credential
 */
export async function exchange(
  parts: RetryParts,
  { mode, roleId }: Pick<Settings, 'mode' | 'roleId'>,
  job: Job,
): Promise<Credential | Answer> {
  const { token, ttl } = job.push;
  if (mode === 'wrapped-secret-id') return { kind: mode, wrappingToken: token, ttlSeconds: ttl };
  const unwrapped = await unwrap(parts, job);
  if ('result' in unwrapped) return unwrapped;
  const { secretId, accessor, uses } = unwrapped;
  if (mode === 'secret-id') return { kind: mode, secretId, accessor };

  // A login whose answer was lost may have used up the secret_id. Another login would then fail, and after five
  // failures Vault locks the role for all pods (user lockout).
  let usesLeft = uses === 0 ? Number.POSITIVE_INFINITY : uses;
  const answerLost = () => {
    usesLeft -= 1;
    return usesLeft > 0;
  };
  const { vault, mount } = job.target;
  const secrets = [token, secretId];
  try {
    const login = await retryUntilDeadline(parts, { ...job, secrets, answerLost }, (options) =>
      loginAppRole(vault, { mount, roleId, secretId }, options),
    );
    return { kind: mode, token: login };
  } catch (error) {
    return answerTo(error, true, secrets);
  }
}

async function unwrap(parts: RetryParts, job: Job): Promise<Unwrapped | Answer> {
  const secrets = [job.push.token];
  let maybeUsed = false;
  const answerLost = () => {
    maybeUsed = true;
    return true;
  };
  const attempt = () =>
    retryUntilDeadline(parts, { ...job, secrets, answerLost }, (options) =>
      unwrapSecretId(job.target.vault, job.push.token, options),
    );
  try {
    let unwrapped = await attempt();
    if (unwrapped === undefined && !maybeUsed) {
      await pause(parts.clock, STANDBY_LAG_MS);
      unwrapped = await attempt();
    }
    if (unwrapped !== undefined) return unwrapped;
  } catch (error) {
    return answerTo(error, maybeUsed, secrets);
  }
  if (!maybeUsed) return TOKEN_GONE;
  const lost = `the answer to an unwrap was lost, and with it the secret_id (${job.target.address})`;
  return { result: 'vault-unreachable', reason: sanitize(lost, secrets), tokenUsed: true };
}

/** @throws an error that is not from Vault */
function answerTo(error: unknown, tokenUsed: boolean, secrets: readonly Secret[]): Answer {
  if (!isVaultError(error)) throw error;
  const result = error.retryable ? 'vault-unreachable' : 'login-refused';
  // Vault may repeat the secrets of an earlier request in its errors.
  return { result, reason: sanitize(error.message, secrets), tokenUsed };
}
