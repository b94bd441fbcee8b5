import { formatDuration } from '../../shared/base/duration.ts';
import type { VaultClient } from '../../shared/vault/client/vault-client.ts';
import { FinalVaultError, vaultFailure } from '../../shared/vault/client/vault-error.ts';
import { allows, readCapabilities } from '../../shared/vault/token.ts';
import { type NamespaceRole, qualifiedName } from '../../shared/wire/role.ts';
import type { CredentialSource, VaultFailure } from './credential-source.ts';
import type { DeliveryReport } from './reporters/delivery-report.ts';

/** The limits of a namespace's role, whoever creates it. The durations are in seconds, as Vault returns them. */
export const NAMESPACE_ROLE_LIMITS = {
  token_period: 24 * 60 * 60,
  secret_id_num_uses: 1,
  secret_id_ttl: 10 * 60,
} as const;

/**
 * Returns the parameters with which a namespace's role is created. The controller's Vault policy allows exactly these
 * values, and most servers compare them as they were sent, so they would refuse `86400` in place of `24h`.
 * The controllers never change or delete a role, so it outlasts its namespace, and another `policy` applies only to new roles.
 */
export function namespaceRoleParameters(policy: string): Readonly<Record<string, string>> {
  return {
    token_policies: policy,
    token_period: formatDuration(NAMESPACE_ROLE_LIMITS.token_period * 1_000),
    secret_id_num_uses: String(NAMESPACE_ROLE_LIMITS.secret_id_num_uses),
    secret_id_ttl: formatDuration(NAMESPACE_ROLE_LIMITS.secret_id_ttl * 1_000),
  };
}

interface RoleCreationDeps {
  readonly client: VaultClient;
  /** The Vault policy that the new roles get, from the setting `namespaceRoles.policy`. */
  readonly policy: string;
  readonly report: (report: DeliveryReport) => void;
}

/** An error from Vault, together with the specific problem of the namespace role that caused it. */
class RoleError extends FinalVaultError implements VaultFailure {
  readonly roleProblem: 'mount-missing' | 'role-not-created';

  constructor(
    roleProblem: RoleError['roleProblem'],
    { request, detail }: FinalVaultError,
    explanation = '',
  ) {
    super('rejected', request, detail + explanation);
    this.roleProblem = roleProblem;
  }
}

/**
 * Wraps `source`, so that a namespace's role is created when a pod needs it and Vault does not have it. Only the role
 * that is named exactly like the namespace is created.
 */
export function withRoleCreation(
  source: CredentialSource,
  deps: RoleCreationDeps,
): CredentialSource {
  // Pods share one request for each role. Vault would accept two concurrent creations, and the second would replace the
  // role_id.
  const creations = new Map<string, Promise<FinalVaultError | undefined>>();
  const create = async (role: NamespaceRole) => {
    const refusal = await createRole(deps.client, deps.policy, role);
    if (refusal === undefined) deps.report({ kind: 'role-created', role });
    return refusal;
  };
  const createOnce = (role: NamespaceRole) => {
    const key = qualifiedName(role);
    return creations.getOrInsertComputed(key, () =>
      create(role).finally(() => creations.delete(key)),
    );
  };
  return {
    ...source,
    async mint(role, pod) {
      // A `named` role is one that an administrator manages, so the controller never creates it.
      if (role.kind === 'named') return await source.mint(role, pod);
      try {
        return await source.mint(role, pod);
      } catch (error) {
        if (isMountMissing(error)) throw new RoleError('mount-missing', error);
        if (!isRoleMissing(error) || role.name !== pod.namespace) throw error;
      }
      // Vault may refuse only because another leader has just created the role, so try to mint in any case.
      const refusal = await createOnce(role);
      try {
        return await source.mint(role, pod);
      } catch (error) {
        throw refusal && isRoleMissing(error) ? await explainRefusal(deps, role, refusal) : error;
      }
    },
  };
}

function isRoleMissing(error: unknown): boolean {
  return error instanceof FinalVaultError && error.reason === 'role-missing';
}

/** Whether the role's path has no auth method mounted, or one that is not AppRole. */
function isMountMissing(error: unknown): error is FinalVaultError {
  return error instanceof FinalVaultError && error.kind === 'missing' && !isRoleMissing(error);
}

export function rolePath({ mount, name }: NamespaceRole): string {
  return `auth/${mount}/role/${name}`;
}

/**
 * Creates the role (Vault API: AppRole, "Create/Update AppRole"). The doctor sends this request too.
 * @param policy the one that the role gets
 * @returns Vault's error if it refuses, or else undefined
 * @throws RetryableVaultError
 */
export async function createRole(
  client: VaultClient,
  policy: string,
  role: NamespaceRole,
): Promise<FinalVaultError | undefined> {
  const name = `create the role ${qualifiedName(role)}`;
  const body = namespaceRoleParameters(policy);
  try {
    await client.send({ name, method: 'POST', path: rolePath(role), body });
  } catch (error) {
    if (error instanceof FinalVaultError) return error;
    throw error;
  }
  return undefined;
}

/**
 * Finds out why Vault refused to create the role. It answers "permission denied" both if the controller's policy lacks
 * the path and if the policy allows only other parameters.
 */
async function explainRefusal(
  { client, policy }: RoleCreationDeps,
  role: NamespaceRole,
  refusal: FinalVaultError,
): Promise<RoleError> {
  if (refusal.kind !== 'denied') return new RoleError('role-not-created', refusal);
  const granted = await readCapabilities(client, [rolePath(role)]).catch(vaultFailure);
  if (granted instanceof Error) return new RoleError('role-not-created', refusal);
  const parameters = Object.entries(namespaceRoleParameters(policy)).map((pair) => pair.join('='));
  const cause = allows(granted[0] ?? [], 'create')
    ? `the controller's policy allows this path, but not the parameters ${parameters.join(' ')}`
    : `the controller's policy is missing "create" on ${rolePath(role)}`;
  return new RoleError('role-not-created', refusal, `; ${cause}`);
}
