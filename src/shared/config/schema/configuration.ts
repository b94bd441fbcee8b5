import * as z from 'zod/mini';
import { DEFAULT_REVERSE_PORT } from '../../wire/push.ts';
import { DEFAULT_STATUS_PORT } from '../ports.ts';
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
  nameOrAll,
  nameOrPrefix,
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
  "Authenticates with the controllers' service account, using a Kubernetes or JWT auth method.",
  {
    role: key(vaultPath, {
      title: 'text',
      description: "The controllers' role at that auth method.",
      example: 'kubernetes-vault',
    }),
    mount: withDefault(authMount, 'kubernetes', {
      description: "The auth method's mount path under `auth/`.",
    }),
    tokenFile: key(z.optional(file), {
      description: 'The service account token. Use a projected token if the role has an audience.',
      example: '/var/run/secrets/vault/token',
      otherwise: 'the one that Kubernetes mounts',
    }),
  },
);

const APPROLE_LOGIN = group('Authenticates with an AppRole.', {
  roleId: key(textLine, {
    description: "The role_id of the controllers' AppRole.",
    example: '675a50e7-cfe0-be76-e35f-49ec009731ea',
  }),
  secretIdFile: key(file, {
    description: 'A file with the secret_id, which must be reusable or regularly replaced.',
    example: '/var/run/secrets/vault/secret-id',
  }),
  mount: withDefault(authMount, 'approle', {
    description: "The auth method's mount path under `auth/`.",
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
  "How to verify Vault's certificate. Without this section, the system's CAs are trusted.",
  {
    caCert: key(z.optional(file), {
      description: "The CAs that verify Vault's certificate.",
      example: '/kubernetes-vault/ca.crt',
    }),
    vaultCABackends: key(z._default(list(vaultPath, 'root-ca'), []), {
      title: 'list of mounts',
      description:
        "PKI mounts from which to fetch the CAs that verify Vault's certificate. `caCert` is safer.",
      example: '[root-ca]',
    }),
    caSHA256: key(z._default(list(fingerprint, `"${FINGERPRINT}"`), []), {
      title: 'list of fingerprints',
      description: 'The only certificates that are accepted from `vaultCABackends`.',
      example: `["${FINGERPRINT}"]`,
    }),
    serverName: key(z.optional(hostName), {
      description:
        "The server name to verify in Vault's certificate, if it differs from the host in `addr`.",
      example: 'vault.example.com',
    }),
    clientCert: key(z.optional(file), {
      description: 'A client certificate for Vault, with its intermediates. Requires `clientKey`.',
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
      description: "Vault's address, which must also be reachable from the pods.",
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
        'Metadata to add to each secret_id, for the audit log. Metadata that differs between pods halves login throughput, and is unsafe to use in templated Vault policies.',
      example: '[namespace, pod]',
    }),
    bindToPodIP: withDefault(word(['off', 'secret-id', 'token']), 'off', {
      description:
        "Binds the secret_id, or both the secret_id and its token, to the pod's IP addresses. The pod's requests must reach Vault with those source addresses.",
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
      "The controllers' headless Service. Its name is also used for their Lease and certificates.",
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
      'The allowed service accounts. This only prevents accidental use, because a pod can run as any service account in its namespace.',
    example: '["web-*"]',
    otherwise: 'all',
  }),
  hostNetwork: toggle('Allows hostNetwork pods, which any process on their node can impersonate.'),
});

const AUTHORIZATION = group(
  'Which pods are authorized to use which named AppRoles. Without this section, every watched pod can use every named AppRole. The chart and the manifests default to an empty list of rules.',
  {
    rules: key(z.array(RULE), {
      title: 'list of rules',
      description:
        'A pod must match all fields of at least one rule. `[]` allows no named AppRole.',
      example: '[{approles: [web], namespaces: [shop]}]',
    }),
  },
);

const GRANTED_PATHS = {
  read: key(z._default(list(grantedPath, 'secret/shared/mail'), []), {
    title: 'list of paths',
    description: 'Paths with read access, without `data/`. A trailing `/*` matches a whole folder.',
    example: '[secret/shared/mail]',
  }),
  write: key(z._default(list(grantedPath, 'pki/issue/shop'), []), {
    title: 'list of paths',
    description: 'Paths that accept arguments, for example to issue a certificate.',
    example: '[pki/issue/shop]',
  }),
};

const GRANT = section('', {
  namespaces: key(list(nameOrAll, 'shop', { atLeast: 1 }), {
    title: 'list of names',
    description: 'The namespaces that have this grant, or `"*"` for all.',
    example: '[shop, billing]',
  }),
  serviceAccounts: key(z.optional(list(textLine, 'ledger', { atLeast: 1 })), {
    title: 'list of names',
    description: 'Limits the grant to these service accounts.',
    example: '[ledger]',
    otherwise: 'all',
  }),
  ...GRANTED_PATHS,
});

const GROUP = section('', {
  name: key(kubernetesName, { description: "The group's name.", example: 'previews' }),
  namespaces: key(list(nameOrPrefix, '"pr-*"', { atLeast: 1 }), {
    title: 'list of names',
    description: "The group's namespaces, as names or as patterns with a trailing `*`.",
    example: '["pr-*"]',
  }),
  folder: key(vaultPath, {
    title: 'path',
    description: "The group's folder, as for `vault kv get`.",
    example: 'secret/previews/web',
  }),
  ...GRANTED_PATHS,
});

const NAMESPACE_ROLES = group(
  "Enables a separate AppRole for each namespace, which the controllers create for the namespace's first pod. `authorization` does not apply to these roles.",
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
        "The parent path of the namespaces' folders, or a path that contains `{namespace}`. Use the same form as for `vault kv get`.",
    }),
    loginMount: withDefault(authMount, 'accounts', {
      description:
        'The JWT auth mount at which pods authenticate to read their role_id. The doctor checks this mount.',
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
        "The grants of the access file, which rollouts and the doctor use. Setting this key doesn't grant any access.",
      example: '[{namespaces: [shop], read: [secret/shared/mail]}]',
    }),
    groups: key(z._default(z.array(GROUP), []), {
      title: 'list of groups',
      description:
        "The groups of the access file. Their namespaces get the group's role instead of their own, even if `namespaces` omits them.",
      example: '[{name: previews, namespaces: ["pr-*"], folder: secret/previews/web}]',
    }),
    managedBy: withDefault(word(['script', 'terraform']), 'script', {
      description:
        'What configures Vault, so that messages suggest the right remedy. `script` includes `apply`.',
      example: 'terraform',
    }),
    reversePort: withDefault(portOrOff, DEFAULT_REVERSE_PORT, {
      description:
        "The port to which a pod connects to receive its credential if the controllers can't connect to the pod. 0 disables reverse connections.",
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
    description: 'Secrets under these paths can trigger rollouts in those namespaces.',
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
      "The maximum rate at which the leader checks secrets and leases. Each check appears in Vault's audit log.",
  }),
  maxConcurrent: withDefault(countUpTo1000, 5, {
    description:
      'The maximum number of workloads that are updated at once for one change. Each change begins with at most five.',
  }),
  minLifetime: withDefault(durationOfAtLeast(30), '59m', {
    description:
      'A lease with a shorter max TTL causes a warning instead of rollouts, because the workload would be rolled out almost continuously. At least 30s.',
  }),
  paths: key(z._default(z.array(ROLLOUT_PATHS), []), {
    title: 'list of entries',
    description:
      "Additional secrets that can trigger rollouts, besides those in a namespace's folder and grants.",
    example: '[{namespaces: [shop], prefixes: [secret/shop]}]',
  }),
  leaseMounts: key(z._default(list(vaultPath, 'database'), []), {
    title: 'list of mounts',
    description:
      "Secrets engines in which the leader watches each namespace's leases at `MOUNT/creds/NAMESPACE.*`, without requiring a grant.",
    example: '[database]',
  }),
});

