import type { ClusterKeys } from '../base/cluster-keys.ts';
import type { AuthorizationRule, WatchedNamespaces } from '../base/pattern.ts';
import type { ClientCertificateFiles } from '../base/pem.ts';
import type { OwnTokenSettings } from '../base/secret.ts';
import type { ConfiguredFiles } from './files.ts';
import { defaultMetricsPort } from './rules.ts';
import type { ValidConfiguration } from './schema/configuration.ts';
import type { BINDINGS, METADATA } from './schema/vault.ts';

/** The complete, validated configuration. */
export interface Settings {
  readonly vault: VaultSettings;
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
  readonly tokens: { readonly keepAlive: boolean };
  readonly prometheus: PrometheusSettings;
  readonly health: { readonly port: number };
  /** Port 0: no status page. */
  readonly status: { readonly port: number };
  readonly election: ElectionSettings;
  readonly peerPort: number;
}

/** How the controllers elect a leader. */
type ElectionSettings = { readonly kind: 'lease' } | RaftSettings;

export interface RaftSettings {
  readonly kind: 'raft';
  readonly raftDir: string;
  /** `keys` is the content at start. Undefined: anyone who can reach the ports may join. */
  readonly keyFile: { readonly path: string; readonly keys: ClusterKeys } | undefined;
  readonly gossipPort: number;
  readonly raftPort: number;
}

interface VaultSettings {
  /** As written in the configuration, because it is pushed to the pods. */
  readonly address: string;
  readonly url: URL;
  readonly ownToken: OwnTokenSettings;
  readonly skipTokenRoleNameValidation: boolean;
  readonly namespace: string | undefined;
  /** Without leading and trailing slashes. */
  readonly appRoleMount: string;
  readonly wrappingTtlSeconds: number;
  readonly secretIdMetadata: readonly (typeof METADATA)[number][];
  readonly bindToPodIp: (typeof BINDINGS)[number];
  readonly ca: VaultCa;
  /** For a Vault that requires a client certificate. */
  readonly clientCertificate: ClientCertificateFiles | undefined;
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

interface PrometheusSettings {
  /** Undefined: all addresses. */
  readonly address: string | undefined;
  readonly port: number;
  readonly certificate: MetricsCertificate;
  readonly clients: MetricsClients;
}

type MetricsCertificate =
  | { readonly kind: 'none' }
  | { readonly kind: 'vault'; readonly mount: string; readonly role: string }
  | { readonly kind: 'files'; readonly certFile: string; readonly keyFile: string };

/** Who may read the metrics. */
type MetricsClients =
  | { readonly kind: 'anyone' }
  | { readonly kind: 'signed-by-file'; readonly file: string }
  | { readonly kind: 'signed-by-mounts'; readonly mounts: readonly string[] };

/** Converts a configuration that has passed all checks. */
export function toSettings(config: ValidConfiguration, files: ConfiguredFiles): Settings {
  const { kubernetes, health, peerPort } = config;
  return {
    vault: vaultSettings(config.vault, files),
    kubernetes: {
      watch: oneWatch(kubernetes.watchNamespace),
      podSelector: kubernetes.podSelector,
      serviceNamespace: kubernetes.serviceNamespace,
      service: kubernetes.service,
    },
    authorization: config.authorization?.rules,
    tokens: config.tokens,
    prometheus: prometheusSettings(config.prometheus),
    health,
    status: config.status,
    election: electionSettings(config, files),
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

/** rules.ts has checked that there are keys, unless `insecure` is set. */
function electionSettings(
  { election, cluster, raftDir }: ValidConfiguration,
  { clusterKeys: keys }: ConfiguredFiles,
): ElectionSettings {
  if (election === 'lease') return { kind: 'lease' };
  const { keyFile: path, gossipPort, raftPort } = cluster;
  const keyFile = path === undefined || keys === undefined ? undefined : { path, keys };
  return { kind: 'raft', raftDir, keyFile, gossipPort, raftPort };
}

function vaultSettings(vault: ValidConfiguration['vault'], files: ConfiguredFiles): VaultSettings {
  return {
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
    clientCertificate: clientCertificate(vault.tls, files),
  };
}

function clientCertificate(
  { clientCert: certFile, clientKey: keyFile }: ValidConfiguration['vault']['tls'],
  { vaultClient: first }: ConfiguredFiles,
): ClientCertificateFiles | undefined {
  if (certFile === undefined || keyFile === undefined || first === undefined) return undefined;
  return { certFile, keyFile, first };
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

function vaultCa(tls: ValidConfiguration['vault']['tls'], files: ConfiguredFiles): VaultCa {
  if (tls.vaultCABackends.length > 0) {
    return { kind: 'mounts', mounts: tls.vaultCABackends, sha256: tls.caSHA256 };
  }
  const { caCert: path } = tls;
  if (path === undefined || files.vaultCa === undefined) return { kind: 'system' };
  return { kind: 'file', path, pem: files.vaultCa };
}

function prometheusSettings({
  address,
  port,
  tls,
}: ValidConfiguration['prometheus']): PrometheusSettings {
  const certificate = metricsCertificate(tls);
  return {
    address,
    port: port ?? defaultMetricsPort(certificate.kind !== 'none'),
    certificate,
    clients: metricsClients(tls),
  };
}

type MetricsTls = ValidConfiguration['prometheus']['tls'];

function metricsCertificate(tls: MetricsTls): MetricsCertificate {
  const { vaultCertBackend: mount, vaultCertRole: role, certFile, certKey: keyFile } = tls;
  if (mount !== undefined && role !== undefined) return { kind: 'vault', mount, role };
  if (certFile !== undefined && keyFile !== undefined) return { kind: 'files', certFile, keyFile };
  return { kind: 'none' };
}

function metricsClients(tls: MetricsTls): MetricsClients {
  if (tls.vaultCABackends.length > 0) {
    return { kind: 'signed-by-mounts', mounts: tls.vaultCABackends };
  }
  if (tls.caCert !== undefined) return { kind: 'signed-by-file', file: tls.caCert };
  return { kind: 'anyone' };
}
