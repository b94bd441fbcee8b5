import { type Agent, Agent as HttpAgent } from 'node:http';
import { Agent as HttpsAgent, type RequestOptions } from 'node:https';
import { closeIdle } from '../../base/connection-limit.ts';
import { PROXY_DEADLINE_MS, throughProxy, type WebProxy } from '../../base/proxy.ts';
import type { FindRoute } from './vault-route.ts';
import {
  checkVaultIdentity,
  loadRootsForProxy,
  secureContextOf,
  serverNameOf,
  type VaultTls,
} from './vault-tls.ts';

/** A firewall or load balancer in between may have dropped a connection that was idle for longer. */
const LONGEST_IDLE_MS = 30_000;
const DEFAULT_MAX_SOCKETS = 32;

/** The connections of one Vault client, made when they are first needed. */
export interface VaultAgents {
  /** How to send a request to this address. */
  requestOptions(url: URL): RequestOptions;
  /** The proxy on the way to this address, for people; undefined where there is none. */
  through(url: URL): string | undefined;
  destroy(): void;
}

export interface AgentOptions extends VaultTls {
  readonly routes?: FindRoute;
  /** The name in Vault's certificate, if that is not the host of the address. */
  readonly serverName?: string | undefined;
  /** Keep-alive connections to one host. */
  readonly maxSockets?: number;
  /** Accepts any certificate, and resumes no session, so that no other connection inherits that. */
  readonly unverified?: boolean;
}

/**
 * Connections that follow the values of `tls` at the time they are made. When one changes, new
 * requests use new connections, and requests under way finish on theirs.
 * @throws NoCertificatesError, also from its methods, if `ca` holds no certificate
 */
export function vaultAgents(options: AgentOptions, tls = (): VaultTls => options): VaultAgents {
  const { routes, serverName } = options;
  const pools = new Map<string, Agent>();
  let retired: Agent[] = [];
  let used = tls();
  let open = agentFactory({ ...options, ...used });

  const followTls = () => {
    const now = tls();
    if (now.ca === used.ca && now.clientCertificate === used.clientCertificate) return;
    open = agentFactory({ ...options, ...now });
    used = now;
    retired.push(...pools.values());
    pools.clear();
    retired.forEach(closeIdle);
    retired = retired.filter(({ sockets }) => Object.keys(sockets).length > 0);
  };
  return {
    requestOptions(url) {
      followTls();
      const proxy = routes?.(url)?.proxy;
      const key = `${url.protocol}${proxy === undefined ? '' : ' through a proxy'}`;
      const agent = pools.get(key) ?? open(url.protocol, proxy);
      pools.set(key, agent);
      return {
        agent,
        servername: serverNameOf(serverName ?? url.hostname),
        ...(proxy === undefined ? {} : { timeout: PROXY_DEADLINE_MS }),
      };
    },
    through: (url) => routes?.(url)?.proxy?.name,
    destroy() {
      for (const agent of [...pools.values(), ...retired]) agent.destroy();
    },
  };
}

function agentFactory(options: AgentOptions) {
  const { ca, serverName, unverified = false, maxSockets = DEFAULT_MAX_SOCKETS } = options;
  // One context for all connections: parsing the bundle for each would cost more than the handshake.
  let context = ca === undefined ? undefined : secureContextOf(options);
  return (protocol: string, proxy: WebProxy | undefined): Agent => {
    if (proxy?.url.reveal().startsWith('https:')) loadRootsForProxy();
    const common = {
      keepAlive: true,
      maxSockets,
      timeout: LONGEST_IDLE_MS,
      ...throughProxy(proxy),
    };
    if (protocol === 'http:') return new HttpAgent(common);
    context ??= secureContextOf(options);
    const checkServerIdentity: typeof checkVaultIdentity = (host, shown) =>
      checkVaultIdentity(serverName ?? host, shown);
    const verified = { ...common, secureContext: context, checkServerIdentity };
    if (!unverified) return new HttpsAgent(verified);
    return new HttpsAgent({ ...verified, rejectUnauthorized: false, maxCachedSessions: 0 });
  };
}
