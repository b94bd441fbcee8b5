import type { Clock } from '../../base/clock.ts';
import { CONNECTION_REMEDY } from '../../base/connection-problem.ts';
import { type Fields, fieldsIn, text } from '../../base/json.ts';
import { sanitize } from '../../base/sanitize.ts';
import type { Settings } from '../../config/settings.ts';
import { CaFetchError, fetchCaBundle } from '../../vault/ca/ca-bundle.ts';
import { type AgentOptions, vaultAgents } from '../../vault/client/vault-agents.ts';
import { apiUrl } from '../../wire/vault-address.ts';
import { about, type Finding } from '../finding.ts';
import { checkCertificate, type SeenCertificate, type Trust } from '../net/certificate.ts';
import { checkClock, httpProbe } from '../net/probe.ts';

/** Makes Vault respond with 200 also when it is sealed or a standby. */
const ALWAYS_200 =
  'standbyok=true&perfstandbyok=true&sealedcode=200&uninitcode=200&drsecondarycode=200';

const reachable = about('vault.reachable');

/**
 * Checks that Vault responds and is unsealed, its certificate and its clock. Needs no token.
 * Also returns the CA that verifies Vault; undefined for the system's.
 */
export async function examineHealth(
  vault: Settings['vault'],
  connection: AgentOptions,
  clock: Clock,
): Promise<{ findings: Finding[]; ca: string | undefined }> {
  const { ca, trust, finding: aboutCa } = await findCa(vault, connection, clock);
  const url = apiUrl(vault.address, `sys/health?${ALWAYS_200}`);
  const agents = vaultAgents({ ...connection, ca });
  const options = { ...agents.requestOptions(url), headers: { 'x-vault-request': 'true' } };
  const probe = await httpProbe(url, options, clock).finally(() => agents.destroy());
  const through = agents.through(url);
  const address = through === undefined ? vault.address : `${vault.address} through ${through}`;
  if (probe.kind === 'failed') {
    // A second finding about its CAs would not help.
    const reason = `${address} cannot be reached: ${probe.detail}`;
    return { ca, findings: [reachable.failed(reason, CONNECTION_REMEDY[probe.problem])] };
  }
  const health = fieldsIn(probe.body);
  const findings = [
    checkNode(address, probe.status, health),
    probe.certificate && checkShown(probe.certificate, trust, clock.wallClock()),
    ...(isFromVault(health)
      ? [checkSeal(health), checkClock('vault.clock', 'Vault', probe.skewMs)]
      : []),
    aboutCa,
  ];
  return { ca, findings: findings.filter((finding) => finding !== undefined) };
}

function isFromVault({ initialized, sealed }: Fields): boolean {
  return typeof initialized === 'boolean' && typeof sealed === 'boolean';
}

function checkNode(address: string, status: number, health: Fields): Finding {
  if (!isFromVault(health)) {
    const reason = `the answer from ${address} is not from Vault (HTTP ${status})`;
    return reachable.failed(reason, 'correct vault.addr: scheme, host, port and path');
  }
  if (health['replication_dr_mode'] === 'secondary') {
    const reason = `${address} is a disaster recovery secondary, which serves no requests`;
    return reachable.failed(reason, 'set vault.addr to the primary cluster, or promote this one');
  }
  const version = sanitize(text(health['version']) ?? 'of an unknown version');
  const node = health['standby'] === true ? 'a standby, which forwards requests' : 'active';
  return reachable.ok(`${address} is Vault ${version}, ${node}`);
}

function checkShown(certificate: SeenCertificate, trust: Trust | undefined, now: number): Finding {
  const check = 'vault.certificate';
  if (trust !== undefined) return checkCertificate(check, certificate, trust, now);
  return about(check).skipped('its CA could not be fetched');
}

function checkSeal({ initialized, sealed }: Fields): Finding {
  const it = about('vault.sealed');
  if (!initialized) return it.failed('it is not initialized', 'initialize it: vault operator init');
  return sealed
    ? it.failed('it is sealed', 'unseal it: vault operator unseal')
    : it.ok('it is unsealed');
}

const TRUST = {
  system: {
    by: "the system's roots",
    remedy: 'set vault.tls.caCert to a PEM file of the CA that issued it',
  },
  file: { by: 'vault.tls.caCert', remedy: 'add the issuing CA to that file, as PEM' },
  mounts: {
    by: 'the CAs from vault.tls.vaultCABackends',
    remedy: 'list the mounts of the issuing CA in vault.tls.vaultCABackends',
  },
};

/** Has no `trust` if the CA is unknown, and a finding only if it comes from PKI mounts. */
async function findCa(
  { address, url, namespace, ca }: Settings['vault'],
  connection: AgentOptions,
  clock: Clock,
): Promise<{ ca?: string; trust?: Trust; finding?: Finding }> {
  // There is no certificate to verify at an http:// address.
  if (url.protocol === 'http:' || ca.kind === 'system') return { trust: TRUST.system };
  if (ca.kind === 'file') return { ca: ca.pem, trust: TRUST.file };
  try {
    const place = { address, namespace, mounts: ca.mounts, connection };
    const { pem, fingerprints } = await fetchCaBundle(place, clock);
    return { ca: pem, trust: TRUST.mounts, finding: checkPinned(fingerprints, ca.sha256) };
  } catch (error) {
    if (!(error instanceof CaFetchError)) throw error;
    const reason = `the CA for Vault's certificate is unknown: ${error.message}`;
    const remedy = 'correct vault.tls.vaultCABackends, or set vault.tls.caCert instead';
    return { finding: about('vault.ca').failed(reason, remedy) };
  }
}

function checkPinned(fingerprints: readonly string[], listed: readonly string[]): Finding {
  const it = about('vault.ca');
  if (listed.length === 0) {
    const remedy = `compare them with the CA, and set vault.tls.caSHA256: [${fingerprints.join(', ')}]`;
    return it.warning('the CA certificates from the mounts are not pinned', remedy);
  }
  const unlisted = fingerprints.find((one) => !listed.includes(one));
  if (unlisted === undefined) return it.ok('vault.tls.caSHA256 lists what the mounts return');
  const remedy = 'find out who put it there, and add it to vault.tls.caSHA256 if it is right';
  return it.failed(`the mounts return a certificate that is not listed: ${unlisted}`, remedy);
}
