/** Whether each role has in Vault what the access file gives it, and no more. */

import { advise, type Remedy } from '../../../shared/base/advice.ts';
import { elements } from '../../../shared/base/json.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import { isVaultError, vaultFailure } from '../../../shared/vault/client/vault-error.ts';
import { rolePlaceholder } from '../../../shared/vault/policy-templates.ts';
import { readRoleSetting } from '../../../shared/vault/role-settings.ts';
import { grantsOf, isForEveryNamespace, type Paths } from '../../../shared/wire/access.ts';
import { isAssignedRole, ownerOfRole } from '../../../shared/wire/role-name.ts';
import { setUpAgain } from '../../../shared/wire/setup-remedy.ts';
import { assignedRoles } from '../../common/access/assigned-roles.ts';
import {
  grantedNamespaces,
  ownFolderPaths,
  withCapabilities,
} from '../../common/access/grant-policies.ts';
import { type Access, type Client, rulesFor } from '../../common/access/policy-matching.ts';
import { mapInPool } from '../../common/caller/pool.ts';
import { about, type Finding } from '../finding.ts';
import {
  type AssignedDeps,
  type ExpectedRole,
  examineAssignedRole,
  expectedCopies,
  expectedRoles,
} from './assigned-roles.ts';
import { asRules, deniedPaths, permittedBy } from './coverage.ts';
import { describeEngine, type Engines, engineOf, whyNoEngineServes } from './engines.ts';
import { GAVE_UP, GaveUpError } from './pace.ts';
import type { RolesToExamine } from './role-shapes.ts';
import { describeDeadRules, describeRule } from './shared-policies.ts';
import {
  firstOf,
  grantsPrefix,
  type NamespaceRoleSettings,
  type PolicyReader,
  policyReader,
  ROLES_AT_ONCE,
} from './vault-settings.ts';

export type GrantsDeps = Omit<AssignedDeps, 'policyNamed'>;

/**
 * Has findings for the roles that have or should have grants.
 * @param policiesByRole the roles that have been read already
 */
export async function examineGrants(
  given: GrantsDeps,
  policiesByRole: ReadonlyMap<string, readonly string[]>,
  { only, inUse = new Set() }: RolesToExamine,
): Promise<Finding[]> {
  const { vault, roles } = given;
  const deps = { ...given, policyNamed: policyReader(vault) };
  const holders = [...policiesByRole]
    .filter(([, policies]) => policies.some((name) => name.startsWith(grantsPrefix(roles))))
    .map(([role]) => role);
  const ofPods = [...inUse, only ?? ''].filter(isAssignedRole);
  const inFile = new Set([
    ...grantedNamespaces(roles),
    ...assignedRoles(roles).map(({ role }) => role),
  ]);
  const names = new Set([...inFile, ...holders, ...ofPods]);
  const expected = expectedRoles(deps, [...names]);
  const wanted = [...names].filter((name) => only === undefined || name === only);
  const unchecked = new Set<string>();
  const examine = async (role: string) => {
    try {
      const found =
        policiesByRole.get(role) ??
        (await readRoleSetting(vault, roles.mount, role, 'token_policies'));
      if (found === undefined) return [missingRole(roles, role, inFile.has(role))];
      const assigned = expected.get(role);
      const policies = elements(found).map(String);
      if (!assigned && ownerOfRole(role).kind === 'group') return [formerGroup(roles, role)];
      return [
        ...(await examineRole(deps, role, policies, assigned)),
        ...(assigned ? await examineAssignedRole(deps, assigned, policies) : []),
      ];
    } catch (error) {
      if (error instanceof GaveUpError) {
        unchecked.add(role);
        return [];
      }
      const reason = `cannot read the role or its policies: ${vaultFailure(error).detail}`;
      return [aboutGrants(role).skipped(reason)];
    }
  };
  const findings = await mapInPool(wanted, examine, ROLES_AT_ONCE);
  if (unchecked.size === 0) return findings.flat();
  const left = wanted.filter((role) => unchecked.has(role)).map((role) => sanitize(role));
  return [
    ...findings.flat(),
    about('namespace-roles.grants').skipped(`${GAVE_UP}: ${firstOf(left)}`),
  ];
}

function aboutGrants(role: string) {
  return about('namespace-roles.grants', sanitize(role));
}

function missingRole(roles: NamespaceRoleSettings, role: string, isInFile: boolean): Finding {
  // A pod can name any role, so that is no failure of the installation.
  if (isAssignedRole(role) && !isInFile) {
    const reason = 'a pod has this role, but neither Vault nor the access file has it';
    return aboutGrants(role).warning(reason, 're-create the pod, so that it gets its current role');
  }
  const reason = 'Vault has no such role, and the controllers can create it only without grants';
  return aboutGrants(role).failed(reason, setUpAgain(roles));
}

function formerGroup(roles: NamespaceRoleSettings, role: string): Finding {
  const reason =
    'namespaceRoles.groups has no such group, but Vault still has its role and its grants';
  return aboutGrants(role).warning(reason, setUpAgain(roles, { needsFile: true }));
}

