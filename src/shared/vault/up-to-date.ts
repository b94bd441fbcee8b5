/**
 * A standby of Vault whose replication has stalled passes its health check, and answers reads from old data. To that
 * standby, every new token and lease looks revoked. This file gets answers that are safe to act on.
 */
import { type Clock, pause } from '../base/clock.ts';
import { Secret } from '../base/secret.ts';
import {
  ask,
  type CallOptions,
  type VaultClient,
  type VaultRequest,
} from './client/vault-client.ts';
import {
  isVaultError,
  RetryableVaultError,
  type VaultError,
  vaultFailure,
} from './client/vault-error.ts';

/** The wait before each check for the marker. A healthy standby needs only the first, which keeps refusals out of the audit log. */
const WAITS_MS = [250, 750, 2_000];
const NAME = 'check that Vault answers from current data';

/**
 * Vault stores a wrapped answer, so this is a write, and every token may make it. The path matters: a standby of
 * OpenBao 2.7 answers 500 instead of forwarding a wrapped request below `auth/token`, `sys/leases` or `sys/wrapping`.
 */
const ALL_MOUNTS = 'sys/internal/ui/mounts';
/** A list of thousands of mounts is too large to store. This answer is small, but requires a permission under `sys/`. */
const ONE_MOUNT = `${ALL_MOUNTS}/sys`;

/** A node that has this write also has everything that Vault stored earlier. */
interface Marker {
  readonly wrappingToken: Secret;
  /** Only OpenBao 2.7 and later, and Vault Enterprise, send an index. */
  readonly index: string | undefined;
}

/**
 * Returns a client whose answers, including refusals such as "invalid accessor", reflect at least what Vault had
 * stored at this call. If a node lags, the client throws a RetryableVaultError instead. Each call costs Vault a write,
 * so share the client, and use it within a minute.
 * @throws RetryableVaultError if the node that answers lags, or Vault is failing; the signal's reason
 */
export async function upToDateClient(
  vault: VaultClient,
  clock: Clock,
  signal?: AbortSignal,
): Promise<VaultClient> {
  const marker = await writeMarker(vault, 60, signal && { signal });
  return await clientAfter(vault, marker, clock, WAITS_MS, signal);
}

/**
 * Like `upToDateClient`, but for a command: a standby of OpenBao 2.7 or later that lags forwards the requests to the
 * active node, and the client can be used for an hour. Where Vault sends an index, the answers also reflect this client's
 * last write. Disposing removes the marker from Vault.
 * @throws RetryableVaultError if the node that answers lags and doesn't forward, or Vault is failing
 */
export async function forwardingClient(
  vault: VaultClient,
  clock: Clock,
): Promise<VaultClient & AsyncDisposable> {
  const forwarding = forwardingIfBehind(vault);
  const marker = await writeMarker(forwarding, 3_600);
  const removeMarker = async () => {
    const { wrappingToken: token, index } = marker;
    const request = { name: NAME, method: 'POST', path: 'sys/wrapping/unwrap', index } as const;
    // After a failure, the marker expires by itself.
    await forwarding.send({ ...request, body: { token } }).catch(vaultFailure);
  };
  try {
    return {
      // A person waits for a command, so its first check comes at once.
      ...followingOwnWrites(await clientAfter(forwarding, marker, clock, [0, ...WAITS_MS])),
      [Symbol.asyncDispose]: removeMarker,
    };
  } catch (error) {
    await removeMarker();
    throw error;
  }
}

/** A standby of OpenBao 2.7 or later that has not reached a request's index forwards the request to the active node. */
export function forwardingIfBehind(vault: VaultClient): VaultClient {
  return {
    send: (request, options) => vault.send({ ...request, forwardIfBehind: true }, options),
    close() {},
  };
}

/** Without this, a standby could deny that a mount exists just after the client has enabled it. */
export function followingOwnWrites(vault: VaultClient): VaultClient {
  let index: string | undefined;
  return {
    async send(request, options) {
      let ofAnswer: string | undefined;
      const onIndex = (found: string) => {
        ofAnswer = found;
        options?.onIndex?.(found);
      };
      const answer = await vault.send({ ...request, index }, { ...options, onIndex });
      if (request.method !== 'GET') index = ofAnswer ?? index;
      return answer;
    },
    close: () => vault.close(),
  };
}

