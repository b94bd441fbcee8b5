/** Whether Vault works, and accepts the controller's token. */

import { advise } from '../../../shared/base/advice.ts';
import { chainOf, readCertificates } from '../../../shared/base/certificate-chain.ts';
import { formatDuration } from '../../../shared/base/duration.ts';
import { messageOf } from '../../../shared/base/errors.ts';
import { readText as read } from '../../../shared/base/keep-fresh.ts';
import { patience } from '../../../shared/base/patience.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import type { Secret } from '../../../shared/base/secret.ts';
import type { ControllerSettings } from '../../../shared/config/settings.ts';
import { serviceAccountDir } from '../../../shared/kube/api/credentials.ts';
import { routesOf } from '../../../shared/vault/client/http-agents.ts';
import {
  createVaultClient,
  type VaultClient,
  type VaultClientOptions,
} from '../../../shared/vault/client/vault-client.ts';
import {
  isVaultError,
  RetryableVaultError,
  type VaultError,
  vaultFailure,
} from '../../../shared/vault/client/vault-error.ts';
import {
  brokenRules,
  gatherTokenFacts,
  limitsOf,
} from '../../../shared/vault/own-token/requirements.ts';
import { loginBy, readCredential } from '../../../shared/vault/own-token/sources.ts';
import { RefusedLoginError } from '../../../shared/vault/refused-login.ts';
import { revokeSelf } from '../../../shared/vault/token.ts';
import { setUpAgain } from '../../../shared/wire/setup-remedy.ts';
import type { VaultDeps } from '../deps.ts';
import { about, type Finding } from '../finding.ts';
import { checkExpiry, isUsable } from '../probe.ts';
import { examineHealth } from './health.ts';
import { GAVE_UP, GaveUpError, skipIfGivenUp } from './pace.ts';

const ofToken = about('vault.token');

/** How long the revocation of the doctor's own token may delay the report about a Vault that is too slow. */
const HURRIED_REVOCATION_MS = 3_000;

export interface ExaminedVault {
  readonly findings: readonly Finding[];
  /**
   * Has the controller's token, and is missing if no further requests are possible. Its requests throw GaveUpError once
   * Vault has been too slow.
   */
  readonly client?: VaultClient;
  /** Why the doctor's own login has failed, if the cause is with Vault. */
  readonly loginError?: VaultError;
}

export async function examineVault(deps: VaultDeps): Promise<ExaminedVault> {
  const { settings, variables, clock, atEnd, progress, vaultPace } = deps;
  const patiently = patience('Vault', clock, progress);
  const { address, namespace, serverName, clientCertificate, ownToken } = settings.vault;
  const routes = routesOf(variables);
  const connection = { routes, serverName, clientCertificate: clientCertificate?.first };
  const { findings, ca } = await examineHealth(deps, connection, patiently);
  if (clientCertificate !== undefined) {
    const chain = chainOf(readCertificates(clientCertificate.first.chain));
    findings.push(checkExpiry('vault.client-certificate', chain, clock.wallClock()));
  }
  if (!isUsable(findings)) {
    return { findings: [...findings, ofToken.skipped('cannot query Vault')] };
  }

  let token: Secret | undefined;
  const options = { ...connection, ca, address, namespace, token: () => token };
  const client = createVaultClient({ ...options, patiently: vaultPace.limit(patiently) }, clock);
  atEnd.defer(() => client.close());
  try {
    token = await obtainToken(client, options, deps);
  } catch (error) {
    findings.push(explainNoToken(error, settings));
    return isVaultError(error) ? { findings, loginError: error } : { findings };
  }
  try {
    const checked = await examineToken(client, token, settings.vault);
    return { findings: [...findings, ...checked], client };
  } catch (error) {
    const why = isVaultError(error)
      ? explainRefusal(error, KEYS[ownToken.kind])
      : skipIfGivenUp(ofToken)(error);
    return { findings: [...findings, why] };
  }
}

