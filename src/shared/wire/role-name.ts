/** An AppRole's name as Vault stores it: valid and in lower case. Only `parseRoleName` creates this type. */
export type RoleName = string & { readonly __brand: 'RoleName' };

const MAX_LENGTH = 512;
/** This is the pattern that Vault's AppRole paths use for `role_name`. */
const PATTERN = /^[A-Za-z0-9_](?:[A-Za-z0-9_.-]*[A-Za-z0-9_])?$/;

/**
 * The role that the doctor creates and deletes, to try the controllers' permissions. No pod can get its role_id, because a
 * namespace's name has no `_`. Lists of the namespaces' roles leave it out, since a doctor may be running or have been killed.
 */
export const TRIAL_ROLE = '_doctor' as RoleName;

/** Returns the name as Vault stores it, or undefined if Vault would not accept it. */
export function parseRoleName(text: string): RoleName | undefined {
  if (text.length > MAX_LENGTH || !PATTERN.test(text)) return undefined;
  return text.toLowerCase() as RoleName;
}

/**
 * Returns the API path, without `v1/`, that generates a role's secret_ids. Vault also records it as the creation_path
 * of their wrapping tokens.
 */
export function secretIdPath(mount: string, role: string): string {
  return `auth/${mount}/role/${role}/secret-id`;
}

/** Returns the role in a wrapping token's creation_path, or undefined if that is not a secret_id path of `mount`. */
export function roleOfCreationPath(mount: string, creationPath: string): RoleName | undefined {
  const [prefix, suffix] = [`auth/${mount}/role/`, '/secret-id'];
  if (!creationPath.startsWith(prefix) || !creationPath.endsWith(suffix)) return undefined;
  return parseRoleName(creationPath.slice(prefix.length, -suffix.length));
}

/**
 * The roles `shop` and `shop.ledger` belong to the namespace `shop`. The separator is a dot, because `shop-ledger` could
 * be another team's namespace.
 */
export function namespaceOfRole(role: string): string {
  return role.replace(/\..*/, '');
}
