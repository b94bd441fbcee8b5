/** Whether the role of a group or a service account admits only its own pods, and has what the user has added for namespaces. */
import { isDeepStrictEqual } from 'node:util';
import { advise } from '../../../shared/base/advice.ts';
import { elements, type Fields, fields, text } from '../../../shared/base/json.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import type { VaultClient } from '../../../shared/vault/client/vault-client.ts';
import { isVaultError } from '../../../shared/vault/client/vault-error.ts';
import { readRoleSetting } from '../../../shared/vault/role-settings.ts';
import { ownerOfRole } from '../../../shared/wire/role-name.ts';
import { setUpAgain } from '../../../shared/wire/setup-remedy.ts';
import { type AssignedRole, assignedRoles } from '../../common/access/assigned-roles.ts';
import { carryRules } from '../../common/access/carried-rules.ts';
import { permits } from '../../common/access/policy-matching.ts';
import { parsePolicy, type Rule } from '../../common/access/policy-parser.ts';
import type { PolicyPlan } from '../../common/access/policy-plan.ts';
import { NAMESPACE_CLAIM, setupRoles } from '../../common/access/roles.ts';
import { hasMarker, textBelowMarker } from '../../common/configure/policy-text.ts';
import { about, type Finding, type FindingBuilder } from '../finding.ts';
import { type Engines, engineOf } from './engines.ts';
import { describeRule } from './shared-policies.ts';
import {
  firstOf,
  type NamespaceRoleSettings,
  namesOf,
  type PolicyReader,
  readInVault,
} from './vault-settings.ts';

export interface AssignedDeps {
  readonly vault: VaultClient;
  readonly roles: NamespaceRoleSettings;
  readonly engines: Engines;
  /** That of the AppRole mount. */
  readonly accessor: string;
  readonly policyNamed: PolicyReader;
}

/** What `apply` writes for one role. */
export interface ExpectedRole {
  readonly assigned: AssignedRole;
  readonly plan: PolicyPlan;
  /** The settings of its JWT role. */
  readonly login: Fields;
  readonly policies: readonly string[];
}

/** @param known the roles that exist or are in use. A service account's role outlasts its grants while pods use it */
export function expectedRoles(
  { roles, engines }: Pick<AssignedDeps, 'roles' | 'engines'>,
  known: readonly string[],
): Map<string, ExpectedRole> {
  const kv =
    engineOf(engines, roles.folder)?.mount.slice(0, -1) ?? roles.folder.split('/')[0] ?? '';
  const insideKv = (folder: string) => folder.slice(kv.length + 1);
  const plan: PolicyPlan = {
    cluster: { name: roles.mount.replace(/-pods$/, '') },
    namespace: '',
    kv,
    folder: insideKv(roles.folder),
    grants: roles.grants,
    groups: roles.groups.map((group) => ({ ...group, folder: insideKv(group.folder) })),
    formerServiceAccounts: known.filter((role) => ownerOfRole(role).kind === 'service-account'),
  };
  const settings = new Map(
    setupRoles(plan).map((one) => [`${one.kind} ${one.name}`, one.settings]),
  );
  return new Map(
    assignedRoles(plan).map((assigned) => {
      const login = settings.get(`login ${assigned.role}`) ?? {};
      const policies = policiesIn(settings.get(`namespace ${assigned.role}`) ?? {});
      return [assigned.role, { assigned, plan, login, policies }];
    }),
  );
}

function policiesIn(role: Fields): string[] {
  return elements(role['token_policies']).map(String);
}

/**
 * Returns the rules that the role's own policy needs in place of those that go by a role's name.
 * @throws VaultError
 */
export async function expectedCopies(
  deps: AssignedDeps,
  { assigned, plan }: ExpectedRole,
): Promise<Rule[]> {
  const shared = await textOf(deps, deps.roles.policy);
  const addedTo = (policy: string) => (hasMarker(policy) ? textBelowMarker(policy) : '');
  // A service account also gets the generated rules, for its namespace's folder and database roles.
  const sources =
    assigned.kind === 'group'
      ? [addedTo(shared)]
      : [
          shared,
          addedTo(await textOf(deps, namesOf(deps.roles).grantsPrefix + assigned.namespace)),
        ];
  return carryRules(plan, assigned, sources.join('\n'), deps.accessor).copies.flatMap(parsePolicy);
}

/**
 * A policy that doesn't exist has no rules.
 * @throws VaultError
 */
async function textOf({ policyNamed }: AssignedDeps, name: string): Promise<string> {
  const policy = await policyNamed(name);
  if (!isVaultError(policy)) return policy.source;
  if (policy.kind === 'missing') return '';
  throw policy;
}

/**
 * @param policies those of the AppRole in Vault
 * @throws VaultError
 */
