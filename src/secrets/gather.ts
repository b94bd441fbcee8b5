import { backoffDelay } from '../base/backoff.ts';
import { pause } from '../base/clock.ts';
import { messageOf } from '../base/errors.ts';
import { sanitize } from '../base/sanitize.ts';
import { limitOf } from '../init/renewal.ts';
import type { RetryParts } from '../init/retry.ts';
import { isVaultError, type VaultError } from '../vault/client/vault-error.ts';
import { EndError } from '../wire/termination.ts';
import type { SecretAnswer, SecretReader, Wanted } from './read-secret.ts';
import { keyOf, looksLikeAction, policyLine, type SecretRequest } from './request.ts';

export interface GatherParts extends RetryParts {
  readonly reader: SecretReader;
  /** By the `keyOf` their request; undefined for an optional secret that does not exist. */
  readonly answers: Map<string, SecretAnswer | undefined>;
  /** On the clock: until then, requests are repeated while Vault is unavailable. Without it, they are sent once. */
  readonly deadlineAt?: number;
}

const BETWEEN_ATTEMPTS = { baseMs: 100, capMs: 2_000 };
/** A standby may not know the token or the secret yet. */
const REFUSED_FOR_MS = 2_000;

/**
 * Adds the answers for all secrets. Those that make a lease come last: each can be another user in a database.
 * @throws EndError if one of them cannot be read
 */
export async function gather(parts: GatherParts, wanted: readonly Wanted[]): Promise<void> {
  const errors: EndError[] = [];
  const one = async (secret: Wanted) => {
    try {
      const answer = await readWithRetries(parts, secret, () => errors.length > 0);
      parts.answers.set(keyOf(secret.request), answer);
    } catch (error) {
      if (!(error instanceof EndError)) throw error;
      errors.push(error);
    }
  };
  await Promise.all(wanted.filter(({ request }) => !makesLease(request)).map(one));
  if (errors.length === 0) {
    await Promise.all(wanted.filter(({ request }) => makesLease(request)).map(one));
  }
  const [first] = errors;
  if (first === undefined) return;
  throw new EndError(first.reason, [...new Set(errors.map(messageOf))].join('; '));
}

function makesLease(request: SecretRequest): boolean {
  return request.args !== undefined || looksLikeAction(request.path);
}

/**
 * Repeats a request while Vault is unavailable, and for a moment while it refuses.
 * @returns undefined if there is no such secret, and it is optional
 * @throws EndError
 */
async function readWithRetries(
  { clock, random, log, reader, deadlineAt }: GatherParts,
  wanted: Wanted,
  hasAnotherFailed: () => boolean,
): Promise<SecretAnswer | undefined> {
  const { token, uses } = reader.access.login;
  let refusedUntil = Number.POSITIVE_INFINITY;
  for (let failures = 1; ; failures += 1) {
    try {
      return await reader.read(wanted, deadlineAt && deadlineAt - clock.now());
    } catch (error) {
      if (!isVaultError(error)) throw error;
      if (!error.retryable) {
        // Retries would use up a limited token, and hide the first reason.
        const patience = error.kind === 'rejected' || uses > 0 ? 0 : REFUSED_FOR_MS;
        refusedUntil = Math.min(refusedUntil, clock.now() + patience);
      }
      const reason = sanitize(error.message, [token]);
      const isOver = hasAnotherFailed() || clock.now() >= (deadlineAt ?? 0);
      const delay = backoffDelay(BETWEEN_ATTEMPTS, failures, random());
      if (isOver || clock.now() + delay >= refusedUntil) {
        log.error({ reason }, 'could not read a secret');
        throw endOf(error, reader.completed(wanted.request), reader);
      }
      log.debug({ reason }, 'could not read a secret: retrying');
      await pause(clock, delay);
    }
  }
}

/** What an operator can do. Contains nothing of Vault's words, which may repeat an argument. */
function endOf(error: VaultError, request: SecretRequest, reader: SecretReader): EndError {
  const { role, login } = reader.access;
  const path = sanitize(request.path);
  const isRefused = error.kind === 'denied' || error.kind === 'rejected';
  const limit =
    reader.isUsedUp || error.detail.includes('batch token') ? limitOf(login) : undefined;
  if (isRefused && limit !== undefined) {
    return new EndError('secret-denied', `cannot get ${path} as ${role}: ${limit}`);
  }
  switch (error.kind) {
    case 'denied':
      return new EndError(
        'secret-denied',
        `the policy of the AppRole ${role} needs: ${policyLine(request)}`,
      );
    case 'missing': {
      const advice = 'create it, correct the path, or mark its file [optional]';
      return new EndError('secret-missing', `Vault has no secret at ${path}: ${advice}`);
    }
    case 'rejected':
      return new EndError(
        'secret-rejected',
        `Vault rejected the request for ${path}: the init container's log says why`,
      );
    default:
      return new EndError(
        'vault-unavailable',
        `Vault did not deliver ${path} in time (${error.kind}): check Vault, and the network between it and the pod`,
      );
  }
}
