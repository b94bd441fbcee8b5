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

/** No Kubernetes name has a `_`, so no namespace can be created whose role has one of these two names. */
export function groupRole(group: string): RoleName {
  return `group_${group}` as RoleName;
}

export function serviceAccountRole(namespace: string, serviceAccount: string): RoleName {
  return `sa_${namespace}_${serviceAccount}` as RoleName;
}

/** Whose role it is, at the mount of the namespace roles. `app` is a role such as `shop.ledger`, with the user's own policies. */
export type RoleOwner =
  | { readonly kind: 'namespace' | 'app'; readonly namespace: string }
  | { readonly kind: 'service-account'; readonly namespace: string; readonly name: string }
  | { readonly kind: 'group'; readonly namespace?: undefined; readonly name: string };

export function ownerOfRole(role: string): RoleOwner {
  const [, group] = /^group_([a-z0-9-]+)$/.exec(role) ?? [];
  if (group !== undefined) return { kind: 'group', name: group };
  const [, namespace, name] = /^sa_([a-z0-9-]+)_([a-z0-9.-]+)$/.exec(role) ?? [];
  if (namespace && name) return { kind: 'service-account', namespace, name };
  // The separator is a dot, because `shop-ledger` could be another team's namespace.
  return { kind: role.includes('.') ? 'app' : 'namespace', namespace: role.replace(/\..*/, '') };
}

/** Whether the role is a group's or a service account's. The admission policy assigns these, and `apply` creates them. */
export function isAssignedRole(role: string): boolean {
  const { kind } = ownerOfRole(role);
  return kind === 'group' || kind === 'service-account';
}

/** The roles `shop`, `shop.ledger` and `sa_shop_ledger` belong to the namespace `shop`. A group's role keeps its name. */
export function namespaceOfRole(role: string): string {
  return ownerOfRole(role).namespace ?? role;
}
