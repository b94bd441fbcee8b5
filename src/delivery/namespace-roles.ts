import type { VaultClient } from '../vault/client/vault-client.ts';
import { FinalVaultError, vaultFailure } from '../vault/client/vault-error.ts';
import { allows, readCapabilities } from '../vault/token.ts';
import type { CredentialSource, VaultFailure } from './credential-source.ts';
import type { DeliveryReport } from './delivery-report.ts';
import { type NamespaceRole, qualifiedName } from './role.ts';

/**
 * What the role of a namespace is created with. The controller's policy allows exactly these values, and Vault compares
 * them as they are written: `86400` in place of `24h` would be refused.
 */
export function namespaceRoleParameters(policy: string): Readonly<Record<string, string>> {
  return {
    token_policies: policy,
    token_period: '24h',
    secret_id_num_uses: '1',
    secret_id_ttl: '10m',
  };
}

interface CreationParts {
  readonly client: VaultClient;
  /** The setting `namespaceRoles.policy`. */
  readonly policy: string;
  readonly report: (report: DeliveryReport) => void;
}

/** A refusal that has an explanation of its own. */
class RoleError extends FinalVaultError implements VaultFailure {
  readonly roleProblem: 'mount-missing' | 'role-not-created';

  constructor(
    roleProblem: RoleError['roleProblem'],
    { request, detail }: FinalVaultError,
    more = '',
  ) {
    super('rejected', request, detail + more);
    this.roleProblem = roleProblem;
  }
}

/** Adds to `source` that a mint for a namespace's own role creates that role if Vault does not have it. */
export function withRoleCreation(source: CredentialSource, parts: CreationParts): CredentialSource {
  // Of two creations at the same time, Vault accepts both, and the second replaces the role_id.
  const creations = new Map<string, Promise<FinalVaultError | undefined>>();
  const createOnce = (role: NamespaceRole) => {
    const key = qualifiedName(role);
    const creation = creations.get(key) ?? create(parts, role).finally(() => creations.delete(key));
    creations.set(key, creation);
    return creation;
  };
  return {
    ...source,
    async mint(role, pod) {
      if (role.kind === 'named') return await source.mint(role, pod);
      try {
        return await source.mint(role, pod);
      } catch (error) {
        if (isMountMissing(error)) throw new RoleError('mount-missing', error);
        if (!isRoleMissing(error) || role.name !== pod.namespace) throw error;
      }
      // A refusal may only mean that another leader has just created the role, so the mint decides.
      const refusal = await createOnce(role);
      try {
        return await source.mint(role, pod);
      } catch (error) {
        throw refusal && isRoleMissing(error) ? await explainRefusal(parts, role, refusal) : error;
      }
    },
  };
}

function isRoleMissing(error: unknown): boolean {
  return error instanceof FinalVaultError && /role ".*" does not exist/.test(error.detail);
}

/** Nothing is mounted there, or a method of another type. */
function isMountMissing(error: unknown): error is FinalVaultError {
  return error instanceof FinalVaultError && error.kind === 'missing' && !isRoleMissing(error);
}

function pathOf({ mount, name }: NamespaceRole): string {
  return `auth/${mount}/role/${name}`;
}

/**
 * Vault API: AppRole, "Create/Update AppRole".
 * @returns Vault's refusal, if any
 * @throws RetryableVaultError
 */
async function create({ client, policy, report }: CreationParts, role: NamespaceRole) {
  const name = `create the role ${qualifiedName(role)}`;
  const body = namespaceRoleParameters(policy);
  try {
    await client.send({ name, method: 'POST', path: pathOf(role), body });
  } catch (error) {
    if (error instanceof FinalVaultError) return error;
    throw error;
  }
  report({ kind: 'role-created', role });
  return undefined;
}

/** Vault says only "permission denied", whether the policy lacks the path or allows other parameters. */
async function explainRefusal(
  { client, policy }: CreationParts,
  role: NamespaceRole,
  refusal: FinalVaultError,
): Promise<RoleError> {
  if (refusal.kind !== 'denied') return new RoleError('role-not-created', refusal);
  const granted = await readCapabilities(client, [pathOf(role)]).catch(vaultFailure);
  if (granted instanceof Error) return new RoleError('role-not-created', refusal);
  const parameters = Object.entries(namespaceRoleParameters(policy)).map((pair) => pair.join('='));
  const cause = allows(granted[0] ?? [], 'create')
    ? `the controller's policy allows this path, but not the parameters ${parameters.join(' ')}`
    : `the controller's policy lacks "create" on ${pathOf(role)}`;
  return new RoleError('role-not-created', refusal, `; ${cause}`);
}
