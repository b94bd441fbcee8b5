import { namespaceRoleParameters } from '../delivery/namespace-roles.ts';
import { namespacePlaceholder, rolePlaceholder } from '../vault/policy-templates.ts';
import { ROLE_SETTING_PATHS } from '../vault/role-settings.ts';
import { namesInVault, type SetupPlan } from './plan.ts';

/** What only Vault knows. The script passes references to its own variables. */
export interface KnownToVault {
  readonly accountsAccessor: string;
  readonly podsAccessor: string;
  /** The folder as a policy names it: `secret/data/apps` in KV 2, and `secret/apps` in KV 1. */
  readonly dataPath: string;
  /** `read` in KV 2. `deny` in KV 1, where a path with `metadata/` would be an ordinary secret. */
  readonly onMetadata: string;
}

type PolicyPlan = Pick<SetupPlan, 'kv' | 'folder' | 'namespace'> & {
  readonly cluster: { readonly name: string };
};

/** The texts of the three policies, by their names. */
export function setupPolicies(plan: PolicyPlan, known: KnownToVault): Record<string, string> {
  const { pods, ownRoleId, ownFolder, controllers } = namesInVault(plan.cluster.name);
  const namespace = namespacePlaceholder(known.accountsAccessor);
  const role = rolePlaceholder(known.podsAccessor);
  return {
    [ownRoleId]: `# A service account token gets the role_ids of its namespace (shop, shop.ledger), and nothing else.
path "auth/${pods}/role/${namespace}/role-id" { capabilities = ["read"] }
path "auth/${pods}/role/${namespace}.*" { capabilities = ["read"] }
# The controllers' namespace gets none, or they would hold both keys.
path "auth/${pods}/role/${plan.namespace}/role-id" { capabilities = ["deny"] }
path "auth/${pods}/role/${plan.namespace}.*" { capabilities = ["deny"] }`,
    [ownFolder]: `# A pod reads the folder that is named like its role.
path "${known.dataPath}/${role}/*" { capabilities = ["read"] }`,
    [controllers]: controllersPolicy(plan, known),
  };
}

function controllersPolicy({ cluster, kv, folder }: PolicyPlan, known: KnownToVault): string {
  const { accounts, pods, ownRoleId, ownFolder, controllers } = namesInVault(cluster.name);
  const shape = Object.entries(namespaceRoleParameters(ownFolder));
  const settings = Object.values(ROLE_SETTING_PATHS).map(
    (path) => `path "auth/${pods}/role/+/${path}" { capabilities = ["read"] }`,
  );
  return `# Create roles of exactly this shape. The controllers can neither change a role nor learn its role_id.
path "auth/${pods}/role/+" {
  capabilities        = ["create"]
  required_parameters = [${shape.map(([name]) => `"${name}"`).join(', ')}]
  allowed_parameters  = { ${shape.map(([name, value]) => `${name} = ["${value}"]`).join(', ')} }
  # Vault 1.21 and later take an empty value for a list with nothing forbidden in it, and would store "no limit".
  denied_parameters   = { ${shape.map(([name]) => `${name} = ["", []]`).join(', ')} }
}
# Mint wrapped secret_ids, and destroy unused ones.
path "auth/${pods}/role/+/secret-id" {
  capabilities     = ["update"]
  min_wrapping_ttl = "1s"
}
path "auth/${pods}/role/+/secret-id-accessor/destroy" { capabilities = ["update"] }
# Renew each pod's token while the pod lives, and revoke it afterwards.
path "auth/token/lookup-accessor" { capabilities = ["update"] }
path "auth/token/renew-accessor" { capabilities = ["update"] }
path "auth/token/revoke-accessor" { capabilities = ["update"] }
# See that a secret has a new version, for rollouts. Metadata holds no values.
path "${kv}/metadata/${folder}/*" { capabilities = ["${known.onMetadata}"] }
# Let the doctor check what setup has created.
path "sys/mounts/auth/${accounts}" { capabilities = ["read"] }
path "sys/mounts/auth/${pods}" { capabilities = ["read"] }
path "auth/${accounts}/config" { capabilities = ["read"] }
path "auth/${accounts}/role/role-id" { capabilities = ["read"] }
path "sys/policies/acl/${ownRoleId}" { capabilities = ["read"] }
path "sys/policies/acl/${ownFolder}" { capabilities = ["read"] }
path "sys/policies/acl/${controllers}" { capabilities = ["read"] }
# Let the doctor check the shape of each role. None of these paths shows a role_id.
path "auth/${pods}/role" { capabilities = ["list"] }
${settings.join('\n')}`;
}
