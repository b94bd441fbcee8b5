/** Finds everything that a new team would inherit with a namespace's name. Nothing here changes Vault. */
import { elements, text } from '../../shared/base/json.ts';
import { sanitize } from '../../shared/base/sanitize.ts';
import { prefixCovers } from '../../shared/wire/grant.ts';
import { namespaceOfRole, ownerOfRole } from '../../shared/wire/role-name.ts';
import { parsePolicy } from '../common/access/policy-parser.ts';
import { enginesIn } from '../common/configure/engines.ts';
import { policyPath } from '../common/configure/vault-state.ts';
import { installationsIn } from './installation.ts';
import type { Contents } from './inventory.ts';
import { type LoginRole, readEntities, readLoginRoles } from './logins.ts';
import { OwnPaths } from './own-paths.ts';
import type { Cleanup } from './removal.ts';
import { type Policy, Sharing, type Surroundings } from './sharing.ts';
import { findStored, type Stored } from './stored.ts';
import { Survey } from './survey.ts';

export interface Item extends Pick<Stored, 'name' | 'path' | 'revocation'> {
  readonly kind: Stored['kind'] | 'jwt-role' | 'policy';
  /** The policies through which others use it. */
  readonly readers: readonly string[];
  /** For a policy, the other workloads' roles and entities that have it. */
  readonly holders: readonly string[];
}

/** Rules that only the user can remove. */
export interface Rules {
  readonly policy: string;
  readonly paths: readonly string[];
}

export interface Inheritance {
  readonly contents: Contents;
  /** In the order of their removal. Policies go before secrets, so that the team's developers can't write new ones. */
  readonly items: readonly Item[];
  /** False if a policy, role or entity is unknown. Every item then counts as shared. */
  readonly knowsAllReaders: boolean;
  /** What the access file gives the namespaces, or gives others in their folders. */
  readonly grants: readonly Rules[];
  readonly handWritten: readonly Rules[];
  /** The roles of groups and the user's own roles that list one of the namespaces by name. */
  readonly boundRoles: readonly LoginRole[];
  /** The names of the groups that the namespaces are in. */
  readonly groups: readonly string[];
  readonly gaps: readonly string[];
}

export function isShared({ knowsAllReaders }: Inheritance, { readers, holders }: Item): boolean {
  return !knowsAllReaders || readers.length + holders.length > 0;
}

/**
 * @param ignored the policies whose holders don't count as readers
 * @param earlierRoles the roles that an earlier search of this run has found, and that may be gone by now
 */
export async function findInheritance(
  { vault, installation, inventory }: Cleanup,
  namespaces: readonly string[],
  ignored: readonly string[],
  earlierRoles: readonly string[] = [],
): Promise<Inheritance> {
  await vault.catchUp();
  const survey = new Survey(vault);
  const contents = await inventory.contents((role) => namespaces.includes(namespaceOfRole(role)));
  const authMounts = (await vault.read('sys/auth')) ?? {};
  const mounts = (await vault.read('sys/mounts')) ?? {};
  const engines = enginesIn(mounts);
  const policies = await readPolicies(survey, ignored);
  const roles = await readLoginRoles(survey, authMounts);
  const entities = await readEntities(
    survey,
    authMounts,
    new Set(contents.aliases.map(({ id }) => id)),
  );
  const knowsAllReaders = survey.gaps.size === 0;

  const folderRules = policies.find(({ name }) => name === installation.ownFolder)?.rules ?? [];
  const ownRoles = [...earlierRoles, ...contents.roles.map(({ role }) => role)];
  const own = new OwnPaths(namespaces, ownRoles, engines, folderRules, installation.podsAccessor);
  if (own.patterns.length === 0)
    survey.gaps.add(
      `The folders are unknown, because no rule for them was found in the policy ${installation.ownFolder}. If they are missing, apply the access file again.`,
    );
  const stored = await findStored(survey, mounts, own);

  const token = (await vault.read('auth/token/lookup-self')) ?? {};
  const callersPolicies = [token['policies'], token['identity_policies']]
    .flatMap(elements)
    .map(String);
  const installations = installationsIn(authMounts);
  const all = {
    installation,
    installations,
    engines,
    own,
    policies,
    roles,
    entities,
    callersPolicies,
    ignored,
  };
  const sharing = new Sharing(all);
  const { items, ...rules } = sortPolicies(sharing, policies);
  const jwtRoles = roles.filter(
    (role) => role.mount === installation.accounts && sharing.isTeamsRole(role),
  );
  return {
    contents,
    items: [
      ...jwtRoles.map(
        ({ path }): Item => ({ kind: 'jwt-role', name: path, path, readers: [], holders: [] }),
      ),
      ...items,
      ...stored.map((one) => ({ ...one, readers: sharing.readersOf(one.valuePath), holders: [] })),
    ],
    knowsAllReaders,
    ...rules,
    ...rolesOpenTo(all, sharing),
    gaps: [...survey.gaps].sort(),
  };
}

