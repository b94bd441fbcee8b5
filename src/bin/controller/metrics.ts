import { hostname, type NetworkInterfaceInfo, networkInterfaces } from 'node:os';
import { type ChainLink, chainOf, readCertificates } from '../../shared/base/certificate-chain.ts';
import { ownAddresses, unfitPodIp } from '../../shared/base/ip.ts';
import { readText as read } from '../../shared/base/keep-fresh.ts';
import {
  FROM_FILES,
  FROM_VAULT,
  keepClientCas,
  keepIdentityOfFiles,
  keepIssuedIdentity,
  type ServerIdentity,
} from '../../shared/telemetry/certificates.ts';
import { serve } from '../../shared/telemetry/http-server.ts';
import { plainMetricsServer, TlsMetricsServer } from '../../shared/telemetry/metrics/server.ts';
import type { VaultClient } from '../../shared/vault/client/vault-client.ts';
import { issueCertificate, readCaCertificate } from '../../shared/vault/pki.ts';
import type { ControllerContext } from './context.ts';

type ServeMetricsDeps = ControllerContext & { readonly vault: VaultClient };

interface ServedMetrics extends Disposable {
  /** Empty while the server has no certificate. */
  chain(): readonly ChainLink[];
}

/** @throws ListenError */
export async function serveMetrics(deps: ServeMetricsDeps): Promise<ServedMetrics> {
  const { settings, metrics, logger } = deps;
  const { address, port, certificate, clients } = settings.prometheus;
  const endpoint = { port, address, portKey: 'prometheus.port', addressKey: 'prometheus.address' };
  if (certificate.kind === 'none')
    return Object.assign(await serve(plainMetricsServer(metrics, logger), endpoint), {
      chain: () => [],
    });
  const server = new TlsMetricsServer(metrics, logger, {
    checksClients: clients.kind !== 'anyone',
  });
  const running = new DisposableStack();
  running.use(await serve(server, endpoint));
  return Object.assign(running, { chain: keepCertificates(deps, server, running) });
}

/** Keeps the server's certificate and the CAs of its clients up to date. */
function keepCertificates(
  { settings, metrics, vault, logger, clock, random }: ServeMetricsDeps,
  server: TlsMetricsServer,
  running: DisposableStack,
): ServedMetrics['chain'] {
  let chain: readonly ChainLink[] = [];
  const upkeep = { logger, clock, random };
  const { certificate, clients } = settings.prometheus;
  const show = (identity: ServerIdentity) => {
    server.setIdentity(identity);
    chain = chainOf(readCertificates(identity.chain));
    const { credentials } = metrics;
    credentials.certificateNotBefore.set(identity.notBefore / 1_000);
    credentials.certificateNotAfter.set(identity.notAfter / 1_000);
    const notAfter = new Date(identity.notAfter).toISOString();
    logger.info({ notAfter }, 'a new certificate for the metrics is in use');
  };
  if (certificate.kind === 'vault') {
    const host = { name: hostname(), interfaces: networkInterfaces() };
    const names = certificateNames(settings.kubernetes.service, settings.prometheus.address, host);
    const issue = () => issueCertificate(vault, { ...certificate, ...names });
    running.defer(keepIssuedIdentity({ issue, show, metrics: metrics.credentials, ...upkeep }));
  }
  if (certificate.kind === 'files') {
    running.defer(keepIdentityOfFiles({ files: certificate, read, show, ...upkeep }));
  }
  if (clients.kind === 'anyone') return () => chain;
  const readCa = (mount: string) => readCaCertificate(vault, mount);
  const cas =
    clients.kind === 'signed-by-file'
      ? { names: [clients.file], read, pace: FROM_FILES }
      : { names: clients.mounts, read: readCa, pace: FROM_VAULT };
  running.defer(keepClientCas(cas, (pem) => server.trustClientCas(pem), upkeep));
  return () => chain;
}

interface Host {
  readonly name: string;
  readonly interfaces: Readonly<Record<string, readonly NetworkInterfaceInfo[] | undefined>>;
}

/** The names in the certificate of the metrics server: the Service, this pod, and its addresses. */
export function certificateNames(service: string, address: string | undefined, host: Host) {
  const ipSans =
    address !== undefined && isReachable(address)
      ? [address]
      : ownAddresses(host.interfaces).filter(isReachable);
  return { commonName: service, altNames: [host.name], ipSans };
}

/** False for wildcard and link-local addresses. */
function isReachable(ip: string): boolean {
  return unfitPodIp(ip, true) === undefined;
}
