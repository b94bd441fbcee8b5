import { messageOf } from '../../shared/base/errors.ts';
import {
  type ClientCertificateFiles,
  certificateBundle,
  checkPrivateKey,
} from '../../shared/base/pem.ts';
import { Secret } from '../../shared/base/secret.ts';
import type { ReadFile } from '../../shared/base/user-text.ts';
import { parseRoleName, type RoleName } from '../../shared/wire/role-name.ts';
import {
  endsInApiPath,
  isHeaderText,
  parseAuthMount,
  parseServerName,
  readVaultAddress,
} from '../../shared/wire/vault-address.ts';
import { type EnvironmentReader, parser } from './variables.ts';

/**
 * The Vault settings that are fixed in the pod's manifest. The controller sends the same settings when it
 * pushes a credential to the pod. The fixed ones take precedence, because anyone who can reach the pod's port can
 * push.
 */
export interface FixedVault {
  readonly address: string;
  /** The PEM bundle of the only CAs that verify Vault. Without it, the system's root CAs are used. */
  readonly ca: string | undefined;
  /** The file that `ca` was read from at startup. */
  readonly caFile: string | undefined;
  /** The name in Vault's certificate, if that is not the host of `address`. */
  readonly serverName: string | undefined;
  readonly namespace: string | undefined;
  /** The path at which the AppRole auth method is mounted. */
  readonly mount: string;
  /** If this is set, only secret_ids of this role are accepted. */
  readonly role: RoleName | undefined;
}

export const DEFAULT_MOUNT = 'approle';

const parseMount = parser(parseAuthMount, 'is not the path of an auth method, such as approle');
const parseHostName = parser(
  parseServerName,
  'is not a host name without scheme and port, such as vault.example',
);
const parseRole = parser(parseRoleName, 'is not the name of a role, such as web');

/** Returns undefined if VAULT_ADDR is not set, because all other fixed settings require it. */
export function readFixedVault(
  reader: EnvironmentReader,
  readFile: ReadFile,
): FixedVault | undefined {
  const address = readAddress(reader);
  if (address === undefined) {
    reportMissingAddress(reader);
    return undefined;
  }
  return {
    address,
    ca: readCa(reader, readFile),
    caFile: reader.text('VAULT_CACERT'),
    serverName: reader.parsed('VAULT_TLS_SERVER_NAME', parseHostName),
    namespace: reader.parsed('VAULT_NAMESPACE', parseNamespace),
    mount: reader.parsed('VAULT_APPROLE_MOUNT', parseMount) ?? DEFAULT_MOUNT,
    role: reader.parsed('VAULT_APPROLE', parseRole),
  };
}

/** Returns undefined if VAULT_ADDR is unset, and an empty string if it is invalid. */
function readAddress(reader: EnvironmentReader): string | undefined {
  const text = reader.text('VAULT_ADDR');
  if (text === undefined) return undefined;
  const address = readVaultAddress(text);
  if ('message' in address) {
    const meant = address.meant ?? 'https://vault.example:8200';
    reader.addProblem('VAULT_ADDR', `${address.message}: write it as ${meant}`);
    return '';
  }
  if (endsInApiPath(address.url)) {
    const advice = 'remove it, unless a proxy expects it';
    reader.warn('VAULT_ADDR', `ends in /v1, which is added to every request anyway: ${advice}`);
  }
  return address.text;
}

function reportMissingAddress(reader: EnvironmentReader): void {
  const problem = 'is set without VAULT_ADDR: it applies only with a fixed address for Vault';
  for (const name of ['VAULT_CACERT', 'VAULT_NAMESPACE', 'VAULT_APPROLE_MOUNT', 'VAULT_APPROLE']) {
    if (reader.content(name) !== undefined) reader.addProblem(name, problem);
  }
  // The Go program ignores these two variables, so they only cause a warning and pods that set them still start.
  for (const name of ['VAULT_CACERT_BYTES', 'VAULT_TLS_SERVER_NAME']) {
    if (reader.content(name) !== undefined) reader.warn(name, problem);
  }
}

/** VAULT_CACERT takes precedence over VAULT_CACERT_BYTES, as in Vault's own client. */
function readCa(reader: EnvironmentReader, readFile: ReadFile): string | undefined {
  const fromFile = reader.parsed('VAULT_CACERT', (path) =>
    readPemFile(path, readFile, certificateBundle),
  );
  const pem = reader.content('VAULT_CACERT_BYTES');
  if (pem === undefined) return fromFile;
  if (fromFile !== undefined) {
    reader.warn('VAULT_CACERT_BYTES', 'has no effect when VAULT_CACERT is set: remove one of them');
    return fromFile;
  }
  try {
    return certificateBundle(pem);
  } catch (error) {
    reader.addProblem('VAULT_CACERT_BYTES', messageOf(error));
    return undefined;
  }
}

export function readClientCertificate(
  reader: EnvironmentReader,
  readFile: ReadFile,
): ClientCertificateFiles | undefined {
  const certFile = reader.text('VAULT_CLIENT_CERT');
  const keyFile = reader.text('VAULT_CLIENT_KEY');
  const chain = reader.parsed('VAULT_CLIENT_CERT', (path) =>
    readPemFile(path, readFile, certificateBundle),
  );
  const parsePrivateKey = (pem: string) => {
    checkPrivateKey(pem, chain);
    return new Secret(pem);
  };
  const key = reader.parsed('VAULT_CLIENT_KEY', (path) =>
    readPemFile(path, readFile, parsePrivateKey),
  );
  if (certFile !== undefined && keyFile === undefined) {
    reader.addProblem('VAULT_CLIENT_CERT', 'is set without VAULT_CLIENT_KEY: set both, or neither');
  }
  if (certFile === undefined && keyFile !== undefined) {
    reader.addProblem('VAULT_CLIENT_KEY', 'is set without VAULT_CLIENT_CERT: set both, or neither');
  }
  if (certFile === undefined || keyFile === undefined) return undefined;
  if (chain === undefined || key === undefined) return undefined;
  return { certFile, keyFile, first: { chain, key } };
}

/**
 * Reads and parses a PEM file. Its errors continue a sentence that begins with the name of a variable.
 * @param parse throws what is wrong with the content, such as "holds no PEM certificate"
 */
export function readPemFile<T>(path: string, readFile: ReadFile, parse: (pem: string) => T): T {
  let pem: string | undefined;
  try {
    pem = readFile(path);
    return parse(pem);
  } catch (error) {
    const unreadable = pem === undefined ? 'cannot be read: ' : '';
    throw new Error(`names a file that ${unreadable}${messageOf(error)}`);
  }
}

function parseNamespace(text: string): string {
  if (isHeaderText(text)) return text;
  throw new Error('is not a name of printable ASCII characters');
}