export async function examineAssignedRole(
  deps: AssignedDeps,
  expected: ExpectedRole,
  policies: readonly string[],
): Promise<Finding[]> {
  const it = about('namespace-roles.assigned', expected.assigned.role);
  const findings = [
    ...(await examineLogin(it, deps, expected)),
    ...(await examineAttachedPolicies(it, deps, expected, policies)),
    ...(await examineCopies(it, deps, expected)),
  ];
  if (findings.length > 0) return findings;
  return [it.ok('its login admits only its own pods, and it has the rules for namespaces')];
}

/** Who may log in at a JWT role, in a form that can be compared and shown. */
function admittedBy(login: Fields): string {
  const namespaces = [fields(login['bound_claims'])[NAMESPACE_CLAIM] ?? []].flat().map(String);
  const subject = text(login['bound_subject']);
  if (subject) return subject;
  if (namespaces.length === 0) return 'every service account';
  const how = login['bound_claims_type'] === 'glob' ? 'that match' : 'named exactly';
  return `the namespaces ${how} ${[...new Set(namespaces)].toSorted().join(', ')}`;
}

/** The way from a service account token to the role's role_id. */
async function examineLogin(
  it: FindingBuilder,
  deps: AssignedDeps,
  expected: ExpectedRole,
): Promise<Finding[]> {
  const { vault, roles } = deps;
  const { role } = expected.assigned;
  const path = `auth/${roles.loginMount}/role/${role}`;
  const login = await readInVault(vault, path);
  if (isVaultError(login) && login.kind !== 'missing') throw login;
  const failed = (reason: string) => [it.failed(reason, setUpAgain(roles))];
  if (isVaultError(login)) return failed(`Vault has no role ${path}, at which its pods log in`);
  const [admitted, wanted] = [admittedBy(login), admittedBy(expected.login)];
  if (admitted !== wanted)
    return failed(`${path} admits ${sanitize(admitted)}, but the access file says ${wanted}`);
  if (!elements(login['bound_audiences']).includes(roles.audience))
    return failed(`${path} doesn't accept the pods' audience, ${roles.audience}`);

  const [policy = ''] = policiesIn(expected.login);
  const rules = policiesIn(login).includes(policy) ? parsePolicy(await textOf(deps, policy)) : [];
  const roleId = { path: `auth/${roles.mount}/role/${role}/role-id`, capabilities: ['read'] };
  if (!permits(rules, roleId))
    return failed(
      `its pods get no role_id, because ${path} needs the policy ${policy}, with ${describeRule(roleId)}`,
    );
  const surplus = [
    ...policiesIn(login)
      .filter((name) => name !== policy)
      .map((name) => `the policy ${sanitize(name)}`),
    ...rules
      .filter(({ capabilities }) => !capabilities.includes('deny'))
      .filter(({ path, capabilities }) => !isDeepStrictEqual({ path, capabilities }, roleId))
      .map(describeRule),
  ];
  if (surplus.length === 0) return [];
  const reason = `a service account token alone gets ${firstOf(surplus)}`;
  return [it.warning(reason, `remove that from ${path}, or from its policy ${policy}`)];
}

async function examineAttachedPolicies(
  it: FindingBuilder,
  { vault, roles }: AssignedDeps,
  { assigned, policies: generated }: ExpectedRole,
  policies: readonly string[],
): Promise<Finding[]> {
  const ofNamespace =
    assigned.kind === 'service-account'
      ? await readRoleSetting(vault, roles.mount, assigned.namespace, 'token_policies')
      : [];
  const wanted = new Set([...generated, ...elements(ofNamespace).map(String)]);
  const lacking = [...wanted.difference(new Set(policies))];
  if (lacking.length === 0) return [];
  const reason = `it is missing the policy ${firstOf(lacking.map((name) => sanitize(name)))}, so neither its grants nor its deny rules apply`;
  // `apply` never attaches this policy to an existing role, which may lack it on purpose.
  const attach = lacking.includes(roles.policy)
    ? `add ${roles.policy} to the token_policies of auth/${roles.mount}/role/${assigned.role}, `
    : '';
  return [it.warning(reason, advise`${attach}${setUpAgain(roles)}, and restart the role's pods`)];
}

async function examineCopies(
  it: FindingBuilder,
  deps: AssignedDeps,
  expected: ExpectedRole,
): Promise<Finding[]> {
  const policy = namesOf(deps.roles).grantsPrefix + expected.assigned.role;
  const rules = parsePolicy(await textOf(deps, policy));
  const lacking = (await expectedCopies(deps, expected)).filter(
    (copy) => !rules.some((rule) => isDeepStrictEqual(rule, copy)),
  );
  if (lacking.length === 0) return [];
  const reason = `rules that go by a role's name don't reach it, and its policy ${policy} has no copy of these: ${firstOf(lacking.map(describeRule))}`;
  // Without the copy of a deny rule, the role can read what the user has closed.
  const isOpen = lacking.some(({ capabilities }) => capabilities.includes('deny'));
  return [(isOpen ? it.failed : it.warning)(reason, setUpAgain(deps.roles))];
}
