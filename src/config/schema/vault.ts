import * as z from 'zod/mini';
import {
  authMount,
  duration,
  file,
  fingerprint,
  flag,
  secret,
  text,
  vaultAddress,
  vaultPath,
  word,
} from '../values.ts';
import { group, key, list, section } from './keys.ts';

const KUBERNETES_LOGIN = group('Logs in with the service account.', {
  role: key(vaultPath, {
    title: 'text',
    description: 'Role of the auth method.',
    example: 'kubernetes-vault',
  }),
  mount: key(z.prefault(authMount, 'kubernetes'), {
    description: 'Path under `auth/`.',
    example: 'kubernetes',
  }),
  tokenFile: key(z.optional(file), {
    description: 'Use a projected token if the role has an audience.',
    example: '/var/run/secrets/vault/token',
    otherwise: 'the one that Kubernetes mounts',
  }),
});

const APPROLE_LOGIN = group('Logs in with an AppRole.', {
  roleId: key(text, {
    description: 'The role_id.',
    example: '675a50e7-cfe0-be76-e35f-49ec009731ea',
  }),
  secretIdFile: key(file, {
    description: 'The secret_id, which must be reusable or regularly replaced.',
    example: '/var/run/secrets/vault/secret-id',
  }),
  mount: key(z.prefault(authMount, 'approle'), {
    description: 'Path under `auth/`.',
    example: 'approle',
  }),
});

/** One of these methods may be set. */
const VAULT_AUTH = section('', {
  kubernetes: z.optional(KUBERNETES_LOGIN),
  approle: z.optional(APPROLE_LOGIN),
});

export const METADATA = ['namespace', 'serviceAccount', 'pod'] as const;
export const BINDINGS = ['off', 'secret-id', 'token'] as const;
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
  clientCert: key(z.optional(file), {
    description: 'Client certificate with its intermediates. Needs `clientKey`.',
    example: '/kubernetes-vault/client/tls.crt',
  }),
  clientKey: key(z.optional(file), {
    description: 'Its private key.',
    example: '/kubernetes-vault/client/tls.key',
  }),
});

export const VAULT = section('The connection to Vault, and what the controller requests.', {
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
  skipTokenRoleNameValidation: key(z.prefault(flag, 'false'), {
    description: 'Accepts tokens created without a token role.',
    example: 'true',
  }),
  namespace: key(z.optional(vaultPath), {
    title: 'path',
    description: 'Vault namespace for the token and AppRoles.',
    example: 'team-a',
  }),
  appRoleMount: key(z.prefault(authMount, 'approle'), {
    description: "Where the apps' AppRoles are mounted.",
    example: 'approle',
  }),
  wrappingTTL: key(z.prefault(duration, '60s'), {
    description: 'Lifetime of a wrapping token.',
    example: '90s',
  }),
  secretIdMetadata: key(z._default(list(word(METADATA), 'namespace'), []), {
    title: `list of ${METADATA.map((name) => `\`${name}\``).join(', ')}`,
    description:
      'Tags secret_ids for the audit log. Varying values halve the login rate, and are unsafe in templated policies.',
    example: '[namespace, pod]',
  }),
  bindToPodIP: key(z.prefault(word(BINDINGS), 'off'), {
    description:
      "Binds the secret_id, or its token too, to the pod's addresses, which Vault must see.",
    example: 'secret-id',
  }),
  tls: VAULT_TLS,
});
