import { creationLimits } from '../../../src/cli/common/access/role-creation.ts';
import { NAMESPACE_ROLE, type TokenIssuer } from '../vault/service-accounts.ts';
import type { Installation, PodWish } from './installation.ts';

/** The rule that lets the controller create a role with this policy. `role` is a path such as `auth/pods/role/+`. */
export function creationRule(role: string, policy = NAMESPACE_ROLE.token_policies): string {
  const { required, allowed, denied } = creationLimits(policy);
  return `path "${role}" {
    capabilities = ["create"]
    required_parameters = ${required}
    allowed_parameters = ${allowed}
    denied_parameters = ${denied}
  }`;
}

/** The rules that let the controller mint and destroy the secret_ids of that role. */
export function mintRules(role: string): string {
  return `path "${role}/secret-id" { capabilities = ["update"] }
  path "${role}/secret-id-accessor/destroy" { capabilities = ["update"] }`;
}

/** Makes pods with a role of their namespace, for a Vault that `namespaceRolesOn` has prepared. */
export function namespacePods(home: Installation, issuer: TokenIssuer) {
  return (namespace: string, role?: string): PodWish => ({
    namespace,
    role: role ?? namespace,
    environment: {
      VAULT_ROLE_ID: undefined,
      VAULT_ROLE_ID_LOGIN: 'role-id',
      VAULT_APPROLE_MOUNT: 'pods',
      VAULT_LOGIN_MOUNT: 'accounts',
      VAULT_LOGIN_TOKEN_FILE: home.write(`${namespace}.jwt`, issuer.token({ namespace })),
    },
    but: (pod) => pod.withNamespaceRole(role),
  });
}
