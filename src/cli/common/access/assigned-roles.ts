/** The roles of groups and service accounts. The admission policy assigns them to pods, instead of the namespace's role. */
import { type Grant, isForEveryNamespace, type Paths } from '../../../shared/wire/access.ts';
import { groupRole, ownerOfRole, serviceAccountRole } from '../../../shared/wire/role-name.ts';
import type { SetupPlan } from './plan.ts';

export type AssignedRole = {
  readonly role: string;
  /** The entries of the access file that are only for this role. */
  readonly entries: readonly Paths[];
  readonly name: string;
} & (
  | { readonly kind: 'group'; readonly namespaces: readonly string[]; readonly folder: string }
  | { readonly kind: 'service-account'; readonly namespace: string }
);

export function assignedRoles(
  plan: Pick<SetupPlan, 'grants' | 'groups' | 'formerServiceAccounts'>,
): AssignedRole[] {
  const { grants = [], groups = [], formerServiceAccounts = [] } = plan;
  const byRole = new Map(formerServiceAccounts.map((role): [string, Grant[]] => [role, []]));
  for (const grant of grants.filter((one) => !isForEveryNamespace(one))) {
    for (const namespace of grant.namespaces) {
      for (const name of grant.serviceAccounts ?? [])
        byRole.getOrInsert(serviceAccountRole(namespace, name), []).push(grant);
    }
  }
  const ofGroups = groups.map((group): AssignedRole => {
    const { name, namespaces, folder } = group;
    return { kind: 'group', role: groupRole(name), name, namespaces, folder, entries: [group] };
  });
  const ofAccounts = [...byRole].flatMap(([role, entries]): AssignedRole[] => {
    const owner = ownerOfRole(role);
    return owner.kind === 'service-account' ? [{ ...owner, role, entries }] : [];
  });
  return [...ofGroups, ...ofAccounts].toSorted((a, b) => (a.role < b.role ? -1 : 1));
}
