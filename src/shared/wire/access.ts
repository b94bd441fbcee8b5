/** What the access file gives a pod. `apply`, the controllers, the doctor and `check` all ask here. */
import { prefixCovers } from './grant.ts';
import { namespaceFolder } from './namespace-folder.ts';
import { groupRole, type RoleName, serviceAccountRole } from './role-name.ts';

/** In a grant, this stands for every namespace that is served, including those of groups. */
export const EVERY_NAMESPACE = '*';

export interface Paths {
  /** Paths as for `vault kv get` or `vault read`, so without the `data/` of KV version 2. A final `/*` means a folder. */
  readonly read: readonly string[];
  /** Paths that take arguments, such as `pki/issue/shop`. They can be read too. */
  readonly write: readonly string[];
}

/** Gives pods access to paths outside of their folders. */
export interface Grant extends Paths {
  /** Exact names, or only `EVERY_NAMESPACE`. */
  readonly namespaces: readonly string[];
  /** Limits the grant to the pods of these service accounts. */
  readonly serviceAccounts?: readonly string[] | undefined;
}

/** Namespaces that share one role and one folder, and have none of their own. */
export interface Group extends Paths {
  readonly name: string;
  /** Names, or patterns with a final `*`. */
  readonly namespaces: readonly string[];
  /** The access file has the path inside the engine `kv`. In `Access`, it begins with that engine's mount. */
  readonly folder: string;
}

/** The access file in the form of the controllers' section `namespaceRoles`. */
export interface Access {
  /** The layout of the namespaces' folders, with the mount, such as `secret/apps`. */
  readonly folder: string;
  readonly grants: readonly Grant[];
  readonly groups: readonly Group[];
}

export interface PodIdentity {
  readonly namespace: string;
  /** Without it, only what all pods of the namespace have counts. */
  readonly serviceAccount?: string | undefined;
}

/** What a pod has if it names no role. That assumes that its namespace is served, which a group's always is. */
export interface PodAccess extends Paths {
  readonly role: RoleName;
  /** What `./` means, without a slash at its end. */
  readonly folder: string;
  readonly group: Group | undefined;
}

export function accessOf(access: Access, pod: PodIdentity): PodAccess {
  const { namespace, serviceAccount = '' } = pod;
  const group = groupOf(access.groups, namespace);
  const grants = grantsOf(access.grants, pod);
  const paths = allPaths(group ? [group, ...grants] : grants);
  if (group) return { role: groupRole(group.name), folder: group.folder, group, ...paths };
  const role = grants.some(({ serviceAccounts }) => serviceAccounts)
    ? serviceAccountRole(namespace, serviceAccount)
    : (namespace as RoleName);
  return { role, folder: namespaceFolder(access.folder, namespace), group, ...paths };
}

export function groupOf(groups: readonly Group[], namespace: string): Group | undefined {
  return groups.find(({ namespaces }) => namespaces.some((one) => prefixCovers(one, namespace)));
}

/** The grants that apply to a pod. */
export function grantsOf(
  grants: readonly Grant[],
  { namespace, serviceAccount = '' }: PodIdentity,
): Grant[] {
  return grants.filter(
    (grant) => names(grant, namespace) && (grant.serviceAccounts?.includes(serviceAccount) ?? true),
  );
}

/** All that a namespace's team can reach, because whoever creates pods there can use any of its service accounts. */
export function reachOf(access: Access, namespace: string): Paths & Pick<PodAccess, 'folder'> {
  const { folder, group } = accessOf(access, { namespace });
  const grants = access.grants.filter((grant) => names(grant, namespace));
  return { folder, ...allPaths(group ? [group, ...grants] : grants) };
}

function names(grant: Grant, namespace: string): boolean {
  return grant.namespaces.includes(namespace) || isForEveryNamespace(grant);
}

export function isForEveryNamespace({ namespaces }: Grant): boolean {
  return namespaces.includes(EVERY_NAMESPACE);
}

export function allPaths(entries: readonly Paths[]): Paths {
  return {
    read: entries.flatMap(({ read }) => read),
    write: entries.flatMap(({ write }) => write),
  };
}
