import { type ClusterKeys, ClusterKeysError, parseClusterKeys } from '../base/cluster-keys.ts';
import { codeOf, messageOf } from '../base/errors.ts';
import type { KeyPair } from '../base/pem.ts';
import {
  certificateBundle,
  checkPrivateKey,
  NoCertificatesError,
  parseCertificates,
  UnfitKeyError,
} from '../base/pem.ts';
import { sanitize } from '../base/sanitize.ts';
import { Secret } from '../base/secret.ts';
import type { ReadFile } from '../base/user-text.ts';
import { keyPath, type Path, type Problem, repeatable } from './problem.ts';
import { file } from './values.ts';
import { type Scalar, type Tree, valueAt } from './yaml/tree.ts';

/** The content of the files that the configuration names. */
export interface ConfiguredFiles {
  /** The PEM certificates, without other text of the file. */
  readonly vaultCa: string | undefined;
  /** The certificate that the controller shows to Vault, and its key. */
  readonly vaultClient: KeyPair | undefined;
  readonly clusterKeys: ClusterKeys | undefined;
}

const CREDENTIALS = [
  ['vault', 'tokenFile'],
  ['vault', 'auth', 'kubernetes', 'tokenFile'],
  ['vault', 'auth', 'approle', 'secretIdFile'],
];
const VAULT_CA = ['vault', 'tls', 'caCert'];
const VAULT_CLIENT = [
  ['vault', 'tls', 'clientCert'],
  ['vault', 'tls', 'clientKey'],
] as const;
const CLIENT_CA = ['prometheus', 'tls', 'caCert'];
const METRICS_SERVER = [
  ['prometheus', 'tls', 'certFile'],
  ['prometheus', 'tls', 'certKey'],
] as const;
const CLUSTER_KEYS = ['cluster', 'keyFile'];
const FILE_OF_KEYS = 'file of keys (a line of `openssl rand -base64 32` for each)';

/**
 * Checks all files that the configuration names, and returns the content of those that are needed
 * at start.
 */
export function readConfiguredFiles(
  tree: Tree,
  readFile: ReadFile,
): { files: ConfiguredFiles; problems: readonly Problem[] } {
  const problems: Problem[] = [];
  const read = <T>(path: Path, parse: (content: string) => T, what = 'PEM file'): T | undefined => {
    const named = valueAt(tree, path);
    if (named?.kind !== 'scalar' || !file.safeParse(named.text).success) return undefined;
    try {
      return parse(readFile(named.text));
    } catch (error) {
      problems.push(fileProblem(path, named, what, error));
      return undefined;
    }
  };
  // Their content may change later, so only check that they can be read.
  for (const path of CREDENTIALS) read(path, () => {}, 'file');
  const identity = ([certFile, keyFile]: readonly [Path, Path]) => {
    const chain = read(certFile, certificateBundle);
    const key = read(keyFile, (content) => {
      checkPrivateKey(content, chain);
      return new Secret(content);
    });
    return chain === undefined || key === undefined ? undefined : { chain, key };
  };
  const files = {
    vaultCa: read(VAULT_CA, certificateBundle),
    vaultClient: identity(VAULT_CLIENT),
    clusterKeys: read(CLUSTER_KEYS, parseClusterKeys, FILE_OF_KEYS),
  };
  read(CLIENT_CA, parseCertificates);
  identity(METRICS_SERVER);
  return { files, problems };
}

const REASONS: Readonly<Record<string, string>> = {
  ENOENT: 'does not exist',
  EACCES: 'is not readable by this process',
  EPERM: 'is not readable by this process',
  EISDIR: 'is a directory',
  ENOTDIR: 'does not exist: a part of its path is a file',
  ERR_INVALID_ARG_VALUE: 'has an invalid name',
};

/** Continues "the file …". */
export function whyUnreadable(error: unknown): string {
  const code = codeOf(error);
  return REASONS[code] ?? `cannot be read (${sanitize(code)})`;
}

/** Undefined if the error is not about the content of a PEM file. */
function adviceOnPem(error: unknown): string | undefined {
  if (error instanceof UnfitKeyError) return "name the certificate's own key, as unencrypted PEM";
  if (!(error instanceof NoCertificatesError)) return undefined;
  return error.cause === undefined
    ? 'name a file with PEM certificates'
    : 'replace that certificate with an intact copy, or remove it';
}

function fileProblem(path: Path, named: Scalar, what: string, error: unknown): Problem {
  const advice = adviceOnPem(error);
  const wasRead = advice !== undefined || error instanceof ClusterKeysError;
  const reason = wasRead ? messageOf(error) : whyUnreadable(error);
  return {
    at: named.at,
    key: keyPath(path),
    wrong: `the file "${repeatable(named.expandedFrom ?? named.text)}" ${reason}`,
    write: advice ?? `name a ${what} that this process can read, and mount it into the pod`,
  };
}
