import { messageOf } from '../../shared/base/errors.ts';
import {
  type ClientCertificateFiles,
  certificateBundle,
  checkPrivateKey,
  type KeyPair,
} from '../../shared/base/pem.ts';
import { Secret } from '../../shared/base/secret.ts';
import type { ReadFile } from '../../shared/base/user-text.ts';
import { routesOf, vaultAgents } from '../../shared/vault/client/http-agents.ts';
import type { VaultClient } from '../../shared/vault/client/vault-client.ts';
import type { OwnPod } from '../context/pod.ts';
import { type IssuingVault, rewriteOrWarn, writeCa } from '../credential/credential-files.ts';
import { type FixedVault, readPemFile } from '../settings/fixed-vault.ts';

export interface VaultConnection extends IssuingVault {
  readonly vault: VaultClient;
}

export type ConnectionDeps = Pick<
  OwnPod,
  'settings' | 'environment' | 'files' | 'readFile' | 'clock' | 'log' | 'connect'
>;

type VaultEndpoint = IssuingVault &
  Pick<FixedVault, 'namespace'> &
  Partial<Pick<FixedVault, 'serverName'>>;

export type Connect = (endpoint: VaultEndpoint) => VaultClient;

/**
 * Connects to the Vault that the pod's own VAULT_ADDR names, instead of one that a controller's push names.
 */
export function connectToFixedVault(deps: ConnectionDeps, fixedVault: FixedVault): VaultConnection {
  const ca = caReloader(fixedVault, deps);
  return { vault: vaultConnector(deps)({ ...fixedVault, ca }), address: fixedVault.address, ca };
}

/** Returns a function that creates Vault clients. The first time that a client goes through a proxy, this is logged. */
export function vaultConnector(deps: ConnectionDeps): Connect {
  const { settings, environment, readFile, clock, log, connect } = deps;
  const routes = routesOf(environment);
  const files = settings.clientCertificate;
  const certificate = files === undefined ? () => undefined : certificateReloader(files, readFile);
  let hasLoggedProxy = false;
  return ({ address, ca, serverName, namespace }) => {
    const tls = () => ({ ca: ca(), clientCertificate: certificate() });
    const agents = vaultAgents({ routes, serverName }, tls);
    const client = connect({ address, namespace, agents }, clock);
    const notice = routes(new URL(address))?.notice;
    if (notice !== undefined && !hasLoggedProxy) {
      log.info({}, notice);
      hasLoggedProxy = true;
    }
    return client;
  };
}

/**
 * Returns a function that gives the current CA bundle. A native sidecar can outlive Vault's CA, so it reads
 * VAULT_CACERT again for each request, and updates the app's `ca.crt` when the bundle changes.
 */
function caReloader({ ca, caFile }: FixedVault, deps: ConnectionDeps): IssuingVault['ca'] {
  const { files, readFile, log, settings } = deps;
  if (caFile === undefined || !settings.keepRenewing) return () => ca;
  let trusted = ca;
  let lastProblem: string | undefined;
  let parsed: { readonly text: string; readonly bundle: string } | undefined;
  const parseIfChanged = (text: string) => {
    if (parsed?.text !== text) parsed = { text, bundle: certificateBundle(text) };
    return parsed.bundle;
  };
  return () => {
    try {
      const bundle = readPemFile(caFile, readFile, parseIfChanged);
      lastProblem = undefined;
      if (bundle === trusted) return trusted;
      trusted = bundle;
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

/** Returns a function that reloads the client certificate, because a native sidecar can outlive that certificate. */
function certificateReloader(
  { certFile, keyFile, first }: ClientCertificateFiles,
  readFile: ReadFile,
): () => KeyPair {
  let lastValid = first;
  return () => {
    try {
      const chain = certificateBundle(readFile(certFile));
      const key = readFile(keyFile);
      if (chain === lastValid.chain && key === lastValid.key.reveal()) return lastValid;
      checkPrivateKey(key, chain);
      lastValid = { chain, key: new Secret(key) };
    } catch {
      // The files are probably being replaced, so the last valid pair stays in use. The next request reads them again.
    }
    return lastValid;
  };
}
