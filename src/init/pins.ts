import { messageOf } from '../base/errors.ts';
import type { ClientCertificateFiles } from '../base/pem.ts';
import { certificateBundle } from '../base/pem.ts';
import { Secret } from '../base/secret.ts';
import type { ReadFile } from '../base/user-text.ts';
import type { RoleName } from '../wire/role-name.ts';
import { endsInApiPath } from '../wire/vault-address.ts';
import type { EnvironmentReader } from './variables.ts';
import * as parse from './variables.ts';

/**
 * The Vault to trust and what to accept from it, set in the pod's manifest. They override every push, since
 * anyone who can reach the port can push.
 */
export interface Pins {
  readonly address: string;
  /** The PEM bundle that alone verifies Vault; without it the system's roots do. */
  readonly ca: string | undefined;
  /** The file that `ca` was read from at the start. */
  readonly caFile: string | undefined;
  /** The name in Vault's certificate, if that is not the host of `address`. */
  readonly serverName: string | undefined;
  readonly namespace: string | undefined;
  readonly mount: string;
  /** The one role whose secret_ids are accepted. */
  readonly role: RoleName | undefined;
}

export const DEFAULT_MOUNT = 'approle';

/** The pins; undefined without VAULT_ADDR, which the others need. */
export function readPins(reader: EnvironmentReader, readFile: ReadFile): Pins | undefined {
  if (reader.text('VAULT_ADDR') === undefined) {
    reportStrayPins(reader);
    return undefined;
  }
  const address = reader.parsed('VAULT_ADDR', parse.vaultAddress);
  if (address !== undefined && endsInApiPath(address.url)) {
    reader.warn(
      'VAULT_ADDR',
      'ends in /v1, which is added to every request anyway: remove it, unless a proxy expects it',
    );
  }
  return {
    address: address?.text ?? '',
    ca: readCa(reader, readFile),
    caFile: reader.text('VAULT_CACERT'),
    serverName: reader.parsed('VAULT_TLS_SERVER_NAME', parse.hostName),
    namespace: reader.parsed('VAULT_NAMESPACE', parse.namespace),
    mount: reader.parsed('VAULT_APPROLE_MOUNT', parse.mount) ?? DEFAULT_MOUNT,
    role: reader.parsed('VAULT_APPROLE', parse.role),
  };
}

function reportStrayPins(reader: EnvironmentReader): void {
  const problem = 'is set without VAULT_ADDR: pinning a Vault requires its address';
  for (const name of ['VAULT_CACERT', 'VAULT_NAMESPACE', 'VAULT_APPROLE_MOUNT', 'VAULT_APPROLE']) {
    if (reader.content(name) !== undefined) reader.complain(name, problem);
  }
  // Earlier versions ignored these two, so pods that set them must still start.
  for (const name of ['VAULT_CACERT_BYTES', 'VAULT_TLS_SERVER_NAME']) {
    if (reader.content(name) !== undefined) reader.warn(name, problem);
  }
}

/** The file takes precedence, as in Vault's own client. */
function readCa(reader: EnvironmentReader, readFile: ReadFile): string | undefined {
  const ofFile = reader.parsed('VAULT_CACERT', (path) => parse.bundle(path, readFile));
  const pem = reader.content('VAULT_CACERT_BYTES');
  if (pem === undefined) return ofFile;
  if (ofFile !== undefined) {
    reader.warn('VAULT_CACERT_BYTES', 'has no effect when VAULT_CACERT is set: remove one of them');
    return ofFile;
  }
  try {
    return certificateBundle(pem);
  } catch (error) {
    reader.complain('VAULT_CACERT_BYTES', messageOf(error));
    return undefined;
  }
}

export function readClientCertificate(
  reader: EnvironmentReader,
  readFile: ReadFile,
): ClientCertificateFiles | undefined {
  const [cert, key] = ['VAULT_CLIENT_CERT', 'VAULT_CLIENT_KEY'] as const;
  const [certFile, keyFile] = [reader.text(cert), reader.text(key)];
  const chain = reader.parsed(cert, (path) => parse.bundle(path, readFile));
  const pem = reader.parsed(key, (path) => parse.privateKey(path, chain, readFile));
  if (certFile !== undefined && keyFile === undefined) {
    reader.complain(cert, `is set without ${key}: set both, or neither`);
  }
  if (certFile === undefined && keyFile !== undefined) {
    reader.complain(key, `is set without ${cert}: set both, or neither`);
  }
  if (certFile === undefined || keyFile === undefined) return undefined;
  if (chain === undefined || pem === undefined) return undefined;
  return { certFile, keyFile, first: { chain, key: new Secret(pem) } };
}
