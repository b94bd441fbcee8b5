import type { Environment } from '../base/user-text.ts';
import { isSet, type Tree } from './yaml/tree.ts';

const CA = 'vault.tls.caCert';

/** Variables of Vault's own client: what to use instead, and the key that shows that this was done. */
const INSTEAD: readonly (readonly [variable: string, advice: string, key?: string])[] = [
  ['VAULT_CACERT', `set ${CA} to $VAULT_CACERT`, CA],
  ['VAULT_CACERT_BYTES', `mount the certificates as a file, and name it in ${CA}`, CA],
  ['VAULT_CAPATH', `put the certificates into one file, and name it in ${CA}`, CA],
  ['VAULT_SKIP_VERIFY', `Vault is always verified; name its CA in ${CA}`, CA],
  ['VAULT_TLS_SERVER_NAME', "use a host in vault.addr that Vault's certificate names"],
  ['VAULT_CLIENT_CERT', 'set vault.tls.clientCert to $VAULT_CLIENT_CERT', 'vault.tls.clientCert'],
  ['VAULT_CLIENT_KEY', 'set vault.tls.clientKey to $VAULT_CLIENT_KEY', 'vault.tls.clientKey'],
  ['VAULT_NAMESPACE', 'set vault.namespace to $VAULT_NAMESPACE', 'vault.namespace'],
  ['VAULT_HTTP_PROXY', 'rename it to VAULT_PROXY_ADDR'],
];

/** A warning for each of them that is set, but that the configuration neither names nor replaces. */
export function ignoredVariables(written: Tree, environment: Environment) {
  return INSTEAD.filter(([variable]) => environment[variable] && !names(written, variable))
    .filter(([, , key]) => key === undefined || !isSet(written, key.split('.')))
    .map(([key, advice]) => ({ key, text: `has no effect on the controller: ${advice}` }));
}

function names(tree: Tree, variable: string): boolean {
  if (tree.kind === 'scalar') return tree.text.split(/\W/).includes(variable);
  if (tree.kind === 'list') return tree.items.some((item) => names(item, variable));
  return [...tree.entries.values()].some(({ value }) => names(value, variable));
}
