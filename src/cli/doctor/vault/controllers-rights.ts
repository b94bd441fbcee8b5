/** Whether the controllers' token has the rights that namespace roles need, and none that makes it a key to secrets. */

import { isDeepStrictEqual } from 'node:util';
import { advise } from '../../../shared/base/advice.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import type { VaultClient } from '../../../shared/vault/client/vault-client.ts';
import { vaultFailure } from '../../../shared/vault/client/vault-error.ts';
import { allows, readCapabilities } from '../../../shared/vault/token.ts';
import { allPaths } from '../../../shared/wire/access.ts';
import { hasPlaceholder } from '../../../shared/wire/namespace-folder.ts';
import { TRIAL_ROLE } from '../../../shared/wire/role-name.ts';
import { repairRoleCreation, setUpAgain } from '../../../shared/wire/setup-remedy.ts';
import { ownFolderPaths } from '../../common/access/grant-policies.ts';
import { covers, example, indexByPath, rulesOn } from '../../common/access/policy-matching.ts';
import type { Rule } from '../../common/access/policy-parser.ts';
import { allowedValues, creationLimits } from '../../common/access/role-creation.ts';
import { about, type Finding, type FindingBuilder } from '../finding.ts';
import { type Engines, policyPathsOf } from './engines.ts';
import { findWrongCapabilities, type OwnPolicies, type OwnRule } from './own-policies.ts';
import { GAVE_UP, GaveUpError } from './pace.ts';
import { type TrialDeps, tryParameters, tryRole } from './trial.ts';
import { grantsPrefix, type NamespaceRoleSettings, namesOf } from './vault-settings.ts';

/** `path` is written as in a policy: `+` is one segment, and a final `*` any rest. */
type Right = readonly [path: string, capability: string, what: string];

const rights = about('namespace-roles.rights');
const excess = about('namespace-roles.excess');

export async function examineRights(
  deps: TrialDeps,
  engines: Engines,
  ownPolicies: Promise<OwnPolicies>,
): Promise<Finding[]> {
  const { vault, roles } = deps;
  const findings = await Promise.all([
    ownPolicies
      .then(({ rules }) => examineNeeded(deps, rules))
      .catch((error) => unchecked(rights, error)),
    ownPolicies
      .then((found) => examineExcess(vault, roles, engines, found))
      .catch((error) => unchecked(excess, error)),
  ]);
  return findings.flat();
}

function unchecked(it: FindingBuilder, error: unknown): Finding {
  if (error instanceof GaveUpError) return it.skipped(GAVE_UP);
  const reason = `cannot check what the token may do: ${vaultFailure(error).detail}`;
  return it.failed(reason, 'check that Vault is healthy');
}

/** The result is `ok` only after the trial, because Vault's list of capabilities doesn't show the limits on parameters. */
async function examineNeeded(deps: TrialDeps, rules: readonly Rule[]): Promise<Finding> {
  const { vault, roles } = deps;
  const anyRole = `auth/${roles.mount}/role/+`;
  const trialRole = `auth/${roles.mount}/role/${TRIAL_ROLE}`;
  const needed: Right[] = [
    [anyRole, 'create', 'create roles'],
    [`${anyRole}/secret-id`, 'update', 'mint secret_ids'],
    [`${anyRole}/secret-id-accessor/destroy`, 'update', 'destroy unused secret_ids'],
  ];
  const forTrial: Right[] = [
    [trialRole, 'create', 'create the trial role'],
    [trialRole, 'delete', 'delete the trial role'],
  ];
  const granted = await grantedOf(vault, [...needed, ...forTrial]);
  const lacking = needed.filter((right) => !granted.includes(right)).map(([, , what]) => what);
  if (lacking.length > 0) {
    const reason = `at auth/${roles.mount}, the controller's token has no permission to ${lacking.join(', or ')}`;
    return rights.failed(reason, advise`correct namespaceRoles.mount, or ${setUpAgain(roles)}`);
  }

  const mayTry = forTrial.every((right) => granted.includes(right));
  const isTrialTypical =
    mayTry && isDeepStrictEqual(limitsOn(rules, example(anyRole)), limitsOn(rules, trialRole));
  const parameters = isTrialTypical ? 'allowed' : await tryParameters(deps);
  if (parameters === 'denied') {
    const reason = `Vault denies the parameters with which the controllers create a role at auth/${roles.mount}, so no pod starts in a namespace that has no role yet`;
    return rights.failed(reason, repairRoleCreation(roles.mount, roles));
  }
  if (!mayTry) {
    return rights.skipped(
      advise`no role was created, because the token has no permission to create and delete ${trialRole}. To allow that, ${setUpAgain(roles)}`,
    );
  }
  if (parameters === 'unknown') {
    return rights.skipped(
      `no role was created, because the token's policies have other limits for ${trialRole} than for ${anyRole}`,
    );
  }

  const refusal = await tryRole(deps);
  if (refusal === undefined) {
    return rights.ok(
      `the token has created the role ${TRIAL_ROLE} and a wrapped secret_id for it, and has removed both`,
    );
  }
  const reason = `the controller's token cannot ${refusal.request}: ${refusal.detail}`;
  return rights.failed(reason, repairRoleCreation(roles.mount, roles));
}

/** The limits on the parameters of a request to this path. */
function limitsOn(rules: readonly Rule[], path: string) {
  return rulesOn(rules, path).map((rule) => [
    rule.requiredParameters,
    rule.allowedParameters,
    rule.deniedParameters,
  ]);
}

