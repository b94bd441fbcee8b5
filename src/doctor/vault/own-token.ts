import { formatDuration } from '../../base/duration.ts';
import { messageOf } from '../../base/errors.ts';
import { readText as read } from '../../base/follow-file.ts';
import { sanitize } from '../../base/sanitize.ts';
import type { Secret } from '../../base/secret.ts';
import { serviceAccountDir } from '../../kube/api/credentials.ts';
import type { VaultClient } from '../../vault/client/vault-client.ts';
import { isVaultError, vaultFailure } from '../../vault/client/vault-error.ts';
import {
  brokenRules,
  gatherTokenFacts,
  limitsOf,
  type TokenFacts,
  type TokenRequirements,
} from '../../vault/own-token/rules.ts';
import { loginBy, readCredential } from '../../vault/own-token/sources.ts';
import { revokeSelf } from '../../vault/token.ts';
import { about, type Finding } from '../finding.ts';
import type { VaultParts } from '../parts.ts';

/** The key in the configuration for each source of the token. */
const KEYS = {
  token: 'vault.token',
  file: 'vault.tokenFile',
  approle: 'vault.auth.approle',
  kubernetes: 'vault.auth.kubernetes',
} as const;

/** @throws VaultError, or another error with a message that is safe to show */
async function obtain(client: VaultClient, parts: VaultParts): Promise<Secret> {
  const { settings, variables, clock } = parts;
  const { ownToken } = settings.vault;
  if (ownToken.kind === 'token') return ownToken.token;
  if (ownToken.kind === 'file') return await readCredential(ownToken.path, read);
  const reading = { read, clock, serviceAccountDir: serviceAccountDir(variables) };
  return await loginBy(ownToken, { ...reading, client })();
}

const it = about('vault.token');

/** The findings about the controller's token, and the token itself if Vault accepts it. */
export async function examineOwnToken(
  client: VaultClient,
  parts: VaultParts,
): Promise<{ findings: Finding[]; token?: Secret }> {
  const { settings, atEnd } = parts;
  const { ownToken, skipTokenRoleNameValidation } = settings.vault;
  const from = KEYS[ownToken.kind];
  const isLogin = ownToken.kind === 'approle' || ownToken.kind === 'kubernetes';
  const requirements = { renewable: !isLogin, role: !isLogin && !skipTokenRoleNameValidation };
  let token: Secret;
  try {
    token = await obtain(client, parts);
  } catch (error) {
    const reason = `${from} did not provide a token: ${sanitize(messageOf(error))}`;
    return { findings: [it.failed(reason, `correct ${from}`)] };
  }
  // If the revocation fails, the token expires by its TTL.
  if (isLogin) atEnd.defer(async () => void (await revokeSelf(client, token).catch(vaultFailure)));
  const facts = await gatherTokenFacts(client, token, requirements).catch(vaultFailure);
  if (!isVaultError(facts)) return { findings: checkRules(facts, requirements), token };
  if (facts.kind !== 'denied') {
    return {
      findings: [
        it.failed(`Vault cannot check it: ${facts.detail}`, 'check that Vault is healthy'),
      ],
    };
  }
  const reason = `Vault does not accept it: it is expired, revoked, bound to other addresses, or from another Vault or namespace (${facts.detail})`;
  return { findings: [it.failed(reason, `put a new token into ${from}`)] };
}

/** Returns a finding for each rule that the token breaks. */
function checkRules(facts: TokenFacts, requirements: TokenRequirements): Finding[] {
  const broken = brokenRules(facts, requirements);
  if (broken.length > 0) return broken.map(({ wrong, remedy }) => it.failed(`it ${wrong}`, remedy));
  const limits = limitsOf(facts, requirements);
  const { policies, ttlSeconds } = facts.token;
  const left = formatDuration(ttlSeconds * 1_000);
  if (limits.length === 0) {
    return [it.ok(`it is valid for ${left} (policies: ${sanitize(policies.join(', '))})`)];
  }
  const remedy = 'create a periodic token from a token role with a period';
  return limits.map((limit) => it.warning(`it ${limit}`, remedy));
}
