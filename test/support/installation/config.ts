import { stringify } from 'yaml';
import { freePort } from '../real/process/free-port.ts';

/** Sections of the controller's configuration, which are merged into those of the installation. */
export interface ConfigChange {
  readonly vault?: object;
  readonly kubernetes?: object;
  readonly authorization?: object | undefined;
  readonly namespaceRoles?: object;
  readonly rollouts?: object;
  readonly healing?: object;
  readonly realSecrets?: object;
  readonly tokens?: object;
  readonly status?: object;
  readonly prometheus?: object;
  /** For a second controller. */
  readonly ports?: ConfigInput['ports'];
  readonly raftDir?: string;
  /** How controllers elect the leader. */
  readonly election?: { readonly election: string; readonly cluster?: object };
}

export interface ConfigInput {
  readonly vaultAddr: string;
  readonly vaultCaFile: string | undefined;
  readonly token: string;
  readonly home: { readonly namespace: string; readonly service: string };
  readonly podNamespaces: readonly string[];
  readonly roles: readonly string[];
  readonly ports: { readonly metrics: number; readonly health: number; readonly peer: number };
  readonly raftDir: string;
}

/** The controller's configuration file as in the quick start, except for names, ports and folders. */
export function configText(input: ConfigInput, change: ConfigChange = {}): string {
  const { home, podNamespaces: namespaces, roles: approles } = input;
  const { ports = input.ports } = change;
  const tls = input.vaultCaFile === undefined ? {} : { tls: { caCert: input.vaultCaFile } };
  return stringify({
    raftDir: change.raftDir ?? input.raftDir,
    vault: { addr: input.vaultAddr, token: input.token, ...tls, ...change.vault },
    kubernetes: {
      watchNamespace: `~^(${namespaces.join('|')})$`,
      serviceNamespace: home.namespace,
      service: home.service,
      ...change.kubernetes,
    },
    authorization:
      'authorization' in change ? change.authorization : { rules: [{ approles, namespaces }] },
    prometheus: { address: '127.0.0.1', port: ports.metrics, ...change.prometheus },
    namespaceRoles: change.namespaceRoles,
    rollouts: change.rollouts,
    healing: change.healing,
    realSecrets: change.realSecrets,
    tokens: change.tokens,
    health: { port: ports.health },
    status: change.status,
    peerPort: ports.peer,
    ...change.election,
  });
}

export async function freePorts(): Promise<ConfigInput['ports']> {
  return { metrics: await freePort(), health: await freePort(), peer: await freePort() };
}
