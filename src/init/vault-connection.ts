import { messageOf } from '../base/errors.ts';
import {
  type ClientCertificateFiles,
  certificateBundle,
  checkPrivateKey,
  type KeyPair,
} from '../base/pem.ts';
import { Secret } from '../base/secret.ts';
import type { ReadFile } from '../base/user-text.ts';
import { routesOf, vaultAgents } from '../vault/client/http-agents.ts';
import type { VaultClient } from '../vault/client/vault-client.ts';
import { type IssuingVault, rewriteOrWarn, writeCa } from './credential-files.ts';
import { type Pins, pemFile } from './pins.ts';
import type { OwnPod } from './pod.ts';

export interface VaultConnection extends IssuingVault {
  readonly vault: VaultClient;
}

export type ConnectionParts = Pick<
  OwnPod,
  'settings' | 'environment' | 'files' | 'readFile' | 'clock' | 'log' | 'connect'
>;

type VaultPlace = IssuingVault & Pick<Pins, 'namespace'> & Partial<Pick<Pins, 'serverName'>>;

export type Connect = (place: VaultPlace) => VaultClient;

/** Connects to the Vault that VAULT_ADDR names. */
export function pinnedVault(parts: ConnectionParts, pins: Pins): VaultConnection {
  const ca = currentCa(pins, parts);
  return { vault: connector(parts)({ ...pins, ca }), address: pins.address, ca };
}

/** Connects to a Vault, and logs the first proxy on the way to one. */
export function connector(parts: ConnectionParts): Connect {
  const { settings, environment, readFile, clock, log, connect } = parts;
  const routes = routesOf(environment);
  const files = settings.clientCertificate;
  const certificate = files === undefined ? () => undefined : currentCertificate(files, readFile);
  let noticed: string | undefined;
  return ({ address, ca, serverName, namespace }) => {
    const tls = () => ({ ca: ca(), clientCertificate: certificate() });
    const agents = vaultAgents({ routes, serverName }, tls);
    const client = connect({ address, namespace, agents }, clock);
    const notice = routes(new URL(address))?.notice;
    if (notice !== undefined && noticed === undefined) log.info({}, notice);
    noticed ??= notice;
    return client;
  };
}

/** A native sidecar can outlive Vault's CA: it reads VAULT_CACERT again for each request, and lets the app follow. */
function currentCa({ ca, caFile }: Pins, parts: ConnectionParts): IssuingVault['ca'] {
  const { files, readFile, log, settings } = parts;
  if (caFile === undefined || !settings.keepRenewing) return () => ca;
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
    const ca = trusted;
    rewriteOrWarn(log, 'could not write the new CAs for the app', () =>
      writeCa(files, settings, ca),
    );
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
