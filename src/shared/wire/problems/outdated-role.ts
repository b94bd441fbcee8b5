/** A pod's spec fixes its role, so the pod keeps that role when the access file gives it another one. */
import { sanitize } from '../../base/sanitize.ts';
import { type Access, accessOf, type PodIdentity } from '../access.ts';
import { isAssignedRole, serviceAccountRole } from '../role-name.ts';

interface PodWithRole extends PodIdentity {
  readonly usesNamespaceRole?: boolean;
  readonly approle?: string | undefined;
}

/** Says which role a new pod would get, unless the pod's own role allows the same. */
export function describeOutdatedRole(pod: PodWithRole, access: Access): string | undefined {
  const { usesNamespaceRole, approle, namespace, serviceAccount = '' } = pod;
  if (!usesNamespaceRole || approle === undefined) return undefined;
  const isDefault = approle === namespace || isAssignedRole(approle);
  const { role, group } = accessOf(access, pod);
  // After a service account's last grant, its role stays for the running pods, with the namespace's access.
  const isKept = !group && approle === serviceAccountRole(namespace, serviceAccount);
  if (!isDefault || approle === role || isKept) return undefined;
  return `the pod has the role ${sanitize(approle)}, but access.yaml now gives it ${role}`;
}

export const RECREATE_FOR_ROLE =
  're-create the pod (if its manifest has the annotation vault-approle, remove that first, and if it has the init container, update that container, or generate it again)';
