import * as z from 'zod/mini';
import { DEFAULT_REVERSE_PORT } from '../../wire/push.ts';
import { keyPath } from '../problem.ts';
import { fileFormat } from './file-format.ts';
import {
  approlePattern,
  authMount,
  countUpTo1000,
  durationOfAtLeast,
  file,
  fingerprint,
  folderLayout,
  grantedPath,
  group,
  hostName,
  ipAddress,
  key,
  kubernetesName,
  labelSelector,
  list,
  namespacePattern,
  policyName,
  port,
  portOrOff,
  secret,
  section,
  serviceAccountPattern,
  textLine,
  toggle,
  vaultAddress,
  vaultPath,
  watchedNamespace,
  withDefault,
  word,
} from './value-types.ts';

const KUBERNETES_LOGIN = group(
  'Logs in with the service account, at a Kubernetes or JWT auth method.',
  {
    role: key(vaultPath, {
      title: 'text',
      description: "The controllers' role at that auth method.",
      example: 'kubernetes-vault',
    }),
    mount: withDefault(authMount, 'kubernetes', {
      description: "The auth method's path below `auth/`.",
    }),
    tokenFile: key(z.optional(file), {
      description: 'The service account token. Use a projected token if the role has an audience.',
      example: '/var/run/secrets/vault/token',
      otherwise: 'the one that Kubernetes mounts',
    }),
  },
);

const APPROLE_LOGIN = group('Logs in with an AppRole.', {
  roleId: key(textLine, {
    description: "The role_id of the controllers' AppRole.",
    example: '675a50e7-cfe0-be76-e35f-49ec009731ea',
  }),
  secretIdFile: key(file, {
    description: 'A file with the secret_id, which must be reusable or regularly replaced.',
    example: '/var/run/secrets/vault/secret-id',
  }),
  mount: withDefault(authMount, 'approle', {
    description: "The auth method's path below `auth/`.",
  }),
});

/** One of these methods may be set. */
const VAULT_AUTH = section('', {
  kubernetes: z.optional(KUBERNETES_LOGIN),
  approle: z.optional(APPROLE_LOGIN),
});

const METADATA = ['namespace', 'serviceAccount', 'pod'] as const;
const FINGERPRINT = '3f'.repeat(32);

const VAULT_TLS = section(
  "How to verify Vault. Without this section, the system's CAs are trusted.",
  {
    caCert: key(z.optional(file), {
      description: "The CAs that verify Vault's certificate.",
      example: '/kubernetes-vault/ca.crt',
    }),
    vaultCABackends: key(z._default(list(vaultPath, 'root-ca'), []), {
      title: 'list of mounts',
      description: 'PKI mounts from which to fetch those CAs. `caCert` is safer.',
      example: '[root-ca]',
    }),
    caSHA256: key(z._default(list(fingerprint, `"${FINGERPRINT}"`), []), {
      title: 'list of fingerprints',
      description: 'The only certificates that are accepted from `vaultCABackends`.',
      example: `["${FINGERPRINT}"]`,
    }),
    serverName: key(z.optional(hostName), {
      description: "The name in Vault's certificate, if that is not the host of `addr`.",
      example: 'vault.example.com',
    }),
    clientCert: key(z.optional(file), {
      description: 'A client certificate for Vault, with its intermediates. Needs `clientKey`.',
      example: '/kubernetes-vault/client/tls.crt',
    }),
    clientKey: key(z.optional(file), {
      description: 'The private key of `clientCert`.',
      example: '/kubernetes-vault/client/tls.key',
    }),
  },
);

export const DEFAULT_APPROLE_MOUNT = 'approle';

