import { VaultContact } from '../../controller/election/fitness/vault-contact.ts';
import { Throttle } from '../../controller/quota/throttle.ts';
import { type ChainLink, chainOf, readCertificates } from '../../shared/base/certificate-chain.ts';
import { every } from '../../shared/base/clock.ts';
import { readText as read } from '../../shared/base/keep-fresh.ts';
import { patience } from '../../shared/base/patience.ts';
import type { KeyPair } from '../../shared/base/pem.ts';
import { TokenBucket } from '../../shared/base/token-bucket.ts';
import { serviceAccountDir } from '../../shared/kube/api/credentials.ts';
import { keepIdentityOfFiles } from '../../shared/telemetry/certificates.ts';
import type { CheckState, ReadinessCheck } from '../../shared/telemetry/health.ts';
import type { OwnChains } from '../../shared/telemetry/metrics/certificate-expiry.ts';
import {
  type CaMounts,
  fetchCaBundle,
  fetchUnverifiedCaBundle,
} from '../../shared/vault/ca/ca-bundle.ts';
import { followServedChain } from '../../shared/vault/ca/served-chain.ts';
import {
  fileTrust,
  mountTrust,
  SYSTEM_TRUST,
  untrustedCertificateHandler,
  type VaultTrust,
} from '../../shared/vault/ca/trust.ts';
import { type AgentOptions, routesOf, vaultAgents } from '../../shared/vault/client/http-agents.ts';
import {
  createVaultClient,
  type VaultClient,
  type VaultClientOptions,
  type VaultRequest,
} from '../../shared/vault/client/vault-client.ts';
import {
  FinalVaultError,
  RetryableVaultError,
  type VaultError,
} from '../../shared/vault/client/vault-error.ts';
import { isHealthy } from '../../shared/vault/health.ts';
import { TokenKeeper } from '../../shared/vault/own-token/keeper.ts';
import type { ControllerContext } from './context.ts';

/** The controller's access to Vault: the CA certificates that verify it, and a valid token. */
export interface ControllerVault extends Disposable {
  /** Until there is a token, requests fail with the reason for that, so that a leader can report it. */
  readonly client: VaultClient;
  /** Requests wait until there is a token. */
  readonly waitingClient: VaultClient;
  /** Says whether Vault's quotas leave room for a check through `client`. */
  readonly throttle: Pick<Throttle, 'takePermit'>;
  /** The CA certificates that verify Vault, as PEM. They are pushed to the pods as well. */
  ca(): string | undefined;
  chains(): Pick<OwnChains, 'vault' | 'client'>;
  /** NaN without a valid token. */
  tokenLeftMs(): number;
  /** The token's full TTL. Undefined without a valid token. */
  tokenLifetimeMs(): number | undefined;
  /**
   * Resolves when there is a token for the first time.
   * @throws CaFetchError, InvalidTokenError
   */
  readonly ready: Promise<void>;
  readonly check: ReadinessCheck;
  readonly contact: VaultContact;
}

/** Idle connections are closed after 30 s. */
export const KEEP_CONNECTED_MS = 15_000;
const BAD_NODE_WARNING_SECONDS = 600;

