/** Names the permissions in Kubernetes that a real run requires besides Helm's, and that a dry run doesn't use. */
import type { KubeClient } from '../../shared/kube/api/kube-client.ts';
import { isKubeError } from '../../shared/kube/api/kube-error.ts';
import { review } from '../../shared/kube/self-review.ts';
import type { AccessReview } from '../../shared/wire/kubernetes.ts';
import type { Rendering } from './rendering.ts';

interface Permission {
  readonly namespace: string;
  readonly group: string;
  readonly resource: string;
  readonly verbs: readonly string[];
}

const FOR_LOCK: Permission = {
  namespace: 'default',
  group: 'coordination.k8s.io',
  resource: 'leases',
  verbs: ['get', 'create', 'patch', 'delete'],
};

function forDoctor(namespace: string): Permission[] {
  const verbs = ['list', 'create', 'delete'];
  return [
    ...['pods', 'configmaps', 'serviceaccounts'].map((resource) => ({ group: '', resource })),
    { group: 'networking.k8s.io', resource: 'networkpolicies' },
  ].map((one) => ({ ...one, namespace, verbs }));
}

/** @param rendering undefined if the run leaves Helm to someone else */
export async function warnOfPermissions(
  client: KubeClient,
  namespace: string,
  rendering: Rendering | undefined,
): Promise<string[]> {
  const required = [FOR_LOCK, ...(rendering?.controllers ? forDoctor(namespace) : [])];
  const lines = (await Promise.all(required.map((one) => describeIfMissing(client, one)))).flat();
  if (lines.length === 0) return [];
  return [
    "warning: a real run locks a Lease, and creates the doctor's pod if it runs Helm. Whoever runs it needs these permissions, which you don't have:",
    ...lines,
  ];
}

async function describeIfMissing(
  client: KubeClient,
  { verbs, ...target }: Permission,
): Promise<string[]> {
  const denials = await Promise.all(verbs.map((verb) => isDenied(client, { ...target, verb })));
  const missing = verbs.filter((_, index) => denials[index]);
  if (missing.length === 0) return [];
  return [`  in the namespace ${target.namespace}: ${missing.join(', ')} on ${target.resource}`];
}

async function isDenied(client: KubeClient, resourceAttributes: object): Promise<boolean> {
  const answer = await review<AccessReview>(client, 'review a permission', {
    apiVersion: 'authorization.k8s.io/v1',
    kind: 'SelfSubjectAccessReview',
    spec: { resourceAttributes },
  });
  return !isKubeError(answer) && answer.status?.allowed === false;
}
