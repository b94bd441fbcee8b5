/** Whether the controllers' token has the rights that namespace roles need, and none that makes it a key to secrets. */
import { text } from '../base/json.ts';
import { sanitize } from '../base/sanitize.ts';
import { namespaceRoleParameters } from '../delivery/namespace-roles.ts';
import type { VaultClient } from '../vault/client/vault-client.ts';
import { isVaultError, vaultFailure } from '../vault/client/vault-error.ts';
import { allows, lookupSelf, readCapabilities } from '../vault/token.ts';
import { about, type Finding } from './finding.ts';
import {
  dataPathsOf,
  type NamespaceRoleSettings,
  readInVault,
  SET_UP_AGAIN,
} from './vault-settings.ts';

/** `path` is written as in a policy: `+` is one segment, and a final `*` any rest. */
type Right = readonly [path: string, capability: string, what: string];

/** One `path` block of a policy. */
interface Rule {
  readonly policy: string;
  readonly path: string;
  readonly body: string;
}

const rights = about('namespace-roles.rights');
const excess = about('namespace-roles.excess');

export async function examineRights(
  vault: VaultClient,
  roles: NamespaceRoleSettings,
): Promise<Finding[]> {
  try {
    return [await examineNeeded(vault, roles), ...(await examineExcess(vault, roles))];
  } catch (error) {
    const reason = `cannot check what the token may do: ${vaultFailure(error).detail}`;
    return [rights.failed(reason, 'check that Vault is healthy')];
  }
}

async function examineNeeded(vault: VaultClient, { mount }: NamespaceRoleSettings) {
  const needed: Right[] = [
    [`auth/${mount}/role/+`, 'create', 'create roles'],
    [`auth/${mount}/role/+/secret-id`, 'update', 'mint secret_ids'],
    [`auth/${mount}/role/+/secret-id-accessor/destroy`, 'update', 'destroy unused secret_ids'],
  ];
  const granted = await grantedOf(vault, needed);
  const lacking = needed.filter((right) => !granted.includes(right)).map(([, , what]) => what);
  if (lacking.length === 0) return rights.ok('the token may create roles and mint secret_ids');
  const reason = `at auth/${mount}, the controller's token may not ${lacking.join(', or ')}`;
  return rights.failed(reason, `correct namespaceRoles.mount, or ${SET_UP_AGAIN}`);
}

function forbiddenRights({ mount, loginMount, policy, folder }: NamespaceRoleSettings): Right[] {
  const role = `auth/${mount}/role/+`;
  return [
    ...dataPathsOf(folder).map((path): Right => [`${path}/*`, 'read', 'read secrets']),
    [`${role}/role-id`, 'read', 'learn a role_id'],
    // The alias of an AppRole's entity is named by the role_id.
    ['identity/entity/id/+', 'read', 'learn a role_id'],
    ['identity/entity-alias/id/+', 'read', 'learn a role_id'],
    [`${role}/role-id`, 'update', 'choose a role_id'],
    [role, 'update', 'change a role'],
    [`${role}/policies`, 'update', 'change a role'],
    [`sys/policies/acl/${policy}`, 'update', "change the pods' policy"],
    [`auth/${loginMount}/config`, 'update', "change the pods' login"],
    [`auth/${loginMount}/role/+`, 'update', "change the pods' login"],
  ];
}

/**
 * Vault answers only for single paths. So each forbidden right is tried for any name, and for the names in the token's
 * own policies, as far as it may read them.
 */
async function examineExcess(vault: VaultClient, roles: NamespaceRoleSettings) {
  const { rules, unread } = await readOwnRules(vault);
  const named = rules.flatMap(({ path }) => [path, path.replace(/\*$/, '*/role-id')]).map(example);
  const tried = forbiddenRights(roles).flatMap(([pattern, ...rest]) =>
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
  for (const { policy, path } of rules.filter((rule) => createsAnyRole(rule, roles))) {
    const reason = `someone who steals the controller's token can create roles with other policies or settings`;
    const remedy = `in the policy ${policy}, give ${sanitize(path)} the allowed_parameters that kubernetes-vault setup writes`;
    found.push(excess.warning(reason, remedy));
  }
  if (found.length > 0) return found;
  if (unread.length === 0) return [excess.ok('the token alone reads no secret of a namespace')];
  return [excess.skipped(`none found, but the token may not read its policy ${unread.join(', ')}`)];
}

async function grantedOf(vault: VaultClient, all: readonly Right[]): Promise<Right[]> {
  const paths = all.map(([path]) => example(path));
  const granted = await readCapabilities(vault, paths);
  return all.filter(([, capability], at) => allows(granted[at] ?? [], capability));
}

/** A path that a pattern covers. */
function example(pattern: string): string {
  return pattern.replace(/[+*]/g, 'any');
}

function covers(pattern: string, path: string): boolean {
  const source = pattern.replace(/[^\w+*]/g, '\\$&').replaceAll('+', '[^/]+');
  return new RegExp(`^${source.replaceAll('*', '.*')}$`).test(path);
}

async function readOwnRules(vault: VaultClient) {
  const [rules, unread]: [Rule[], string[]] = [[], []];
  const { policies } = await lookupSelf(vault);
  for (const name of policies.filter((one) => one !== 'default')) {
    const found = await readInVault(vault, `sys/policies/acl/${name}`);
    if (isVaultError(found)) unread.push(sanitize(name));
    else rules.push(...rulesIn(sanitize(name), text(found['policy']) ?? ''));
  }
  return { rules, unread };
}

function rulesIn(policy: string, hcl: string): Rule[] {
  const blocks = hcl.replace(/^\s*(?:#|\/\/).*/gm, '').split(/\bpath\s+"/);
  return blocks.slice(1).map((body) => ({ policy, path: body.slice(0, body.indexOf('"')), body }));
}

/** Vault's list of capabilities does not show the limits on parameters, so this reads them in the rule. */
function createsAnyRole({ path, body }: Rule, { mount, policy }: NamespaceRoleSettings): boolean {
  const role = `auth/${mount}/role/+`;
  const isForRoles = covers(path, example(role)) || covers(role, example(path));
  if (!isForRoles || !body.includes('"create"')) return false;
  const [, limits = ''] = /allowed_parameters\s*=?\s*\{([^}]*)/.exec(body) ?? [];
  const allowed = limits.replace(/[\s"]/g, '').match(/[\w*]+=\[[^\]]*/g) ?? [];
  const meant = Object.entries(namespaceRoleParameters(policy)).map((pair) => pair.join('=['));
  return allowed.length === 0 || allowed.some((one) => !meant.includes(one));
}
