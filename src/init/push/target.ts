import type { Clock } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import type { Logger } from '../../base/logger.ts';
import {
  type ClientCertificateFiles,
  certificateBundle,
  checkPrivateKey,
  type KeyPair,
  NoCertificatesError,
} from '../../base/pem.ts';
import { Secret } from '../../base/secret.ts';
import type { ReadFile } from '../../base/user-text.ts';
import { type FindRoute, vaultAgents } from '../../vault/client/vault-agents.ts';
import { createVaultClient, type VaultClient } from '../../vault/client/vault-client.ts';
import { BadPushError, type Push } from '../../wire/push.ts';
import { isHeaderText, parseMountPath, readVaultAddress } from '../../wire/vault-address.ts';
import type { IssuingVault } from '../credential-files.ts';
import { DEFAULT_MOUNT, type Pins, pemFile } from '../pins.ts';
import type { Settings } from '../settings.ts';

/** The Vault that a push is exchanged at. */
export interface Target extends IssuingVault, Pick<Pins, 'namespace' | 'mount' | 'role'> {
  readonly vault: VaultClient;
  /** Closes the connections that only this push has used. */
  release(): void;
}

interface TargetParts {
  readonly settings: Pick<Settings, 'pins' | 'clientCertificate'>;
  readonly routes: FindRoute;
  readonly readFile: ReadFile;
  readonly clock: Clock;
  readonly log: Logger;
  /** Given for a native sidecar, which can outlive Vault's CA. */
  readonly onNewCa?: ((ca: string) => void) | undefined;
}

type VaultPlace = Pick<Target, 'address' | 'ca' | 'namespace'> & Partial<Pick<Pins, 'serverName'>>;

/**
 * Returns the function that finds the target of a push: the pinned Vault if there is one, or the one in the push.
 * That function throws BadPushError if the push names no usable Vault.
 */
export function targets(parts: TargetParts): (push: Push) => Target {
  const { pins } = parts.settings;
  const connect = connector(parts);
  if (pins === undefined) return (push) => pushedTarget(push, connect);
  const ca = currentCa(pins, parts);
  const vault = connect({ ...pins, ca });
  return () => ({ ...pins, ca, vault, release: () => {} });
}

/** Connects to a Vault, and logs the first proxy on the way to one. */
function connector({ settings, routes, readFile, clock, log }: TargetParts) {
  const files = settings.clientCertificate;
  const certificate = files === undefined ? () => undefined : currentCertificate(files, readFile);
  let noticed: string | undefined;
  return ({ address, ca, serverName, namespace }: VaultPlace): VaultClient => {
    const tls = () => ({ ca: ca(), clientCertificate: certificate() });
    const agents = vaultAgents({ routes, serverName }, tls);
    const client = createVaultClient({ address, namespace, agents }, clock);
    const notice = routes(new URL(address))?.notice;
    if (notice !== undefined && noticed === undefined) log.info({}, notice);
    noticed ??= notice;
    return client;
  };
}

/** In a native sidecar, reads VAULT_CACERT again for each request. */
function currentCa({ ca, caFile }: Pins, { readFile, log, onNewCa }: TargetParts): Target['ca'] {
  if (caFile === undefined || onNewCa === undefined) return () => ca;
  let trusted = ca;
  let lastProblem: string | undefined;
  return () => {
    try {
      const found = pemFile(caFile, readFile, certificateBundle);
      lastProblem = undefined;
      if (found === trusted) return trusted;
      trusted = found;
    } catch (error) {
      const problem = `VAULT_CACERT ${messageOf(error)}; the previous CAs stay in use until the file is corrected`;
      if (problem !== lastProblem) log.warn({ file: caFile }, problem);
      lastProblem = problem;
      return trusted;
    }
    log.info({ file: caFile }, 'VAULT_CACERT has changed: its new CAs now verify Vault');
    onNewCa(trusted);
    return trusted;
  };
}

/** A native sidecar lives longer than its certificate. */
function currentCertificate(
  { certFile, keyFile, first }: ClientCertificateFiles,
  readFile: ReadFile,
): () => KeyPair {
  let last = first;
  return () => {
    try {
      const [chain, key] = [certificateBundle(readFile(certFile)), readFile(keyFile)];
      if (chain === last.chain && key === last.key.reveal()) return last;
      checkPrivateKey(key, chain);
      last = { chain, key: new Secret(key) };
    } catch {
      // The files are being replaced. The next request reads them again.
    }
    return last;
  };
}

function pushedTarget(push: Push, connect: (place: VaultPlace) => VaultClient): Target {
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
