/** The roles that Vault should have. `apply` and the Terraform file both write exactly these. */
import { NAMESPACE_ROLE_LIMITS } from '../../../controller/delivery/namespace-roles.ts';
import { CLUSTER_WRITER } from '../../../shared/wire/vault-secret.ts';
import { type AssignedRole, assignedRoles } from './assigned-roles.ts';
import { grantedNamespaces } from './grant-policies.ts';
import {
  AUDIENCES,
  CONTROLLERS_ACCOUNT,
  CONTROLLERS_ROLE,
  namesInVault,
  WRITER_ROLE,
} from './plan.ts';
import type { PolicyPlan } from './policy-plan.ts';

export interface SetupRole {
  /** A `login` role is at the JWT mount. A `namespace` role is the AppRole of a namespace with grants, a group or a service account. */
  readonly kind: 'login' | 'namespace';
  readonly name: string;
  readonly path: string;
  /** In the form in which Vault returns them, so that they can be compared: durations in seconds, and lists as lists. */
  readonly settings: Readonly<Record<string, unknown>>;
}

/** The claim of a service account token that names its namespace, as a JSON pointer. */
export const NAMESPACE_CLAIM = '/kubernetes.io/namespace';

/** The settings of the role `role-id`, with which a pod fetches the role_id of its namespace. */
export function roleIdLogin(cluster: string) {
  return {
    role_type: 'jwt',
    bound_audiences: [AUDIENCES.pods],
    user_claim: NAMESPACE_CLAIM,
    user_claim_json_pointer: true,
    token_policies: [namesInVault(cluster).ownRoleId],
    token_no_default_policy: true,
    token_type: 'batch',
    token_ttl: 30,
  };
}

export function setupRoles(plan: PolicyPlan): SetupRole[] {
  const names = namesInVault(plan.cluster.name);
  const login = (name: string, settings: SetupRole['settings']): SetupRole => ({
    kind: 'login',
    name,
    path: `auth/${names.accounts}/role/${name}`,
    settings: { role_type: 'jwt', ...settings },
  });
  const ofProgram = (name: typeof CONTROLLERS_ROLE | typeof WRITER_ROLE, account: string) =>
    login(name, {
      bound_audiences: [AUDIENCES[name]],
      user_claim: 'sub',
      bound_subject: `system:serviceaccount:${plan.namespace}:${account}`,
      token_policies: [names[name]],
      token_period: 60 * 60,
    });
  // The controllers may create only roles without a second policy. Apart from their policies, these are the same as theirs.
  const appRole = (name: string, withGrantsOf: readonly string[]): SetupRole => ({
    kind: 'namespace',
    name,
    path: `auth/${names.pods}/role/${name}`,
    settings: {
      token_policies: [...withGrantsOf.map((one) => names.grantsPrefix + one), names.ownFolder],
      ...NAMESPACE_ROLE_LIMITS,
    },
  });
  const assigned = assignedRoles(plan);
  return [
    login('role-id', {
      ...roleIdLogin(plan.cluster.name),
      ...(plan.namespaces && {
        bound_claims_type: 'glob',
        bound_claims: { [NAMESPACE_CLAIM]: plan.namespaces },
      }),
    }),
    ofProgram(CONTROLLERS_ROLE, CONTROLLERS_ACCOUNT),
    ...(plan.realSecrets ? [ofProgram(WRITER_ROLE, CLUSTER_WRITER)] : []),
    ...assigned.map((one) =>
      login(one.role, {
        ...roleIdLogin(plan.cluster.name),
        token_policies: [names.roleIdPrefix + one.role],
        ...boundTo(one),
      }),
    ),
    ...grantedNamespaces(plan).map((name) => appRole(name, [name])),
    // The namespace's policy is attached even before it exists, so that a first grant reaches these pods too.
    ...assigned.map((one) =>
      appRole(one.role, one.kind === 'group' ? [one.role] : [one.role, one.namespace]),
    ),
  ];
}

/** Which service account tokens get the role_id of an assigned role. */
function boundTo(assigned: AssignedRole): SetupRole['settings'] {
  if (assigned.kind === 'service-account')
    return { bound_subject: `system:serviceaccount:${assigned.namespace}:${assigned.name}` };
  return {
    bound_claims_type: 'glob',
    bound_claims: { [NAMESPACE_CLAIM]: assigned.namespaces },
    // Vault keeps an entity for each value of this claim, and a preview must leave nothing behind.
    user_claim: 'iss',
    user_claim_json_pointer: false,
  };
}
