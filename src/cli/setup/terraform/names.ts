/** The names in the Terraform file. They are addresses in people's state: after a rename, Terraform would destroy the object. */
import type { SetupPlan } from '../../common/access/plan.ts';
import type { SetupRole } from '../../common/access/roles.ts';

/** The cluster's name is a part of each name, so that one configuration can have the files of several clusters. */
export function terraformName({ cluster }: SetupPlan, name: string): string {
  return `kubernetes_vault_${cluster.name}_${name}`.replaceAll(/[^\w-]/g, '_');
}

export function mountAddress(plan: SetupPlan, mount: 'accounts' | 'pods'): string {
  return `vault_auth_backend.${terraformName(plan, mount)}`;
}

/** `policy` is the name in Vault, which begins with the cluster's name and a hyphen. */
export function policyName(plan: SetupPlan, policy: string): string {
  return terraformName(plan, policy.slice(plan.cluster.name.length + 1));
}

export function loginRoleAddress(plan: SetupPlan, role: Pick<SetupRole, 'name'>): string {
  return `vault_jwt_auth_backend_role.${roleName(plan, role)}`;
}

export function roleName(plan: SetupPlan, { name }: Pick<SetupRole, 'name'>): string {
  return terraformName(plan, `role_${name}`);
}
