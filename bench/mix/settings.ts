import { setupValues } from '../../src/cli/common/access/values.ts';
import { NAMESPACE_ROLE_LIMITS } from '../../src/controller/delivery/namespace-roles.ts';
import { CONTROLLER_NAMESPACE } from '../rig/names.ts';

export const CLUSTER = 'bench';
/** The engine for one-time SSH passwords issues leases as that for databases does, and needs no server. */
export const LEASE_MOUNT = 'ssh';
export const TOKEN_SECONDS = NAMESPACE_ROLE_LIMITS.token_period;
export const HOME = { namespace: CONTROLLER_NAMESPACE, service: 'kubernetes-vault' };

const { namespaceRoles, healing, tokens, watchNamespace } = setupValues(
  {
    cluster: { name: CLUSTER, id: CLUSTER, issuer: '', keys: [], policyApi: 'v1' },
    vault: { address: '', addressForPods: '', ca: undefined },
    kv: 'secret',
    folder: 'apps',
    namespace: HOME.namespace,
  },
  true,
);

export const NAMESPACE_ROLES = { ...namespaceRoles, enabled: undefined };

/** The configuration that the chart makes of `setup`'s values, and the lease mount that the guide on databases adds. */
export function likeSetup(reversePort: number, maxChecksPerSecond?: number): object {
  return {
    kubernetes: { watchNamespace, serviceNamespace: HOME.namespace, service: HOME.service },
    authorization: { rules: [] },
    namespaceRoles: { ...NAMESPACE_ROLES, reversePort },
    healing,
    tokens,
    rollouts: { enabled: true, leaseMounts: [LEASE_MOUNT], maxChecksPerSecond },
  };
}
