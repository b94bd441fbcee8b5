/** What to do about paths that a pod's default role is denied. No remedy opens a path to more pods than it has to. */
import { type AssignedAdvice, advise, forApp, forVaultAdmin } from '../../../base/advice.ts';
import { type Access, accessOf, type Paths, type PodIdentity } from '../../access.ts';
import type { Diagnosis } from '../../diagnosis.ts';
import {
  covers,
  formatGrant,
  formatPaths,
  includesGrant,
  type MissingGrant,
  namespaceOfDatabaseRole,
  ownServiceAccount,
} from '../../grant.ts';
import { namespaceFolder, partForNamespace } from '../../namespace-folder.ts';
import { ownerOfRole } from '../../role-name.ts';
import { accessIn, type KnownSetup, setUpAgain } from '../../setup-remedy.ts';
import { describeOutdatedRole, RECREATE_FOR_ROLE } from '../outdated-role.ts';
import type { Circumstances } from './row.ts';

/** Whether the access file decides what the pod's role allows. A role for one app has the user's own policies instead. */
export function hasRoleFromAccessFile({
  usesNamespaceRole = false,
  approle = '',
}: NonNullable<Circumstances['pod']>): boolean {
  return usesNamespaceRole && ownerOfRole(approle).kind !== 'app';
}

export function grantRemedy(
  { grant }: Diagnosis,
  { pod = {}, setup }: Circumstances,
): AssignedAdvice | undefined {
  // A pod may suggest a grant only for its own namespace.
  if (!hasRoleFromAccessFile(pod) || grant === undefined || grant.namespace !== pod.namespace)
    return undefined;
  const identity = { namespace: grant.namespace, serviceAccount: pod.serviceAccount };
  const access = accessIn(setup);
  const own = accessOf(access, identity);
  const outdated = describeOutdatedRole({ ...pod, ...identity }, access);
  if (outdated) return forApp`${outdated}, so ${RECREATE_FOR_ROLE}`;

  // Only Terraform can't look up the KV engines in Vault.
  const readsOnlyOwnEngine = grant.read.every((path) => isInOwnEngine(path, access));
  const engines =
    setup?.managedBy === 'terraform' && !readsOnlyOwnEngine
      ? 'list any other KV engine and its version under engines, '
      : '';
  if (includesGrant(own, grant))
    return forVaultAdmin`the grant is in access.yaml, but not in effect in Vault: ${engines && `${engines}and `}have a Vault administrator ${setUpAgain(setup)}`;

  const whyNotShared = [...grant.read, ...grant.write]
    .filter((path) => !covers([...own.read, ...own.write], path))
    .map((path) => describeOwner(path, identity, setup))
    .find(Boolean);
  if (whyNotShared)
    return forApp`correct the path, or ask the secret's owners whether they will share it, because ${whyNotShared} (docs/how-to/access.md)`;

  const apply = advise`${engines}and have a Vault administrator ${setUpAgain(setup, { needsFile: true })}`;
  if (own.group) {
    const { name, namespaces, folder } = own.group;
    const canBeCopied = grant.write.length === 0 && readsOnlyOwnEngine;
    const copy = canBeCopied ? `put a copy in ${folder}/, or ` : '';
    return forVaultAdmin`correct the path, unless every pod in the namespaces ${namespaces.join(', ')} may use it. In that case, ${copy}merge "${formatPaths(grant)}" into the group ${name} in access.yaml, ${apply}`;
  }
  const narrowest: MissingGrant = { ...grant, serviceAccount: pod.serviceAccount };
  const add = advise`add "${formatGrant(narrowest)}" under grants in access.yaml, ${apply}`;
  if (ownServiceAccount(narrowest) === undefined)
    return forVaultAdmin`correct the path, or give the pod a service account of its own, so that a grant can be limited to it. To open the path to every pod of the namespace instead, ${add}`;
  // A pod's spec fixes its role, and the service account's first grant gives it another one.
  const hasRole = ownerOfRole(pod.approle ?? '').kind === 'service-account';
  return forVaultAdmin`correct the path, or ${add}${hasRole ? '' : "; then delete the pod, because only a new one gets its service account's role"}`;
}

/** Says whose path it is, if the access file keeps it for others. It names none of them, because any team can cause an Event. */
function describeOwner(
  path: string,
  pod: PodIdentity,
  setup: KnownSetup | undefined,
): string | undefined {
  const access = accessIn(setup);
  const { folder } = accessOf(access, pod);
  if (covers([folder, `${folder}/*`], path)) return undefined;
  if (isPrivate(path, access)) return `access.yaml grants ${path} only to other service accounts`;
  const isOtherTeam = (namespace: string | undefined) =>
    namespace &&
    namespace !== pod.namespace &&
    setup?.namespaces?.some(({ matches }) => matches.test(namespace));
  const groupFolders = access.groups.map((group) => `${group.folder}/*`);
  if (isOtherTeam(namespaceInPath(path, access.folder)) || covers(groupFolders, path))
    return `${path} is in another team's folder`;
  if (isOtherTeam(namespaceOfDatabaseRole(path)) && !isInOwnEngine(path, access))
    return `${path} is named like another team's database role`;
  return undefined;
}

function isInOwnEngine(path: string, { folder }: Access): boolean {
  return path.startsWith(`${folder.split('/')[0]}/`);
}

function isPrivate(path: string, { grants, groups }: Access): boolean {
  const gives = (entry: Paths) => covers([...entry.read, ...entry.write], path);
  const giving = grants.filter(gives);
  return giving.length > 0 && giving.every((one) => one.serviceAccounts) && !groups.some(gives);
}

/** Returns the namespace whose folder would hold the path, whether or not there is such a namespace. */
function namespaceInPath(path: string, layout: string): string | undefined {
  const namespace = partForNamespace(layout, path) ?? '';
  return path.startsWith(`${namespaceFolder(layout, namespace)}/`) ? namespace : undefined;
}
