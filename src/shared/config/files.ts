import { type ClusterKeys, ClusterKeysError, parseClusterKeys } from '../base/cluster-keys.ts';
import { messageOf } from '../base/errors.ts';
import {
  type ClientCertificateFiles,
  certificateBundle,
  checkPrivateKey,
  NoCertificatesError,
  UnfitKeyError,
} from '../base/pem.ts';
import { Secret } from '../base/secret.ts';
import type { ReadFile } from '../base/user-text.ts';
import { type ConfigProblem, type Flaw, safeToQuote } from './problem.ts';
import { file } from './schema/value-types.ts';
import { whyUnreadable } from './unreadable.ts';
import { positionOf, scalarAt, type YamlTree } from './yaml/tree.ts';

/** The files whose content is needed at start. */
export interface ConfiguredFiles {
  /** The PEM certificates, without other text of the file. */
  readonly vaultCa: { readonly path: string; readonly pem: string } | undefined;
  /** For a Vault that requires a client certificate. */
  readonly vaultClient: ClientCertificateFiles | undefined;
  readonly clusterKeys: { readonly path: string; readonly keys: ClusterKeys } | undefined;
}

const CREDENTIALS = ['tokenFile', 'auth.kubernetes.tokenFile', 'auth.approle.secretIdFile'];
const FILE_OF_KEYS = 'file of keys (a line of `openssl rand -base64 32` for each)';

/** Checks all files that the configuration names, and adds what is wrong to `problems`. */
export function readConfiguredFiles(
  tree: YamlTree,
  readFile: ReadFile,
  problems: ConfigProblem[],
): ConfiguredFiles {
  const read = <T>(key: string, parse: (text: string) => T, what = 'PEM file') => {
    const named = scalarAt(tree, key.split('.'));
    if (named === undefined || !file.safeParse(named.text).success) return undefined;
    try {
      return { path: named.text, content: parse(readFile(named.text)) };
    } catch (error) {
      const name = safeToQuote(named.expandedFrom ?? named.text);
      problems.push({ at: positionOf(tree, key.split('.')), key, ...explain(error, name, what) });
      return undefined;
    }
  };
  const identity = (ofCertificate: string, ofKey: string) => {
    const chain = read(ofCertificate, certificateBundle);
    const key = read(ofKey, (text) => {
      checkPrivateKey(text, chain?.content);
      return new Secret(text);
    });
    if (chain === undefined || key === undefined) return undefined;
    const first = { chain: chain.content, key: key.content };
    return { certFile: chain.path, keyFile: key.path, first };
  };
  // Their content may change later, so only check that they can be read.
  for (const key of CREDENTIALS) read(`vault.${key}`, () => {}, 'file');
  const ca = read('vault.tls.caCert', certificateBundle);
  const vaultClient = identity('vault.tls.clientCert', 'vault.tls.clientKey');
  const keys = read('cluster.keyFile', parseClusterKeys, FILE_OF_KEYS);
  read('prometheus.tls.caCert', certificateBundle);
  identity('prometheus.tls.certFile', 'prometheus.tls.certKey');
  return {
    vaultCa: ca && { path: ca.path, pem: ca.content },
    vaultClient,
    clusterKeys: keys && { path: keys.path, keys: keys.content },
  };
}

function explain(error: unknown, name: string, what: string): Flaw {
  const advice = adviceOnPem(error);
  const wasRead = advice !== undefined || error instanceof ClusterKeysError;
  return {
    message: `the file "${name}" ${wasRead ? messageOf(error) : whyUnreadable(error)}`,
    remedy: advice ?? `name a ${what} that this process can read, and mount it into the pod`,
  };
}

/** Undefined if the error is not about the content of a PEM file. */
function adviceOnPem(error: unknown): string | undefined {
  if (error instanceof UnfitKeyError) return "name the certificate's own key, as unencrypted PEM";
  if (!(error instanceof NoCertificatesError)) return undefined;
  return error.cause === undefined
    ? 'name a file with PEM certificates'
    : 'replace that certificate with an intact copy, or remove it';
}
