/** The rules that open paths to pods: their folders, their database roles and their grants. */
import { rolePlaceholder } from '../../../shared/vault/policy-templates.ts';
import {
  allPaths,
  type Grant,
  grantsOf,
  isForEveryNamespace,
  type Paths,
} from '../../../shared/wire/access.ts';
import { prefixCovers } from '../../../shared/wire/grant.ts';
import { hasPlaceholder, namespaceFolder } from '../../../shared/wire/namespace-folder.ts';
import type { AssignedRole } from './assigned-roles.ts';
import { DERIVED_MARKS, FORMER_ACCOUNT_MARK, groupMark, SHARED_MARKS } from './marks.ts';
import { accessIn, namesInVault, type SetupPlan } from './plan.ts';
import type { KnownToVault, PolicyPlan } from './policy-plan.ts';

export function rule(path: string, ...capabilities: string[]): string {
  return `path "${path}" { capabilities = [${capabilities.map((name) => `"${name}"`).join(', ')}] }`;
}

/** The policy of every role. */
export function ownFolderPolicy(plan: PolicyPlan, known: KnownToVault): string {
  const role = rolePlaceholder(known.podsAccessor);
  const shared = grantRules(plan, known, withCapabilities(sharedGrants(plan), []));
  const ofDatabases = databasePaths(plan, role).map((path) => rule(path, 'read'));
  return [
    ...(shared.length > 0 ? [SHARED_MARKS.begin, ...shared, SHARED_MARKS.end] : []),
    '# A pod reads the folder that is named like its role.',
    ...folderPaths(plan, known, role).map((path) => rule(path, 'read')),
    ...(ofDatabases.length > 0
      ? ['# It also uses the database roles whose names begin with its own and a dot.']
      : []),
    ...ofDatabases,
    ...accessIn(plan).groups.map(groupMark),
  ].join('\n');
}

export function namespacePolicy(plan: PolicyPlan, known: KnownToVault, namespace: string): string {
  const rules = grantRules(plan, known, grantedPaths(plan.grants ?? [], namespace));
  return `# What the namespace ${namespace} may use besides its own folder.\n${rules.join('\n')}`;
}

/**
 * The role also has the policy for the folders, for the grants of every namespace and the user's own rules. That policy
 * goes by the role's name, so this one closes what it opens under that name, and spells out what it means instead.
 */
export function assignedPolicy(
  plan: PolicyPlan,
  known: KnownToVault,
  assigned: AssignedRole,
): string {
  const ownPaths = (name: string) => [
    ...folderPaths(plan, known, name),
    ...databasePaths(plan, name),
  ];
  const isGroup = assigned.kind === 'group';
  const readable = isGroup
    ? [`${known.dataPrefix}/${assigned.folder}/*`]
    : ownPaths(assigned.namespace);
  const beside = isGroup ? sharedGrants(plan) : grantsOf(plan.grants ?? [], assigned);
  return [
    ...(assigned.entries.length === 0 ? [FORMER_ACCOUNT_MARK] : []),
    DERIVED_MARKS.begin + namesInVault(plan.cluster.name).ownFolder,
    ...ownPaths(assigned.role)
      .filter((path) => !readable.includes(path))
      .map((path) => rule(path, 'deny')),
    ...(known.carriedOver?.(assigned) ?? []),
    DERIVED_MARKS.end,
    isGroup
      ? `# What the group ${assigned.name} may use.`
      : `# What the service account ${assigned.name} in the namespace ${assigned.namespace} may use, besides that namespace's grants.`,
    ...readable.map((path) => rule(path, 'read')),
    ...grantRules(plan, known, withCapabilities(assigned.entries, beside)),
  ].join('\n');
}

function folderPaths({ folder }: PolicyPlan, { dataPrefix }: KnownToVault, role: string): string[] {
  return ownFolderPaths(folder, role).map((path) => `${dataPrefix}/${path}`);
}

/**
 * What a role may read in a layout. Only a layout with the placeholder grants the secret that is named like the folder.
 * It requires a list of namespaces, so no one gets the secret apps/grafana merely by creating a namespace of that name.
 */
export function ownFolderPaths(layout: string, role: string): string[] {
  const folder = namespaceFolder(layout, role);
  return hasPlaceholder(layout) ? [`${folder}/*`, folder] : [`${folder}/*`];
}

/** A namespace's name has no dot. With a dash instead, `shop` could use the roles of `shop-eu`. */
export function databasePaths(
  { databaseRoles = [] }: Pick<PolicyPlan, 'databaseRoles'>,
  role: string,
): string[] {
  return databaseRoles.flatMap((mount) =>
    ['creds', 'static-creds'].map((kind) => `${mount}/${kind}/${role}.*`),
  );
}

function sharedGrants({ grants = [] }: PolicyPlan): Grant[] {
  return grants.filter(isForEveryNamespace);
}

/** The namespaces that have a policy with grants for all of their pods. */
export function grantedNamespaces({ grants = [] }: Pick<SetupPlan, 'grants'>): string[] {
  const named = grants.filter((grant) => !grant.serviceAccounts && !isForEveryNamespace(grant));
  return [...new Set(named.flatMap(({ namespaces }) => namespaces))].toSorted();
}

export interface GrantedPath {
  /** As in a grant, so without the `data/` of KV version 2. */
  readonly path: string;
  readonly capabilities: string[];
}

/** What the policy with a namespace's grants has. The grants of every namespace are in another. */
export function grantedPaths(grants: readonly Grant[], namespace: string): GrantedPath[] {
  const all = grantsOf(grants, { namespace });
  const own = all.filter((grant) => !isForEveryNamespace(grant));
  return withCapabilities(own, all.filter(isForEveryNamespace));
}

/**
 * Only the most specific rule counts in Vault, across all of a token's policies. So a rule for writing repeats "read", and
 * a rule inside a writable folder repeats "update".
 * @param beside the entries in the role's other policies
 */
export function withCapabilities(own: readonly Paths[], beside: readonly Paths[]): GrantedPath[] {
  const [ours, theirs] = [allPaths(own), allPaths(beside)];
  const isIn = (folders: readonly string[]) => (path: string) =>
    folders.some((one) => prefixCovers(one, path));
  const isWritable = isIn([...ours.write, ...theirs.write]);
  const paths = new Set([...ours.read, ...ours.write, ...theirs.read.filter(isIn(ours.write))]);
  return [...paths]
    .toSorted()
    .map((path) => ({ path, capabilities: isWritable(path) ? ['read', 'update'] : ['read'] }));
}

/** Splits a path at the end of its KV engine's mount. Returns undefined for a path of another kind of engine. */
export function splitKvPath({ kv, engines = {} }: Pick<SetupPlan, 'kv' | 'engines'>, path: string) {
  const mount = [kv, ...Object.keys(engines)].find((name) => path.startsWith(`${name}/`));
  return mount === undefined ? undefined : { mount, name: path.slice(mount.length + 1) };
}

function grantRules(plan: PolicyPlan, known: KnownToVault, all: readonly GrantedPath[]): string[] {
  return all.map(({ path, capabilities }) => {
    const inKv = splitKvPath(plan, path);
    if (inKv === undefined) return rule(path, ...capabilities);
    const { mount, name } = inKv;
    if (mount === plan.kv) return rule(`${known.dataPrefix}/${name}`, 'read');
    return rule(plan.engines?.[mount] === 2 ? `${mount}/data/${name}` : path, 'read');
  });
}
