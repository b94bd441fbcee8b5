/** Renews the leases of a pod's secrets, and finds out whether they have been revoked and how long they can last. */

import { type Fields, isObject, text } from '../../../shared/base/json.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import { Secret } from '../../../shared/base/secret.ts';
import { ask, type VaultClient } from '../../../shared/vault/client/vault-client.ts';
import { FinalVaultError, vaultFailure } from '../../../shared/vault/client/vault-error.ts';
import { lacksDefaultPolicy, lookupSelf, renewSelf } from '../../../shared/vault/token.ts';
import { type RetryDeps, retryUntilDeadline } from '../../base/retry.ts';
import type { VaultAccess } from '../../context/pod-secrets.ts';
import { denialOf } from '../../credential/renewal.ts';
import { fieldsOf, type SecretAnswer } from '../read/answer.ts';
import { isOwnToken } from '../read/lifetime.ts';
import { policyLine } from '../read/request.ts';
import { boundedTimeout } from '../read/sender.ts';

/** A renewal for this long exceeds any realistic max TTL. */
const TEN_YEARS_MS = 10 * 365 * 24 * 3_600_000;
/** How long a starting pod retries the extension of its leases. */
const EXTEND_FOR_MS = 10_000;

export type LeaseRenewal =
  /** Near the max TTL, Vault grants a shorter TTL than before. */
  | { readonly kind: 'renewed'; readonly ttlMs: number }
  /** Vault no longer knows the lease. */
  | { readonly kind: 'gone' }
  /** `rule` is the Vault policy rule that would allow the renewal. */
  | { readonly kind: 'denied'; readonly reason: string; readonly rule: string }
  /** The secret has no lease, or its engine does not renew it. `reason` is set if Vault was asked. */
  | { readonly kind: 'not-renewable'; readonly reason?: string };

/**
 * Renews a lease, by default for its original TTL.
 * Vault API: `sys/leases/renew`.
 * @throws RetryableVaultError
 */
export async function renewLease(
  { vault, login }: VaultAccess,
  { json, lifetime, namespace }: SecretAnswer,
  incrementMs = lifetime.ms,
): Promise<LeaseRenewal> {
  if (!json['renewable'] || !json['lease_id']) return { kind: 'not-renewable' };
  const path = 'sys/leases/renew';
  const body = { lease_id: json['lease_id'], increment: incrementMs / 1_000 };
  const request = {
    name: 'renew a lease',
    method: 'POST',
    path,
    token: login.token,
    body,
  } as const;
  try {
    const answer = await ask(vault, request, { deadlineMs: boundedTimeout(lifetime.ms / 4) });
    return { kind: 'renewed', ttlMs: answer.number('lease_duration') * 1_000 };
  } catch (error) {
    if (!(error instanceof FinalVaultError)) throw error;
    if (error.kind !== 'denied')
      return error.reason === 'lease-gone'
        ? { kind: 'gone' }
        : { kind: 'not-renewable', reason: error.detail };
    // Vault checks the policy in the namespace of the lease.
    const rule = policyLine({ path: namespace + path, query: '', args: {} });
    return { kind: 'denied', reason: error.detail, rule };
  }
}

/**
 * Gives up a lease, and returns whether that was possible. The default policy doesn't let a token revoke a lease, but
 * it can renew the lease for one second.
 * @throws RetryableVaultError
 */
export async function endLease(access: VaultAccess, answer: SecretAnswer): Promise<boolean> {
  const { kind } = await renewLease(access, answer, 1_000);
  return kind === 'renewed' || kind === 'gone';
}

/** Whether a secret has a lease, or is a token that was created for the app. */
export function isRevocable({ lifetime, json }: SecretAnswer): boolean {
  return lifetime.kind === 'leased' || isObject(json['auth']);
}

/** What the check of a lease shows about the pod's own token. */
interface TokenListener {
  readonly onAccepted?: () => void;
  /** Called if Vault denies the check, because the token itself may have been revoked. */
  readonly onDenial?: (() => Promise<void>) | undefined;
}

/**
 * Whether a lease has been revoked. The result is false if the token is not allowed to find out.
 * Vault API: `sys/leases/lookup`, which the default policy allows.
 * @throws RetryableVaultError
 */