const VAULT = section(
  'The connection to Vault. One of `auth`, `tokenFile` and `token` is required. Prefer `auth`.',
  {
    addr: key(vaultAddress, {
      description: "Vault's address, which must also work from the pods.",
      example: 'https://vault.default:8200',
    }),
    token: key(z.optional(secret), {
      description:
        'A stored token for the controllers. Write `$VAULT_TOKEN`, not the token itself.',
      example: '$VAULT_TOKEN',
    }),
    tokenFile: key(z.optional(file), {
      description: 'A file with a stored token. It is read again when it changes.',
      example: '/var/run/secrets/vault/token',
    }),
    auth: VAULT_AUTH,
    skipTokenRoleNameValidation: toggle(
      'Accepts a stored token that was created without a token role.',
    ),
    namespace: key(z.optional(vaultPath), {
      title: 'path',
      description: "The Vault namespace of the controllers' token and the AppRoles.",
      example: 'team-a',
    }),
    appRoleMount: withDefault(authMount, DEFAULT_APPROLE_MOUNT, {
      description: 'The mount of the named AppRoles.',
    }),
    wrappingTTL: withDefault(durationOfAtLeast(1), '60s', {
      description: 'How long the wrapping token in a push is valid.',
      example: '90s',
    }),
    secretIdMetadata: key(z._default(list(word(METADATA), 'namespace'), []), {
      title: `list of ${METADATA.map((name) => `\`${name}\``).join(', ')}`,
      description:
        'Tags secret_ids for the audit log. Tags that differ between pods halve the login rate, and are unsafe in templated Vault policies.',
      example: '[namespace, pod]',
    }),
    bindToPodIP: withDefault(word(['off', 'secret-id', 'token']), 'off', {
      description:
        "Limits the secret_id, or its token too, to the pod's IP addresses. Vault must see those addresses.",
      example: 'secret-id',
    }),
    tls: VAULT_TLS,
  },
);

const KUBERNETES = section('Which pods are served, and how the controllers find each other.', {
  watchNamespace: key(list(watchedNamespace, 'default', { atLeast: 1 }), {
    title: 'names or `~REGEX`',
    description: 'The namespaces to serve, such as `shop`, `[shop, "team-*"]`, `"*"` or `~^prod-`.',
    example: 'default',
  }),
  podSelector: key(z.optional(labelSelector), {
    description: 'Serves only pods with these labels, such as `vault=yes`.',
    example: 'vault=yes',
    otherwise: 'all pods',
  }),
  serviceNamespace: key(kubernetesName, {
    description: 'The namespace of `service` and of the Lease.',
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
    description: 'The named AppRoles that the rule allows, with `*` and `?` as wildcards.',
    example: '[web, "web-*"]',
  }),
  namespaces: key(list(namespacePattern, '"team-*"', { atLeast: 1 }), {
    title: 'list of globs or `~REGEX`',
    description: 'The namespaces whose pods may use those AppRoles.',
    example: '[shop, "team-*", "~shop-(eu|us)"]',
  }),
  serviceAccounts: key(z.optional(list(serviceAccountPattern, '"web-*"', { atLeast: 1 })), {
    title: 'list of globs',
    description:
      'The allowed service accounts. This only prevents mistakes, since a pod can use any account in its namespace.',
    example: '["web-*"]',
    otherwise: 'all',
  }),
  hostNetwork: toggle('Allows hostNetwork pods, which any process on their node can impersonate.'),
});

const AUTHORIZATION = group(
  'Which pods may use which named AppRoles. Without this section, every watched pod may use every one. The chart and the manifests start with an empty list of rules.',
  {
    rules: key(z.array(RULE), {
      title: 'list of rules',
      description: 'A pod must match one rule completely. `[]` allows no named AppRole.',
      example: '[{approles: [web], namespaces: [shop]}]',
    }),
  },
);

const GRANT = section('', {
  namespaces: key(list(kubernetesName, 'shop', { atLeast: 1 }), {
    title: 'list of names',
    description: 'The namespaces that have this grant.',
    example: '[shop, billing]',
  }),
  read: key(z._default(list(grantedPath, 'secret/shared/mail'), []), {
    title: 'list of paths',
    description:
      'The paths that those namespaces may read, without `data/`. A final `/*` means a folder.',
    example: '[secret/shared/mail]',
  }),
  write: key(z._default(list(grantedPath, 'pki/issue/shop'), []), {
    title: 'list of paths',
    description: 'The paths that those namespaces may request with arguments.',
    example: '[pki/issue/shop]',
  }),
});

const NAMESPACE_ROLES = group(
  'With this section, every namespace has its own AppRole, which the controllers create for its first pod. `authorization` does not apply to these roles.',
  {
    mount: key(authMount, {
      description: 'An AppRole mount that holds only the namespace roles.',
      example: 'pods',
    }),
    policy: withDefault(policyName, 'own-folder', {
      description: 'The Vault policy that each new role gets.',
    }),
    folder: withDefault(folderLayout, 'secret/apps', {
      description:
        "The parent of the namespaces' folders, or a path with `{namespace}` in it. Write it as for `vault kv get`.",
    }),
    loginMount: withDefault(authMount, 'accounts', {
      description:
        'The JWT mount at which pods log in to read their role_id. The doctor checks it.',
    }),
    audience: withDefault(textLine, 'kubernetes-vault', {
      description: "The audience of the pods' service account tokens. The doctor checks it.",
    }),
    namespaces: key(z.prefault(list(namespacePattern, '"team-*"'), '*'), {
      title: 'list of globs or `~REGEX`',
      description: "The namespaces that get a role. The controllers' namespace never gets one.",
      example: '[shop, "team-*"]',
      otherwise: 'all',
    }),
    grants: key(z._default(z.array(GRANT), []), {
      title: 'list of grants',
      description:
        'The grants that `setup` has made in Vault, for rollouts and the doctor. This key itself gives no access.',
      example: '[{namespaces: [shop], read: [secret/shared/mail]}]',
    }),
    managedBy: withDefault(word(['script', 'terraform']), 'script', {
      description:
        'How you apply the output of `setup` to Vault. The advice in messages depends on it.',
      example: 'terraform',
    }),
    reversePort: withDefault(portOrOff, DEFAULT_REVERSE_PORT, {
      description:
        "The port to which a pod connects for its push if the controllers can't connect to the pod. 0 turns it off.",
      example: '28201',
    }),
  },
);

const ROLLOUT_PATHS = section('', {
  namespaces: key(list(namespacePattern, '"team-*"', { atLeast: 1 }), {
    title: 'list of globs or `~REGEX`',
    description: 'The namespaces that this entry applies to.',
    example: '[shop]',
  }),
  prefixes: key(list(vaultPath, 'secret/shop', { atLeast: 1 }), {
    title: 'list of paths',
    description: 'Secrets below these paths may start rollouts in those namespaces.',
    example: '[secret/shop]',
  }),
});

const ROLLOUTS = section('Rolls out workloads with `vault-on-change: rollout`.', {
  enabled: toggle('Starts a rollout when a secret has changed, or will expire.'),
  interval: withDefault(durationOfAtLeast(5), '1m', {
    description: 'How often the leader asks Vault for the version of each secret. At least 5s.',
  }),
  maxChecksPerSecond: withDefault(countUpTo1000, 60, {
    description:
      "The ceiling for the leader's checks of secrets and leases. Below it, the rate is the number of paths divided by `interval`, and at least 9. Each check is an entry in Vault's audit log.",
  }),
  maxConcurrent: withDefault(countUpTo1000, 5, {
    description:
      'How many workloads one change may update at once. Above five, the pace grows only after healthy rollouts in three namespaces.',
  }),
  minLifetime: withDefault(durationOfAtLeast(30), '59m', {
    description:
      'A lease with a shorter max TTL gets a warning instead of rollouts, which would hardly ever stop. At least 30s.',
  }),
  paths: key(z._default(z.array(ROLLOUT_PATHS), []), {
    title: 'list of entries',
    description:
      "Further secrets that may start rollouts, besides a namespace's folder and grants.",
    example: '[{namespaces: [shop], prefixes: [secret/shop]}]',
  }),
  leaseMounts: key(z._default(list(vaultPath, 'database'), []), {
    title: 'list of mounts',
    description:
      'In these engines, the leader watches the leases of `MOUNT/creds/NAMESPACE.*` for each namespace, without a grant.',
    example: '[database]',
  }),
});

const PROMETHEUS_TLS = section('Enables https, with a certificate from Vault or files.', {
  vaultCertBackend: key(z.optional(vaultPath), {
    description: 'The PKI mount that issues the certificate. Needs `vaultCertRole`.',
    example: 'intermediate-ca',
  }),
  vaultCertRole: key(z.optional(vaultPath), {
    title: 'text',
    description: 'The PKI role that issues the certificate.',
    example: 'kubernetes-vault',
  }),
  certFile: key(z.optional(file), {
    description: 'The certificate, with its intermediates. Needs `certKey`.',
    example: '/kubernetes-vault/tls.crt',
  }),
  certKey: key(z.optional(file), {
    description: 'The private key of `certFile`.',
    example: '/kubernetes-vault/tls.key',
  }),
  vaultCABackends: key(z._default(list(vaultPath, 'clients-ca'), []), {
    title: 'list of mounts',
    description: 'Requires client certificates from these PKI mounts.',
    example: '[clients-ca]',
  }),
  caCert: key(z.optional(file), {
    description: 'Requires client certificates from these CAs instead.',
    example: '/kubernetes-vault/clients.crt',
  }),
});

const PROMETHEUS = section('Where the metrics are served (`/metrics`).', {
  address: key(z.optional(ipAddress), {
    description: 'The address to listen on.',
    example: '127.0.0.1',
    otherwise: 'all',
  }),
  port: key(z.optional(port), {
    description: 'The port to listen on.',
    example: '9090',
    otherwise: '80, with `tls` 443',
  }),
  tls: PROMETHEUS_TLS,
});

export const DEFAULT_GOSSIP_PORT = 45_678;
export const DEFAULT_RAFT_PORT = 45_679;

const CLUSTER = section('Only for `election: raft`: how the controllers communicate.', {
  keyFile: key(z.optional(file), {
    description:
      'A file with the keys that the controllers share, one per line. Required for Raft.',
    example: '/kubernetes-vault/cluster/keys',
  }),
  insecure: toggle('For tests only: without keys, anyone can influence the election.'),
  gossipPort: withDefault(port, DEFAULT_GOSSIP_PORT, {
    description: 'The port for gossip (UDP and TCP), the same for all controllers.',
  }),
  raftPort: withDefault(port, DEFAULT_RAFT_PORT, { description: 'The port for Raft (TCP).' }),
});

export const DEFAULT_HEALTH_PORT = 8_080;
export const DEFAULT_STATUS_PORT = 9_180;
export const DEFAULT_PEER_PORT = 45_680;

const HEALTH = section('', {
  port: withDefault(port, DEFAULT_HEALTH_PORT, {
    description: 'The port of `/healthz` and `/readyz`, over http on all addresses.',
    example: '8081',
  }),
});

const STATUS = section('', {
  port: withDefault(portOrOff, DEFAULT_STATUS_PORT, {
    description: 'The port of the status page, on 127.0.0.1 only. 0 turns it off.',
    example: '9181',
  }),
});

const HEALING = section('', {
  enabled: toggle(
    'Replaces pods that the admission policy has missed, pods whose lease or certificate no rollout rotates in time, and failed pods that keep a corrected value from their StatefulSet. Needs the right and the guard that the chart installs.',
  ),
});

const TOKENS = section('', {
  keepAlive: toggle(
    'Renews and revokes the tokens of pods without a sidecar. Needs three more rules in the Vault policy.',
  ),
});

/** The whole configuration. In its input, every single value is text. */
export const SCHEMA = section('', {
  vault: VAULT,
  kubernetes: KUBERNETES,
  authorization: z.optional(AUTHORIZATION),
  namespaceRoles: z.optional(NAMESPACE_ROLES),
  rollouts: ROLLOUTS,
  healing: HEALING,
  tokens: TOKENS,
  prometheus: PROMETHEUS,
  health: HEALTH,
  status: STATUS,
  election: withDefault(word(['lease', 'raft']), 'lease', {
    title: '`lease` or `raft`',
    description: 'How the controllers elect their leader.',
  }),
  cluster: CLUSTER,
  peerPort: withDefault(port, DEFAULT_PEER_PORT, {
    description:
      'The port through which the controllers notice that one of them is gone or cut off.',
  }),
  raftDir: withDefault(textLine, '/var/lib/kubernetes-vault/', {
    title: 'directory',
    description: 'Where this controller keeps its Raft data.',
  }),
});

/** A configuration in which each value is valid by itself. */
export type ValidConfiguration = z.output<typeof SCHEMA>;

export const CONFIGURATION = fileFormat(
  SCHEMA,
  (path) => path[0] === 'authorization' || keyPath(path) === 'namespaceRoles.namespaces',
);

export const { schemaAt, keysAt, knownKeys } = CONFIGURATION;
