import type { Environment } from '../base/user-text.ts';
import { endsInApiPath } from '../wire/vault-address.ts';
import type { ControllerSettings } from './settings.ts';
import { isSet, type YamlTree } from './yaml/tree.ts';

export interface ConfigWarning {
  readonly key: string;
  readonly text: string;
}

type Check = readonly [applies: boolean, key: string, text: string];

/** `raftDir` is missing here because every configuration of the original kubernetes-vault has it. */
const OF_RAFT = ['keyFile', 'insecure', 'gossipPort', 'raftPort'].map((key) => `cluster.${key}`);

/** Valid settings, written in `tree`, that are risky or have no effect. */
export function settingsWarnings(settings: ControllerSettings, tree: YamlTree): ConfigWarning[] {
  const { vault, kubernetes, authorization, namespaceRoles, election } = settings;
  const { watch } = kubernetes;
  const idle = 'has no effect: only `election: raft` uses it';
  const checks: readonly Check[] = [
    [
      watch.kind === 'one' && watch.name === 'all',
      'kubernetes.watchNamespace',
      'means the namespace called "all"; for all namespaces, write "*"',
    ],
    ...vaultChecks(vault),
    [
      authorization === undefined,
      'authorization',
      'is not set: anyone who may create pods in a watched namespace can get the credential of any AppRole; restrict this with authorization.rules',
    ],
    [
      authorization?.length === 0 && namespaceRoles === undefined,
      'authorization.rules',
      'is empty: every pod is refused',
    ],
    [
      election.kind === 'raft' && election.keyFile === undefined,
      'cluster.insecure',
      'lets anyone who can reach the cluster ports join and influence the election; set cluster.keyFile outside of tests',
    ],
    ...OF_RAFT.map((key): Check => [election.kind !== 'raft' && isSet(tree, key), key, idle]),
  ];
  return checks.filter(([applies]) => applies).map(([, key, text]) => ({ key, text }));
}

function vaultChecks(vault: ControllerSettings['vault']): readonly Check[] {
  const isHttp = vault.url.protocol === 'http:';
  const logsIn = vault.ownToken.kind === 'kubernetes' || vault.ownToken.kind === 'approle';
  return [
    [
      isHttp,
      'vault.addr',
      "is an http:// address: anyone on the network path can read the controller's token and every credential; use https:// outside of tests",
    ],
    [
      endsInApiPath(vault.url),
      'vault.addr',
      'ends in /v1, which is added to every request anyway: remove it, unless a proxy expects it',
    ],
    [
      isHttp && vault.ca.kind === 'mounts',
      'vault.tls.vaultCABackends',
      'has no effect with an http:// address: there is no certificate to verify',
    ],
    [
      isHttp && vault.serverName !== undefined,
      SERVER_NAME,
      'has no effect with an http:// address: there is no certificate to verify',
    ],
    [
      isHttp && vault.clientCertificate !== undefined,
      'vault.tls.clientCert',
      'has no effect with an http:// address: Vault asks for no certificate',
    ],
    [
      logsIn && vault.skipTokenRoleNameValidation,
      'vault.skipTokenRoleNameValidation',
      'has no effect with vault.auth: tokens from a login need no token role',
    ],
  ];
}

const CA = 'vault.tls.caCert';
const SERVER_NAME = 'vault.tls.serverName';

/** Variables of Vault's own client: what to use instead, and the key that shows that this was done. */
const INSTEAD: readonly (readonly [variable: string, advice: string, key?: string])[] = [
  ['VAULT_CACERT', `set ${CA} to $VAULT_CACERT`, CA],
  ['VAULT_CACERT_BYTES', `mount the certificates as a file, and name it in ${CA}`, CA],
  ['VAULT_CAPATH', `put the certificates into one file, and name it in ${CA}`, CA],
  ['VAULT_SKIP_VERIFY', `Vault is always verified; name its CA in ${CA}`, CA],
  ['VAULT_TLS_SERVER_NAME', `set ${SERVER_NAME} to $VAULT_TLS_SERVER_NAME`, SERVER_NAME],
  ['VAULT_CLIENT_CERT', 'set vault.tls.clientCert to $VAULT_CLIENT_CERT', 'vault.tls.clientCert'],
  ['VAULT_CLIENT_KEY', 'set vault.tls.clientKey to $VAULT_CLIENT_KEY', 'vault.tls.clientKey'],
  ['VAULT_NAMESPACE', 'set vault.namespace to $VAULT_NAMESPACE', 'vault.namespace'],
  ['VAULT_HTTP_PROXY', 'rename it to VAULT_PROXY_ADDR'],
];

/** A warning for each of them that is set, but that the configuration neither names nor replaces. */
export function ignoredVariables(written: YamlTree, environment: Environment): ConfigWarning[] {
  return INSTEAD.filter(([variable]) => environment[variable] && !names(written, variable))
    .filter(([, , key]) => key === undefined || !isSet(written, key))
    .map(([key, advice]) => ({ key, text: `has no effect on the controller: ${advice}` }));
}

function names(tree: YamlTree, variable: string): boolean {
  if (tree.kind === 'scalar') return tree.text.split(/\W/).includes(variable);
  return [...tree.children.values()].some((child) => names(child, variable));
}
