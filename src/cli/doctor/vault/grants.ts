/** Whether each namespace has in Vault what `namespaceRoles.grants` gives it, and no more. */

import { advise, type Remedy } from '../../../shared/base/advice.ts';
import { elements } from '../../../shared/base/json.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import type { VaultClient } from '../../../shared/vault/client/vault-client.ts';
import {
  isVaultError,
  type VaultError,
  vaultFailure,
} from '../../../shared/vault/client/vault-error.ts';
import { readRoleSetting } from '../../../shared/vault/role-settings.ts';
import { namespaceOfRole } from '../../../shared/wire/role-name.ts';
import { setUpAgain } from '../../../shared/wire/setup-remedy.ts';
import {
  grantedNamespaces,
  grantedPaths,
  ownFolderPaths,
} from '../../common/access/grant-policies.ts';
import {
  type Access,
  type Client,
  example,
  indexByPath,
  permits,
  rulesFor,
} from '../../common/access/policy-matching.ts';
import { mapInPool } from '../../common/caller/pool.ts';
import { about, type Finding } from '../finding.ts';
import {
  describeEngine,
  type Engines,
  engineOf,
  policyPathsOf,
  whyNoEngineServes,
} from './engines.ts';
import { GAVE_UP, GaveUpError } from './pace.ts';
import { describeDeadRules, describeRule } from './shared-policies.ts';
import {
  firstOf,
  grantsPrefix,
  type NamespaceRoleSettings,
  ROLES_AT_ONCE,
  readPolicy,
} from './vault-settings.ts';

export interface GrantsDeps {
  readonly vault: VaultClient;
  readonly roles: NamespaceRoleSettings;
  readonly engines: Engines;
  /** The template for a role's name, with the accessor that the mount has today. */
  readonly placeholder: string;
}

/**
 * Has findings for the roles that have or should have grants.
 * @param policiesByRole the roles that have been read already
 * @param only the one role to look at
 */
export async function examineGrants(
  deps: GrantsDeps,
  policiesByRole: ReadonlyMap<string, readonly string[]>,
  only: string | undefined,
): Promise<Finding[]> {
  const { vault, roles } = deps;
  const holders = [...policiesByRole]
    .filter(([, policies]) => policies.some((name) => name.startsWith(grantsPrefix(roles))))
    .map(([role]) => role);
  const names = [...new Set([...grantedNamespaces(roles), ...holders])];
  const policyNamed = policyReader(vault);
  const wanted = names.filter((name) => only === undefined || name === only);
  const unchecked = new Set<string>();
  const examine = async (role: string) => {
    try {
      const policies =
        policiesByRole.get(role) ??
        (await readRoleSetting(vault, roles.mount, role, 'token_policies'));
      return await examineRole(deps, role, policies, policyNamed);
    } catch (error) {
      if (error instanceof GaveUpError) {
        unchecked.add(role);
        return [];
      }
      const reason = `cannot read the role or its policies: ${vaultFailure(error).detail}`;
      return [about('namespace-roles.grants', sanitize(role)).skipped(reason)];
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

type PolicyReader = (name: string) => Promise<readonly Access[] | VaultError>;

/** Reads each policy once, because all roles have the policy for their own folder. */
function policyReader(vault: VaultClient): PolicyReader {
  const known = new Map<string, ReturnType<PolicyReader>>();
  return async (name) => {
    const reading = known.getOrInsertComputed(name, () => readPolicy(vault, name));
    const rules = await reading;
    if (isVaultError(rules) && rules.retryable) known.delete(name);
    return rules;
  };
}

/**
 * @param policies undefined if there is no such role
 * @throws VaultError
 */
async function examineRole(
  deps: GrantsDeps,
  role: string,
  policies: unknown,
  policyNamed: PolicyReader,
): Promise<Finding[]> {
  const { roles, engines, placeholder } = deps;
  const it = about('namespace-roles.grants', sanitize(role));
  if (policies === undefined) {
    const reason = 'Vault has no such role, and the controllers can create it only without grants';
    return [it.failed(reason, setUpAgain(roles))];
  }
  const client = { placeholder, name: role };
  const prefix = grantsPrefix(roles);
  const names = elements(policies).map(String);
  const { all, ofGrants, unread } = await readRules(policyNamed, names, prefix);
  const missing = missingPaths(deps, role, rulesFor(client, all));
  if (missing.length > 0) {
    const hasPolicy = names.includes(prefix + role);
    const cause = hasPolicy ? '' : `the role is missing the policy ${prefix}${role}, so `;
    const reason = `${cause}its pods are denied ${firstOf(missing.map((path) => withEngine(engines, path)))}`;
    const remedy = remedyForMissing(deps, missing, hasPolicy);
    const caveat = `, unless the policy ${firstOf(unread)} allows that, which the token has no permission to read`;
    return [unread.length === 0 ? it.failed(reason, remedy) : it.warning(reason + caveat, remedy)];
  }
  const ofDeadRules = checkDeadRules(deps, client, ofGrants);
  const surplus = surplusRules(deps, client, ofGrants);
  if (surplus.length === 0) return [it.ok('it has its grants, and no others'), ...ofDeadRules];
  const sources = names.filter((name) => name.startsWith(prefix)).map((name) => sanitize(name));
  const reason = `it has ${firstOf(surplus.map(describeRule))}, which namespaceRoles.grants does not give it`;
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
    const rules = await policyNamed(name);
    if (!isVaultError(rules)) {
      all.push(...rules);
      if (name.startsWith(prefix)) ofGrants.push(...rules);
    } else if (rules.kind === 'denied') unread.push(sanitize(name));
    // A role keeps the name of its policy after the last grant has been taken away.
    else if (rules.kind !== 'missing') throw rules;
  }
  return { all, ofGrants, unread };
}

/** Grants are given to the role that is named like the namespace, and not to one such as `shop.ledger`. */
function missingPaths({ roles, engines }: GrantsDeps, role: string, rules: Access[]): string[] {
  const isPermitted = permittedBy(rules);
  const isGiven = ({ path, capabilities }: Access) =>
    policyPathsOf(engines, path).some((form) => isPermitted({ path: form, capabilities }));
  return grantedPaths(roles.grants, role)
    .filter((granted) => !isGiven(granted))
    .map(({ path }) => path);
}

function permittedBy(rules: readonly Access[]): (needed: Access) => boolean {
  const rulesNear = indexByPath(rules, ({ path }) => path);
  return (needed) => permits(rulesNear(example(needed.path)), needed);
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

function surplusRules(
  { roles, engines }: GrantsDeps,
  client: Client,
  rules: readonly Access[],
): Access[] {
  const expected = [
    ...grantedPaths(roles.grants, namespaceOfRole(client.name)),
    ...ownFolderPaths(roles.folder, client.name).map((path) => ({ path, capabilities: ['read'] })),
  ].flatMap(({ path, capabilities }) =>
    policyPathsOf(engines, path).map((form) => ({ path: form, capabilities })),
  );
  const isExpected = permittedBy(expected);
  return rulesFor(client, rules).filter(
    (rule) =>
      !rule.capabilities.includes('deny') &&
      !whyNoEngineServes(engines, rule.path) &&
      !isExpected(rule),
  );
}