/** The key in the configuration for each source of the token. */
const KEYS = {
  token: 'vault.token',
  file: 'vault.tokenFile',
  approle: 'vault.auth.approle',
  kubernetes: 'vault.auth.kubernetes',
} as const;

/** @throws VaultError, or another error with a message that is safe to show */
async function obtainToken(
  client: VaultClient,
  options: VaultClientOptions,
  deps: VaultDeps,
): Promise<Secret> {
  const { settings, variables, clock, atEnd } = deps;
  const { ownToken } = settings.vault;
  if (ownToken.kind === 'token') return ownToken.token;
  if (ownToken.kind === 'file') return await readCredential(ownToken.path, read);
  const reading = { read, clock, serviceAccountDir: serviceAccountDir(variables) };
  const token = await loginBy(ownToken, { ...reading, client })();
  atEnd.defer(() => revoke(token, client, options, deps));
  return token;
}

/** If the revocation fails, the token expires by its TTL. */
async function revoke(
  token: Secret,
  client: VaultClient,
  options: VaultClientOptions,
  { clock }: VaultDeps,
): Promise<void> {
  try {
    await revokeSelf(client, token);
  } catch (error) {
    if (!(error instanceof GaveUpError)) return void vaultFailure(error);
    const hurried = createVaultClient(options, clock);
    await revokeSelf(hurried, token, { deadlineMs: HURRIED_REVOCATION_MS }).catch(vaultFailure);
    hurried.close();
  }
}

function explainNoToken(error: unknown, { vault, namespaceRoles }: ControllerSettings): Finding {
  if (error instanceof GaveUpError) return ofToken.skipped(GAVE_UP);
  const { ownToken } = vault;
  const from = KEYS[ownToken.kind];
  const why = error instanceof RefusedLoginError ? error.advice : sanitize(messageOf(error));
  if (error instanceof RetryableVaultError) {
    const remedy =
      error.reason === 'keys-unavailable'
        ? "let Vault reach the issuer of the cluster's tokens, or give that mount a copy of the keys"
        : 'check that Vault is healthy';
    return ofToken.failed(`${from} did not provide a token: ${why}`, remedy);
  }
  const isFromSetup =
    error instanceof RefusedLoginError &&
    ownToken.kind === 'kubernetes' &&
    ownToken.mount === namespaceRoles?.loginMount;
  const remedy = isFromSetup
    ? advise`${setUpAgain(namespaceRoles)}, or correct ${from}`
    : `correct ${from}`;
  return ofToken.failed(`${from} did not provide a token: ${why}`, remedy);
}

/** Returns a finding for each rule that the token breaks. @throws VaultError */
async function examineToken(
  client: VaultClient,
  token: Secret,
  { ownToken, skipTokenRoleNameValidation }: ControllerSettings['vault'],
): Promise<Finding[]> {
  const isLogin = ownToken.kind === 'approle' || ownToken.kind === 'kubernetes';
  const requirements = { renewable: !isLogin, role: !isLogin && !skipTokenRoleNameValidation };
  const facts = await gatherTokenFacts(client, token, requirements);
  const broken = brokenRules(facts, requirements);
  if (broken.length > 0)
    return broken.map((rule) => ofToken.failed(`it ${rule.message}`, rule.remedy));
  const limits = limitsOf(facts, requirements);
  const remedy = 'create a periodic token from a token role with a period';
  if (limits.length > 0) return limits.map((limit) => ofToken.warning(`it ${limit}`, remedy));
  const { policies, ttlSeconds } = facts.token;
  const left = formatDuration(ttlSeconds * 1_000);
  return [ofToken.ok(`it is valid for ${left} (policies: ${sanitize(policies.join(', '))})`)];
}

function explainRefusal({ kind, detail }: VaultError, from: string): Finding {
  if (kind !== 'denied') {
    return ofToken.failed(`Vault cannot check it: ${detail}`, 'check that Vault is healthy');
  }
  const reason = `Vault does not accept it: it is expired, revoked, bound to other addresses, or from another Vault or namespace (${detail})`;
  return ofToken.failed(reason, `put a new token into ${from}`);
}
