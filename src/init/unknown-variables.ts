import { nearestName } from '../base/nearest-name.ts';
import { sanitize } from '../base/sanitize.ts';

const PREFIX = /^(?:VAULT|BAO)_/i;

/** What Kubernetes sets in every container for the Services of its namespace, such as `vault` or `vault-active`. */
const SERVICE_LINK = /_(?:SERVICE_HOST|SERVICE_PORT(?:_\w+)?|PORT(?:_\d+_(?:TCP|UDP|SCTP)\w*)?)$/;

/** Variables of Vault's own client, and what to use instead. */
const INSTEAD: Readonly<Record<string, string>> = {
  CAPATH: 'put the certificates into one file, and name it in VAULT_CACERT',
  SKIP_VERIFY:
    'Vault is always verified; set VAULT_CACERT to its CA, and VAULT_TLS_SERVER_NAME if its certificate has another name',
  HTTP_PROXY: 'write VAULT_PROXY_ADDR',
  TOKEN: 'the init container logs in with VAULT_ROLE_ID, so remove it',
  SECRET_ID: 'the controller pushes the secret_id, so remove it',
};

/**
 * A warning for each variable that seems to be meant for this container, but is not one of `known`. They are not
 * errors, because pods share variables between containers (`envFrom`).
 * @param names of the variables that are set
 */
export function unknownVariables(names: readonly string[], known: readonly string[]): string[] {
  const unset = known.filter((name) => !names.includes(name));
  return names
    .filter((name) => !known.includes(name) && !SERVICE_LINK.test(name))
    .flatMap((name) => {
      const advice = adviceFor(name, unset);
      return advice === undefined ? [] : [`${sanitize(name)} has no effect: ${advice}`];
    });
}

function adviceFor(name: string, unset: readonly string[]): string | undefined {
  const same = unset.find((known) => letters(known) === letters(name));
  if (same !== undefined) return `write ${same}`;
  if (!PREFIX.test(name)) return undefined;
  const instead = INSTEAD[withoutPrefix(name)];
  if (instead !== undefined) return instead;
  // The common prefix would make all short names look alike.
  const candidates = unset.filter((known) => PREFIX.test(known)).map(withoutPrefix);
  const near = nearestName(withoutPrefix(name), candidates);
  if (near !== undefined) return `did you mean VAULT_${near}?`;
  return '`kubernetes-vault-init --help` lists the variables that this container reads';
}

function withoutPrefix(name: string): string {
  return name.toUpperCase().replace(PREFIX, '');
}

function letters(name: string): string {
  return name.toUpperCase().replace(/^BAO/, 'VAULT').replaceAll('_', '');
}