/** What the access file gives a role. The policy for the folders has the grants of every namespace, and its own check. */
function entriesOf(
  { folder, grants, groups }: NamespaceRoleSettings,
  role: string,
): { readonly needed: readonly Paths[]; readonly allowed: readonly Paths[] } {
  const owner = ownerOfRole(role);
  const shared = grants.filter(isForEveryNamespace);
  const reading = (read: readonly string[]) => ({ read, write: [] });
  if (owner.kind === 'group') {
    const needed = groups
      .filter(({ name }) => name === owner.name)
      .flatMap((group) => [group, reading([`${group.folder}/*`])]);
    return { needed, allowed: [...needed, ...shared] };
  }
  const { namespace } = owner;
  const serviceAccount = owner.kind === 'service-account' ? owner.name : undefined;
  const own = grantsOf(grants, { namespace, serviceAccount }).filter(
    (one) => !isForEveryNamespace(one),
  );
  const ownFolder = reading(ownFolderPaths(folder, serviceAccount ? namespace : role));
  const allowed = [...own, ownFolder, ...shared];
  if (owner.kind === 'service-account') return { needed: [...own, ownFolder], allowed };
  // A role such as `shop.ledger` gets no grants, but an administrator may attach its namespace's.
  return { needed: owner.kind === 'app' ? [] : own, allowed };
}

/** @throws VaultError */
async function examineRole(
  deps: AssignedDeps,
  role: string,
  policies: readonly string[],
  assigned: ExpectedRole | undefined,
): Promise<Finding[]> {
  const { roles, engines, accessor, policyNamed } = deps;
  const it = aboutGrants(role);
  const client = { placeholder: rolePlaceholder(accessor), name: role };
  const prefix = grantsPrefix(roles);
  const { needed, allowed } = entriesOf(roles, role);
  const { all, ofGrants, unread } = await readRules(policyNamed, policies, prefix);
  const missing = deniedPaths(engines, withCapabilities(needed, []), rulesFor(client, all));
  if (missing.length > 0) {
    const hasPolicy = policies.includes(prefix + role);
    const cause = hasPolicy ? '' : `the role is missing the policy ${prefix}${role}, so `;
    const reason = `${cause}its pods are denied ${firstOf(missing.map((path) => withEngine(engines, path)))}`;
    const remedy = remedyForMissing(deps, missing, hasPolicy);
    const caveat = `, unless the policy ${firstOf(unread)} allows that, which the token has no permission to read`;
    return [unread.length === 0 ? it.failed(reason, remedy) : it.warning(reason + caveat, remedy)];
  }
  const ofDeadRules = checkDeadRules(deps, client, ofGrants);
  const isGranted = permittedBy(asRules(engines, withCapabilities(allowed, [])));
  const isCopy = permittedBy(assigned ? await expectedCopies(deps, assigned) : []);
  const surplus = rulesFor(client, ofGrants).filter(
    (rule) =>
      !rule.capabilities.includes('deny') &&
      !whyNoEngineServes(engines, rule.path) &&
      !isGranted(rule) &&
      !isCopy(rule),
  );
  if (surplus.length === 0) return [it.ok('it has its grants, and no others'), ...ofDeadRules];
  const sources = policies.filter((name) => name.startsWith(prefix)).map((name) => sanitize(name));
  const key = ownerOfRole(role).kind === 'group' ? 'groups' : 'grants';
  const reason = `it has ${firstOf(surplus.map(describeRule))}, which namespaceRoles.${key} does not give it`;
  const remedy = advise`${setUpAgain(roles)}, and remove what was added by hand to the role or to its policy ${firstOf(sources)}`;
  return [it.warning(reason, remedy), ...ofDeadRules];
}

function checkDeadRules(
  { roles, engines }: GrantsDeps,
  client: Client,
  rules: readonly Access[],
): Finding[] {
  const reason = describeDeadRules(rules, client, engines);
  if (reason === undefined) return [];
  const remedy = advise`enable the engine, or correct the grant and ${setUpAgain(roles)}`;
  return [about('namespace-roles.rules', sanitize(client.name)).warning(reason, remedy)];
}

/** @throws VaultError */
async function readRules(policyNamed: PolicyReader, policies: readonly string[], prefix: string) {
  const [all, ofGrants, unread]: [Access[], Access[], string[]] = [[], [], []];
  for (const name of policies.filter((one) => one !== 'default')) {
    const policy = await policyNamed(name);
    if (!isVaultError(policy)) {
      all.push(...policy.rules);
      if (name.startsWith(prefix)) ofGrants.push(...policy.rules);
    } else if (policy.kind === 'denied') unread.push(sanitize(name));
    // A role keeps the name of its policy after the last grant has been taken away.
    else if (policy.kind !== 'missing') throw policy;
  }
  return { all, ofGrants, unread };
}

function withEngine(engines: Engines, path: string): string {
  const engine = describeEngine(engines, path);
  return engine === undefined ? path : `${path} (${engine})`;
}

function remedyForMissing(
  { roles, engines }: GrantsDeps,
  missing: readonly string[],
  hasPolicy: boolean,
): Remedy {
  const versions = missing.flatMap((path) => {
    const { mount = '', kvVersion } = engineOf(engines, path) ?? {};
    return kvVersion === undefined ? [] : [`${sanitize(mount.slice(0, -1))}: ${kvVersion}`];
  });
  const settings =
    versions.length === 0 || roles.managedBy !== 'terraform'
      ? ''
      : `. The access file needs engines: {${[...new Set(versions)].join(', ')}}`;
  // A token keeps the policies that its role had at the login.
  return advise`${setUpAgain(roles)}${hasPolicy ? '' : ", and restart the namespace's pods"}${settings}`;
}
