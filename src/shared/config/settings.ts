import type { AuthorizationRule, WatchedNamespaces } from '../base/pattern.ts';
import type { OwnTokenSettings } from '../base/secret.ts';
import type { ConfiguredFiles } from './files.ts';
import { defaultMetricsPort } from './rules.ts';
import type { ValidConfiguration } from './schema/configuration.ts';

/** The complete, validated configuration. */
export interface ControllerSettings {
  readonly vault: Readonly<ReturnType<typeof vaultSettings>>;
  readonly kubernetes: {
    readonly watch: WatchedNamespaces;
    /** In the API server's syntax. */
    readonly podSelector: string | undefined;
    readonly serviceNamespace: string;
    readonly service: string;
  };
  /**
   * Which pods may request which AppRoles. Undefined: every pod may request every AppRole. Empty:
   * none may.
   */
  readonly authorization: readonly AuthorizationRule[] | undefined;
  /** Undefined: off. */
  readonly namespaceRoles: Readonly<ValidConfiguration['namespaceRoles']>;
  readonly rollouts: {
    readonly enabled: boolean;
    readonly intervalMs: number;
    readonly maxChecksPerSecond: number;
    readonly maxConcurrent: number;
    readonly minLifetimeMs: number;
    readonly paths: Readonly<ValidConfiguration['rollouts']['paths']>;
    readonly leaseMounts: readonly string[];
  };
  readonly healing: { readonly enabled: boolean };
  readonly realSecrets: { readonly enabled: boolean };
  readonly tokens: { readonly keepAlive: boolean };
  readonly prometheus: Readonly<ReturnType<typeof prometheusSettings>>;
  readonly health: { readonly port: number };
  /** Port 0: no status page. */
  readonly status: { readonly port: number };
  readonly election: { readonly kind: 'lease' } | RaftSettings;
  readonly peerPort: number;
}

export interface RaftSettings {
  readonly kind: 'raft';
  readonly raftDir: string;
  /** `keys` is the content at start. Undefined: anyone who can reach the ports may join. */
  readonly keyFile: ConfiguredFiles['clusterKeys'];
  readonly gossipPort: number;
  readonly raftPort: number;
}

/** Converts a configuration that has passed all checks. */
export function toSettings(config: ValidConfiguration, files: ConfiguredFiles): ControllerSettings {
  const { kubernetes, namespaceRoles, tokens, health, status, peerPort, raftDir } = config;
  const { interval: intervalMs, minLifetime: minLifetimeMs, ...rollouts } = config.rollouts;
  const { gossipPort, raftPort } = config.cluster;
  return {
    vault: vaultSettings(config.vault, files),
    kubernetes: {
      watch: oneWatch(kubernetes.watchNamespace),
      podSelector: kubernetes.podSelector,
      serviceNamespace: kubernetes.serviceNamespace,
      service: kubernetes.service,
    },
    authorization: config.authorization?.rules,
    namespaceRoles,
    rollouts: { ...rollouts, intervalMs, minLifetimeMs },
    healing: config.healing,
    realSecrets: config.realSecrets,
    tokens,
    prometheus: prometheusSettings(config.prometheus),
    health,
    status,
    // rules.ts has checked that Raft has keys, unless `insecure` is set.
    election:
      config.election === 'lease'
        ? { kind: 'lease' }
        : { kind: 'raft', raftDir, keyFile: files.clusterKeys, gossipPort, raftPort },
    peerPort,
  };
}

/** Several namespaces are watched as one pattern that matches each of them. */
function oneWatch(all: readonly WatchedNamespaces[]): WatchedNamespaces {
  const sources = all.map((one) => (one.kind === 'one' ? `^${one.name}$` : one.regex.source));
  const different = [...new Set(sources)];
  if (different.length === 1 && all[0] !== undefined) return all[0];
  return { kind: 'matching', regex: new RegExp(different.join('|'), 'iu') };
}

