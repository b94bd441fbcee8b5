import * as z from 'zod/mini';
import {
  approlePattern,
  file,
  flag,
  ipAddress,
  kubernetesName,
  labelSelector,
  namespacePattern,
  port,
  portOrOff,
  serviceAccountPattern,
  text,
  vaultPath,
  watchedNamespace,
  word,
} from '../values.ts';
import { group, key, list, section } from './keys.ts';
import { VAULT } from './vault.ts';

const KUBERNETES = section('Which pods are served, and how the controllers find each other.', {
  watchNamespace: key(list(watchedNamespace, 'default', { atLeast: 1 }), {
    title: 'names or `~REGEX`',
    description: 'Namespaces to serve: `shop`, `[shop, "team-*"]`, `"*"` or `~^prod-`.',
    example: 'default',
  }),
  podSelector: key(z.optional(labelSelector), {
    description: 'Serves only pods with these labels, such as `vault=yes`.',
    example: 'vault=yes',
    otherwise: 'all pods',
  }),
  serviceNamespace: key(kubernetesName, {
    description: 'Namespace of `service` and of the Lease.',
    example: '$KUBERNETES_NAMESPACE',
  }),
  service: key(kubernetesName, {
    description:
      "The controllers' headless Service, which also names their Lease and certificates.",
    example: 'kubernetes-vault',
  }),
});

const RULE = section('', {
  approles: key(list(approlePattern, '"web-*"', { atLeast: 1 }), {
    title: 'list of globs',
    description: 'Allowed AppRoles, with `*` and `?` as wildcards.',
    example: '[web, "web-*"]',
  }),
  namespaces: key(list(namespacePattern, '"team-*"', { atLeast: 1 }), {
    title: 'list of globs or `~REGEX`',
    description: 'Allowed namespaces.',
    example: '[shop, "team-*", "~shop-(eu|us)"]',
  }),
  serviceAccounts: key(z.optional(list(serviceAccountPattern, '"web-*"', { atLeast: 1 })), {
    title: 'list of globs',
    description:
      'Guards against mistakes only, since pods can pick any service account in their namespace.',
    example: '["web-*"]',
    otherwise: 'all',
  }),
  hostNetwork: key(z.prefault(flag, 'false'), {
    description: 'Allows hostNetwork pods, which any process on their node can impersonate.',
    example: 'true',
  }),
});

const AUTHORIZATION = group(
  'Without this section, every watched pod may request every AppRole. The chart and manifests start with no rules instead.',
  {
    rules: key(z.array(RULE), {
      title: 'list of rules',
      description: 'A pod must match one rule completely. `[]` refuses every pod.',
      example: '[{approles: [web], namespaces: [shop]}]',
    }),
  },
);

const PROMETHEUS_TLS = section('Enables https, with a certificate from Vault or files.', {
  vaultCertBackend: key(z.optional(vaultPath), {
    description: 'PKI mount that issues the certificate. Needs `vaultCertRole`.',
    example: 'intermediate-ca',
  }),
  vaultCertRole: key(z.optional(vaultPath), {
    title: 'text',
    description: 'Its PKI role.',
    example: 'kubernetes-vault',
  }),
  certFile: key(z.optional(file), {
    description: 'Certificate with its intermediates. Needs `certKey`.',
    example: '/kubernetes-vault/tls.crt',
  }),
  certKey: key(z.optional(file), {
    description: 'Its private key.',
    example: '/kubernetes-vault/tls.key',
  }),
  vaultCABackends: key(z._default(list(vaultPath, 'clients-ca'), []), {
    title: 'list of mounts',
    description: 'Requires client certificates from these PKI mounts.',
    example: '[clients-ca]',
  }),
  caCert: key(z.optional(file), {
    description: 'Requires them from these CAs instead.',
    example: '/kubernetes-vault/clients.crt',
  }),
});

const PROMETHEUS = section('Where the metrics are served (`/metrics`).', {
  address: key(z.optional(ipAddress), {
    description: 'Address to listen on.',
    example: '127.0.0.1',
    otherwise: 'all',
  }),
  port: key(z.optional(port), {
    description: 'Port to listen on.',
    example: '9090',
    otherwise: '80, with `tls` 443',
  }),
  tls: PROMETHEUS_TLS,
});

export const DEFAULT_GOSSIP_PORT = 45_678;
export const DEFAULT_RAFT_PORT = 45_679;

const CLUSTER = section('Only for `election: raft`: how the controllers communicate.', {
  keyFile: key(z.optional(file), {
    description: 'Shared keys, one per line. Required for Raft.',
    example: '/kubernetes-vault/cluster/keys',
  }),
  insecure: key(z.prefault(flag, 'false'), {
    description: 'For tests only: without keys, anyone can influence the election.',
    example: 'true',
  }),
  gossipPort: key(z.prefault(port, String(DEFAULT_GOSSIP_PORT)), {
    description: 'Port for gossip (UDP and TCP), the same for all controllers.',
    example: '45678',
  }),
  raftPort: key(z.prefault(port, String(DEFAULT_RAFT_PORT)), {
    description: 'Port for Raft (TCP).',
    example: '45679',
  }),
});

export const DEFAULT_HEALTH_PORT = 8_080;
export const DEFAULT_STATUS_PORT = 9_180;
export const DEFAULT_PEER_PORT = 45_680;

const HEALTH = section('', {
  port: key(z.prefault(port, String(DEFAULT_HEALTH_PORT)), {
    description: 'Serves `/healthz` and `/readyz` over http on all addresses.',
    example: '8081',
  }),
});

const STATUS = section('', {
  port: key(z.prefault(portOrOff, String(DEFAULT_STATUS_PORT)), {
    description: 'Port of the status page, on 127.0.0.1 only. 0 turns it off.',
    example: '9181',
  }),
});

const TOKENS = section('', {
  keepAlive: key(z.prefault(flag, 'false'), {
    description: 'Renews and revokes pod tokens. Needs three extra policy rules.',
    example: 'true',
  }),
});

/** The whole configuration. In its input, every single value is text. */
export const SCHEMA = section('', {
  vault: VAULT,
  kubernetes: KUBERNETES,
  authorization: z.optional(AUTHORIZATION),
  tokens: TOKENS,
  prometheus: PROMETHEUS,
  health: HEALTH,
  status: STATUS,
  election: key(z.prefault(word(['lease', 'raft']), 'lease'), {
    title: '`lease` or `raft`',
    description: 'How the controllers elect their leader.',
    example: 'lease',
  }),
  cluster: CLUSTER,
  peerPort: key(z.prefault(port, String(DEFAULT_PEER_PORT)), {
    description: 'Lets standbys notice a lost leader immediately.',
    example: '45680',
  }),
  raftDir: key(z.prefault(text, '/var/lib/kubernetes-vault/'), {
    title: 'directory',
    description: "This controller's own Raft data.",
    example: '/var/lib/kubernetes-vault/',
  }),
});

/** A configuration in which each value is valid by itself. */
export type ValidConfiguration = z.output<typeof SCHEMA>;
