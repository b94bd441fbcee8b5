/** Tries whether Vault can fetch the cluster's signing keys from their issuer. */
import { elements, type Fields, text } from '../../../shared/base/json.ts';
import { isVaultError, vaultFailure } from '../../../shared/vault/client/vault-error.ts';
import type { AdminSession } from '../caller/admin-session.ts';
import type { Discovery } from './change.ts';
import { Refusal, Stop } from './refusal.ts';
import { ignoreDenial } from './vault-state.ts';

/** Vault waits for an issuer behind a firewall until its own request times out. */
const LIMITS = { deadlineMs: 20_000 };

/**
 * Vault can try a discovery only with its real configuration. So that no later run trusts an interrupted trial, the same
 * write marks the configuration. The mark is a prefix of `default_role`, which none of our logins uses.
 */
const TRIAL_MARK = /^kubernetes-vault-trial-(of-copy|of-none)\./;

type Trial = 'of-copy' | 'of-none';

/** Also says whether a trial was interrupted, and whether that trial had replaced a copy of the keys. */
export function withoutTrialMark(stored: Fields): { config: Fields; trial: Trial | undefined } {
  const role = text(stored['default_role']) ?? '';
  return {
    config: { ...stored, default_role: role.replace(TRIAL_MARK, '') },
    trial: TRIAL_MARK.exec(role)?.[1] as Trial | undefined,
  };
}

function withTrialMark({ body, fallback }: Discovery): Fields {
  const trial: Trial = fallback ? 'of-copy' : 'of-none';
  const role = `kubernetes-vault-trial-${trial}.${text(body['default_role']) ?? ''}`;
  // The copy that the next run may have to restore has only the user's own bound_issuer.
  return { ...body, bound_issuer: fallback?.['bound_issuer'], default_role: role };
}

/** @throws Stop */
export async function discoverKeys(
  discovery: Discovery,
  session: AdminSession,
  progress: (line: string) => void,
): Promise<void> {
  const { mount, issuer, body, fallback } = discovery;
  const path = `auth/${mount}/config`;
  progress(`checking that Vault can fetch the cluster's keys from ${issuer}`);
  const written = await session.write(path, withTrialMark(discovery), LIMITS).catch(vaultFailure);
  if (!isVaultError(written) && (await fetchesKeys(session, mount, body))) {
    await session.write(path, body, LIMITS);
    return;
  }
  if (fallback) {
    await session.write(path, fallback);
    progress(
      `warning: Vault cannot fetch the keys from ${issuer}, so it keeps a copy. No pod can start after the cluster rotates them`,
    );
    return;
  }
  if (await undo(discovery, session)) throw new Refusal(...cannotFetch(issuer));
  throw new Stop(
    ...cannotFetch(issuer),
    `Only the mount auth/${mount} has changed. The next run uses it.`,
  );
}

export function cannotFetch(issuer: string): string[] {
  return [
    `Vault cannot fetch the cluster's signing keys from ${issuer}. Vault's log has the cause.`,
    'Let Vault reach that address. With a copy of the keys instead, no pod can start after the cluster rotates them, as EKS and GKE do by themselves.',
    'If you do mean to use a copy, write this in the access file: copy-keys: true',
  ];
}

/**
 * Vault fetches the keys only at a login. So this logs in with a token that has no claims, and a signature that no key
 * has made. If Vault finds the signature wrong, it has got the keys.
 */
export async function fetchesKeys(
  session: AdminSession,
  mount: string,
  config: Fields,
): Promise<boolean> {
  const [alg = 'RS256'] = elements(config['jwt_supported_algs']);
  const jwt = `${Buffer.from(JSON.stringify({ alg })).toString('base64url')}.e30.AAAA`;
  const answer = await session
    .write(`auth/${mount}/login`, { role: 'role-id', jwt }, LIMITS)
    .catch(vaultFailure);
  return isVaultError(answer) && answer.reason === 'wrong-signature';
}

/** Returns whether Vault is as it was before this run. */
async function undo(
  { mount, previous, isNewMount }: Discovery,
  session: AdminSession,
): Promise<boolean> {
  if (isNewMount)
    return (await session.delete(`sys/auth/${mount}`).then(() => true, ignoreDenial)) ?? false;
  // An earlier trial has left its mark, which must stay.
  if (previous === undefined) return true;
  // Vault rejects an empty configuration, and a discovery that it can't check.
  const restored = await session
    .write(`auth/${mount}/config`, previous, LIMITS)
    .catch(vaultFailure);
  return !isVaultError(restored);
}
