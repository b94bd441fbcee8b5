import { type Fields, isObject, text } from '../base/json.ts';
import { Secret } from '../base/secret.ts';
import type { VaultAccess } from '../init/pod-secrets.ts';
import { ask, type VaultClient } from '../vault/client/vault-client.ts';
import { FinalVaultError, RetryableVaultError, vaultFailure } from '../vault/client/vault-error.ts';
import { lacksDefaultPolicy, lookupSelf, renewSelf } from '../vault/token.ts';
import type { SecretAnswer } from './answer.ts';
import { policyLine } from './request.ts';

const QUICK_MS = 10_000;
/** Vault's own limit for a request. */
const SLOW_MS = 90_000;
/** More than any max TTL. */
const TEN_YEARS_MS = 10 * 365 * 24 * 3_600_000;

export type LeaseRenewal =
  /** The TTL is shorter than before near the max TTL. */
  | { readonly kind: 'renewed'; readonly ttlMs: number }
  /** Vault no longer knows the lease. */
  | { readonly kind: 'gone' }
  | { readonly kind: 'denied'; readonly reason: string; readonly rule: string }
  /** The secret has no lease, or its engine does not renew it. */
  | { readonly kind: 'not-renewable' };

/**
 * Renews a lease, by default for as long as it was granted.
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
  const deadlineMs = Math.max(QUICK_MS, Math.min(SLOW_MS, lifetime.ms / 4));
  try {
    const answer = await ask(vault, request, { deadlineMs });
    return { kind: 'renewed', ttlMs: answer.number('lease_duration') * 1_000 };
  } catch (error) {
    if (!(error instanceof FinalVaultError)) throw error;
    if (error.kind !== 'denied') return { kind: saysLeaseIsGone(error) ? 'gone' : 'not-renewable' };
    // Vault checks the policy in the namespace of the lease.
    const rule = policyLine({ path: namespace + path, query: '', args: {} });
    return { kind: 'denied', reason: error.detail, rule };
  }
}

/** Whether a secret has a lease, or is a token that was created for the app. */
export function isRevocable({ lifetime, json }: SecretAnswer): boolean {
  return lifetime.kind === 'leased' || isObject(json['auth']);
}

/**
 * Whether someone has revoked a lease. False if Vault does not allow the question.
 * Vault API: `sys/leases/lookup`, which the default policy allows.
 * @throws RetryableVaultError
 */
export async function isLeaseRevoked(access: VaultAccess, answer: SecretAnswer): Promise<boolean> {
  const { vault, login } = access;
  if (isObject(answer.json['auth'])) return await isTokenRevoked(vault, answer.json['auth']);
  const body = { lease_id: answer.json['lease_id'] };
  // A limited token needs its uses for the secrets.
  if (!body.lease_id || login.uses > 0) return false;
  const [name, path] = ['look up a lease', 'sys/leases/lookup'];
  try {
    const found = await ask(vault, { name, method: 'POST', path, token: login.token, body });
    // Vault revokes in the background, and until then shows the lease as expired.
    return found.object('data').number('ttl') <= 0;
  } catch (error) {
    if (!(error instanceof FinalVaultError)) throw error;
    if (error.kind !== 'denied') return saysLeaseIsGone(error);
  }
  // Without the right to look a lease up, a renewal tells, too.
  return (await renewLease(access, answer)).kind === 'gone';
}

/** A token has no lease to look up, but can look itself up if it has the right, and uses to spare. */
async function isTokenRevoked(vault: VaultClient, auth: Fields): Promise<boolean> {
  const token = text(auth['client_token']);
  if (token === undefined || auth['num_uses'] || lacksDefaultPolicy(auth)) return false;
  const found = await lookupSelf(vault, new Secret(token)).catch(vaultFailure);
  if (found instanceof RetryableVaultError) throw found;
  return found instanceof FinalVaultError && found.kind === 'denied';
}

function saysLeaseIsGone({ kind, detail }: { kind: string; detail: string }): boolean {
  return kind === 'rejected' && /invalid lease|lease not found(?! or)|lease expired/.test(detail);
}

/**
 * For how long a lease can be renewed at most; undefined if Vault does not answer. Vault tells a max TTL only by
 * cutting a renewal short, so this asks for ten years, and then for the usual TTL again.
 */
export async function maxLeaseTtlMs(
  access: VaultAccess,
  answer: SecretAnswer,
): Promise<number | undefined> {
  const longest = await unlessVaultFails(renewLease(access, answer, TEN_YEARS_MS));
  if (longest?.kind !== 'renewed') return longest && answer.lifetime.ms;
  await unlessVaultFails(renewLease(access, answer));
  return longest.ttlMs;
}

/** The same for the token, with which all leases end. Infinity if it has no max TTL, or if Vault does not tell. */
export async function maxTokenTtlMs({ vault, login }: VaultAccess): Promise<number> {
  const { token, renewable, leaseDurationSeconds } = login;
  if (!renewable) return leaseDurationSeconds * 1_000 || Infinity;
  const found = await unlessVaultFails(lookupSelf(vault, token));
  if (found === undefined) return Infinity;
  if (found.periodSeconds > 0) return found.explicitMaxTtlSeconds * 1_000 || Infinity;
  const longest = await unlessVaultFails(
    renewSelf(vault, token, { incrementSeconds: TEN_YEARS_MS / 1_000 }),
  );
  await unlessVaultFails(renewSelf(vault, token));
  return (longest?.ttlSeconds ?? Infinity) * 1_000;
}

function unlessVaultFails<T>(request: Promise<T>): Promise<T | undefined> {
  return request.catch((error: unknown) => void vaultFailure(error));
}
