/**
 * The part of the Terraform file that takes over what apply has created. The generic endpoints, and the
 * policies and roles of grants, groups and the writer, need no import, because creating them overwrites what is there, and a new grant has nothing to import.
 */
import { isAssignedRole } from '../../../shared/wire/role-name.ts';
import { mountMark, POLICY_MARKER, TERRAFORM_SUFFIX } from '../../common/access/marks.ts';
import { namesInVault, type SetupPlan, WRITER_ROLE } from '../../common/access/plan.ts';
import { policiesOfRoles } from '../../common/access/policies.ts';
import { setupRoles } from '../../common/access/roles.ts';
import { type Check, checkPath, DATA, dataOf, descriptionIn } from './checks.ts';
import { loginRoleAddress, mountAddress, policyName, terraformName } from './names.ts';
import { block, Expression, quoted } from './syntax.ts';

export function terraformImports(plan: SetupPlan, usesDiscovery: boolean): string[] {
  const names = namesInVault(plan.cluster.name);
  const policies = [names.ownRoleId, names.ownFolder, names.controllers];
  const imported = (address: string, id: string) =>
    block('import', { to: new Expression(address), id });
  const ofGrants = policiesOfRoles(plan);
  const policyList = noOtherGrants(plan, ofGrants);
  const checks = [
    sameMarks(plan),
    ...(plan.copyKeys ? [] : [sameKeySource(plan, usesDiscovery)]),
    policyList,
    ...[...policies, ...ofGrants].map((policy) => noAddedRules(plan, policy, policyList)),
  ];
  return [
    '# The rest takes over what apply has created. After the apply, print this file again without --import.',
    imported(mountAddress(plan, 'accounts'), names.accounts),
    imported(mountAddress(plan, 'pods'), names.pods),
    ...policies.map((policy) => imported(`vault_policy.${policyName(plan, policy)}`, policy)),
    ...setupRoles(plan)
      .filter(({ kind, name }) => kind === 'login' && !isAssignedRole(name) && name !== WRITER_ROLE)
      .map((role) => imported(loginRoleAddress(plan, role), role.path)),
    ...checks.map(({ text }) => text),
  ];
}

/** Another mark means another cluster's mount, or a forgotten flag that would take the pods' folders away. */
function sameMarks(plan: SetupPlan): Check {
  const { accounts, pods } = namesInVault(plan.cluster.name);
  const mark = mountMark(plan);
  const conditions = [accounts, pods].map((mount) => ({
    holds: `trimsuffix(${descriptionIn(DATA, mount)}, ${quoted(TERRAFORM_SUFFIX)}) == ${quoted(mark)}`,
    otherwise: `auth/${mount} is missing, or was set up for something else: its description is not "${mark}". Use the settings of the last run of apply.`,
  }));
  return checkPath(terraformName(plan, 'import_mounts'), 'sys/auth', conditions);
}

/** `apply` has tried which way works. Vault would accept an issuer whose document it can fetch, but not its keys. */
function sameKeySource(plan: SetupPlan, usesDiscovery: boolean): Check {
  const path = `auth/${namesInVault(plan.cluster.name).accounts}/config`;
  return checkPath(terraformName(plan, 'import_keys'), path, [
    {
      holds: usesDiscovery
        ? `${DATA}.oidc_discovery_url == ${quoted(plan.cluster.issuer)}`
        : `length(${DATA}.jwt_validation_pubkeys) > 0`,
      otherwise: `${path} gets the cluster's keys in another way than this file would. To give Vault a copy of them, print this file with --copy-keys.`,
    },
  ]);
}

/** The policy of a new grant does not exist yet, so a policy is read only if the list has it. */
function noAddedRules(plan: SetupPlan, policy: string, list: Check): Check {
  const condition = {
    holds: `trimspace(try(split(${quoted(POLICY_MARKER)}, ${DATA}.policy)[1], "")) == ""`,
    otherwise: `The policy ${policy} has lines below setup's last one, and Terraform would remove them. Replace them with grants or delete them first.`,
  };
  const exists = `contains(${dataOf(list)}.policies, ${quoted(policy)})`;
  const name = `${policyName(plan, policy)}_import`;
  return checkPath(name, `sys/policies/acl/${policy}`, [condition], exists);
}

/** Terraform would never learn of such a policy, so the grant would stay although the file does not have it. */
function noOtherGrants(plan: SetupPlan, expected: readonly string[]): Check {
  const { grantsPrefix } = namesInVault(plan.cluster.name);
  return checkPath(terraformName(plan, 'import_grants'), 'sys/policy', [
    {
      holds: `alltrue([for name in ${DATA}.policies : contains([${expected.map(quoted).join(', ')}], name) if startswith(name, ${quoted(grantsPrefix)})])`,
      otherwise: `Vault has a policy ${grantsPrefix}NAME for a namespace, service account or group that this file doesn't have. Add its entry, or run kubernetes-vault apply to take it away.`,
    },
  ]);
}
