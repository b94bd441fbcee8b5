/** Sends the controllers' own requests for a new namespace to Vault, in a way that leaves nothing there. */
import {
  type CredentialOptions,
  vaultCredentialSource,
  type WrappingToken,
} from '../../../controller/delivery/credential-source.ts';
import { createRole, rolePath } from '../../../controller/delivery/namespace-roles.ts';
import { type Clock, pause, systemRandom } from '../../../shared/base/clock.ts';
import type { VaultClient } from '../../../shared/vault/client/vault-client.ts';
import { FinalVaultError, vaultFailure } from '../../../shared/vault/client/vault-error.ts';
import { unwrapSecretId } from '../../../shared/vault/secret-id.ts';
import { followingOwnWrites, forwardingIfBehind } from '../../../shared/vault/up-to-date.ts';
import { type NamespaceRole, qualifiedName } from '../../../shared/wire/role.ts';
import { type RoleName, TRIAL_ROLE } from '../../../shared/wire/role-name.ts';
import type { NamespaceRoleSettings } from './vault-settings.ts';

export interface TrialDeps {
  readonly vault: VaultClient;
  readonly roles: NamespaceRoleSettings;
  readonly minting: CredentialOptions;
  readonly clock: Clock;
}

/** Stands in for a pod in the secret_id's metadata and CIDR blocks. The address is reserved for documentation. */
const POD = {
  uid: TRIAL_ROLE,
  namespace: TRIAL_ROLE,
  name: TRIAL_ROLE,
  serviceAccount: TRIAL_ROLE,
  ips: ['192.0.2.1'],
};

/** The longest pauses before a step is repeated, because another doctor or a standby that lags has got in its way. */
const PAUSES_MS = [100, 200, 400, 800, 1_600];

/**
 * Creates the trial role and a wrapped secret_id for it, and removes both. The token must be allowed to delete that role.
 * @returns Vault's error if it refuses a step, or else undefined
 * @throws RetryableVaultError, GaveUpError
 */
export async function tryRole(given: TrialDeps): Promise<FinalVaultError | undefined> {
  // A standby that lags would deny the creation of a role that it still has.
  const deps = { ...given, vault: followingOwnWrites(forwardingIfBehind(given.vault)) };
  const role = { kind: 'namespace', mount: deps.roles.mount, name: TRIAL_ROLE } as const;
  try {
    const minted = await createAndMint(deps, role).catch(async (error: unknown) => {
      // Even a request that has failed may have created the role. The first error says more than a second one.
      await deleteRole(deps.vault, role).catch(() => {});
      throw error;
    });
    // Vault destroys a role's secret_ids with it. So unwrapping reveals nothing, and only ends the wrapping token.
    await deleteRole(deps.vault, role);
    await unwrapSecretId(deps.vault, minted.secret).catch(vaultFailure);
    return undefined;
  } catch (error) {
    if (error instanceof FinalVaultError) return error;
    throw error;
  }
}

async function createAndMint(deps: TrialDeps, role: NamespaceRole): Promise<WrappingToken> {
  const { vault, roles, minting, clock } = deps;
  const create = async () => {
    const refusal = await createRole(vault, roles.policy, role);
    if (refusal !== undefined) throw refusal;
  };
  // Vault also denies the creation if the role exists, because another doctor is running or was killed.
  await repeat(clock, create, {
    isInTheWay: ({ kind }) => kind === 'denied',
    clearTheWay: () => deleteRole(vault, role),
  });
  const source = vaultCredentialSource(vault, minting, clock);
  return await repeat(clock, () => source.mint(role, POD), {
    isInTheWay: ({ reason }) => reason === 'role-missing',
    clearTheWay: () => createRole(vault, roles.policy, role),
  });
}

interface Obstacle {
  readonly isInTheWay: (error: FinalVaultError) => boolean;
  readonly clearTheWay: () => Promise<unknown>;
}

async function repeat<T>(clock: Clock, step: () => Promise<T>, obstacle: Obstacle): Promise<T> {
  for (const longestMs of PAUSES_MS) {
    try {
      return await step();
    } catch (error) {
      if (!(error instanceof FinalVaultError && obstacle.isInTheWay(error))) throw error;
    }
    // Two doctors that paused for the same time would get in each other's way again.
    await pause(clock, (longestMs * (1 + systemRandom())) / 2);
    await obstacle.clearTheWay();
  }
  return await step();
}

async function deleteRole(vault: VaultClient, role: NamespaceRole): Promise<void> {
  const name = `delete the role ${qualifiedName(role)}`;
  await vault.send({ name, method: 'DELETE', path: rolePath(role) });
}

/** Vault and OpenBao accept at most 4,096 bytes. */
const TOO_LONG_NAME = TRIAL_ROLE.padEnd(4_097, '_') as RoleName;

/**
 * Asks whether the rule for the namespaces' roles allows the controllers' parameters, without creating a role that the
 * token could not delete. Vault applies the policy first, and only then rejects a name that is too long. The result is
 * `unknown` if something else rejects that name, such as a gateway or the file storage.
 * @throws GaveUpError
 */
export async function tryParameters({
  vault,
  roles,
}: TrialDeps): Promise<'allowed' | 'denied' | 'unknown'> {
  const role = { kind: 'namespace', mount: roles.mount, name: TOO_LONG_NAME } as const;
  const refusal = await createRole(vault, roles.policy, role).catch(vaultFailure);
  if (refusal?.kind === 'denied') return 'denied';
  return refusal?.reason === 'role-name-too-long' ? 'allowed' : 'unknown';
}
