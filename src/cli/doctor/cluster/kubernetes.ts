/** Which user the API server takes us for, and what that user may do. */

import { advise, runnable } from '../../../shared/base/advice.ts';
import { patience } from '../../../shared/base/patience.ts';
import type { WatchedNamespaces } from '../../../shared/base/pattern.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import type { ControllerSettings } from '../../../shared/config/settings.ts';
import { impersonating, type KubeCredentials } from '../../../shared/kube/api/credentials.ts';
import {
  createKubeClient,
  type KubeClient,
  patientKubeClient,
} from '../../../shared/kube/api/kube-client.ts';
import { formatRbacRule, isKubeError } from '../../../shared/kube/api/kube-error.ts';
import { review } from '../../../shared/kube/self-review.ts';
import type { AccessReview, SelfSubjectReview } from '../../../shared/wire/kubernetes.ts';
import type { DoctorDeps } from '../deps.ts';
import { about, type Finding } from '../finding.ts';
import { isUsable } from '../probe.ts';
import { examineApiServer } from './api-server.ts';

/** Has clients for further checks, unless no further requests are possible. */
interface Kubernetes {
  readonly findings: readonly Finding[];
  readonly clients?: {
    /** Impersonates the controller if `--as` is given. */
    readonly controller: KubeClient;
    /** Uses the credentials of the user who runs the doctor. */
    readonly own: KubeClient;
  };
}

/** Checks the API server, which user it authenticates us as, and what that user may do. */
export async function examineKubernetes(deps: DoctorDeps): Promise<Kubernetes> {
  const { credentials, command, settings, inPod, clock, progress, atEnd } = deps;
  const findings = await examineApiServer(credentials, clock);
  if (!isUsable(findings)) return { findings };

  const { watch, serviceNamespace } = settings.kubernetes;
  const patiently = patience('the API server', clock, progress);
  const connect = (user: KubeCredentials) =>
    atEnd.adopt(patientKubeClient(createKubeClient(user, clock), patiently), (client) =>
      client.close(),
    );
  const as = command.as === undefined ? undefined : userOf(command.as, serviceNamespace);
  const controller = connect(as === undefined ? credentials : impersonating(credentials, as));
  // Before the installation there is no service account to impersonate.
  const isAnother = !command.pre && as === undefined && !inPod;
  findings.push(await examineIdentity(controller, { as, isAnother }));
  if (!isUsable(findings)) return { findings };

  const rights = command.pre
    ? rightsOfInstaller(watch, serviceNamespace)
    : [
        ...rightsOfController(settings.kubernetes, settings.election.kind),
        ...rightsToStopPods(settings),
        ...rightsToFollowWriter(settings),
      ];
  findings.push(...(await Promise.all(rights.map((right) => examineRight(controller, right)))));
  // The other checks are still useful with missing permissions.
  return { findings, clients: { controller, own: connect(credentials) } };
}

/** Accepts `NAME` and `NAMESPACE/NAME` for a service account, or a user name that contains a colon. */
function userOf(account: string, home: string): string {
  if (account.includes(':')) return account;
  const [first = '', second] = account.split('/', 2);
  const [namespace, name] = second === undefined ? [home, first] : [first, second];
  return `system:serviceaccount:${namespace}:${name}`;
}

/**
 * Checks that the API server accepts us, and that we are the controller's user. With `isAnother`, we
 * neither are the controller nor impersonate it, so the results may not apply to it.
 */
export async function examineIdentity(
  client: KubeClient,
  { as, isAnother }: { readonly as: string | undefined; readonly isAnother: boolean },
): Promise<Finding> {
  const it = about('kubernetes.identity');
  const answer = await review<SelfSubjectReview>(client, 'look up the current user', {
    apiVersion: 'authentication.k8s.io/v1',
    kind: 'SelfSubjectReview',
  });
  if (isKubeError(answer) && answer.retryable) {
    return it.failed(
      `the API server does not serve the requests: ${answer.detail}`,
      'check each API server behind this address, and the network on the way, and try again',
    );
  }
  // Kubernetes before 1.28 has no SelfSubjectReview.
  if (isKubeError(answer) && answer.kind !== 'notFound') {
    const remedy =
      as !== undefined && answer.kind === 'forbidden'
        ? 'request permission to impersonate it, or omit --as'
        : 'check whether the credentials have expired, or belong to another cluster';
    return it.failed(`the API server does not accept the requests: ${answer.detail}`, remedy);
  }
  const name = isKubeError(answer) ? undefined : answer.status?.userInfo?.username;
  const user = sanitize(name || as || 'an unknown user');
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
  readonly name?: string;
  /** Distinguishes permissions with the same verb and resource. */
  readonly subject?: string;
  /** What fails without it. Undefined: everything. */
  readonly without?: string;
}

const LEASE_VERBS = ['get', 'list', 'watch', 'patch'];

