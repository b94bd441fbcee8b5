import { NoCertificatesError } from '../../base/pem.ts';
import { BadPushError, type Push } from '../../wire/push.ts';
import { isHeaderText, parseMountPath, readVaultAddress } from '../../wire/vault-address.ts';
import { DEFAULT_MOUNT, type Pins } from '../pins.ts';
import {
  type Connect,
  type ConnectionParts,
  connector,
  pinnedVault,
  type VaultConnection,
} from '../vault-connection.ts';

/** The Vault that a push is exchanged at. */
export interface Target extends VaultConnection, Pick<Pins, 'namespace' | 'mount' | 'role'> {
  /** Closes the connections that only this push has used. */
  release(): void;
}

/**
 * Returns the function that finds the target of a push: the pinned Vault if there is one, or the one in the push.
 * That function throws BadPushError if the push names no usable Vault.
 */
export function targets(parts: ConnectionParts): (push: Push) => Target {
  const { pins } = parts.settings;
  if (pins === undefined) {
    const connect = connector(parts);
    return (push) => pushedTarget(push, connect);
  }
  const target = { ...pins, ...pinnedVault(parts, pins), release: () => {} };
  return () => target;
}

function pushedTarget(push: Push, connect: Connect): Target {
  const mount = parseMountPath(push.appRoleMount ?? DEFAULT_MOUNT);
  if (mount === undefined) throw new BadPushError('appRoleMount is not the path of an auth method');
  // The original's controller pushes what its configuration says, and the app reads it in vault-token.
  const vaultAddress = readVaultAddress(push.vaultAddr);
  if ('wrong' in vaultAddress) throw new BadPushError(`vaultAddr ${vaultAddress.wrong}`);
  const [address, ca, namespace] = [vaultAddress.text, () => push.vaultCas, push.vaultNamespace];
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