/** First obtains the CA certificates for Vault, then a token, and keeps both up to date. */
export function openVault(context: ControllerContext): ControllerVault {
  const { settings, variables, clock, logger, metrics } = context;
  const open = new DisposableStack();
  const { address, ownToken, skipTokenRoleNameValidation } = settings.vault;
  const { trust, clientChain, newAgents, connect } = prepareConnections(context, open);
  const served = open.use(followServedChain({ address, clock, trust, newAgents }));

  const reportIfUntrusted = untrustedCertificateHandler(trust, clock, logger);
  let lastError: unknown;
  const onEnd = (error: unknown, request: VaultRequest) => {
    lastError = error;
    reportIfUntrusted(error);
    if (error === undefined && request.token === undefined) keeper.accepted();
    if (isDenied(error, request)) keeper.denied();
  };
  const token = () => keeper.token();
  const throttle = new Throttle(context);
  metrics.onScrape(() => metrics.credentials.vaultRateLimited.set(Number(throttle.isLimiting)));
  const [forWork, forContact] = [connect({ token, onEnd }), connect({ token, onEnd })];
  const measureUp = (isUp: boolean) => metrics.credentials.vaultUp.set(Number(isUp));
  const contact = new VaultContact({
    clock,
    client: throttle.observed(forContact.client),
    healthClient: forContact.healthClient,
    token: () => keeper.status(),
    onResult: measureUp,
  });
  const direct = contact.observed(forWork.client);
  // Everything else depends on the controller's own credentials, so their requests never wait.
  const client = throttle.observed(direct);
  const paced = throttle.paced(direct);

  const keeper: TokenKeeper = new TokenKeeper({
    ...context,
    client,
    read,
    serviceAccountDir: serviceAccountDir(variables),
    source: ownToken,
    skipRoleCheck: skipTokenRoleNameValidation,
    metrics: metrics.credentials,
  });
  open.defer(() => keeper.stop());
  metrics.onScrape(() => keeper.measure());
  const ready = trust.ready.then(() => {
    if (!open.disposed) keeper.start();
    return keeper.ready;
  });
  // A rejection reaches those who await `ready`. It must not count as unhandled.
  ready.catch(() => {});
  open.use(every(clock, KEEP_CONNECTED_MS, () => void keepConnected(forWork.healthClient, keeper)));
  const sendOrExplain: VaultClient['send'] = async (request, options) => {
    if (keeper.token() !== undefined) return await paced.send(request, options);
    const error =
      lastError instanceof RetryableVaultError ? lastError : whyNoToken(request, trust, keeper);
    measureUp(!error.retryable);
    throw error;
  };
  return {
    client: { ...client, send: sendOrExplain },
    waitingClient: { ...client, send: (...call) => ready.then(() => client.send(...call)) },
    throttle,
    ca: () => trust.pem(),
    chains: () => ({ vault: served.current(), client: clientChain() }),
    tokenLeftMs: () => keeper.status().leftMs || Number.NaN,
    tokenLifetimeMs: () => keeper.lifetimeMs(),
    ready,
    check: { name: 'vault-token', state: () => readiness(trust, keeper) },
    contact,
    [Symbol.dispose]: () => open.dispose(),
  };
}

/** Keeps a connection to Vault open, so that a standby can take over without a new handshake. */
async function keepConnected(healthClient: VaultClient, keeper: TokenKeeper): Promise<void> {
  if (keeper.status().kind === 'valid' && !(await isHealthy(healthClient))) keeper.recheck();
}

/** The routes and certificates for connections to Vault. `open` ends them. */
function prepareConnections(context: ControllerContext, open: DisposableStack) {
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

/** The error for a request that cannot be sent, because the controller has never had a token. */
function whyNoToken({ name }: VaultRequest, trust: VaultTrust, keeper: TokenKeeper): VaultError {
  const { kind, reason } = keeper.status();
  if (kind === 'invalid') return new FinalVaultError('denied', name, reason);
  const detail = missingCas(trust) ?? `its token is ${reason}`;
  return new RetryableVaultError('unavailable', name, detail);
}

function missingCas(trust: VaultTrust): string | undefined {
  const missing = trust.missing();
  return missing && `there are no CA certificates for Vault yet: ${missing}`;
}

/** Pods notice nothing of one bad node, so the log must say that Vault has no node to spare. */
function badNodeWarning({ clock, logger }: ControllerContext): (error: VaultError) => void {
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

/** Whether Vault denied the controller a request that it needs. Destroying secret_ids is optional. */
function isDenied(error: unknown, { token, path }: VaultRequest): boolean {
  const isOptional = path.endsWith('/secret-id-accessor/destroy');
  const ownToken = token === undefined;
  // Vault also answers 403 if the token of a pod no longer exists.
  if (path === 'auth/token/lookup-accessor') return false;
  return error instanceof FinalVaultError && error.kind === 'denied' && ownToken && !isOptional;
}

function readiness(trust: VaultTrust, keeper: TokenKeeper): CheckState {
  const missing = missingCas(trust);
  if (missing !== undefined) return { reason: missing };
  const { kind, reason } = keeper.status();
  return kind === 'valid' ? 'ok' : { reason };
}

/** The client certificate for Vault, if one is configured. It follows its files. */
function followClientCertificate(context: ControllerContext, open: DisposableStack) {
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

function trustFor(
  context: ControllerContext,
  connection: () => CaMounts['connection'],
): VaultTrust {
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
