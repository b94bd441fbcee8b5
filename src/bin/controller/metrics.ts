import { readdirSync } from 'node:fs';
import { hostname, type NetworkInterfaceInfo, networkInterfaces } from 'node:os';
import type { Clock } from '../../base/clock.ts';
import { readText as read } from '../../base/follow-file.ts';
import { ownAddresses, unfitPodIp } from '../../base/ip.ts';
import type { Logger } from '../../base/logger.ts';
import { systemRandom } from '../../base/random.ts';
import { version } from '../../base/version.ts';
import type { Settings } from '../../config/settings.ts';
import type { LeaseReport } from '../../election/lease/messages.ts';
import {
  FROM_FILES,
  FROM_VAULT,
  keepClientCas,
  keepIdentityOfFiles,
  keepIssuedIdentity,
  type ServerIdentity,
} from '../../telemetry/certificates.ts';
import { serve } from '../../telemetry/http-server.ts';
import { createMetrics, type Metrics } from '../../telemetry/metrics/metrics.ts';
import { plainMetricsServer, TlsMetricsServer } from '../../telemetry/metrics/metrics-server.ts';
import type { VaultClient } from '../../vault/client/vault-client.ts';
import { issueCertificate, readCaCertificate } from '../../vault/pki.ts';

/** The metrics of this process. */
export function processMetrics(): Metrics {
  const build = { version: version(), runtime: process.version };
  return createMetrics(build, {
    residentBytes: () => process.memoryUsage.rss(),
    cpuSeconds() {
      const { user, system } = process.cpuUsage();
      return (user + system) / 1e6;
    },
    // Outside Linux the metric has no value.
    openFiles: () =>
      process.platform === 'linux' ? readdirSync('/proc/self/fd').length : Number.NaN,
    startedAt: Date.now() / 1_000 - process.uptime(),
  });
}

interface ServeMetricsParts {
  readonly settings: Pick<Settings, 'prometheus' | 'kubernetes'>;
  readonly metrics: Metrics;
  readonly vault: VaultClient;
  readonly logger: Logger;
  readonly clock: Clock;
}

/** @throws ListenError */
export async function serveMetrics(parts: ServeMetricsParts): Promise<Disposable> {
  const { settings, metrics, logger } = parts;
  const { address, port, certificate, clients } = settings.prometheus;
  const endpoint = { port, address, portKey: 'prometheus.port', addressKey: 'prometheus.address' };
  if (certificate.kind === 'none')
    return await serve(plainMetricsServer(metrics, logger), endpoint);
  const server = new TlsMetricsServer(metrics, logger, {
    checksClients: clients.kind !== 'anyone',
  });
  const running = new DisposableStack();
  running.use(await serve(server, endpoint));
  keepCertificates(parts, server, running);
  return running;
}

/** Keeps the server's certificate and the CAs of its clients up to date. */
function keepCertificates(
  { settings, metrics, vault, logger, clock }: ServeMetricsParts,
  server: TlsMetricsServer,
  running: DisposableStack,
): void {
  const upkeep = { logger, clock, random: systemRandom };
  const { certificate, clients } = settings.prometheus;
  const show = (identity: ServerIdentity) => {
    server.setIdentity(identity);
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
  if (clients.kind === 'anyone') return;
  const readCa = (mount: string) => readCaCertificate(vault, mount);
  const cas =
    clients.kind === 'signed-by-file'
      ? { names: [clients.file], read, pace: FROM_FILES }
      : { names: clients.mounts, read: readCa, pace: FROM_VAULT };
  running.defer(keepClientCas(cas, (pem) => server.trustClientCas(pem), upkeep));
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

/** Counts what the Lease election reports. */
export function measureElection(
  { election, cluster }: Pick<Metrics, 'election' | 'cluster'>,
  clock: Clock,
): (report: LeaseReport) => void {
  return (report) => {
    switch (report.kind) {
      case 'holder':
        election.leader.reset();
        election.leaderSince.reset();
        if (report.holder === undefined) return;
        cluster.raftLeaderChanges.inc();
        election.leader.set({ leader: report.holder }, 1);
        return election.leaderSince.set(clock.wallClock() / 1_000);
      case 'term-began':
        election.terms.inc({ cause: report.cause });
        return election.leading.set(1);
      case 'term-ended':
        election.termEnds.inc({ end: report.end });
        return election.leading.set(0);
      case 'renewed':
        return election.renewals.observe(report.ms / 1_000);
      default:
        return;
    }
  };
}
