/**
 * Every option of `apply` and `setup`, under the name of its flag and of its key in the access file. The flags, the file's format and
 * JSON schema, `SetupOptions`, the remembered command and the manual's tables all follow from this table.
 *
 * A new option `my-key` arrives as `plan.myKey`, for example in ../values.ts. Use it there, test it, and run `make generate`.
 */
import { secretEntries } from './secret-entries.ts';
import * as types from './types.ts';

/** As the pods' CA, this word means that a public CA has issued Vault's certificate. */
export const PUBLIC_CAS = 'public';

type Scalar = string | number | boolean;

export interface Option<T = unknown> {
  readonly type: types.OptionType<T>;
  /** For `--help`: a phrase in lower case, without the default. */
  readonly help: string;
  /** Replaces `help` in the manual and in editors, if there is more to say. It is Markdown, with links from docs/reference. */
  readonly reference?: string;
  readonly default?: NoInfer<T> & Scalar;
  /** Describes a default that can't be written as a value. */
  readonly otherwise?: string;
  /** Left out if the option is only a key. */
  readonly flag?: {
    readonly short?: `-${string}`;
    /** Left out for a switch. Shells complete `<file>` with the names of files. */
    readonly argument?: `<${string}>`;
    /**
     * Vault remembers the command, with all flags but the `forgotten` ones. A later run that lacks a `guarded` flag is
     * refused. Choose that unless the mounts and roles show what the run would take away. `apply` has no `forgotten` flag.
     */
    readonly later: 'guarded' | 'remembered' | 'forgotten';
  };
  /** Left out if the option is only a flag. */
  readonly key?: {
    /** A valid value in YAML, for messages. It also shows the JSON schema whether the value is a number or a boolean. */
    readonly example: string;
    /** Refuses an empty value, because the default would silently open other secrets, or open them to others. */
    readonly limitsAccess?: true;
  };
}

/** Checks the default against the type, and tells the compiler which options always have a value. */
function option<T>(row: Option<T> & { readonly default: NoInfer<T> }): Option<T> & { default: T };
function option<T>(row: Option<T> & { readonly default?: never }): Option<T>;
function option<T>(row: Option<T>): Option<T> {
  return row;
}

