/** Puts into words what `cleanup` has found or removed. */
import { sanitize } from '../../shared/base/sanitize.ts';
import { namespaceOfRole } from '../../shared/wire/role-name.ts';
import type { Owned, Role } from './inventory.ts';
import type { ExpiredLease } from './leases.ts';

export type Leftovers = Readonly<Record<'roles' | 'tokens' | 'aliases', readonly Owned[]>>;

export function namespacesOf(leftovers: Leftovers): string[] {
  const all = Object.values(leftovers).flat();
  return [...new Set(all.map(({ role }) => namespaceOfRole(role)))].sort();
}

export function summary(leftovers: Leftovers): string {
  const { roles, tokens, aliases } = leftovers;
  const counted = ({ length }: readonly unknown[], one: string, many = `${one}s`) =>
    `${length} ${length === 1 ? one : many}`;
  return `${counted(roles, 'role')}, ${counted(tokens, 'token')} and ${counted(aliases, 'entity', 'entities')} of ${counted(namespacesOf(leftovers), 'namespace')}`;
}

export function table(leftovers: Leftovers): string {
  const columns = [leftovers.roles, leftovers.tokens, leftovers.aliases].map((all) =>
    Map.groupBy(all, ({ role }) => namespaceOfRole(role)),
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

const MAX_LEASES_SHOWN = 20;

/** The latest come first, because a run's own leases are among them. */
export function leaseWarning(leases: readonly ExpiredLease[]): string {
  const shown = leases.toSorted((a, b) => b.expiredBy - a.expiredBy).slice(0, MAX_LEASES_SHOWN);
  return [
    "Vault has not revoked these expired leases, so their database users or other credentials may still work. They can also be another client's:",
    ...shown.map(({ id }) => `  ${sanitize(id)}`),
    ...(leases.length > shown.length ? [`  and ${leases.length - shown.length} more`] : []),
    'To revoke one, or to see why that fails, run: vault lease revoke -sync LEASE',
  ].join('\n');
}

export function customRoleList(roles: readonly Role[]): string {
  return [
    "A person has created or changed these custom roles, so the controllers can't restore them:",
    ...roles.map(({ role, whyCustom }) => `  ${sanitize(`${role} (${whyCustom})`)}`).sort(),
  ].join('\n');
}
