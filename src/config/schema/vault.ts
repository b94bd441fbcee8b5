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

const KUBERNETES_LOGIN = group('Instead of `token`: a login with the service account.', {
  role: key(vaultPath, {
    title: 'text',
    description: 'Role of the auth method.',
    example: 'kubernetes-vault',
  }),
  mount: key(z.prefault(authMount, 'kubernetes'), {
    description: 'Path of the method below `auth/`.',
    example: 'kubernetes',
  }),
  tokenFile: key(z.optional(file), {
    description: 'Token of the service account: a projected one if the role has an audience.',
    example: '/var/run/secrets/vault/token',
    otherwise: 'the one that Kubernetes mounts',
  }),
});

const APPROLE_LOGIN = group('Instead of `token`: a login with an AppRole of the controllers.', {
  roleId: key(text, {
    description: 'The role_id.',
    example: '675a50e7-cfe0-be76-e35f-49ec009731ea',
  }),
  secretIdFile: key(file, {
    description: 'File with the secret_id, which must allow many logins or be replaced regularly.',
    example: '/var/run/secrets/vault/secret-id',
  }),
  mount: key(z.prefault(authMount, 'approle'), {
    description: 'Path of the method below `auth/`.',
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

const VAULT_TLS = section(
  "What verifies Vault's certificate: the CAs of the system, of `caCert`, or of `vaultCABackends`.",
  {
    caCert: key(z.optional(file), {
      description: 'The CAs of Vault.',
      example: '/kubernetes-vault/ca.crt',
    }),
    vaultCABackends: key(z._default(list(vaultPath, 'root-ca'), []), {
      title: 'list of mounts',
      description: 'PKI mounts of this Vault that return its CAs. `caCert` is safer.',
      example: '[root-ca]',
    }),
    caSHA256: key(z._default(list(fingerprint, `"${FINGERPRINT}"`), []), {
      title: 'list of fingerprints',
      description: 'SHA-256 fingerprints of all certificates that these mounts may return.',
      example: `["${FINGERPRINT}"]`,
    }),
    clientCert: key(z.optional(file), {
      description:
        'For a Vault that requires client certificates: one with its intermediates. Needs `clientKey`.',
      example: '/kubernetes-vault/client/tls.crt',
    }),
    clientKey: key(z.optional(file), {
      description: 'Key of `clientCert`.',
      example: '/kubernetes-vault/client/tls.key',
    }),
  },
);

export const VAULT = section('The connection to Vault, and what the controller requests.', {
  addr: key(vaultAddress, {
    description: 'Address of Vault. Pods use it, too, so it must work in their namespaces.',
    example: 'https://vault.default:8200',
  }),
  token: key(z.optional(secret), {
    description:
      "The controller's token: write `$VAULT_TOKEN`, not the token itself. This, `tokenFile` or `auth` is required.",
    example: '$VAULT_TOKEN',
  }),
  tokenFile: key(z.optional(file), {
    description: 'File with that token. Read again when it changes.',
    example: '/var/run/secrets/vault/token',
  }),
  auth: VAULT_AUTH,
  skipTokenRoleNameValidation: key(z.prefault(flag, 'false'), {
    description: 'Accept a token that no token role created.',
    example: 'true',
  }),
  namespace: key(z.optional(vaultPath), {
    title: 'path',
    description: 'Vault namespace of the token and of the AppRoles.',
    example: 'team-a',
  }),
  appRoleMount: key(z.prefault(authMount, 'approle'), {
    description: 'Path of the AppRole auth method below `auth/`.',
    example: 'approle',
  }),
  wrappingTTL: key(z.prefault(duration, '60s'), {
    description: 'How long a wrapped secret_id can be exchanged.',
    example: '90s',
  }),
  secretIdMetadata: key(z._default(list(word(METADATA), 'namespace'), []), {
    title: `list of ${METADATA.map((name) => `\`${name}\``).join(', ')}`,
    description:
      'Metadata of each secret_id, for the audit log. Values that differ between logins halve their rate, and must not be used in templated policies.',
    example: '[namespace, pod]',
  }),
  bindToPodIP: key(z.prefault(word(BINDINGS), 'off'), {
    description:
      'Binds the secret_id, or also its token, to the IP addresses of the pod. Works only if Vault sees them.',
    example: 'secret-id',
  }),
  tls: VAULT_TLS,
});