const PROMETHEUS_TLS = section('Enables https, with a certificate from Vault or files.', {
  vaultCertBackend: key(z.optional(vaultPath), {
    description: 'The PKI mount that issues the certificate. Requires `vaultCertRole`.',
    example: 'intermediate-ca',
  }),
  vaultCertRole: key(z.optional(vaultPath), {
    title: 'text',
    description: 'The PKI role that issues the certificate.',
    example: 'kubernetes-vault',
  }),
  certFile: key(z.optional(file), {
    description: 'The certificate, with its intermediates. Requires `certKey`.',
    example: '/kubernetes-vault/tls.crt',
  }),
  certKey: key(z.optional(file), {
    description: 'The private key of `certFile`.',
    example: '/kubernetes-vault/tls.key',
  }),
  vaultCABackends: key(z._default(list(vaultPath, 'clients-ca'), []), {
    title: 'list of mounts',
    description:
      'Requires clients to present a certificate that one of these PKI mounts has issued.',
    example: '[clients-ca]',
  }),
  caCert: key(z.optional(file), {
    description:
      'Requires clients to present a certificate from one of these CAs. This is an alternative to `vaultCABackends`.',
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
  insecure: toggle(
    'Runs without shared keys. Use this only in tests, because anyone can then influence the election.',
  ),
  gossipPort: withDefault(port, DEFAULT_GOSSIP_PORT, {
    description: 'The port for gossip (UDP and TCP), the same for all controllers.',
  }),
  raftPort: withDefault(port, DEFAULT_RAFT_PORT, { description: 'The port for Raft (TCP).' }),
});

export const DEFAULT_HEALTH_PORT = 8_080;
export const DEFAULT_PEER_PORT = 45_680;

const HEALTH = section('', {
  port: withDefault(port, DEFAULT_HEALTH_PORT, {
    description: 'The port of `/healthz` and `/readyz`, over http on all addresses.',
    example: '8081',
  }),
});

const STATUS = section('', {
  port: withDefault(portOrOff, DEFAULT_STATUS_PORT, {
    description:
      'The port of the status page, which listens only on 127.0.0.1. 0 disables the page.',
    example: '9181',
  }),
});

const HEALING = section('', {
  enabled: toggle(
    'Deletes pods that can get valid secrets only by being replaced. Requires the permission and the guard that the chart installs.',
  ),
});

const REAL_SECRETS = section('', {
  enabled: toggle(
    "Monitors the cluster's writer of real Secrets, for rollouts and alerts. The chart sets this when it installs that writer.",
  ),
});

const TOKENS = section('', {
  keepAlive: toggle(
    "Renews and revokes the tokens of pods without a sidecar. Requires three additional rules in the controllers' Vault policy.",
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
  realSecrets: REAL_SECRETS,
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
      'The port that the controllers use to detect that one of them has stopped or is unreachable.',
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
