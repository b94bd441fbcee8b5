import { isIP } from 'node:net';
import { messageOf } from '../base/errors.ts';
import { type ClientCertificateFiles, certificateBundle, checkPrivateKey } from '../base/pem.ts';
import { Secret } from '../base/secret.ts';
import type { ReadFile } from '../base/user-text.ts';
import { parseRoleName, type RoleName } from '../wire/role-name.ts';
import {
  endsInApiPath,
  isHeaderText,
  parseAuthMount,
  readVaultAddress,
} from '../wire/vault-address.ts';
import { type EnvironmentReader, parser } from './variables.ts';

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

const mount = parser(parseAuthMount, 'is not the path of an auth method, such as approle');
const role = parser(parseRoleName, 'is not the name of a role, such as web');

/** The pins; undefined without VAULT_ADDR, which the others need. */
export function readPins(reader: EnvironmentReader, readFile: ReadFile): Pins | undefined {
  const address = readAddress(reader);
  if (address === undefined) {
    reportStrayPins(reader);
    return undefined;
  }
  return {
    address,
    ca: readCa(reader, readFile),
    caFile: reader.text('VAULT_CACERT'),
    serverName: reader.parsed('VAULT_TLS_SERVER_NAME', hostName),
    namespace: reader.parsed('VAULT_NAMESPACE', namespace),
    mount: reader.parsed('VAULT_APPROLE_MOUNT', mount) ?? DEFAULT_MOUNT,
    role: reader.parsed('VAULT_APPROLE', role),
  };
}

/** Empty if it is wrong. */
function readAddress(reader: EnvironmentReader): string | undefined {
  const written = reader.text('VAULT_ADDR');
  if (written === undefined) return undefined;
  const address = readVaultAddress(written);
  if ('wrong' in address) {
    const meant = address.meant ?? 'https://vault.example:8200';
    reader.complain('VAULT_ADDR', `${address.wrong}: write it as ${meant}`);
    return '';
  }
  if (endsInApiPath(address.url)) {
    const advice = 'remove it, unless a proxy expects it';
    reader.warn('VAULT_ADDR', `ends in /v1, which is added to every request anyway: ${advice}`);
  }
  return address.text;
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
  const ofFile = reader.parsed('VAULT_CACERT', (path) =>
    pemFile(path, readFile, certificateBundle),
  );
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
  const chain = reader.parsed(cert, (path) => pemFile(path, readFile, certificateBundle));
  const privateKey = (pem: string) => {
    checkPrivateKey(pem, chain);
    return new Secret(pem);
  };
  const secret = reader.parsed(key, (path) => pemFile(path, readFile, privateKey));
  if (certFile !== undefined && keyFile === undefined) {
    reader.complain(cert, `is set without ${key}: set both, or neither`);
  }
  if (certFile === undefined && keyFile !== undefined) {
    reader.complain(key, `is set without ${cert}: set both, or neither`);
  }
  if (certFile === undefined || keyFile === undefined) return undefined;
  if (chain === undefined || secret === undefined) return undefined;
  return { certFile, keyFile, first: { chain, key: secret } };
}

/** @param read throws what is wrong with the content, as in "holds no PEM certificate" */
export function pemFile<T>(path: string, readFile: ReadFile, read: (pem: string) => T): T {
  let pem: string | undefined;
  try {
    pem = readFile(path);
    return read(pem);
  } catch (error) {
    const unreadable = pem === undefined ? 'cannot be read: ' : '';
    throw new Error(`names a file that ${unreadable}${messageOf(error)}`);
  }
}

function hostName(text: string): string {
  if (/^[\w.-]+$/.test(text) || isIP(text) !== 0) return text.replace(/\.$/, '');
  throw new Error('is not a host name without scheme and port, such as vault.example');
}

function namespace(text: string): string {
  if (isHeaderText(text)) return text;
  throw new Error('is not a name of printable ASCII characters');
}
