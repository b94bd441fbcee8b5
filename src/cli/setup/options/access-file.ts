/** The keys of the file that `setup -f` reads. Messages and the JSON schema for editors are made from their descriptions. */
import * as z from 'zod/mini';
import { fileFormat } from '../../../shared/config/schema/file-format.ts';
import {
  file,
  flag,
  group,
  hostName,
  InvalidValue,
  key,
  list,
  section,
  textLine,
  value,
  vaultAddress,
  word,
} from '../../../shared/config/schema/value-types.ts';
import {
  FORMS,
  type ReadName,
  readFolder,
  readGrantedNamespace,
  readGrantedPath,
  readLabel,
  readMount,
  readNamespacePattern,
} from './names.ts';
import { OUTPUTS } from './options.ts';

function name(read: ReadName, ...forms: RegExp[]) {
  const pattern = forms.map(({ source }) => source.replaceAll('\\/', '/')).join('|');
  return value('name', read).check(z.meta({ pattern }));
}

function optional<S extends z.ZodMiniType>(schema: S, example: string, description: string) {
  return key(z.optional(schema), { example, description });
}

const kvVersion = value('version', (text): 1 | 2 | InvalidValue => {
  if (text === '1') return 1;
  return text === '2' ? 2 : new InvalidValue('is not a version of the KV engine, 1 or 2', { text });
}).check(z.meta({ example: '2' }));

function paths(example: string, description: string) {
  const items = list(name(readGrantedPath, FORMS.grantedPath), example);
  return key(z._default(items, []), { example: `[${example}]`, description });
}

const GRANT = section('Gives namespaces access to paths outside of their folders.', {
  namespaces: key(list(name(readGrantedNamespace, FORMS.label), 'shop', { atLeast: 1 }), {
    example: '[shop, billing]',
    description: 'The exact names of the namespaces.',
  }),
  read: paths(
    'secret/shared/mail',
    'Paths as for `vault kv get` or `vault read`, so without `data/`. A final `/*` means a folder.',
  ),
  write: paths(
    'pki/issue/shop',
    'Paths that take arguments. They can be read too. Not for KV engines.',
  ),
});

const SCHEMA = group('What `kubernetes-vault setup -f` prepares in Vault.', {
  kv: optional(
    name(readMount, FORMS.mount),
    'secret',
    "The mount of the KV engine with the namespaces' folders. Default: secret.",
  ),
  folder: optional(
    name(readFolder, FORMS.folder),
    "'teams/{namespace}/prod'",
    "The parent of the namespaces' folders in that engine, or a path with {namespace} as a whole part, which requires `namespaces`. Default: apps.",
  ),
  namespaces: optional(
    list(name(readNamespacePattern, FORMS.label, FORMS.namespacePrefix), 'shop', { atLeast: 1 }),
    "[shop, 'team-*']",
    'The namespaces that get a role: names, or their start followed by *. Default: all.',
  ),
  engines: optional(
    z.record(z.string(), kvVersion),
    '{ legacy: 1, teams/kv: 2 }',
    'The version of each further KV engine that a grant names, by its mount. For Terraform, also that of `kv` if it is 1.',
  ),
  grants: optional(
    z.array(GRANT),
    '[{ namespaces: [shop], read: [secret/shared/mail] }]',
    'What namespaces may use besides their own folders.',
  ),
  cluster: optional(
    name(readLabel, FORMS.label),
    'prod',
    "The prefix of the mounts' and policies' names. Default: from the kubeconfig.",
  ),
  namespace: optional(
    name(readLabel, FORMS.label),
    'kubernetes-vault',
    "The controllers' namespace. Default: kubernetes-vault.",
  ),
  registry: optional(textLine, 'registry.example/team', 'Where you have pushed the images.'),
  'pod-vault-addr': optional(
    vaultAddress,
    'https://vault.vault:8200',
    'The address at which pods reach Vault. Default: VAULT_ADDR.',
  ),
  'pod-vault-cacert': optional(
    file,
    'internal-ca.crt',
    'The file with the CA that pods trust, relative to this file, or `public` for the public CAs. Default: VAULT_CACERT.',
  ),
  'pod-vault-server-name': optional(
    hostName,
    'vault.example.com',
    "The name that pods expect in Vault's certificate. Default: VAULT_TLS_SERVER_NAME, or the host of their address.",
  ),
  'copy-keys': optional(
    flag,
    'true',
    "Give Vault a copy of the cluster's keys, and don't try OIDC discovery.",
  ),
  output: optional(word(OUTPUTS), 'terraform', 'What `setup` prints. Default: script.'),
});

/** If one of these keys were left empty, its default would silently open other secrets, or open them to others. */
const LIMITS: readonly unknown[] = ['kv', 'folder', 'namespaces', 'cluster', 'namespace'];

export const ACCESS_FILE = fileFormat(SCHEMA, ([first]) => LIMITS.includes(first));
