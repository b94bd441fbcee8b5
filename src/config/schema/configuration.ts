import * as z from 'zod/mini';
import { keyPath } from '../problem.ts';
import { fileFormat } from './file-format.ts';
import {
  approlePattern,
  authMount,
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

const KUBERNETES_LOGIN = group('Logs in with the service account.', {
  role: key(vaultPath, {
    title: 'text',
    description: 'Role of the auth method.',
    example: 'kubernetes-vault',
  }),
  mount: withDefault(authMount, 'kubernetes', { description: 'Path under `auth/`.' }),
  tokenFile: key(z.optional(file), {
    description: 'Use a projected token if the role has an audience.',
    example: '/var/run/secrets/vault/token',
    otherwise: 'the one that Kubernetes mounts',
  }),
});

const APPROLE_LOGIN = group('Logs in with an AppRole.', {
  roleId: key(textLine, {
    description: 'The role_id.',
    example: '675a50e7-cfe0-be76-e35f-49ec009731ea',
  }),
  secretIdFile: key(file, {
    description: 'The secret_id, which must be reusable or regularly replaced.',
    example: '/var/run/secrets/vault/secret-id',
  }),
  mount: withDefault(authMount, 'approle', { description: 'Path under `auth/`.' }),
});

/** One of these methods may be set. */
const VAULT_AUTH = section('', {
  kubernetes: z.optional(KUBERNETES_LOGIN),
  approle: z.optional(APPROLE_LOGIN),
});

const METADATA = ['namespace', 'serviceAccount', 'pod'] as const;
const FINGERPRINT = '3f'.repeat(32);

const VAULT_TLS = section("Defaults to the system's CAs.", {
  caCert: key(z.optional(file), {
    description: "Vault's CAs.",
    example: '/kubernetes-vault/ca.crt',
  }),
  vaultCABackends: key(z._default(list(vaultPath, 'root-ca'), []), {
    title: 'list of mounts',
    description: 'PKI mounts to fetch them from. `caCert` is safer.',
    example: '[root-ca]',
  }),
  caSHA256: key(z._default(list(fingerprint, `"${FINGERPRINT}"`), []), {
    title: 'list of fingerprints',
    description: 'Pins the certificates those mounts may return.',
    example: `["${FINGERPRINT}"]`,
  }),
  serverName: key(z.optional(hostName), {
    description: "The name in Vault's certificate, if that is not the host of `addr`.",
    example: 'vault.example.com',
  }),
  clientCert: key(z.optional(file), {
    description: 'Client certificate with its intermediates. Needs `clientKey`.',
    example: '/kubernetes-vault/client/tls.crt',
  }),
  clientKey: key(z.optional(file), {
    description: 'Its private key.',
    example: '/kubernetes-vault/client/tls.key',
  }),
});

export const DEFAULT_APPROLE_MOUNT = 'approle';

const VAULT = section('The connection to Vault, and what the controller requests.', {
  addr: key(vaultAddress, {
    description: "Vault's address, which must also work from the pods.",
    example: 'https://vault.default:8200',
  }),
  token: key(z.optional(secret), {
    description:
      "The controller's token: write `$VAULT_TOKEN`, not the token itself. This, `tokenFile` or `auth` is required.",
    example: '$VAULT_TOKEN',
  }),
  tokenFile: key(z.optional(file), {
    description: 'The token, reloaded when it changes.',
    example: '/var/run/secrets/vault/token',
  }),
  auth: VAULT_AUTH,
  skipTokenRoleNameValidation: toggle('Accepts tokens created without a token role.'),
  namespace: key(z.optional(vaultPath), {
    title: 'path',
    description: 'Vault namespace for the token and AppRoles.',
    example: 'team-a',
  }),
  appRoleMount: withDefault(authMount, DEFAULT_APPROLE_MOUNT, {
    description: "Where the apps' AppRoles are mounted.",
  }),
  wrappingTTL: withDefault(durationOfAtLeast(1), '60s', {
    description: 'Lifetime of a wrapping token.',
    example: '90s',
  }),
  secretIdMetadata: key(z._default(list(word(METADATA), 'namespace'), []), {
    title: `list of ${METADATA.map((name) => `\`${name}\``).join(', ')}`,
    description:
      'Tags secret_ids for the audit log. Varying values halve the login rate, and are unsafe in templated policies.',
    example: '[namespace, pod]',
  }),
  bindToPodIP: withDefault(word(['off', 'secret-id', 'token']), 'off', {
    description:
      "Binds the secret_id, or its token too, to the pod's addresses, which Vault must see.",
    example: 'secret-id',
  }),
  tls: VAULT_TLS,
});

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
  hostNetwork: toggle('Allows hostNetwork pods, which any process on their node can impersonate.'),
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

const GRANT = section('', {
  namespaces: key(list(kubernetesName, 'shop', { atLeast: 1 }), {
    title: 'list of names',
    description: 'The namespaces that have this grant.',
    example: '[shop, billing]',
  }),
  read: key(z._default(list(grantedPath, 'secret/shared/mail'), []), {
    title: 'list of paths',
    description: 'What they may read, without `data/`. A final `/*` means a folder.',
    example: '[secret/shared/mail]',
  }),
  write: key(z._default(list(grantedPath, 'pki/issue/shop'), []), {
    title: 'list of paths',
    description: 'What they may request with arguments.',
    example: '[pki/issue/shop]',
  }),
});

const NAMESPACE_ROLES = group(
  'With this section, every namespace has its own AppRole, which the controllers create for its first pod. `authorization` does not apply to these roles.',
  {
    mount: key(authMount, {
      description: 'An AppRole mount for this purpose alone.',
      example: 'pods',
    }),
    policy: withDefault(policyName, 'own-folder', {
      description: 'The policy that each new role gets.',
    }),
    folder: withDefault(folderLayout, 'secret/apps', {
      description:
        'A namespace reads below `FOLDER/NAMESPACE/`, or below a path with `{namespace}` in it. Written as for `vault kv get`.',
    }),
    loginMount: withDefault(authMount, 'accounts', {
      description: 'The JWT mount at which pods log in to read their role_id. For `doctor`.',
    }),
    audience: withDefault(textLine, 'kubernetes-vault', {
      description: 'The audience of their service account tokens. For `doctor`.',
    }),
    namespaces: key(z.prefault(list(namespacePattern, '"team-*"'), '*'), {
      title: 'list of globs or `~REGEX`',
      description: "The namespaces that get a role. The controllers' own never does.",
      example: '[shop, "team-*"]',
      otherwise: 'all',
    }),
    grants: key(z._default(z.array(GRANT), []), {
      title: 'list of grants',
      description:
        'The grants that `setup` has made in Vault. Rollouts follow their secrets, and `doctor` checks them. This key itself gives no access.',
      example: '[{namespaces: [shop], read: [secret/shared/mail]}]',
    }),
    managedBy: withDefault(word(['script', 'terraform']), 'script', {
      description: 'How the output of `setup` is applied to Vault. Remedies name that way.',
      example: 'terraform',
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
    description: 'Their workloads may follow the secrets below these paths.',
    example: '[secret/shop]',
  }),
});

const ROLLOUTS = section('Rolls out workloads with `vault-on-change: rollout`.', {
  enabled: toggle('Starts a rollout when a secret has a new version.'),
  interval: withDefault(durationOfAtLeast(5), '1m', {
    description: 'How often the leader asks Vault for the version of each secret. At least 5s.',
  }),
  paths: key(z._default(z.array(ROLLOUT_PATHS), []), {
    title: 'list of entries',
    description: 'What a namespace may follow besides its folder and grants in `namespaceRoles`.',
    example: '[{namespaces: [shop], prefixes: [secret/shop]}]',
  }),
});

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
  insecure: toggle('For tests only: without keys, anyone can influence the election.'),
  gossipPort: withDefault(port, DEFAULT_GOSSIP_PORT, {
    description: 'Port for gossip (UDP and TCP), the same for all controllers.',
  }),
  raftPort: withDefault(port, DEFAULT_RAFT_PORT, { description: 'Port for Raft (TCP).' }),
});

export const DEFAULT_HEALTH_PORT = 8_080;
export const DEFAULT_STATUS_PORT = 9_180;
export const DEFAULT_PEER_PORT = 45_680;

const HEALTH = section('', {
  port: withDefault(port, DEFAULT_HEALTH_PORT, {
    description: 'Serves `/healthz` and `/readyz` over http on all addresses.',
    example: '8081',
  }),
});

const STATUS = section('', {
  port: withDefault(portOrOff, DEFAULT_STATUS_PORT, {
    description: 'Port of the status page, on 127.0.0.1 only. 0 turns it off.',
    example: '9181',
  }),
});

const TOKENS = section('', {
  keepAlive: toggle('Renews and revokes pod tokens. Needs three extra policy rules.'),
});

/** The whole configuration. In its input, every single value is text. */
export const SCHEMA = section('', {
  vault: VAULT,
  kubernetes: KUBERNETES,
  authorization: z.optional(AUTHORIZATION),
  namespaceRoles: z.optional(NAMESPACE_ROLES),
  rollouts: ROLLOUTS,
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
    description: 'Lets standbys notice a lost leader immediately.',
  }),
  raftDir: withDefault(textLine, '/var/lib/kubernetes-vault/', {
    title: 'directory',
    description: "This controller's own Raft data.",
  }),
});

/** A configuration in which each value is valid by itself. */
export type ValidConfiguration = z.output<typeof SCHEMA>;

export const CONFIGURATION = fileFormat(
  SCHEMA,
  (path) => path[0] === 'authorization' || keyPath(path) === 'namespaceRoles.namespaces',
);

export const { schemaAt, keysAt, knownKeys } = CONFIGURATION;
