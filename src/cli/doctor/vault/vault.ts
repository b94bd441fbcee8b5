/** Whether Vault works, and accepts the controller's token. */

import type { X509Certificate } from 'node:crypto';
import { advise } from '../../../shared/base/advice.ts';
import { chainOf, readCertificates } from '../../../shared/base/certificate-chain.ts';
import type { Clock } from '../../../shared/base/clock.ts';
import { connectionRemedy, TRY_HTTPS } from '../../../shared/base/connection-problem.ts';
import { formatDuration } from '../../../shared/base/duration.ts';
import { messageOf } from '../../../shared/base/errors.ts';
import { type Fields, fieldsIn, text } from '../../../shared/base/json.ts';
import { readText as read } from '../../../shared/base/keep-fresh.ts';
import { type Patience, patience } from '../../../shared/base/patience.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import type { Secret } from '../../../shared/base/secret.ts';
import type { ControllerSettings } from '../../../shared/config/settings.ts';
import { serviceAccountDir } from '../../../shared/kube/api/credentials.ts';
import { CaFetchError, fetchCaBundle } from '../../../shared/vault/ca/ca-bundle.ts';
import {
  type AgentOptions,
  routesOf,
  trustedCas,
  vaultAgents,
} from '../../../shared/vault/client/http-agents.ts';
import { createVaultClient, type VaultClient } from '../../../shared/vault/client/vault-client.ts';
import {
  isVaultError,
  RetryableVaultError,
  retryAfterOf,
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
import { apiUrl } from '../../../shared/wire/vault-address.ts';
import type { VaultDeps } from '../deps.ts';
import { about, type Finding } from '../finding.ts';
import {
  checkCertificate,
  checkClock,
  checkExpiry,
  examineNodes,
  type HttpProbe,
  httpProbe,
  isUsable,
  type TrustSource,
} from '../probe.ts';

const reachable = about('vault.reachable');
const ofToken = about('vault.token');

/** Also returns a client with the controller's token, unless no further requests are possible. */
export async function examineVault(
  deps: VaultDeps,
): Promise<{ readonly findings: readonly Finding[]; readonly client?: VaultClient }> {
  const { settings, variables, clock, atEnd, progress } = deps;
  const patiently = patience('Vault', clock, progress);
  const { address, namespace, serverName, clientCertificate, ownToken } = settings.vault;
  const routes = routesOf(variables);
  const connection = { routes, serverName, clientCertificate: clientCertificate?.first };
  const { findings, ca } = await examineHealth(settings.vault, connection, clock, patiently);
  if (clientCertificate !== undefined) {
    const chain = chainOf(readCertificates(clientCertificate.first.chain));
    findings.push(checkExpiry('vault.client-certificate', chain, clock.wallClock()));
  }
  if (!isUsable(findings)) {
    return { findings: [...findings, ofToken.skipped('cannot query Vault')] };
  }

  let token: Secret | undefined;
  const options = { ...connection, ca, address, namespace, token: () => token, patiently };
  const client = atEnd.adopt(createVaultClient(options, clock), (one) => one.close());
  try {
    token = await obtainToken(client, deps);
  } catch (error) {
    return { findings: [...findings, explainNoToken(error, settings)] };
  }
  const checked = await examineToken(client, token, settings.vault).catch(vaultFailure);
  if (!isVaultError(checked)) return { findings: [...findings, ...checked], client };
  return { findings: [...findings, explainRefusal(checked, KEYS[ownToken.kind])] };
}

/** Makes Vault respond with 200 also when it is sealed or a standby. */
const ALWAYS_200 =
  'standbyok=true&perfstandbyok=true&sealedcode=200&uninitcode=200&drsecondarycode=200';

/**
 * Checks that Vault responds and is unsealed, its certificate and its clock. Needs no token.
 * Also returns the CA that verifies Vault; undefined for the system's.
 */
async function examineHealth(
  vault: ControllerSettings['vault'],
  connection: AgentOptions,
  clock: Clock,
  patiently: Patience,
): Promise<{ findings: Finding[]; ca: string | undefined }> {
  const { ca, trust, finding: aboutCa } = await findCa(vault, connection, clock, patiently);
  const url = apiUrl(vault.address, `sys/health?${ALWAYS_200}`);
  const through = connection.routes?.(url)?.proxy?.name;
  const address = through === undefined ? vault.address : `${vault.address} through ${through}`;
  const verification = trust && {
    ...trust,
    remedyForName: remedyForName(vault.serverName),
    remedyForCa:
      'renew or replace that CA, and give a new root CA to the controllers and the pods first (docs/how-to/new-ca.md)',
  };
  const trusted = url.protocol === 'https:' ? trustedCas(ca) : [];
  const examine = async () => {
    const probe = await patiently(() =>
      askHealth(url, { ...connection, ca }, trusted, clock),
    ).catch(vaultFailure);
    if (!isVaultError(probe)) return checkHealth(address, probe, verification, clock);
    return [
      reachable.failed(
        `${address} limits the rate of requests (HTTP 429)`,
        'raise the limit, or try again later',
      ),
    ];
  };
  const findings = await examineNodes(examine, clock, { searches: true });
  // If Vault cannot be reached, a second finding about its CAs would not help.
  const isReached = findings.length > 1;
  return { ca, findings: aboutCa && isReached ? [...findings, aboutCa] : findings };
}

function remedyForName(serverName: string | undefined): string {
  const setting =
    'vault.tls.serverName (in the chart: vault.tlsServerName; in access.yaml: pod-vault-server-name)';
  return serverName === undefined
    ? `have it issued for the address in use, use an address that it names, or set ${setting} to one of its names`
    : `change ${setting} from ${serverName} to one of its names, or have it issued for ${serverName}`;
}

/**
 * Asks over a new connection. It resumes no TLS session, in which the node would not show its certificate.
 * @throws RetryableVaultError for a rate limit
 */
async function askHealth(
  url: URL,
  connection: AgentOptions,
  trusted: readonly X509Certificate[],
  clock: Clock,
): Promise<HttpProbe> {
  const agents = vaultAgents(connection);
  const options = {
    ...agents.requestOptions(url),
    trusted,
    headers: { 'x-vault-request': 'true' },
  };
  const probe = await httpProbe(url, options, clock).finally(() => agents.destroy());
  if (probe.kind === 'failed' || probe.status !== 429 || isFromVault(fieldsIn(probe.body)))
    return probe;
  const { 'retry-after': retryAfter, date } = probe.headers;
  const retryAfterMs = retryAfterOf({ retryAfter, date });
  throw new RetryableVaultError('throttled', 'read sys/health', 'HTTP 429', { retryAfterMs });
}

/** @param trust undefined if the CA is unknown */
function checkHealth(
  address: string,
  probe: HttpProbe,
  trust: TrustSource | undefined,
  clock: Clock,
): Finding[] {
  if (probe.kind === 'failed') {
    const reason = `${address} cannot be reached: ${probe.detail}`;
    return [reachable.failed(reason, connectionRemedy(probe.problem, address))];
  }
  const health = fieldsIn(probe.body);
  const findings = [checkNode(address, probe.status, health)];
  if (probe.certificate !== undefined) {
    const check = 'vault.certificate';
    const shown = trust && checkCertificate(check, probe.certificate, trust, clock.wallClock());
    findings.push(shown ?? about(check).skipped('its CA could not be fetched'));
  }
  if (isFromVault(health)) {
    findings.push(checkSeal(health), checkClock('vault.clock', 'Vault', probe.skewMs));
  }
  return findings;
}

function isFromVault({ initialized, sealed }: Fields): boolean {
  return typeof initialized === 'boolean' && typeof sealed === 'boolean';
}

function checkNode(address: string, status: number, health: Fields): Finding {
  if (!isFromVault(health)) {
    const reason = `the answer from ${address} is not from Vault (HTTP ${status})`;
    const remedy =
      status >= 500
        ? 'check that Vault is running, and that the proxy in front of it reaches it'
        : 'correct vault.addr: scheme, host, port and path';
    const mayRequireTls = status === 400 && address.startsWith('http:');
    return reachable.failed(reason, mayRequireTls ? `${TRY_HTTPS}, or ${remedy}` : remedy);
  }
  if (health['replication_dr_mode'] === 'secondary') {
    const reason = `${address} is a disaster recovery secondary, which serves no requests`;
    return reachable.failed(reason, 'set vault.addr to the primary cluster, or promote this one');
  }
  const version = sanitize(text(health['version']) ?? 'of an unknown version');
  const node = health['standby'] === true ? 'a standby, which forwards requests' : 'active';
  return reachable.ok(`${address} is Vault ${version}, ${node}`);
}

function checkSeal({ initialized, sealed }: Fields): Finding {
  const it = about('vault.sealed');
  if (!initialized) return it.failed('it is not initialized', 'initialize it: vault operator init');
  if (sealed) return it.failed('it is sealed', 'unseal it: vault operator unseal');
  return it.ok('it is unsealed');
}

const WITH_THE_CHART =
  'with the chart, follow docs/how-to/new-ca.md#if-vaults-certificate-has-already-changed';
const TRUST = {
  system: {
    by: "the system's roots",
    remedy: `set vault.tls.caCert to a PEM file of the CA that issued it; ${WITH_THE_CHART}`,
  },
  file: {
    by: 'vault.tls.caCert',
    remedy: `add the issuing CA to that file, as PEM; ${WITH_THE_CHART}`,
  },
  mounts: {
    by: 'the CAs from vault.tls.vaultCABackends',
    remedy: 'list the mounts of the issuing CA in vault.tls.vaultCABackends',
  },
};

/** Has no `trust` if the CA is unknown, and a finding only if it comes from PKI mounts. */
async function findCa(
  { address, url, namespace, ca }: ControllerSettings['vault'],
  connection: AgentOptions,
  clock: Clock,
  patiently: Patience,
): Promise<{ ca?: string; trust?: TrustSource; finding?: Finding }> {
  // There is no certificate to verify at an http:// address.
  if (url.protocol === 'http:' || ca.kind === 'system') return { trust: TRUST.system };
  if (ca.kind === 'file') return { ca: ca.pem, trust: TRUST.file };
  try {
    const place = { address, namespace, mounts: ca.mounts, connection, patiently };
    const { pem, fingerprints } = await fetchCaBundle(place, clock);
    return { ca: pem, trust: TRUST.mounts, finding: checkPinned(fingerprints, ca.sha256) };
  } catch (error) {
    if (!(error instanceof CaFetchError)) throw error;
    const reason = `the CA for Vault's certificate is unknown: ${error.message}`;
    const remedy = error.retryable
      ? 'check that Vault is healthy, or set vault.tls.caCert instead'
      : 'correct vault.tls.vaultCABackends, or set vault.tls.caCert instead';
    return { finding: about('vault.ca').failed(reason, remedy) };
  }
}

function checkPinned(fingerprints: readonly string[], listed: readonly string[]): Finding {
  const it = about('vault.ca');
  if (listed.length === 0) {
    const remedy = `compare them with the CA, and set vault.tls.caSHA256: [${fingerprints.join(', ')}]`;
    return it.warning(
      'the CA certificates from the mounts are not checked against fingerprints',
      remedy,
    );
  }
  const unlisted = fingerprints.find((one) => !listed.includes(one));
  if (unlisted === undefined) return it.ok('vault.tls.caSHA256 lists what the mounts return');
  const remedy = 'find out who put it there, and add it to vault.tls.caSHA256 if it is right';
  return it.failed(`the mounts return a certificate that is not listed: ${unlisted}`, remedy);
}

/** The key in the configuration for each source of the token. */
const KEYS = {
  token: 'vault.token',
  file: 'vault.tokenFile',
  approle: 'vault.auth.approle',
  kubernetes: 'vault.auth.kubernetes',
} as const;

/** @throws VaultError, or another error with a message that is safe to show */
async function obtainToken(client: VaultClient, deps: VaultDeps): Promise<Secret> {
  const { settings, variables, clock, atEnd } = deps;
  const { ownToken } = settings.vault;
  if (ownToken.kind === 'token') return ownToken.token;
  if (ownToken.kind === 'file') return await readCredential(ownToken.path, read);
  const reading = { read, clock, serviceAccountDir: serviceAccountDir(variables) };
  const token = await loginBy(ownToken, { ...reading, client })();
  // If the revocation fails, the token expires by its TTL.
  atEnd.defer(async () => void (await revokeSelf(client, token).catch(vaultFailure)));
  return token;
}

function explainNoToken(error: unknown, { vault, namespaceRoles }: ControllerSettings): Finding {
  const { ownToken } = vault;
  const from = KEYS[ownToken.kind];
  const why = error instanceof RefusedLoginError ? error.advice : sanitize(messageOf(error));
  if (error instanceof RetryableVaultError) {
    return ofToken.failed(`${from} did not provide a token: ${why}`, 'check that Vault is healthy');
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
