import { sanitize } from '../../base/sanitize.ts';
import type { Secret } from '../../base/secret.ts';
import type { CallOptions, VaultClient } from '../client/vault-client.ts';
import { FinalVaultError } from '../client/vault-error.ts';
import { lookupSelf, type OwnToken, readTokenRole, type TokenRole } from '../token.ts';

/** Requirements that only some tokens have. */
export interface TokenRequirements {
  /** It must be renewable, since the controller cannot get another one by itself. */
  readonly renewable: boolean;
  /** It must be made by a token role that lets it live forever. */
  readonly role: boolean;
}

/** What the rules check. */
export interface TokenFacts {
  readonly token: OwnToken;
  readonly role: RoleFacts;
}

export type RoleFacts =
  | { readonly kind: 'not-asked' }
  | { readonly kind: 'none' }
  | ({ readonly kind: 'found'; readonly name: string } & TokenRole)
  | { readonly kind: 'missing'; readonly name: string }
  | { readonly kind: 'unreadable'; readonly name: string; readonly detail: string };

/**
 * Asks Vault for what `requirements` need, in one request or two.
 * @throws VaultError: `denied` for a token that Vault does not accept
 */
export async function gatherTokenFacts(
  client: VaultClient,
  token: Secret,
  requirements: TokenRequirements,
  options?: CallOptions,
): Promise<TokenFacts> {
  const found = await lookupSelf(client, token, options);
  if (!requirements.role) return { token: found, role: { kind: 'not-asked' } };
  if (found.role === undefined) return { token: found, role: { kind: 'none' } };
  const name = found.role;
  try {
    const role = await readTokenRole(client, name, token, options);
    return { token: found, role: { kind: 'found', name, ...role } };
  } catch (error) {
    if (!(error instanceof FinalVaultError)) throw error;
    if (error.kind === 'missing') return { token: found, role: { kind: 'missing', name } };
    return { token: found, role: { kind: 'unreadable', name, detail: error.detail } };
  }
}

/** What is wrong with a token, and how to correct it. */
export interface BrokenRule {
  /** Continues "the token …". */
  readonly message: string;
  /** Commands for Vault's CLI. */
  readonly remedy: string;
}

const OWN_ROLE = 'kubernetes-vault';

/** All rules that a token breaks; empty if it may be used. */
export function brokenRules(facts: TokenFacts, requirements: TokenRequirements): BrokenRule[] {
  const { token, role } = facts;
  const remedy = role.kind === 'found' ? newToken(role.name) : newRoleAndToken(OWN_ROLE);
  const rules: [boolean, string][] = [
    [token.policies.includes('root'), 'is a root token, which has unlimited access'],
    [token.ttlSeconds === 0, 'has no TTL: if it leaked, it would stay valid forever'],
    [requirements.renewable && !token.renewable, 'is not renewable'],
  ];
  const byToken = rules
    .filter(([isBroken]) => isBroken)
    .map(([, message]) => ({ message, remedy }));
  return [...byToken, ...brokenByRole(role)];
}

function brokenByRole(role: RoleFacts): BrokenRule[] {
  switch (role.kind) {
    case 'not-asked':
      return [];
    case 'none': {
      const message = 'was not created from a token role';
      const otherwise = 'or set vault.skipTokenRoleNameValidation: true, if it is periodic anyway';
      return [{ message, remedy: `${newRoleAndToken(OWN_ROLE)}; ${otherwise}` }];
    }
    case 'missing': {
      const message = `was created from the token role ${sanitize(role.name)}, which is gone`;
      return [{ message, remedy: newRoleAndToken(role.name) }];
    }
    case 'unreadable': {
      const message = `doesn't have permission to read its own token role (${role.detail})`;
      const rule = `path "auth/token/roles/${inCommand(role.name)}" { capabilities = ["read"] }`;
      return [{ message, remedy: `add to its policy: ${rule}` }];
    }
    case 'found':
      return brokenByFoundRole(role);
  }
}

function brokenByFoundRole(role: Extract<RoleFacts, { kind: 'found' }>): BrokenRule[] {
  const name = sanitize(role.name);
  const rules: [boolean, string, string][] = [
    [!role.renewable, `its token role ${name} does not issue renewable tokens`, 'renewable=true'],
    [
      role.explicitMaxTtlSeconds > 0,
      `its token role ${name} has an explicit max TTL, after which it expires regardless of renewals`,
      'explicit_max_ttl=0',
    ],
    [
      role.periodSeconds === 0,
      `its token role ${name} has no period, so it is limited to Vault's max TTL`,
      'period=24h',
    ],
  ];
  return rules
    .filter(([isBroken]) => isBroken)
    .map(([, message, setting]) => ({
      message: `will expire: ${message}`,
      remedy: `vault write auth/token/roles/${inCommand(role.name)} ${setting}, then ${newToken(role.name)}`,
    }));
}

function newRoleAndToken(role: string): string {
  const settings = 'allowed_policies=kubernetes-vault orphan=true renewable=true period=24h';
  return `vault write auth/token/roles/${inCommand(role)} ${settings}, then ${newToken(role)}`;
}

function newToken(role: string): string {
  return `vault token create -role=${inCommand(role)}`;
}

/** A name that is safe to paste into a shell. Vault allows no other names, but its answers are not trusted here. */
function inCommand(name: string): string {
  return /^[\w.-]+$/.test(name) ? name : 'ROLE';
}

/** What will end a valid token, for a warning. Continues "the token …". */
export function limitsOf({ token, role }: TokenFacts, requirements: TokenRequirements): string[] {
  if (!requirements.renewable) return [];
  const isPeriodic = token.periodSeconds > 0 || token.role !== undefined;
  const limits: [boolean, string][] = [
    [token.usesLeft > 0, `may be used only ${token.usesLeft} more times`],
    [
      token.explicitMaxTtlSeconds > 0,
      `expires ${token.explicitMaxTtlSeconds} s after its creation, regardless of renewals`,
    ],
    [role.kind !== 'found' && !isPeriodic, 'is not periodic: it expires at its max TTL'],
  ];
  return limits.filter(([applies]) => applies).map(([, limit]) => limit);
}
