/** The rules for whether a pod gets a role, and whether that role can use the pod's paths. */

import { secretsRequestedBy } from '../../../../pod/secrets/plan/plan.ts';
import { text } from '../../../../shared/base/json.ts';
import type { PodIdentity } from '../../../../shared/wire/access.ts';
import { ANNOTATION } from '../../../../shared/wire/annotations.ts';
import {
  formatGrant,
  formatPaths,
  isGrantable,
  type MissingGrant,
  mergeGrants,
  namespaceOfDatabaseRole,
  ownServiceAccount,
} from '../../../../shared/wire/grant.ts';
import { APPLY_COMMAND } from '../../../../shared/wire/setup-remedy.ts';
import { FORMS } from '../../access/options/names.ts';
import { UNKNOWN } from '../../admission/admit.ts';
import type { PathRequest } from '../../model/permissions.ts';
import { hasAssumedNamespace, isLeftAlone } from '../../model/target.ts';
import { annotationsOf, serviceAccountOf } from '../../model/workloads.ts';
import { type Finding, mistake, unchecked, warning } from '../finding.ts';
import { asInGrant, isInFolder } from '../own-folder.ts';
import {
  asksOnlyByAnnotation,
  inNamespaceOf,
  type Plan,
  type PlannedPod,
  untried,
  type WrittenPod,
} from './rule.ts';

export function unservedNamespace(pod: PlannedPod): Finding[] {
  const { namespace, target } = pod;
  const isAssumed = hasAssumedNamespace(pod.original, target);
  const report = (isCertain: boolean, message: string) => [
    (isCertain ? mistake : warning)('unserved-namespace', inNamespaceOf(pod, message)),
  ];
  if (isLeftAlone({ ...target, namespace })) {
    const message = `pods in ${namespace} are not served: use another namespace, or a real Secret (ask your platform team to add it to secrets in access.yaml)`;
    return asksOnlyByAnnotation(pod) ? report(!pod.wasInjected && !isAssumed, message) : [];
  }
  if (!getsNoRole(pod)) return [];
  return report(!isAssumed, noRoleIn(namespace));
}

export function noRoleIn(namespace: string): string {
  return `the access file gives the namespace ${namespace} no role: use another namespace, or ask your platform team to add it to namespaces or to a group`;
}

/** A name that is not valid has a placeholder, which another tool may fill in. */
function getsNoRole({ policy, namespace, target }: PlannedPod): boolean {
  if (!policy.asksUs || policy.loginMethod !== 'namespace') return false;
  return FORMS.label.test(namespace) && target.permissions?.serves(namespace) === false;
}

interface OutsidePath extends PathRequest {
  /** The file or variable that needs the path. */
  readonly output: string;
}

export function neededGrant(pod: PlannedPod): Finding[] {
  if (pod.policy.loginMethod !== 'namespace' || getsNoRole(pod)) return [];
  return missingGrants(pod, serviceAccountOf(pod.pod));
}

type Reader = WrittenPod & Pick<Plan, 'files'>;

/** @param account undefined for a VaultSecret, which has only what all pods of its namespace have */
export function missingGrants(pod: Reader, account: string | undefined): Finding[] {
  const { namespace, target, locate } = pod;
  const { permissions } = target;
  const isValid = account === undefined || FORMS.serviceAccount.test(account);
  const identity = { namespace, serviceAccount: isValid ? account : 'SERVICE-ACCOUNT' };
  const outside = deniedPaths(pod, identity);
  const isUndecided = (one: OutsidePath) =>
    target.hidesPermissions === true && isOwnDatabaseRole(one, namespace);
  const notes = outside.filter(isUndecided).map(({ path, output }) => ({
    ...unchecked(
      `whether the ${account ? 'pod' : 'namespace'} may use ${path} was not checked, because Vault doesn't show your token this cluster's policies. It requires database-roles or a grant: to check that, add --access-file`,
    ),
    origin: locate.output(output),
  }));
  const missing = outside.filter((one) => !isUndecided(one));
  const [first] = missing;
  const advice = first && adviceFor(missing, identity, pod);
  if (!advice) return notes;
  const isCertain =
    permissions?.source === 'access-file' &&
    !hasAssumedNamespace(pod.original, target) &&
    FORMS.label.test(namespace) &&
    isValid;
  const toFinding = isCertain ? mistake : warning;
  return [
    toFinding('needs-grant', inNamespaceOf(pod, advice), locate.output(first.output)),
    ...notes,
  ];
}

