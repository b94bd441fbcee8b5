import { type Clock, every } from '../../base/clock.ts';
import { readText as read } from '../../base/follow-file.ts';
import type { Logger } from '../../base/logger.ts';
import type { KeyPair } from '../../base/pem.ts';
import { systemRandom as random } from '../../base/random.ts';
import type { Settings } from '../../config/settings.ts';
import type { Check } from '../../telemetry/health.ts';
import type { Metrics } from '../../telemetry/metrics/metrics.ts';
import { keepIdentityOfFiles } from '../../telemetry/tls/certificates.ts';
import { type CaMounts, fetchCaBundle, fetchUnverifiedCaBundle } from '../../vault/ca/ca-bundle.ts';
import {
  fileTrust,
  mountTrust,
  reportingUntrusted,
  systemTrust,
  type VaultTrust,
} from '../../vault/ca/vault-trust.ts';
import { vaultAgents } from '../../vault/client/vault-agents.ts';
import {
  createVaultClient,
  observed,
  type VaultClient,
  type VaultRequest,
} from '../../vault/client/vault-client.ts';
import { FinalVaultError } from '../../vault/client/vault-error.ts';
import { routesOf } from '../../vault/client/vault-route.ts';
import { TokenKeeper } from '../../vault/own-token/keeper.ts';
import { tokenSource } from '../../vault/own-token/sources.ts';
import { logTokenReport } from './log-reports.ts';
import { measureToken, measureTokenTtl, measuringVault } from './metrics.ts';

interface VaultAccessParts {
  readonly settings: Settings['vault'];
  /** The environment, which may name a proxy. */
  readonly variables: Readonly<Record<string, string | undefined>>;
  /** Contains the service account's credentials. */
  readonly serviceAccountDir: string;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: Pick<Metrics, 'credentials' | 'onScrape'>;
}

/** The controller's access to Vault: the CA certificates that verify it, and a valid token. */
export interface VaultAccess extends Disposable {
  /** Requests wait until there is a token. */
  readonly client: VaultClient;
  /** The CA certificates that verify Vault, as PEM. They are pushed to the pods as well. */
  ca(): string | undefined;
  /** As PEM, without its key. */
  clientCertificate(): string | undefined;
  /** NaN without a valid token. */
  tokenLeftMs(): number;
  /**
   * Resolves when there is a token for the first time.
   * @throws CaFetchError, InvalidTokenError
   */
  readonly ready: Promise<void>;
  readonly check: Check;
}

/** Idle connections are closed after 30 s. */
export const KEEP_CONNECTED_MS = 15_000;

/** First obtains the CA certificates for Vault, then a token, and keeps both up to date. */
export function openVault(parts: VaultAccessParts): VaultAccess {
  const { settings, clock } = parts;
  const open = new DisposableStack();
  const { trust, agents, certificate } = connectionTo(parts, open);
  const { address, namespace } = settings;
  let keeper: TokenKeeper | undefined;
  const token = () => keeper?.token();
  const plain = createVaultClient({ address, agents, namespace, token }, clock);
  const reporting = reportingUntrusted(plain, clock, (words) => trust.doubt(words));
  const client = measuringVault(reporting, parts.metrics.credentials);
  const ready = trust.ready.then(() => {
    if (open.disposed) return new Promise<void>(() => {});
    keeper = keeperFor(parts, client);
    open.defer(() => keeper?.stop());
    measureTokenTtl(parts.metrics, keeper);
    return keeper.ready;
  });
  // A rejection reaches those who await `ready`. It must not count as unhandled.
  ready.catch(() => {});
  // A standby that takes over needs an open connection to Vault (S42).
  open.use(every(clock, KEEP_CONNECTED_MS, () => keeper?.recheck()));
  const withToken = observed(client, (error, request) => {
    if (isDenied(error, request)) keeper?.denied();
  });
  return {
    client: {
      async send(request, options) {
        await ready;
        return await withToken.send(request, options);
      },
      close: () => withToken.close(),
    },
    ca: () => trust.pem(),
    clientCertificate: () => certificate()?.chain,
    tokenLeftMs: () => keeper?.status().leftMs || Number.NaN,
    ready,
    check: checkOf(trust, () => keeper),
    [Symbol.dispose]: () => open.dispose(),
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

/** The connections to Vault, and the CA certificates that verify it. */
function connectionTo(parts: VaultAccessParts, open: DisposableStack) {
  const { settings, variables, logger } = parts;
  const routes = routesOf(variables);
  const notice = routes(settings.url)?.notice;
  if (notice !== undefined) logger.info({}, notice);
  const certificate = followClientCertificate(parts, open);
  const trust = trustFor(parts, () => ({ routes, clientCertificate: certificate() }));
  open.defer(() => trust.stop());
  const tls = () => ({ ca: trust.pem(), clientCertificate: certificate() });
  const agents = vaultAgents({ routes }, tls);
  open.defer(() => agents.destroy());
  return { trust, agents, certificate };
}

/** Each request also starts a new check of the token, for the next request. */
function checkOf(trust: VaultTrust, keeper: () => TokenKeeper | undefined): Check {
  return {
    name: 'vault-token',
    state() {
      const missing = trust.missing();
      if (missing !== undefined)
        return { reason: `there are no CA certificates for Vault yet: ${missing}` };
      keeper()?.recheck();
      const status = keeper()?.status();
      if (status?.kind === 'valid') return 'ok';
      return { reason: status?.reason ?? 'not checked yet' };
    },
  };
}

/** The client certificate for Vault, if one is configured. It follows its files. */
function followClientCertificate(parts: VaultAccessParts, open: DisposableStack) {
  const { clientCertificate: files } = parts.settings;
  if (files === undefined) return () => undefined;
  let current = files.first;
  const show = (next: KeyPair) => {
    // A new object would open new connections.
    if (next.chain !== current.chain || next.key.reveal() !== current.key.reveal()) current = next;
  };
  open.defer(keepIdentityOfFiles({ ...parts, files, read, show, random }));
  return () => current;
}

function trustFor(
  { settings, clock, logger }: VaultAccessParts,
  connection: () => CaMounts['connection'],
): VaultTrust {
  const { ca, address, namespace, url } = settings;
  if (ca.kind === 'file') {
    return fileTrust({ path: ca.path, first: ca.pem }, { read, clock, random }, logger);
  }
  // An http:// address has no certificate. The start has already warned about it.
  if (ca.kind === 'system' || url.protocol === 'http:') return systemTrust(logger);
  const place = () => ({ address, namespace, mounts: ca.mounts, connection: connection() });
  return mountTrust({
    fetch: () => fetchCaBundle(place(), clock),
    look: () => fetchUnverifiedCaBundle(place(), clock),
    sha256: ca.sha256,
    clock,
    random,
    logger,
  });
}

function keeperFor(parts: VaultAccessParts, client: VaultClient): TokenKeeper {
  const { settings, clock, logger, metrics } = parts;
  return new TokenKeeper({
    client,
    source: tokenSource(settings.ownToken, { ...parts, client, read, random }),
    skipRoleCheck: settings.skipTokenRoleNameValidation,
    clock,
    random,
    report(report) {
      measureToken(metrics.credentials, report);
      logTokenReport(logger, report);
    },
  });
}
