import { NoCertificatesError } from '../../../shared/base/pem.ts';
import { BadPushError, type Push } from '../../../shared/wire/push.ts';
import {
  isHeaderText,
  parseMountPath,
  readVaultAddress,
} from '../../../shared/wire/vault-address.ts';
import { DEFAULT_MOUNT, type FixedVault } from '../../settings/fixed-vault.ts';
import {
  type Connect,
  type ConnectionDeps,
  connectToFixedVault,
  type VaultConnection,
  vaultConnector,
} from '../vault-connection.ts';

/** The Vault at which a pushed token is exchanged. */
export interface Target extends VaultConnection, Pick<FixedVault, 'namespace' | 'mount' | 'role'> {
  /** Closes the connections that only this push has used. */
  release(): void;
}

/** Returns the Vault in VAULT_ADDR, if that is set. The settings in the pod's manifest override those in a push. */
export function fixedTarget(deps: ConnectionDeps): Target | undefined {
  const { fixedVault } = deps.settings;
  return (
    fixedVault && { ...fixedVault, ...connectToFixedVault(deps, fixedVault), release: () => {} }
  );
}

/**
 * Returns a function that gives the target of a push: the fixed one, or else the Vault that the push names. The
 * function throws BadPushError if the push names no usable Vault.
 */
export function targetResolver(
  deps: ConnectionDeps,
  fixed = fixedTarget(deps),
): (push: Push) => Target {
  if (fixed !== undefined) return () => fixed;
  const connect = vaultConnector(deps);
  return (push) => targetFromPush(push, connect);
}

function targetFromPush(push: Push, connect: Connect): Target {
  const mount = parseMountPath(push.appRoleMount ?? DEFAULT_MOUNT);
  if (mount === undefined) throw new BadPushError('appRoleMount is not the path of an auth method');
  // The address is normalized because the app reads it from `vault-token`, and the original Go controller pushes it
  // exactly as it was written in its configuration.
  const vaultAddress = readVaultAddress(push.vaultAddr);
  if ('message' in vaultAddress) throw new BadPushError(`vaultAddr ${vaultAddress.message}`);
  const address = vaultAddress.text;
  const ca = () => push.vaultCas;
  const namespace = push.vaultNamespace;
  if (namespace !== undefined && !isHeaderText(namespace)) {
    throw new BadPushError('vaultNamespace is not a name of printable ASCII characters');
  }
  try {
    const vault = connect({ address, ca, namespace });
    const release = () => vault.close();
    return { vault, address, ca, namespace, mount, role: undefined, release };
  } catch (error) {
    if (!(error instanceof NoCertificatesError)) throw error;
    throw new BadPushError(`vaultCAs ${error.message}`);
  }
}
