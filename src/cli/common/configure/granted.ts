/** Everything that an access file opens besides the namespaces' own folders, path by path, and which of it is new. */
import { EVERY_NAMESPACE } from '../../../shared/wire/access.ts';
import { prefixCovers } from '../../../shared/wire/grant.ts';
import { NAMESPACE_PLACEHOLDER } from '../../../shared/wire/namespace-folder.ts';
import {
  groupRole,
  namespaceOfRole,
  ownerOfRole,
  serviceAccountRole,
} from '../../../shared/wire/role-name.ts';
import { accessIn, type SetupPlan } from '../access/plan.ts';
import { indexByPath } from '../access/policy-matching.ts';
import { pathsOfSecrets } from '../access/secret-sources.ts';
import { shortPath } from '../access/writer-policy.ts';

export interface Granted {
  /** The role that gets the path, `EVERY_NAMESPACE` or `THE_WRITER`. */
  readonly role: string;
  /** The key in the access file. */
  readonly key: 'read' | 'write' | 'folder' | 'database-roles' | 'secrets';
  /** As in a grant, so without the `data/` of KV version 2. */
  readonly path: string;
}

/** Stands for the cluster's writer, in place of a role. */
export const THE_WRITER = '(writer)';

/** What the access file opens, including the paths that the writer copies into namespaces. */
export function grantedIn(plan: SetupPlan): Granted[] {
  const ofSecrets = pathsOfSecrets(plan.secrets).map(
    (path): Granted => ({ role: THE_WRITER, key: 'secrets', path: shortPath(plan, path) }),
  );
  return [...grantedBy({ ...accessIn(plan), databaseRoles: plan.databaseRoles }), ...ofSecrets];
}

type Source = Pick<SetupPlan, 'grants' | 'groups' | 'databaseRoles'>;

/** @param source with the mount in each group's folder */
export function grantedBy({ grants = [], groups = [], databaseRoles = [] }: Source): Granted[] {
  const pathsFor = (role: string, paths: Record<'read' | 'write', readonly string[]>) =>
    (['read', 'write'] as const).flatMap((key) => paths[key].map((path) => ({ role, key, path })));
  const ofGrants = grants.flatMap((grant) =>
    grant.namespaces
      .flatMap(
        (name): string | string[] =>
          grant.serviceAccounts?.map((account) => serviceAccountRole(name, account)) ?? name,
      )
      .flatMap((role) => pathsFor(role, grant)),
  );
  const ofGroups = groups.flatMap((group): Granted[] => {
    const role = groupRole(group.name);
    return [{ role, key: 'folder', path: `${group.folder}/*` }, ...pathsFor(role, group)];
  });
  const ofDatabases = databaseRoles.map(
    (mount): Granted => ({
      role: EVERY_NAMESPACE,
      key: 'database-roles',
      path: `${mount}/creds/${NAMESPACE_PLACEHOLDER}.*`,
    }),
  );
  return [...ofGrants, ...ofGroups, ...ofDatabases];
}

/** Returns the paths that their roles don't have yet, not even through a wider path or a grant to more pods. */
export function newAmong(wanted: readonly Granted[], existing: readonly Granted[]): Granted[] {
  const byRole = Map.groupBy(existing, ({ role }) => role);
  const indexes = new Map(
    [...byRole].map(([role, some]) => [role, indexByPath(some, ({ path }) => path)]),
  );
  const exists = ({ role, key, path }: Granted) =>
    [role, namespaceOfRole(role), EVERY_NAMESPACE]
      .flatMap((holder) => indexes.get(holder)?.(path) ?? [])
      .some((one) => prefixCovers(one.path, path) && (key !== 'write' || one.key === 'write'));
  return wanted.filter((one) => !exists(one));
}

const ROLES_OF_NAMESPACES = /^(.+)\/(?:static-)?creds\/(?:[^/]+\.[^/]*|\*)$/;

/** The mount of a database engine in which the path covers a role named `NAMESPACE.*`, if it may be such a path. */
export function databaseMountOf(path: string): string | undefined {
  const [, ofRoles] = ROLES_OF_NAMESPACES.exec(path) ?? [];
  return ofRoles ?? /^(.+)\/\*$/.exec(path)?.[1];
}

/** A mount's description shows a cluster's layout, but only its policy shows its groups' folders and its database engines. */
export function needsOtherPolicies({ key, path }: Granted): boolean {
  return key === 'folder' || ROLES_OF_NAMESPACES.test(path);
}

/** Where the path is in the access file, for a message. */
export function describeGranted({ role, key, path }: Granted): string {
  if (key === 'database-roles') return `database-roles: ${databaseMountOf(path)}`;
  if (key === 'secrets') return `secrets: ${path}`;
  const owner = ownerOfRole(role);
  if (owner.kind === 'group')
    return `${key}: ${key === 'folder' ? path.slice(0, -2) : path}, for the group ${owner.name}`;
  if (owner.kind === 'service-account')
    return `${key}: ${path}, for the service account ${owner.namespace}/${owner.name}`;
  return `${key}: ${path}, for ${role === EVERY_NAMESPACE ? 'every namespace' : `the namespace ${role}`}`;
}

export const WHOLE_ENGINE_ADVICE =
  'Pods could reconfigure such an engine, or sign a CA of their own in it. Grant only the paths that they use, such as pki/issue/shop or pki/issue/*.';
