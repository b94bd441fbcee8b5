import { type Fields, fields, text } from '../../base/json.ts';
import type { WatchedNamespaces } from '../../base/pattern.ts';
import { sanitize } from '../../base/sanitize.ts';
import type { KubeClient } from '../../kube/api/kube-client.ts';
import { isKubeError, type KubeError } from '../../kube/api/kube-error.ts';
import { about, type Finding } from '../finding.ts';
import { ask } from './ask.ts';

/** Has the API server review something, which every user may do. Returns the `status` of its answer. */
async function review(
  client: KubeClient,
  name: string,
  value: { readonly apiVersion: string; readonly kind: string; readonly spec?: object },
): Promise<Fields | KubeError> {
  const answer = await ask(client, {
    name,
    method: 'POST',
    path: `/apis/${value.apiVersion}/${value.kind.toLowerCase()}s`,
    body: { contentType: 'application/json', value },
  });
  return isKubeError(answer) ? answer : fields(answer['status']);
}

/** The user whose permissions are checked. */
interface CheckedUser {
  /** The impersonated user, if any. */
  readonly as: string | undefined;
  /**
   * Whether we are neither the controller nor impersonate it, so that the results may not apply to
   * it.
   */
  readonly isAnother: boolean;
}

/** Checks that the API server accepts us, and that we are the controller's user. */
export async function examineIdentity(
  client: KubeClient,
  { as, isAnother }: CheckedUser,
): Promise<Finding> {
  const it = about('kubernetes.identity');
  const request = { apiVersion: 'authentication.k8s.io/v1', kind: 'SelfSubjectReview' };
  const status = await review(client, 'look up the current user', request);
  // Kubernetes before 1.28 has no SelfSubjectReview.
  if (isKubeError(status) && status.kind !== 'notFound') {
    const remedy =
      as !== undefined && status.kind === 'forbidden'
        ? 'ask for the right to impersonate it, or omit --as'
        : 'check whether the credentials have expired, or belong to another cluster';
    return it.failed(`the API server does not accept the requests: ${status.detail}`, remedy);
  }
  const name = isKubeError(status) ? undefined : text(fields(status['userInfo'])['username']);
  const user = sanitize(name ?? as ?? 'an unknown user');
  if (!isAnother) return it.ok(`the API server authenticates these requests as ${user}`);
  const reason = `the following findings apply to ${user}, not to the controller's service account`;
  return it.warning(reason, 'impersonate it with --as kubernetes-vault, once it exists');
}

/** A permission that the user needs or should have. */
interface Right {
  readonly verb: string;
  readonly group: string;
  readonly resource: string;
  /** Undefined: all namespaces. */
  readonly namespace: string | undefined;
  /** The name of a single object. Undefined: all objects. */
  readonly name?: string | undefined;
  /** Distinguishes permissions with the same verb and resource. */
  readonly subject?: string;
  /** What fails without it. Undefined: everything. */
  readonly without: string | undefined;
}

/** The Service of the controllers. Their Lease has the same name. */
export interface OwnService {
  readonly serviceNamespace: string;
  readonly service: string;
  /** The Lease of the Raft cluster. Undefined without Raft. */
  readonly clusterLease?: string;
}

/** The permissions of the controller. */
export function rightsOfController(watched: WatchedNamespaces, own: OwnService): Right[] {
  const namespace = watched.kind === 'one' ? watched.name : undefined;
  const pods = { group: '', resource: 'pods', namespace, without: undefined };
  const without = 'no Events will explain why a pod is waiting';
  const events = { group: '', resource: 'events', namespace, without };
  return [
    { ...pods, verb: 'list' },
    { ...pods, verb: 'watch' },
    { ...events, verb: 'create' },
    { ...events, verb: 'patch' },
    ...rightsOfMember(own),
  ];
}

const LEASE_VERBS = ['get', 'list', 'watch', 'patch'];

