/** Whether the controllers' token has the rights that namespace roles need, and none that makes it a key to secrets. */

import { namespaceRoleParameters } from '../../../controller/delivery/namespace-roles.ts';
import { advise } from '../../../shared/base/advice.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import { isTemporary } from '../../../shared/vault/client/outage.ts';
import type { VaultClient } from '../../../shared/vault/client/vault-client.ts';
import { isVaultError, vaultFailure } from '../../../shared/vault/client/vault-error.ts';
import { allows, lookupSelf, readCapabilities } from '../../../shared/vault/token.ts';
import { hasPlaceholder } from '../../../shared/wire/namespace-folder.ts';
import { setUpAgain } from '../../../shared/wire/setup-remedy.ts';
import { ownFolderPaths } from '../../common/access/policies.ts';
import type { Rule } from '../../common/access/policy-parser.ts';
import { about, type Finding, type FindingBuilder } from '../finding.ts';
import { type Engines, policyPathsOf } from './engines.ts';
import { GAVE_UP, GaveUpError } from './pace.ts';
import { covers, example } from './policy-matching.ts';
import { grantsPrefix, type NamespaceRoleSettings, readPolicy } from './vault-settings.ts';

/** `path` is written as in a policy: `+` is one segment, and a final `*` any rest. */
type Right = readonly [path: string, capability: string, what: string];

interface OwnRule extends Rule {
  /** The name of the rule's policy. */
  readonly policy: string;
}

const rights = about('namespace-roles.rights');
const excess = about('namespace-roles.excess');

export async function examineRights(
  vault: VaultClient,
  roles: NamespaceRoleSettings,
  engines: Engines,
): Promise<Finding[]> {
  const findings = await Promise.all([
    examineNeeded(vault, roles).catch((error) => unchecked(rights, error)),
    examineExcess(vault, roles, engines).catch((error) => unchecked(excess, error)),
  ]);
  return findings.flat();
}

function unchecked(it: FindingBuilder, error: unknown): Finding {
  if (error instanceof GaveUpError) return it.skipped(GAVE_UP);
  const reason = `cannot check what the token may do: ${vaultFailure(error).detail}`;
  return it.failed(reason, 'check that Vault is healthy');
}

async function examineNeeded(vault: VaultClient, roles: NamespaceRoleSettings) {
  const { mount } = roles;
  const needed: Right[] = [
    [`auth/${mount}/role/+`, 'create', 'create roles'],
    [`auth/${mount}/role/+/secret-id`, 'update', 'mint secret_ids'],
    [`auth/${mount}/role/+/secret-id-accessor/destroy`, 'update', 'destroy unused secret_ids'],
  ];
  const granted = await grantedOf(vault, needed);
  const lacking = needed.filter((right) => !granted.includes(right)).map(([, , what]) => what);
  if (lacking.length === 0) return rights.ok('the token may create roles and mint secret_ids');
  const reason = `at auth/${mount}, the controller's token has no permission to ${lacking.join(', or ')}`;
  return rights.failed(reason, advise`correct namespaceRoles.mount, or ${setUpAgain(roles)}`);
}

function forbiddenRights(roles: NamespaceRoleSettings, engines: Engines): Right[] {
  const { mount, loginMount, policy, folder, grants } = roles;
  const folders = hasPlaceholder(folder) ? ownFolderPaths(folder, '+') : [`${folder}/*`];
  const readable = [...folders, ...grants.flatMap(({ read }) => read)];
  const role = `auth/${mount}/role/+`;
  return [
    ...readable
      .flatMap((path) => policyPathsOf(engines, path))
      .map((path): Right => [path, 'read', 'read secrets']),
    ...grants.flatMap(({ write }) => write).map((path): Right => [path, 'update', 'use a grant']),
    [`${role}/role-id`, 'read', 'learn a role_id'],
    // The alias of an AppRole's entity is named by the role_id.
    ['identity/entity/id/+', 'read', 'learn a role_id'],
    ['identity/entity-alias/id/+', 'read', 'learn a role_id'],
    [`${role}/role-id`, 'update', 'choose a role_id'],
    [role, 'update', 'change a role'],
    [`${role}/policies`, 'update', 'change a role'],
    [`sys/policies/acl/${policy}`, 'update', "change the pods' policy"],
    [`sys/policies/acl/${grantsPrefix(roles)}*`, 'update', 'change the grants'],
    [`auth/${loginMount}/config`, 'update', "change the pods' login"],
    [`auth/${loginMount}/role/+`, 'update', "change the pods' login"],
  ];
}

