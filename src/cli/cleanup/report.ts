/** Puts into words what `cleanup` has found or removed. */
import { sanitize } from '../../shared/base/sanitize.ts';
import { isAssignedRole, namespaceOfRole } from '../../shared/wire/role-name.ts';
import { APPLY_COMMAND } from '../../shared/wire/setup-remedy.ts';
import type { Owned, Role } from './inventory.ts';
import type { ExpiredLease } from './leases.ts';

export type Leftovers = Readonly<Record<'roles' | 'tokens' | 'aliases', readonly Owned[]>>;

/** An orphan is listed under its role, because it has no namespace, or one that is in use. */
function rowOf({ role, isOrphan }: Owned): string {
  return isOrphan ? role : namespaceOfRole(role);
}

export function namespacesOf(leftovers: Leftovers): string[] {
  return [...new Set(Object.values(leftovers).flat().map(rowOf))].sort();
}

export function counted({ length }: readonly unknown[], one: string, many = `${one}s`): string {
  return `${length} ${length === 1 ? one : many}`;
}

export function summary(leftovers: Leftovers): string {
  const { roles, tokens, aliases } = leftovers;
  const names = namespacesOf(leftovers);
  const deletedRoles = names.filter(isAssignedRole);
  const namespaces = names.filter((name) => !isAssignedRole(name));
  const owners = [
    ...(namespaces.length > 0 || names.length === 0 ? [counted(namespaces, 'namespace')] : []),
    ...(deletedRoles.length > 0 ? [counted(deletedRoles, 'deleted role')] : []),
  ];
  return `${counted(roles, 'role')}, ${counted(tokens, 'token')} and ${counted(aliases, 'entity', 'entities')} of ${owners.join(' and ')}`;
}

export function table(leftovers: Leftovers): string {
  const columns = [leftovers.roles, leftovers.tokens, leftovers.aliases].map((all) =>
    Map.groupBy(all, rowOf),
  );
  const names = namespacesOf(leftovers);
  const width = names.reduce((most, { length }) => Math.max(most, length), 'NAMESPACE'.length);
  const row = (name: string, cells: readonly string[]) =>
    [name.padEnd(width), ...cells.map((cell) => cell.padEnd(6))].join('  ').trimEnd();
  const countsOf = (name: string) => columns.map((column) => String(column.get(name)?.length ?? 0));
  return [
    row('NAMESPACE', ['ROLES', 'TOKENS', 'ENTITIES']),
    ...names.map((name) => row(name, countsOf(name))),
  ].join('\n');
}

export const REVOCATION_NOTE =
  'Revoking a token also revokes its leases, which drops its database users.';

const MAX_LEASES_SHOWN = 20;

/** The latest come first, because a run's own leases are among them. */
export function leaseWarning(leases: readonly ExpiredLease[], program: string): string {
  const shown = leases.toSorted((a, b) => b.expiredBy - a.expiredBy).slice(0, MAX_LEASES_SHOWN);
  return [
    "Vault has not revoked these expired leases, so their database users or other credentials may still work. They can also be another client's:",
    ...shown.map(({ id }) => `  ${sanitize(id)}`),
    ...(leases.length > shown.length ? [`  and ${leases.length - shown.length} more`] : []),
    `To revoke one, or to see why that fails, run: ${program} lease revoke -sync LEASE`,
  ].join('\n');
}

export function customRoleList(roles: readonly Role[]): string {
  return [
    "The controllers can't restore these custom roles, because apply or a person has created or changed them:",
    ...roles.map(({ role, whyCustom }) => `  ${sanitize(`${role} (${whyCustom})`)}`).sort(),
  ].join('\n');
}

const REMOVAL_GUIDE = 'docs/how-to/access.md#remove-a-namespace';

export function unfinishedDeletionAdvice(namespaces: readonly string[]): string {
  return `these namespaces are still being deleted, or still have pods, so their tokens remain valid: ${namespaces.join(', ')}. Run this command again when they are gone. If one is stuck and has no pods, pass its name to this command`;
}

export function unusedGrantsNote(namespaces: readonly string[]): string {
  return `These namespaces don't exist, and their roles were created for a grant in the access file: ${namespaces.join(', ')}. The roles are unused, and are kept for the namespaces' first pods. If a namespace will never be created, follow ${REMOVAL_GUIDE}`;
}

/**
 * The controllers create a role again without its grants, so no advice removes a role and leaves its grant.
 * @param granted those of the kept roles that were set up for a grant
 */
export function keptRolesAdvice(kept: readonly Owned[], granted: readonly string[]): string {
  const sentences = ['the custom roles remain, with their tokens and entities'];
  if (kept.some(({ role }) => !granted.includes(namespaceOfRole(role)))) {
    sentences.push(
      'To remove those that are no longer needed, pass their namespaces to this command, and add --include-custom-roles',
    );
  }
  if (granted.length > 0) {
    sentences.push(
      `These namespaces were set up with a grant in the access file: ${granted.join(', ')}. If such a namespace will have pods again, keep its role. Otherwise, follow ${REMOVAL_GUIDE}`,
    );
  }
  return sentences.join('. ');
}

export function removedGrantsAdvice(namespaces: readonly string[]): string {
  return `the access file may still have a grant for these namespaces: ${namespaces.join(', ')}. Remove the grant unless the namespace will have pods again. In either case, run ${APPLY_COMMAND}. For Terraform, see docs/how-to/leaked-secret.md#create-the-role-again`;
}