/**
 * The permissions for the election. A controller that cannot write the Lease never becomes the
 * leader.
 */
function rightsOfMember(own: OwnService): Right[] {
  const { serviceNamespace: namespace, service, clusterLease: name } = own;
  const group = 'coordination.k8s.io';
  const leases = { group, resource: 'leases', namespace, without: undefined };
  const without = 'the controllers use Endpoints instead, if they are allowed to';
  const slices = { group: 'discovery.k8s.io', resource: 'endpointslices', namespace, without };
  const ofCluster = (verb: string) => ({
    ...leases,
    verb,
    name,
    subject: `${verb} leases/${name}`,
  });
  return [
    ...LEASE_VERBS.map((verb) => ({ ...leases, verb, name: service })),
    { ...leases, verb: 'create' },
    ...(name === undefined ? [] : LEASE_VERBS.map(ofCluster)),
    { ...slices, verb: 'list' },
    { ...slices, verb: 'watch' },
  ];
}

const RBAC = 'rbac.authorization.k8s.io';
/** What the manifests contain, by API group. */
const IN_HOME_NAMESPACE: Readonly<Record<string, readonly string[]>> = {
  '': ['serviceaccounts', 'configmaps', 'services'],
  apps: ['deployments'],
  policy: ['poddisruptionbudgets'],
  'networking.k8s.io': ['networkpolicies'],
  [RBAC]: ['roles', 'rolebindings'],
};

/** The permissions for installing the controller. */
export function rightsOfInstaller(watched: WatchedNamespaces, home: string): Right[] {
  const without = 'someone with this permission has to apply the manifests';
  const create = (group: string, resource: string, namespace?: string): Right => {
    const isElsewhere = namespace !== undefined && namespace !== home;
    const subject = `create ${resource} in ${namespace}`;
    return { verb: 'create', group, resource, namespace, without, ...(isElsewhere && { subject }) };
  };
  const inHome = Object.entries(IN_HOME_NAMESPACE).flatMap(([group, resources]) =>
    resources.map((resource) => create(group, resource, home)),
  );
  return [create('', 'namespaces'), ...inHome, ...rolesForPods()];

  function rolesForPods(): Right[] {
    if (watched.kind === 'matching') {
      return [create(RBAC, 'clusterroles'), create(RBAC, 'clusterrolebindings')];
    }
    if (watched.name === home) return [];
    return [create(RBAC, 'roles', watched.name), create(RBAC, 'rolebindings', watched.name)];
  }
}

export async function examineRight(client: KubeClient, right: Right): Promise<Finding> {
  const { verb, group, resource, namespace, name, without } = right;
  const what = `${verb} ${resource}`;
  const where = namespace === undefined ? 'in all namespaces' : `in namespace ${namespace}`;
  const it = about('kubernetes.rights', right.subject ?? what);
  const unknown = (why: string) =>
    it.warning(
      `cannot find out whether this is allowed: ${why}`,
      `check with: kubectl auth can-i ${what}`,
    );
  const status = await review(client, `review whether we may ${what}`, {
    apiVersion: 'authorization.k8s.io/v1',
    kind: 'SelfSubjectAccessReview',
    spec: { resourceAttributes: { verb, group, resource, namespace, name } },
  });
  if (isKubeError(status)) return unknown(status.message);
  const { allowed, evaluationError } = status;
  if (allowed === true) return it.ok(`allowed ${where}`);
  if (allowed !== false || text(evaluationError)) return unknown('the API server does not say');
  const rule = `{apiGroups: ["${group}"], resources: [${resource}], verbs: [${verb}]}`;
  const kind = namespace === undefined ? 'a ClusterRole' : `a Role in namespace ${namespace}`;
  const remedy = `grant ${kind} with ${rule}`;
  if (without === undefined) return it.failed(`not allowed ${where}`, remedy);
  return it.warning(`not allowed ${where}: ${without}`, remedy);
}