async function clientAfter(
  vault: VaultClient,
  marker: Marker,
  clock: Clock,
  waitsMs: readonly number[],
  signal?: AbortSignal,
): Promise<VaultClient> {
  let lag: VaultError | undefined;
  for (const waitMs of waitsMs) {
    await pause(clock, waitMs, signal);
    lag = await checkForMarker(vault, marker, signal && { signal });
    if (lag === undefined) break;
  }
  if (lag !== undefined) throw lag;
  return {
    send: (request, options) =>
      sendAfter(vault, marker, request, { ...(signal && { signal }), ...options }),
    // The connections belong to `vault`.
    close() {},
  };
}

async function writeMarker(
  vault: VaultClient,
  wrappingTtlSeconds: number,
  options?: CallOptions,
): Promise<Marker> {
  let index: string | undefined;
  const onIndex = (found: string) => {
    index = found;
  };
  const request = { name: NAME, method: 'GET', wrappingTtlSeconds } as const;
  const wrap = (path: string) =>
    ask(vault, { ...request, path }, { ...options, onIndex }).catch(vaultFailure);
  const small = await wrap(ONE_MOUNT);
  const answer = isVaultError(small) && !small.retryable ? await wrap(ALL_MOUNTS) : small;
  if (isVaultError(answer)) throw asRetryable(answer);
  return { wrappingToken: new Secret(answer.object('wrap_info').text('token')), index };
}

/**
 * Returns an error if the node that answers lacks the marker.
 * @throws RetryableVaultError for any other failure
 */
async function checkForMarker(
  vault: VaultClient,
  { wrappingToken, index }: Marker,
  options?: CallOptions,
): Promise<VaultError | undefined> {
  const request = { name: NAME, method: 'POST', path: 'sys/wrapping/lookup', index } as const;
  const lookup = { ...request, token: 'none', body: { token: wrappingToken } } as const;
  const answer = await vault.send(lookup, options).catch(vaultFailure);
  if (!isVaultError(answer)) return undefined;
  if (showsLag(answer)) return lagError(answer);
  throw asRetryable(answer);
}

/** A load balancer can send each request to another node, so each answer needs its own proof. */
async function sendAfter(
  vault: VaultClient,
  marker: Marker,
  request: VaultRequest,
  options: CallOptions,
): Promise<string> {
  const index = request.index ?? marker.index;
  const answer = await vault.send({ ...request, index }, options).catch(vaultFailure);
  if (isVaultError(answer) && answer.retryable) throw showsLag(answer) ? lagError(answer) : answer;
  // Only a write succeeds with an empty answer, and every standby forwards writes.
  if (answer === '') return answer;
  // Without an index, only the standbys of OpenBao 2.5 and 2.6 answer by themselves. The check usually takes the
  // connection that has just become free, and so reaches the same node. That is the best that those versions allow.
  const lag = marker.index === undefined ? await checkForMarker(vault, marker, options) : undefined;
  if (lag !== undefined) throw lag;
  if (isVaultError(answer)) throw answer;
  return answer;
}

/** A standby that has not reached an index answers 429 (OpenBao) or 412 (Vault Enterprise). */
function showsLag({ status, reason }: VaultError): boolean {
  if (reason === 'rate-quota') return false;
  return status === 412 || status === 429 || reason === 'wrapping-token-gone';
}

const LAG = 'a node of Vault seems to lag behind the active node, so check its replication';

function lagError({ request, detail }: VaultError): VaultError {
  return new RetryableVaultError('unavailable', request, `${detail}; ${LAG}`, {
    reason: 'lagging',
  });
}

/** A refusal that is about the marker must not pass for Vault's answer to the caller's request. */
function asRetryable(error: VaultError): VaultError {
  if (error.retryable) return error;
  return new RetryableVaultError('unavailable', error.request, error.detail, error);
}