/** In the order of `--help`. */
export const OPTIONS = {
  filename: option({
    type: types.onlyFile,
    help: 'the access file, which contains grants and can set these options as YAML keys',
    flag: { short: '-f', argument: '<file>', later: 'guarded' },
  }),
  registry: option({
    type: types.registry,
    help: 'the registry that hosts the images',
    flag: { argument: '<prefix>', later: 'guarded' },
    key: { example: 'registry.example/team' },
  }),
  kv: option({
    type: types.mount,
    default: 'secret',
    help: 'the mount path of the KV secrets engine',
    reference:
      "The mount path of the KV secrets engine that contains the namespaces' folders. KV v1 works, but doesn't support rollouts",
    flag: { argument: '<mount>', later: 'remembered' },
    key: { example: 'secret', limitsAccess: true },
  }),
  folder: option({
    type: types.folder,
    default: 'apps',
    help: "the parent of the namespaces' folders, or a path with {namespace}",
    reference:
      "[The layout](../how-to/access.md#choose-the-folder): the parent of the namespaces' folders in the KV engine, or a path with `{namespace}` as a whole segment. The second form requires `namespaces`",
    flag: { argument: '<path>', later: 'remembered' },
    key: { example: "'teams/{namespace}/prod'", limitsAccess: true },
  }),
  namespaces: option({
    type: types.namespacePatterns,
    otherwise: 'all',
    help: "the namespaces that get a role, such as 'shop,team-*'; required with {namespace}",
    reference:
      "The namespaces that get a role, as names or as patterns with a trailing `*`, such as `'team-*'`. Required if `folder` contains `{namespace}`, or already has secrets",
    flag: { argument: '<names>', later: 'remembered' },
    key: { example: "[shop, 'team-*']", limitsAccess: true },
  }),
  grants: option({
    type: types.grants,
    help: "grants of paths outside a namespace's own folder",
    reference: "[Grants](#grants) of access to paths outside a namespace's own folder",
    key: { example: '[{ namespaces: [shop], read: [secret/shared/mail] }]' },
  }),
  groups: option({
    type: types.groups,
    help: 'sets of namespaces that share one role and one folder, such as previews',
    reference:
      '[Groups](#groups) of namespaces that share one role and one folder, such as previews',
    key: { example: "[{ name: previews, namespaces: ['pr-*'], folder: previews/web }]" },
  }),
  'database-roles': option({
    type: types.mounts,
    help: 'the database secrets engines in which each namespace can use the roles NAMESPACE.*',
    reference:
      'The mount paths of the database secrets engines in which each namespace can use [every role named `NAMESPACE.*`](../how-to/database.md#give-every-namespace-its-database-roles) without a grant',
    key: { example: '[database]' },
  }),
  'real-secrets': option({
    type: types.onOrOff,
    help: "install the cluster's writer, which gives each VaultSecret a real Secret",
    reference:
      "Installs the cluster's writer, which gives each VaultSecret [a real Secret](../how-to/real-secrets.md)",
    key: { example: 'true' },
  }),
  secrets: option({
    type: secretEntries,
    help: 'real Secrets that the writer puts into namespaces',
    reference:
      '[Real Secrets](#secrets) that the writer puts into namespaces. Requires `real-secrets`',
    key: { example: "{ registry: { from: secret/shared/registry, namespaces: ['*'] } }" },
  }),
  engines: option({
    type: types.kvVersions,
    help: 'only for Terraform: the version (1 or 2) of each additional KV engine that a grant or `secrets` uses, and of the `kv` mount if it is KV v1',
    key: { example: '{ legacy: 1, teams/kv: 2 }' },
  }),
  'share-folders-with': option({
    type: types.clusters,
    help: 'the clusters with which this one shares its folders on purpose',
    reference:
      'The clusters with which this cluster intentionally [shares its folders](../how-to/access.md#add-a-second-cluster-to-the-same-vault)',
    key: { example: '[prod-eu, prod-us]' },
  }),
  cluster: option({
    type: types.label,
    otherwise: 'from the kubeconfig',
    help: 'the name prefix of the auth mounts and policies',
    reference: 'The prefix of the names of the auth mounts and Vault policies',
    flag: { argument: '<name>', later: 'remembered' },
    key: { example: 'prod', limitsAccess: true },
  }),
  'pod-vault-addr': option({
    type: types.address,
    otherwise: 'VAULT_ADDR',
    help: 'the address at which pods reach Vault',
    reference: '[The address at which pods reach Vault](../how-to/vault-connection.md)',
    flag: { argument: '<url>', later: 'guarded' },
    key: { example: 'https://vault.vault:8200' },
  }),
  'pod-vault-cacert': option({
    type: types.fileOr(PUBLIC_CAS),
    otherwise: 'VAULT_CACERT',
    help: `the CA that pods trust, or "${PUBLIC_CAS}" for the public CAs`,
    reference: `The file with the CA that pods trust, relative to the access file, or \`${PUBLIC_CAS}\` for the public CAs`,
    flag: { argument: '<file>', later: 'guarded' },
    key: { example: 'internal-ca.crt' },
  }),
  'pod-vault-server-name': option({
    type: types.serverName,
    otherwise: 'VAULT_TLS_SERVER_NAME',
    help: "the name that pods expect in Vault's certificate",
    reference: "The name in Vault's certificate, if it isn't the host in the pods' address",
    flag: { argument: '<name>', later: 'guarded' },
    key: { example: 'vault.example.com' },
  }),
  namespace: option({
    type: types.label,
    default: 'kubernetes-vault',
    help: "the controllers' namespace",
    reference: "The controllers' namespace, in which you install the chart. Its pods get no role",
    flag: { short: '-n', argument: '<name>', later: 'remembered' },
    key: { example: 'kubernetes-vault', limitsAccess: true },
  }),
  'copy-keys': option({
    type: types.onOrOff,
    help: "copy the cluster's public signing keys to Vault instead of using OIDC discovery",
    reference:
      "Gives Vault [a copy of the cluster's signing keys](../how-to/vault-connection.md#rotate-the-clusters-signing-keys), instead of OIDC discovery",
    flag: { later: 'guarded' },
    key: { example: 'true' },
  }),
  output: option({
    type: types.oneOf(['script', 'terraform']),
    default: 'script',
    help: 'the output format',
    reference: 'What `setup` prints: `script` or [`terraform`](../how-to/terraform.md)',
    flag: { short: '-o', argument: '<format>', later: 'forgotten' },
    key: { example: 'terraform' },
  }),
  import: option({
    type: types.onOrOff,
    help: 'with --output terraform, import the resources that apply or the script created',
    flag: { later: 'forgotten' },
  }),
  remove: option({
    type: types.onOrOff,
    help: 'print a script that removes what kubernetes-vault has created in Vault',
    flag: { later: 'forgotten' },
  }),
};
