import type { KubeObject } from '../chart/rendered-chart.ts';
import { until } from '../until.ts';
import type { Plane } from './plane.ts';

const GROUP = 'rbac.authorization.k8s.io';
const RBAC = `/apis/${GROUP}/v1`;
/** Each includes the one before it. */
const ROLES = ['view', 'edit', 'admin'] as const;

/** Returns the environment of a new user who has one of Kubernetes' own ClusterRoles in one namespace. */
export async function teamMember(
  kube: Plane,
  namespace: string,
  role: (typeof ROLES)[number],
): Promise<{ readonly KUBECONFIG: string }> {
  await aggregateRoles(kube);
  const metadata = { name: role };
  await kube.request('POST', `/api/v1/namespaces/${namespace}/serviceaccounts`, { metadata });
  await kube.request('POST', `${RBAC}/namespaces/${namespace}/rolebindings`, {
    metadata,
    roleRef: { apiGroup: GROUP, kind: 'ClusterRole', name: role },
    subjects: [{ kind: 'ServiceAccount', name: role, namespace }],
  });
  // The API server authorizes from a cache, which learns of the role and of its binding a little later.
  const spec = {
    user: `system:serviceaccount:${namespace}:${role}`,
    resourceAttributes: { namespace, verb: 'list', resource: 'pods' },
  };
  await until(`the role ${role} is in effect`, async () => {
    const reviews = '/apis/authorization.k8s.io/v1/subjectaccessreviews';
    return (await kube.request<KubeObject>('POST', reviews, { spec })).status.allowed;
  });
  return kube.laptop({ token: await kube.serviceAccountToken(namespace, role) });
}

/** Without a controller manager, these roles have no rules. */
async function aggregateRoles(kube: Plane): Promise<void> {
  for (const role of ROLES) {
    const parts = `${RBAC}/clusterroles?labelSelector=${GROUP}/aggregate-to-${role}`;
    const { items } = await kube.request<{ items: KubeObject[] }>('GET', parts);
    const rules = items.flatMap((part) => part.rules);
    await kube.request('PATCH', `${RBAC}/clusterroles/${role}`, { rules });
  }
}