export function rightsOfController(
  kubernetes: Pick<ControllerSettings['kubernetes'], 'watch' | 'serviceNamespace' | 'service'>,
  election: ControllerSettings['election']['kind'],
): Right[] {
  const { watch, serviceNamespace: home, service } = kubernetes;
  const watched = { group: '', namespace: watch.kind === 'one' ? watch.name : undefined };
  // A controller that cannot write the Lease never becomes the leader.
  const leases = { group: 'coordination.k8s.io', resource: 'leases', namespace: home };
  const slices = { group: 'discovery.k8s.io', resource: 'endpointslices', namespace: home };
  const withoutEvents = 'no Events will explain why a pod is waiting';
  const withoutWarnings = 'in a large cluster, the leader needs longer to notice a stale secret';
  const withoutWriters = 'a missing writer of real Secrets is not reported';
  const reviews = { group: 'authorization.k8s.io', resource: 'localsubjectaccessreviews' };
  const withoutReviews = 'a real Secret gets no Events and starts no rollouts';
  const withoutSlices = 'the controllers use Endpoints instead, if they are allowed to';
  const ofRaft = (verb: string) => {
    const name = `${service}-cluster`;
    return { ...leases, verb, name, subject: `${verb} leases/${name}` };
  };
  return [
    ...each(['list', 'watch'], { ...watched, resource: 'pods' }),
    ...each(['create', 'patch'], { ...watched, resource: 'events', without: withoutEvents }),
    ...each(['list', 'watch'], { ...watched, resource: 'events', without: withoutWarnings }),
    { ...watched, verb: 'list', group: 'apps', resource: 'deployments', without: withoutWriters },
    { ...watched, ...reviews, verb: 'create', without: withoutReviews },
    ...each(LEASE_VERBS, { ...leases, name: service }),
    { ...leases, verb: 'create' },
    ...(election === 'lease' ? [] : LEASE_VERBS.map(ofRaft)),
    ...each(['list', 'watch'], { ...slices, without: withoutSlices }),
  ];
}

/** The controllers read these before a rollout or healing stops a pod. */
function rightsToStopPods({
  kubernetes: { watch },
  rollouts,
  healing,
}: ControllerSettings): Right[] {
  if (!rollouts.enabled && !healing.enabled) return [];
  const namespace = watch.kind === 'one' ? watch.name : undefined;
  const without = 'the controllers stop no running pod, so a StatefulSet gets no changed secret';
  return [
    { verb: 'list', group: '', resource: 'resourcequotas', namespace, without },
    { verb: 'list', group: 'policy', resource: 'poddisruptionbudgets', namespace, without },
  ];
}

function rightsToFollowWriter({ kubernetes, realSecrets }: ControllerSettings): Right[] {
  // The rights for the watched namespaces cover the controllers' own, unless there is only one.
  if (!realSecrets.enabled || kubernetes.watch.kind !== 'one') return [];
  const namespace = kubernetes.serviceNamespace;
  const without = "the leader cannot follow the cluster's writer";
  return [
    ...each(['list', 'watch'], { group: '', resource: 'pods', namespace, without }),
    { verb: 'list', group: 'apps', resource: 'deployments', namespace, without },
  ].map((right) => ({ ...right, subject: `${right.verb} ${right.resource} in ${namespace}` }));
}

function each(verbs: readonly string[], right: Omit<Right, 'verb'>): Right[] {
  return verbs.map((verb) => ({ ...right, verb }));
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
  const always = [create('', 'namespaces'), ...inHome];
  if (watched.kind === 'matching') {
    return [...always, create(RBAC, 'clusterroles'), create(RBAC, 'clusterrolebindings')];
  }
  const { name } = watched;
  if (name === home) return always;
  return [...always, create(RBAC, 'roles', name), create(RBAC, 'rolebindings', name)];
}

export async function examineRight(client: KubeClient, right: Right): Promise<Finding> {
  const { verb, group, resource, namespace, name, without } = right;
  const what = `${verb} ${resource}`;
  const where = namespace === undefined ? 'in all namespaces' : `in namespace ${namespace}`;
  const it = about('kubernetes.rights', right.subject ?? what);
  const tryIt = advise`check with: ${runnable(`kubectl auth can-i ${what}`)}`;
  const unknown = (why: string) =>
    it.warning(`cannot find out whether this is allowed: ${why}`, tryIt);
  const answer = await review<AccessReview>(client, `review whether we may ${what}`, {
    apiVersion: 'authorization.k8s.io/v1',
    kind: 'SelfSubjectAccessReview',
    spec: { resourceAttributes: { verb, group, resource, namespace, name } },
  });
  if (isKubeError(answer)) return unknown(answer.message);
  const { allowed, evaluationError } = answer.status ?? {};
  if (allowed === true) return it.ok(`allowed ${where}`);
  if (allowed !== false || evaluationError) return unknown('the API server does not say');
  const kind = namespace === undefined ? 'a ClusterRole' : `a Role in namespace ${namespace}`;
  const remedy = `grant ${kind} with ${formatRbacRule(right)}`;
  if (without === undefined) return it.failed(`not allowed ${where}`, remedy);
  return it.warning(`not allowed ${where}: ${without}`, remedy);
}
