import { type ChainLink, chainOf, readCertificates } from '../shared/base/certificate-chain.ts';
import type { Timing } from '../shared/base/clock.ts';
import { readText as read } from '../shared/base/keep-fresh.ts';
import type { Logger } from '../shared/base/logger.ts';
import { patience } from '../shared/base/patience.ts';
import type { KeyPair } from '../shared/base/pem.ts';
import { TokenBucket } from '../shared/base/token-bucket.ts';
import type { Environment } from '../shared/base/user-text.ts';
import type { ControllerSettings } from '../shared/config/settings.ts';
import { keepIdentityOfFiles } from '../shared/telemetry/certificates.ts';
import {
  type CaMounts,
  fetchCaBundle,
  fetchUnverifiedCaBundle,
} from '../shared/vault/ca/ca-bundle.ts';
import { fileTrust, mountTrust, SYSTEM_TRUST, type VaultTrust } from '../shared/vault/ca/trust.ts';
import { type AgentOptions, routesOf, vaultAgents } from '../shared/vault/client/http-agents.ts';
import { createVaultClient, type VaultClientOptions } from '../shared/vault/client/vault-client.ts';
import type { VaultError } from '../shared/vault/client/vault-error.ts';

interface Context extends Timing {
  readonly settings: Pick<ControllerSettings, 'vault'>;
  readonly variables: Environment;
  readonly logger: Logger;
}

const BAD_NODE_WARNING_SECONDS = 600;

/** The routes and certificates for connections to Vault. `open` ends them. */
export function prepareConnections(context: Context, open: DisposableStack) {
  const { settings, variables, clock, logger } = context;
  const { address, namespace, url, serverName } = settings.vault;
  const routes = routesOf(variables);
  const notice = routes(url)?.notice;
  if (notice !== undefined) logger.info({}, notice);
  const { certificate, clientChain } = followClientCertificate(context, open);
  const trust = trustFor(context, () => ({ routes, serverName, clientCertificate: certificate() }));
  open.defer(() => trust.stop());
  const tls = () => ({ ca: trust.pem(), clientCertificate: certificate() });
  const newAgents = (options?: AgentOptions) =>
    open.adopt(vaultAgents({ ...options, routes, serverName }, tls), (agents) => agents.destroy());
  const onFailover = badNodeWarning(context);
  /** Returns two clients that share a new pool of connections. */
  const connect = (options: Pick<VaultClientOptions, 'token' | 'onEnd'>) => {
    const agents = newAgents();
    return {
      client: createVaultClient({ address, agents, onFailover, namespace, ...options }, clock),
      // This client has no `onEnd`, so that a passing health check never hides the failure of another request.
      healthClient: createVaultClient({ address, agents, onFailover }, clock),
    };
  };
  return { trust, clientChain, newAgents, connect };
}

/** Pods notice nothing of one bad node, so the log must say that Vault has no node to spare. */
function badNodeWarning({ clock, logger }: Context): (error: VaultError) => void {
  const warnings = new TokenBucket(1 / BAD_NODE_WARNING_SECONDS, 1);
  return ({ detail }) => {
    const now = clock.now();
    if (warnings.allowsAt(now) > now) return;
    warnings.take(now);
    const remedy =
      'if this repeats, run vault status on each node, and unseal or repair the bad one';
    logger.warn(
      { remedy },
      `a node of Vault failed a request, and a new connection worked: ${detail}`,
    );
  };
}

/** The client certificate for Vault, if one is configured. It follows its files. */
function followClientCertificate(context: Context, open: DisposableStack) {
  const { clientCertificate: files } = context.settings.vault;
  if (files === undefined) return { certificate: () => undefined, clientChain: () => [] };
  let current = files.first;
  let links: readonly ChainLink[] = [];
  const show = (next: KeyPair) => {
    links = chainOf(readCertificates(next.chain));
    // A new object would open new connections.
    if (next.chain !== current.chain || next.key.reveal() !== current.key.reveal()) current = next;
  };
  open.defer(keepIdentityOfFiles({ ...context, files, read, show }));
  return { certificate: () => current, clientChain: () => links };
}

function trustFor(context: Context, connection: () => CaMounts['connection']): VaultTrust {
  const { settings, clock, random, logger } = context;
  const { ca, address, namespace, url } = settings.vault;
  if (ca.kind === 'file') return fileTrust(ca, { read, clock, random }, logger);
  // An http:// address has no certificate. The start has already warned about it.
  if (ca.kind === 'system' || url.protocol === 'http:') return SYSTEM_TRUST;
  const place = () => ({
    address,
    namespace,
    mounts: ca.mounts,
    connection: connection(),
    patiently: patience('Vault', clock, (line) => logger.warn({}, line)),
  });
  const fetch = () => fetchCaBundle(place(), clock);
  const look = () => fetchUnverifiedCaBundle(place(), clock);
  return mountTrust({ fetch, look, sha256: ca.sha256, clock, random, logger });
}
