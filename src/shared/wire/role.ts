import type { RoleName } from './role-name.ts';

/** An AppRole for which the controller mints secret_ids. */
export type Role = NamedRole | NamespaceRole;

/** An AppRole that an administrator has created at the configured mount, `vault.appRoleMount`. */
interface NamedRole {
  readonly kind: 'named';
  readonly name: RoleName;
}

/** An AppRole that belongs to one Kubernetes namespace. These roles have a mount of their own. */
export interface NamespaceRole {
  readonly kind: 'namespace';
  readonly name: RoleName;
  readonly mount: string;
}

/**
 * Identifies a role in logs and maps: `shop` is an administrator's AppRole, and `pods/shop` is a namespace role at the
 * mount `pods`. The mount is included because two roles of different kinds can have the same name.
 */
export function qualifiedName(role: Role): string {
  return role.kind === 'namespace' ? `${role.mount}/${role.name}` : role.name;
}