/** The paths outside the pod's folder, except for those that the pod is known to have. */
function deniedPaths(pod: Reader, identity: PodIdentity): OutsidePath[] {
  const { files, layout, target } = pod;
  return files
    .flatMap((file) => (file.source.kind === 'variables' ? file.source.variables : file))
    .flatMap((file) => secretsRequestedBy(file).map(({ request }) => ({ ...request, file })))
    .filter(({ path }) => !(isInFolder(path, pod) || path.includes(UNKNOWN)))
    .flatMap(({ path: written, args, file }) => {
      const kind = args ? 'write' : 'read';
      const path = asInGrant(written, layout);
      // In another engine, data can be the name of a folder.
      const isAllowed = [path, written].some((one) =>
        target.permissions?.allows(identity, { path: one, kind }),
      );
      return isAllowed || !isGrantable(path) ? [] : { path, kind, output: file.path };
    });
}

/** Whether the path has the shape that `database-roles` opens to the namespace. */
function isOwnDatabaseRole({ path, kind }: PathRequest, namespace: string): boolean {
  return kind === 'read' && namespaceOfDatabaseRole(path) === namespace;
}

function adviceFor(
  missing: readonly PathRequest[],
  identity: PodIdentity,
  { folder, group, target: { permissions } }: Reader,
): string | undefined {
  const needed = missing.map(
    ({ path, kind }): MissingGrant => ({ ...identity, read: [], write: [], [kind]: [path] }),
  );
  const grant = mergeGrants(needed);
  if (grant === undefined) return undefined;
  const total = new Set(missing.map(({ path, kind }) => `${kind} ${path}`)).size;
  const isCut = grant.read.length + grant.write.length < total;
  const part = isCut ? ` all ${total} paths, which begin with` : '';
  if (group !== undefined)
    return `the group ${group.name} has no access to a path outside its folder, ${folder}. To use the group's own secret, write ./NAME. If every namespace of the group may use the path, ask your platform team to add to the group${part}: ${formatPaths(grant)}`;
  const cause = `a path outside ${folder} needs a grant, which ${APPLY_COMMAND} creates`;
  const isPod = identity.serviceAccount !== undefined;
  const narrower =
    !isPod || ownServiceAccount(grant)
      ? ''
      : ' To limit the grant to this pod, give the pod a service account of its own.';
  if (permissions === undefined)
    return `${cause}.${narrower} Ask your platform team whether access.yaml has${part}: ${formatGrant(grant)}`;
  const reserved = missing.find((one) => permissions.isGrantedInNamespace(identity, one));
  if (reserved === undefined)
    return `${cause}.${narrower} If the secret's owners agree, ask your platform team to add to access.yaml${part}: ${formatGrant(grant)}`;
  if (!isPod)
    return `${reserved.path} is granted only to service accounts, and such a grant doesn't apply to a VaultSecret. Let the pod read the secret itself, as with vault-env. Or, if every pod of the namespace may use it, ask your platform team to add to access.yaml${part}: ${formatGrant(grant)}`;
  // A grant for the whole namespace would undo what the file's author has intended.
  const narrow = { ...grant, serviceAccount: ownServiceAccount(grant) ?? 'SERVICE-ACCOUNT' };
  return `${reserved.path} is granted only to other service accounts than this pod's, ${identity.serviceAccount}. If the pod may use it, run it with a service account of its own, and ask your platform team to add to access.yaml${part}: ${formatGrant(narrow)}`;
}

/** Only the namespace role exists without anyone's help, and has rights that the check knows. */
export function neededRole(planned: PlannedPod): Finding[] {
  const { policy, pod, locate } = planned;
  if (!policy.asksUs || policy.loginMethod === 'namespace') return [];
  const key = policy.loginMethod === 'role' ? ANNOTATION.role : ANNOTATION.approle;
  const message = `the role ${text(annotationsOf(pod)[key])} was not checked. Ask your platform team whether this pod is allowed to use it, and which paths it can read`;
  return [untried(planned, warning('needs-role', message, locate.annotation(key)))];
}
