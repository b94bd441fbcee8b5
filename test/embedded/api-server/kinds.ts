/** A kind of object that the embedded API server keeps, and what is particular about it. */
export interface Kind {
  readonly group: string;
  readonly version: string;
  readonly plural: string;
  readonly kind: string;
  readonly namespaced: boolean;
  /** Has a `status` of its own, written through the subresource alone. */
  readonly status: boolean;
  /** Fields that a field selector may name, besides metadata.name and metadata.namespace. */
  readonly fields: readonly string[];
  /** DELETE answers with the object; otherwise with a Status. */
  readonly returnsDeleted: boolean;
}

const usual = {
  version: 'v1',
  namespaced: true,
  status: false,
  fields: [],
  returnsDeleted: false,
};

/** Kept as they are written, for `rbac.ts` to read. */
const ofRbac = { ...usual, group: 'rbac.authorization.k8s.io' };

/** As the real API server's registry has them (pkg/registry, one `strategy.go` for each). */
export const KINDS = {
  namespaces: { ...usual, group: '', plural: 'namespaces', kind: 'Namespace', namespaced: false },
  pods: {
    ...usual,
    group: '',
    plural: 'pods',
    kind: 'Pod',
    status: true,
    fields: [
      'spec.nodeName',
      'spec.restartPolicy',
      'spec.schedulerName',
      'spec.serviceAccountName',
      'spec.hostNetwork',
      'status.phase',
      'status.podIP',
    ],
    returnsDeleted: true,
  },
  endpoints: { ...usual, group: '', plural: 'endpoints', kind: 'Endpoints' },
  events: {
    ...usual,
    group: '',
    plural: 'events',
    kind: 'Event',
    fields: [
      'involvedObject.kind',
      'involvedObject.namespace',
      'involvedObject.name',
      'involvedObject.uid',
      'reason',
      'type',
    ],
  },
  leases: { ...usual, group: 'coordination.k8s.io', plural: 'leases', kind: 'Lease' },
  endpointslices: {
    ...usual,
    group: 'discovery.k8s.io',
    plural: 'endpointslices',
    kind: 'EndpointSlice',
  },
  resourcequotas: {
    ...usual,
    group: '',
    plural: 'resourcequotas',
    kind: 'ResourceQuota',
    status: true,
  },
  deployments: { ...usual, group: 'apps', plural: 'deployments', kind: 'Deployment', status: true },
  services: { ...usual, group: '', plural: 'services', kind: 'Service' },
  serviceaccounts: { ...usual, group: '', plural: 'serviceaccounts', kind: 'ServiceAccount' },
  roles: { ...ofRbac, plural: 'roles', kind: 'Role' },
  rolebindings: { ...ofRbac, plural: 'rolebindings', kind: 'RoleBinding' },
  clusterroles: { ...ofRbac, plural: 'clusterroles', kind: 'ClusterRole', namespaced: false },
  clusterrolebindings: {
    ...ofRbac,
    plural: 'clusterrolebindings',
    kind: 'ClusterRoleBinding',
    namespaced: false,
  },
} as const satisfies Record<string, Kind>;

export function apiVersionOf(kind: Kind): string {
  return kind.group === '' ? kind.version : `${kind.group}/${kind.version}`;
}

/** As error messages name it: `leases.coordination.k8s.io`. */
export function qualifiedName(kind: Kind): string {
  return kind.group === '' ? kind.plural : `${kind.plural}.${kind.group}`;
}
