import { pause } from '../base/clock.ts';
import { messageOf } from '../base/errors.ts';
import { sanitize } from '../base/sanitize.ts';
import type { Secret } from '../base/secret.ts';
import { isVaultError, RetryableVaultError } from '../vault/client/vault-error.ts';
import { type ClientToken, loginAppRole } from '../vault/login.ts';
import { type Unwrapped, unwrapSecretId } from '../vault/secret-id.ts';
import type { Answer } from '../wire/answer.ts';
import { type Credential, writeCredential } from './credential-files.ts';
import type { Files } from './files.ts';
import { type Job, TOKEN_GONE } from './intake.ts';
import { type RetryParts, retryUntilDeadline, revoke } from './retry.ts';
import type { Settings } from './settings.ts';
import type { Target } from './target.ts';

export interface DeliverParts extends ExchangeParts {
  readonly settings: Settings;
  readonly files: Files;
  /** Writes the files with secrets, before the credential. */
  readonly writeSecrets?: ((login: ClientToken) => Promise<void>) | undefined;
  /** Called after a credential was written, with the Vault that it came from. */
  readonly written: (credential: Credential, target: Target, loggedInAt: number) => void;
}

/** The answer to the push waits no longer than this for the revocation of a token that could not be written. */
const REVOKE_MS = 2_000;

/** Exchanges an accepted token, writes the credential, and returns the answer to the push. */
export async function deliver(parts: DeliverParts, job: Job): Promise<Answer> {
  const { settings, files, log } = parts;
  let credential: Credential;
  try {
    credential = await exchange(parts, job);
  } catch (error) {
    if (error instanceof ExchangeError) return error.answer;
    throw error;
  }
  const loggedInAt = parts.clock.now();
  const tokenUsed = credential.kind !== 'wrapped-secret-id';
  try {
    if (credential.kind === 'token') await parts.writeSecrets?.(credential.token);
    writeCredential(files, settings, credential, job.target);
  } catch (error) {
    if (credential.kind === 'token') {
      const { token } = credential.token;
      const about = accessorOf(credential, job);
      await revoke(parts, job.target.vault, { token, about, withinMs: REVOKE_MS });
    }
    const reason = messageOf(error);
    return { result: 'write-failed', reason, tokenUsed };
  }
  const vaultAddr = sanitize(job.target.address);
  log.info({ ...accessorOf(credential, job), vaultAddr }, 'the credential is written');
  parts.written(credential, job.target, loggedInAt);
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

export interface ExchangeParts extends RetryParts {
  readonly settings: Pick<Settings, 'mode' | 'roleId'>;
}

/** An exchange that ended without a credential: what to answer. */
export class ExchangeError extends Error {
  override readonly name = 'ExchangeError';
  readonly answer: Answer;

  constructor(answer: Answer) {
    super(`${answer.result}: ${answer.reason}`);
    this.answer = answer;
  }
}

/**
 * Exchanges an accepted wrapping token for the credential that the mode asks for. Retries until the job's
 * deadline while Vault is unavailable.
 * @throws ExchangeError
 */
export async function exchange(parts: ExchangeParts, job: Job): Promise<Credential> {
  const { mode, roleId } = parts.settings;
  const { token, ttl } = job.push;
  if (mode === 'wrapped-secret-id') return { kind: mode, wrappingToken: token, ttlSeconds: ttl };
  const unwrapped = await unwrap(parts, job);
  const { secretId, accessor } = unwrapped;
  if (mode === 'secret-id') return { kind: mode, secretId, accessor };
  return { kind: mode, token: await logIn(parts, job, roleId, unwrapped) };
}

/** The lookup has just found the token, but the standby that unwraps it may not know it yet. */
const STANDBY_LAG_MS = 500;

async function unwrap(parts: ExchangeParts, job: Job): Promise<Unwrapped> {
  const secrets = [job.push.token];
  let maybeUsed = false;
  const attempt = () =>
    retryUntilDeadline(parts, { ...job, secrets }, async (options) => {
      try {
        return await unwrapSecretId(job.target.vault, job.push.token, options);
      } catch (error) {
        maybeUsed ||= error instanceof RetryableVaultError && error.maybeDone;
        throw error;
      }
    });
  try {
    let unwrapped = await attempt();
    if (unwrapped === undefined && !maybeUsed) {
      await pause(parts.clock, STANDBY_LAG_MS);
      unwrapped = await attempt();
    }
    if (unwrapped !== undefined) return unwrapped;
  } catch (error) {
    throw failed(error, maybeUsed, secrets);
  }
  if (!maybeUsed) throw new ExchangeError(TOKEN_GONE);
  const lost = `the answer to an unwrap was lost, and with it the secret_id (${job.target.address})`;
  const reason = sanitize(lost, secrets);
  throw new ExchangeError({ result: 'vault-unreachable', reason, tokenUsed: true });
}

/**
 * A login whose answer was lost may have used up the secret_id. Another login would then fail, and after five
 * failures Vault locks the role for all pods (user lockout).
 */
async function logIn(
  parts: ExchangeParts,
  job: Job,
  roleId: string,
  { secretId, uses }: Unwrapped,
): Promise<ClientToken> {
  const credentials = { mount: job.target.mount, roleId, secretId };
  const secrets = [job.push.token, secretId];
  let usesLeft = uses === 0 ? Number.POSITIVE_INFINITY : uses;
  try {
    return await retryUntilDeadline(parts, { ...job, secrets }, async (options) => {
      try {
        return await loginAppRole(job.target.vault, credentials, options);
      } catch (error) {
        if (error instanceof RetryableVaultError && error.maybeDone) usesLeft -= 1;
        throw usesLeft > 0 ? error : failed(error, true, secrets);
      }
    });
  } catch (error) {
    throw failed(error, true, secrets);
  }
}

/** Turns an error from Vault into an answer; returns other errors as they are. */
function failed(error: unknown, tokenUsed: boolean, secrets: readonly Secret[]): unknown {
  if (!isVaultError(error)) return error;
  const result = error.retryable ? 'vault-unreachable' : 'login-refused';
  // Vault may repeat the secrets of an earlier request in its errors.
  return new ExchangeError({ result, reason: sanitize(error.message, secrets), tokenUsed });
}