function vaultSettings(vault: ValidConfiguration['vault'], files: ConfiguredFiles) {
  return {
    /** As written in the configuration, because it is pushed to the pods. */
    address: vault.addr.text,
    url: vault.addr.url,
    ownToken: ownToken(vault),
    skipTokenRoleNameValidation: vault.skipTokenRoleNameValidation,
    namespace: vault.namespace,
    appRoleMount: vault.appRoleMount,
    wrappingTtlSeconds: Math.ceil(vault.wrappingTTL / 1_000),
    secretIdMetadata: vault.secretIdMetadata,
    bindToPodIp: vault.bindToPodIP,
    ca: vaultCa(vault.tls, files),
    /** The name in Vault's certificate. Undefined: the host of the address. */
    serverName: vault.tls.serverName,
    clientCertificate: files.vaultClient,
  };
}

/** rules.ts has checked that there is exactly one source. */
function ownToken({ token, tokenFile, auth }: ValidConfiguration['vault']): OwnTokenSettings {
  if (token !== undefined) return { kind: 'token', token };
  if (tokenFile !== undefined) return { kind: 'file', path: tokenFile };
  if (auth.approle !== undefined) return { kind: 'approle', ...auth.approle };
  if (auth.kubernetes === undefined)
    throw new Error('a configuration without a token was accepted');
  const { mount, role, tokenFile: jwtFile } = auth.kubernetes;
  return { kind: 'kubernetes', mount, role, jwtFile };
}

/** The CA for Vault's certificate. */
type VaultCa =
  | { readonly kind: 'system' }
  /** `pem` is the content at start. */
  | { readonly kind: 'file'; readonly path: string; readonly pem: string }
  /**
   * Fetched from PKI mounts. `sha256` is in lower-case hex. If it is empty, the first fetch is
   * trusted.
   */
  | {
      readonly kind: 'mounts';
      readonly mounts: readonly string[];
      readonly sha256: readonly string[];
    };

function vaultCa(tls: ValidConfiguration['vault']['tls'], files: ConfiguredFiles): VaultCa {
  if (tls.vaultCABackends.length > 0) {
    return { kind: 'mounts', mounts: tls.vaultCABackends, sha256: tls.caSHA256 };
  }
  return files.vaultCa === undefined ? { kind: 'system' } : { kind: 'file', ...files.vaultCa };
}

function prometheusSettings({ address, port, tls }: ValidConfiguration['prometheus']) {
  const certificate = metricsCertificate(tls);
  return {
    /** Undefined: all addresses. */
    address,
    port: port ?? defaultMetricsPort(certificate.kind !== 'none'),
    certificate,
    clients: metricsClients(tls),
  };
}

type MetricsTls = ValidConfiguration['prometheus']['tls'];

type MetricsCertificate =
  | { readonly kind: 'none' }
  | { readonly kind: 'vault'; readonly mount: string; readonly role: string }
  | { readonly kind: 'files'; readonly certFile: string; readonly keyFile: string };

function metricsCertificate(tls: MetricsTls): MetricsCertificate {
  const { vaultCertBackend: mount, vaultCertRole: role, certFile, certKey: keyFile } = tls;
  if (mount !== undefined && role !== undefined) return { kind: 'vault', mount, role };
  if (certFile !== undefined && keyFile !== undefined) return { kind: 'files', certFile, keyFile };
  return { kind: 'none' };
}

/** Who may read the metrics. */
type MetricsClients =
  | { readonly kind: 'anyone' }
  | { readonly kind: 'signed-by-file'; readonly file: string }
  | { readonly kind: 'signed-by-mounts'; readonly mounts: readonly string[] };

function metricsClients(tls: MetricsTls): MetricsClients {
  if (tls.vaultCABackends.length > 0) {
    return { kind: 'signed-by-mounts', mounts: tls.vaultCABackends };
  }
  if (tls.caCert !== undefined) return { kind: 'signed-by-file', file: tls.caCert };
  return { kind: 'anyone' };
}
