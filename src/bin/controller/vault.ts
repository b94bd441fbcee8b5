import { VaultContact } from '../../controller/election/fitness/vault-contact.ts';
import { Throttle } from '../../controller/quota/throttle.ts';
import { every } from '../../shared/base/clock.ts';
import { readText as read } from '../../shared/base/keep-fresh.ts';
import { serviceAccountDir } from '../../shared/kube/api/credentials.ts';
import type { CheckState, ReadinessCheck } from '../../shared/telemetry/health.ts';
import type { OwnChains } from '../../shared/telemetry/metrics/certificate-expiry.ts';
import { followServedChain } from '../../shared/vault/ca/served-chain.ts';
import { untrustedCertificateHandler, type VaultTrust } from '../../shared/vault/ca/trust.ts';
import type { VaultClient, VaultRequest } from '../../shared/vault/client/vault-client.ts';
import {
  FinalVaultError,
  RetryableVaultError,
  type VaultError,
} from '../../shared/vault/client/vault-error.ts';
import { isHealthy } from '../../shared/vault/health.ts';
import { TokenKeeper } from '../../shared/vault/own-token/keeper.ts';
import { prepareConnections } from '../vault-connections.ts';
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