export async function isLeaseRevoked(
  access: VaultAccess,
  answer: SecretAnswer,
  { onAccepted, onDenial }: TokenListener = {},
): Promise<boolean> {
  const { vault, login } = access;
  if (isObject(answer.json['auth'])) return await isTokenRevoked(vault, answer.json['auth']);
  if (isOwnToken(answer)) {
    const data = fieldsOf(answer);
    const isRevoked = await isTokenRevoked(vault, { ...data, client_token: data['id'] });
    if (isRevoked) await onDenial?.();
    return isRevoked;
  }
  const body = { lease_id: answer.json['lease_id'] };
  // A token with a limited number of uses must save them for reading secrets. `uses` is 0 if there is no limit.
  if (!body.lease_id || login.uses > 0) return false;
  const name = 'look up a lease';
  const path = 'sys/leases/lookup';
  try {
    const lookup = await ask(vault, { name, method: 'POST', path, token: login.token, body });
    // Vault revokes leases in the background, and reports a lease as expired until that is done.
    const isRevoked = lookup.object('data').number('ttl') <= 0;
    if (!isRevoked) onAccepted?.();
    return isRevoked;
  } catch (error) {
    if (!(error instanceof FinalVaultError)) throw error;
    if (error.kind !== 'denied') return error.reason === 'lease-gone';
  }
  // The token is not allowed to look up leases, but a renewal also reveals whether the lease still exists.
  const { kind } = await renewLease(access, answer);
  if (kind === 'denied') await onDenial?.();
  return kind === 'gone';
}

/**
 * Checks a token that was created for the app. It has no lease ID, so it must look itself up, which requires the
 * default policy and unlimited uses.
 */
async function isTokenRevoked(vault: VaultClient, auth: Fields): Promise<boolean> {
  const token = text(auth['client_token']);
  if (token === undefined || auth['num_uses'] || lacksDefaultPolicy(auth)) return false;
  return (await denialOf(lookupSelf(vault, new Secret(token)))) !== undefined;
}

/**
 * Returns how long a lease can last with renewals, or undefined if Vault does not answer. Vault reveals a max TTL only
 * by capping a renewal, so this requests ten years and then renews for the usual TTL again.
 */
export async function maxLeaseTtlMs(
  access: VaultAccess,
  answer: SecretAnswer,
): Promise<number | undefined> {
  const cappedRenewal = await ignoreVaultError(renewLease(access, answer, TEN_YEARS_MS));
  if (cappedRenewal?.kind !== 'renewed') return cappedRenewal && answer.lifetime.ms;
  await ignoreVaultError(renewLease(access, answer));
  return cappedRenewal.ttlMs;
}

/**
 * Renews each lease to its max TTL, for a pod that has no sidecar to renew it later. Afterwards, each answer's `endsAt`
 * includes the max TTL of the token. A lease that Vault doesn't renew stays as it is, and the pod is replaced sooner.
 */
export async function extendLeases(
  deps: RetryDeps,
  access: VaultAccess,
  answers: readonly SecretAnswer[],
): Promise<void> {
  const leased = [...new Set(answers)].filter(({ lifetime }) => lifetime.kind === 'leased');
  // The last use of a token would revoke its leases.
  if (leased.length === 0 || access.login.uses > 0) return;
  const startedAt = deps.clock.now();
  const retries = { deadlineAt: startedAt + EXTEND_FOR_MS, secrets: [access.login.token] };
  const tokenEndsAt = startedAt + (await maxTokenTtlMs(access));
  for (const answer of leased) {
    const renew = () => renewLease(access, answer, TEN_YEARS_MS);
    const renewal = await ignoreVaultError(retryUntilDeadline(deps, retries, renew));
    if (renewal?.kind === 'renewed') answer.endsAt = startedAt + renewal.ttlMs;
    else if (answer.json['renewable'])
      deps.log.warn(
        { path: sanitize(answer.request.path) },
        "Vault has not extended this lease to its max TTL, so it ends sooner: see Vault's log",
      );
    answer.endsAt = Math.min(answer.endsAt, tokenEndsAt);
  }
}

/**
 * Returns how long the token can last with renewals, which also limits all its leases. The result is Infinity if the
 * token has no max TTL, or if Vault does not reveal it.
 */
export async function maxTokenTtlMs({ vault, login }: VaultAccess): Promise<number> {
  const { token, renewable, leaseDurationSeconds } = login;
  // A duration of 0 means that the token never expires.
  if (!renewable) return leaseDurationSeconds * 1_000 || Infinity;
  const lookup = await ignoreVaultError(lookupSelf(vault, token));
  if (lookup === undefined) return Infinity;
  if (lookup.periodSeconds > 0) return lookup.explicitMaxTtlSeconds * 1_000 || Infinity;
  const cappedRenewal = await ignoreVaultError(
    renewSelf(vault, token, { incrementSeconds: TEN_YEARS_MS / 1_000 }),
  );
  await ignoreVaultError(renewSelf(vault, token));
  return (cappedRenewal?.ttlSeconds ?? Infinity) * 1_000;
}

export function ignoreVaultError<T>(request: Promise<T>): Promise<T | undefined> {
  return request.catch((error: unknown) => void vaultFailure(error));
}