/**
 * Vault answers only for single paths. So each forbidden right is tried for any name, and for the names in the token's
 * own policies, as far as it may read them.
 */
async function examineExcess(vault: VaultClient, roles: NamespaceRoleSettings, engines: Engines) {
  const { rules, unread } = await readOwnRules(vault);
  const named = rules.flatMap(({ path }) => [path, path.replace(/\*$/, '*/role-id')]).map(example);
  const tried = forbiddenRights(roles, engines).flatMap(([pattern, ...rest]) =>
    [pattern, ...named.filter((path) => covers(pattern, path))].map(
      (path): Right => [path, ...rest],
    ),
  );
  const granted = await grantedOf(vault, tried);
  const oneOfEach = new Map(granted.map((right) => [right[2], right]));
  const found = [...oneOfEach.values()].map(([path, capability, what]) =>
    excess.warning(
      `someone who steals the controller's token can ${what}`,
      `remove "${capability}" on ${sanitize(path)} from the token's policies`,
    ),
  );
  found.push(...rules.flatMap((rule) => checkCreation(rule, roles)));
  if (found.length > 0) return found;
  if (unread.length === 0) return [excess.ok('the token alone reads no secret of a namespace')];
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

async function readOwnRules(vault: VaultClient) {
  const [rules, unread]: [OwnRule[], string[]] = [[], []];
  const { policies } = await lookupSelf(vault);
  for (const name of policies.filter((one) => one !== 'default')) {
    const found = await readPolicy(vault, name);
    if (isVaultError(found) && isTemporary(found)) throw found;
    if (isVaultError(found)) unread.push(sanitize(name));
    else rules.push(...found.map((rule) => ({ ...rule, policy: sanitize(name) })));
  }
  return { rules, unread };
}

/** Vault's list of capabilities does not show the limits on parameters, so this reads them in the rule. */
function checkCreation(rule: OwnRule, roles: NamespaceRoleSettings): Finding[] {
  const role = `auth/${roles.mount}/role/+`;
  const isForRoles = covers(rule.path, example(role)) || covers(role, example(rule.path));
  if (!isForRoles || !rule.capabilities.includes('create')) return [];
  const gap = gapIn(rule, namespaceRoleParameters(roles.policy));
  if (gap === undefined) return [];
  const reason = `someone who steals the controller's token can create roles ${gap.roles}`;
  const byHand = `in the policy ${rule.policy}, give ${sanitize(rule.path)} ${gap.limit}`;
  return [
    excess.warning(reason, advise`${setUpAgain(roles)}, or, if the rule is your own: ${byHand}`),
  ];
}

/** The first limit that a rule for creating roles lacks, and the roles that it therefore allows. */
function gapIn(rule: Rule, shape: Readonly<Record<string, string>>) {
  const { allowedParameters: allowed, requiredParameters, deniedParameters } = rule;
  const names = Object.keys(shape);
  const allowsOnlyShape = [...allowed].every(
    ([name, values]) => values.length > 0 && values.every((value) => value === shape[name]),
  );
  if (allowed.size === 0 || !allowsOnlyShape) {
    const lists = names.map((name) => `${name} = ["${shape[name]}"]`);
    return {
      roles: 'with other policies or settings',
      limit: `allowed_parameters = { ${lists.join(', ')} }`,
    };
  }
  const eternal = 'whose secret_ids never expire and can be reused';
  if (!names.every((name) => requiredParameters.includes(name))) {
    return { roles: eternal, limit: `required_parameters = ${JSON.stringify(names)}` };
  }
  const refusesEmpty = (name: string) => {
    const denied = (deniedParameters.get(name) ?? []).map((value) => JSON.stringify(value));
    return denied.includes('""') && denied.includes('[]');
  };
  if (!names.every(refusesEmpty)) {
    const lists = names.map((name) => `${name} = ["", []]`);
    return {
      roles: `${eternal}, on Vault 1.21 or later`,
      limit: `denied_parameters = { ${lists.join(', ')} }`,
    };
  }
  return undefined;
}