async function readPolicies(survey: Survey, ignored: readonly string[]): Promise<Policy[]> {
  const { keys } = await survey.vault.list('sys/policies/acl');
  const policies: Policy[] = [];
  const names = keys.filter((name) => name !== 'root');
  await survey.vault.forEach('reading policies', names, async (name) => {
    // What is unknown about an ignored policy doesn't matter.
    const reader = ignored.includes(name) ? new Survey(survey.vault) : survey;
    const source = text((await reader.read(policyPath(name)))?.['policy']);
    if (source === undefined) return;
    const rules = parsePolicy(source);
    // The parser leaves an escape that it doesn't know in the path, and finds no capabilities in a rule that it has misread.
    if (rules.some(({ path, capabilities }) => path.includes('\\') || capabilities.length === 0))
      reader.gaps.add(
        `The policy ${sanitize(name)} has a rule that cleanup can't parse. If it opens none of the namespace's paths, add --ignore-readers ${sanitize(name)}`,
      );
    policies.push({ name, text: source, rules });
  });
  return policies.sort((a, b) => a.name.localeCompare(b.name));
}

function sortPolicies(sharing: Sharing, policies: readonly Policy[]) {
  const items: Item[] = [];
  const grants: Rules[] = [];
  const handWritten: Rules[] = [];
  for (const policy of policies) {
    const { name } = policy;
    const isTeams = sharing.isTeamsPolicy(policy);
    const paths = isTeams ? sharing.grantsIn(policy) : sharing.rulesOnTeam(policy);
    // A policy with grants stays. The next `apply` would restore it, and until then, the name would look safe.
    if (paths.length > 0)
      (sharing.isGenerated(policy) ? grants : handWritten).push({ policy: name, paths });
    else if (isTeams) {
      const [readers, holders] = [sharing.readersOfPathsIn(policy), sharing.holdersOf(policy)];
      const others = readers.filter((reader) => reader !== name);
      items.push({ kind: 'policy', name, path: policyPath(name), readers: others, holders });
    }
  }
  return { items, grants, handWritten };
}

function rolesOpenTo({ installation, installations, own, roles }: Surroundings, sharing: Sharing) {
  const isOfOtherCluster = ({ mount }: LoginRole) =>
    mount !== installation.accounts && installations.some(({ accounts }) => accounts === mount);
  // The list of served namespaces gives a name nothing but its own paths.
  const isList = ({ mount, name }: LoginRole) =>
    mount === installation.accounts && name === 'role-id';
  const others = roles.filter(
    (role) => !isOfOtherCluster(role) && !isList(role) && !sharing.isTeamsRole(role),
  );
  const boundRoles = others.filter((role) =>
    role.namespaces.some((name) => own.namespaces.includes(name)),
  );
  const groups = others.flatMap(({ name, namespaces }) => {
    const owner = ownerOfRole(name);
    const matches = namespaces.some((pattern) =>
      own.namespaces.some((one) => prefixCovers(pattern, one)),
    );
    return owner.kind === 'group' && matches ? owner.name : [];
  });
  return { boundRoles, groups };
}
