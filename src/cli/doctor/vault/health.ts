/** What Vault shows without a token: whether it responds and is unsealed, its certificate and its clock. */

import type { X509Certificate } from 'node:crypto';
import type { Clock } from '../../../shared/base/clock.ts';
import { connectionRemedy, TRY_HTTPS } from '../../../shared/base/connection-problem.ts';
import { type Fields, fieldsIn, text } from '../../../shared/base/json.ts';
import type { Patience } from '../../../shared/base/patience.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import type { ControllerSettings } from '../../../shared/config/settings.ts';
import { CaFetchError, fetchCaBundle } from '../../../shared/vault/ca/ca-bundle.ts';
import {
  type AgentOptions,
  trustedCas,
  vaultAgents,
} from '../../../shared/vault/client/http-agents.ts';
import {
  isVaultError,
  RetryableVaultError,
  retryAfterOf,
  vaultFailure,
} from '../../../shared/vault/client/vault-error.ts';
import { apiUrl } from '../../../shared/wire/vault-address.ts';
import type { VaultDeps } from '../deps.ts';
import { about, type Finding } from '../finding.ts';
import {
  checkCertificate,
  checkClock,
  examineNodes,
  type HttpProbe,
  httpProbe,
  isUsable,
  type TrustSource,
} from '../probe.ts';
import { GAVE_UP, GaveUpError } from './pace.ts';

const reachable = about('vault.reachable');

/** Makes Vault respond with 200 also when it is sealed or a standby. */
const ALWAYS_200 =
  'standbyok=true&perfstandbyok=true&sealedcode=200&uninitcode=200&drsecondarycode=200';

/** Also returns the CA that verifies Vault; undefined for the system's. */
export async function examineHealth(
  { settings: { vault }, clock, vaultPace }: VaultDeps,
  connection: AgentOptions,
  patiently: Patience,
): Promise<{ findings: Finding[]; ca: string | undefined }> {
  const {
    ca,
    trust,
    finding: aboutCa,
  } = await findCa(vault, connection, clock, vaultPace.limit(patiently));
  const url = apiUrl(vault.address, `sys/health?${ALWAYS_200}`);
  const through = connection.routes?.(url)?.proxy?.name;
  const address = through === undefined ? vault.address : `${vault.address} through ${through}`;
  const verification = trust && {
    ...trust,
    remedyForName: remedyForName(vault.serverName),
    remedyForCa:
      'renew or replace that CA, and give a new root CA to the controllers and the pods first (docs/how-to/vault-connection.md#move-vaults-certificate-to-a-new-ca)',
  };
  const trusted = url.protocol === 'https:' ? trustedCas(ca) : [];
  const examine = async () => {
    const ask = () => askHealth(url, { ...connection, ca }, trusted, clock);
    const probe = await patiently(() => vaultPace.time(ask, failureIn)).catch(vaultFailure);
    if (!isVaultError(probe)) return checkHealth(address, probe, verification, clock);
    return [
      reachable.failed(
        `${address} limits the rate of requests (HTTP 429)`,
        'raise the limit, or try again later',
      ),
    ];
  };
  const mustStop = () => vaultPace.isExhausted;
  const ofNodes = await examineNodes(examine, clock, { searches: true, mustStop });
  if (ofNodes.length > 0 && isUsable(ofNodes)) vaultPace.excuseBadNode();
  // If Vault cannot be reached, a second finding about its CAs would not help.
  const isUnreachable = ofNodes.length === 1;
  const findings = aboutCa && !isUnreachable ? [...ofNodes, aboutCa] : ofNodes;
  const checks = [
    'vault.reachable',
    ...(url.protocol === 'https:' ? ['vault.certificate'] : []),
    'vault.sealed',
    'vault.clock',
    ...(aboutCa ? [aboutCa.check] : []),
  ];
  const why = ofNodes.length === 0 ? GAVE_UP : 'cannot query Vault';
  const listed = (check: string) =>
    findings.find((one) => one.check === check) ?? about(check).skipped(why);
  return { ca, findings: checks.map(listed) };
}

function failureIn(probe: HttpProbe): string | undefined {
  if (probe.kind === 'failed') return probe.detail;
  return probe.status >= 500 ? `HTTP ${probe.status}` : undefined;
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
  'with the chart, follow docs/how-to/vault-connection.md#if-vaults-certificate-has-already-changed';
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
    if (error instanceof GaveUpError) return { finding: about('vault.ca').skipped(GAVE_UP) };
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