function forbiddenRights(roles: NamespaceRoleSettings, engines: Engines): Right[] {
  const { mount, loginMount, policy, folder, grants, groups } = roles;
  const granted = allPaths([...grants, ...groups]);
  const folders = hasPlaceholder(folder) ? ownFolderPaths(folder, '+') : [`${folder}/*`];
  const reading = (paths: readonly string[]) =>
    paths
      .flatMap((path) => policyPathsOf(engines, path))
      .map((path): Right => [path, 'read', 'read secrets']);
  const role = `auth/${mount}/role/+`;
  return [
    ...reading([...folders, ...groups.map((group) => `${group.folder}/*`)]),
    [`${role}/role-id`, 'read', 'learn a role_id'],
    // The alias of an AppRole's entity is named by the role_id.
    ['identity/entity/id/+', 'read', 'learn a role_id'],
    ['identity/entity-alias/id/+', 'read', 'learn a role_id'],
    [`${role}/role-id`, 'update', 'choose a role_id'],
    [role, 'update', 'change a role'],
    [`${role}/policies`, 'update', 'change a role'],
    [`sys/policies/acl/${policy}`, 'update', "change the pods' policy"],
    [`sys/policies/acl/${grantsPrefix(roles)}*`, 'update', 'change the grants'],
    [`sys/policies/acl/${namesOf(roles).roleIdPrefix}*`, 'update', "change the pods' login"],
    [`auth/${loginMount}/config`, 'update', "change the pods' login"],
    [`auth/${loginMount}/role/+`, 'update', "change the pods' login"],
    ...reading(granted.read),
    ...granted.write.map((path): Right => [path, 'update', 'use a grant']),
  ];
}

/**
 * Vault answers only for single paths. So each forbidden right is tried for any name, and for the names in the token's
 * own policies, as far as it may read them.
 */
async function examineExcess(
  vault: VaultClient,
  roles: NamespaceRoleSettings,
  engines: Engines,
  own: OwnPolicies,
): Promise<Finding[]> {
  const { rules, unread } = own;
  const forbidden = forbiddenRights(roles, engines);
  const forbiddenNear = indexByPath(forbidden, ([pattern]) => pattern);
  const named = rules
    .flatMap(({ path }) => [path, path.replace(/\*$/, '*/role-id')])
    .map(example)
    .flatMap((path) =>
      forbiddenNear(path)
        .filter(([pattern]) => covers(pattern, path))
        .map(([, ...rest]): Right => [path, ...rest]),
    );
  const { wrong: granted, caveat } = await findWrongCapabilities(vault, own, {
    items: [...forbidden, ...named],
    pathOf: ([path]) => path,
    isWrong: (capabilities, [, capability]) => allows(capabilities, capability),
  });
  const oneOfEach = new Map(granted.map((right) => [right[2], right]));
  const found = [...oneOfEach.values()].map(([path, capability, what]) =>
    excess.warning(
      `someone who steals the controller's token can ${what}`,
      `remove "${capability}" on ${sanitize(path)} from the token's policies`,
    ),
  );
  found.push(...rules.flatMap((rule) => checkCreation(rule, roles)));
  if (found.length > 0) return found;
  if (unread.length === 0)
    return [
      excess.ok(`the token's policies give it no secret and no role_id of a namespace${caveat}`),
    ];
  return [
    excess.skipped(
      `none found, but the token has no permission to read its policy ${unread.join(', ')}`,
    ),
  ];
}

async function grantedOf(vault: VaultClient, all: readonly Right[]): Promise<Right[]> {
  const paths = all.map(([path]) => example(path));
  const granted = await readCapabilities(vault, paths);
  return all.filter(([, capability], at) => allows(granted[at] ?? [], capability));
}

/** Vault's list of capabilities does not show the limits on parameters, so this reads them in the rule. */
function checkCreation(rule: OwnRule, roles: NamespaceRoleSettings): Finding[] {
  const role = `auth/${roles.mount}/role/+`;
  const isForRoles = covers(rule.path, example(role)) || covers(role, example(rule.path));
  if (!isForRoles || !rule.capabilities.includes('create')) return [];
  const gap = gapIn(rule, roles.policy);
  if (gap === undefined) return [];
  const reason = `someone who steals the controller's token can create roles ${gap.roles}`;
  const byHand = `in the policy ${rule.policy}, give ${sanitize(rule.path)} ${gap.limit}`;
  return [
    excess.warning(reason, advise`${setUpAgain(roles)}, or, if the rule is your own: ${byHand}`),
  ];
}

/** The first limit that a rule for creating roles lacks, and the roles that it therefore allows. */
function gapIn(rule: Rule, policy: string) {
  const { allowedParameters: allowed, requiredParameters, deniedParameters } = rule;
  const shape = allowedValues(policy);
  const limits = creationLimits(policy);
  const names = [...shape.keys()];
  const isOfShape = (name: string, value: unknown) =>
    shape.get(name)?.some((form) => isDeepStrictEqual(form, value));
  const allowsOnlyShape = [...allowed].every(
    ([name, values]) => values.length > 0 && values.every((value) => isOfShape(name, value)),
  );
  if (allowed.size === 0 || !allowsOnlyShape) {
    return {
      roles: 'with other policies or settings',
      limit: `allowed_parameters = ${limits.allowed}`,
    };
  }
  const eternal = 'whose secret_ids never expire and can be reused';
  if (!names.every((name) => requiredParameters.includes(name))) {
    return { roles: eternal, limit: `required_parameters = ${limits.required}` };
  }
  const refusesEmpty = (name: string) => {
    const denied = (deniedParameters.get(name) ?? []).map((value) => JSON.stringify(value));
    return denied.includes('""') && denied.includes('[]');
  };
  if (!names.every(refusesEmpty)) {
    return {
      roles: `${eternal}, on Vault 1.21 or later`,
      limit: `denied_parameters = ${limits.denied}`,
    };
  }
  return undefined;
}
