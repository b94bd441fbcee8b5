import { parseBoolean } from '../base/user-text.ts';
import { parseAuthMount } from '../wire/vault-address.ts';
import { parsePort } from './ports.ts';
import { type ConfigProblem, MISSING } from './problem.ts';
import {
  DEFAULT_APPROLE_MOUNT,
  DEFAULT_GOSSIP_PORT,
  DEFAULT_HEALTH_PORT,
  DEFAULT_PEER_PORT,
  DEFAULT_RAFT_PORT,
} from './schema/configuration.ts';
import { isSet, positionOf, scalarAt, valueAt, type YamlTree } from './yaml/tree.ts';

/** The sources of the controller's token. Exactly one is required. */
export const TOKEN_SOURCE_KEYS = [
  'vault.token',
  'vault.tokenFile',
  'vault.auth.kubernetes',
  'vault.auth.approle',
] as const;

/** The certificate of the metrics comes either from Vault or from files. */
const ISSUED = ['prometheus.tls.vaultCertBackend', 'prometheus.tls.vaultCertRole'] as const;
const OWN = ['prometheus.tls.certFile', 'prometheus.tls.certKey'] as const;
const CLIENT_CAS = ['prometheus.tls.vaultCABackends', 'prometheus.tls.caCert'] as const;

const EXCLUSIVE = [['vault.tls.vaultCABackends', 'vault.tls.caCert'], CLIENT_CAS] as const;
const PAIRS = [['vault.tls.clientCert', 'vault.tls.clientKey'], ISSUED, OWN] as const;

const KEEP_ONE = 'keep one of the two';

type Finding = readonly [key: string, message: string, remedy: string];
/** Whether a key such as `vault.tls.caCert` has a value. */
type Has = (key: string) => boolean;

/**
 * Finds settings that exclude or require each other. It reads the tree, so it also works if a value
 * is invalid.
 */
export function contradictions(tree: YamlTree): ConfigProblem[] {
  const has: Has = (key) => isSet(tree, key);
  const findings = [
    ...oneToken(tree, has),
    ...EXCLUSIVE.filter((both) => both.every(has)).map(
      ([one, other]): Finding => [one, `contradicts ${other}`, KEEP_ONE],
    ),
    ...fingerprintsNeedBackends(has),
    ...completeCertificates(has),
    ...clientCasNeedCertificate(has),
    ...separateMounts(tree),
    ...clusterNeedsKeys(tree, has),
    ...equalPorts(tree, has),
  ];
  const at = (key: string) => positionOf(tree, key.split('.'));
  return findings.map(([key, message, remedy]) => ({ at: at(key), key, message, remedy }));
}

function oneToken(tree: YamlTree, has: Has): Finding[] {
  const [first, ...others] = TOKEN_SOURCE_KEYS.filter(has);
  if (first === undefined) {
    const message = valueAt(tree, ['vault', 'token']) === undefined ? MISSING : 'is empty';
    const remedy = 'write `token: $VAULT_TOKEN`, or `tokenFile`, or one of the keys of `auth`';
    return [['vault.token', message, remedy]];
  }
  const message = `contradicts ${first}: the token can have only one source`;
  return others.map((key) => [key, message, KEEP_ONE]);
}

function fingerprintsNeedBackends(has: Has): Finding[] {
  const fingerprints = 'vault.tls.caSHA256';
  const backends = 'vault.tls.vaultCABackends';
  if (!has(fingerprints) || has(backends)) return [];
  const remedy = 'remove it, or write `vaultCABackends: [root-ca]`';
  return [[fingerprints, `has no effect without ${backends}`, remedy]];
}

function completeCertificates(has: Has): Finding[] {
  const issued = ISSUED.find(has);
  const own = OWN.find(has);
  const isTwice = issued !== undefined && own !== undefined;
  const halves = PAIRS.flatMap((pair): Finding[] => {
    const present = pair.find(has);
    const missing = pair.find((key) => !has(key));
    if (present === undefined || missing === undefined) return [];
    if (isTwice && (pair === ISSUED || pair === OWN)) return [];
    return [[present, `also needs ${missing}`, 'write both, or neither']];
  });
  if (!isTwice) return halves;
  const message = `contradicts ${issued}: the certificate comes from files or from Vault`;
  return [...halves, [own, message, KEEP_ONE]];
}

function clientCasNeedCertificate(has: Has): Finding[] {
  if ([...ISSUED, ...OWN].some(has)) return [];
  const message =
    'asks for client certificates, but without a certificate of its own the endpoint is plain http';
  const remedy = 'write `certFile` and `certKey`, or `vaultCertBackend` and `vaultCertRole`';
  return CLIENT_CAS.filter(has).map((key) => [key, message, remedy]);
}

/** On a shared mount, a namespace could get the AppRole of its name without a rule that allows it. */
function separateMounts(tree: YamlTree): Finding[] {
  const key = 'namespaceRoles.mount';
  const mount = parseAuthMount(textAt(tree, key));
  const named = parseAuthMount(textAt(tree, 'vault.appRoleMount') || DEFAULT_APPROLE_MOUNT);
  if (mount === undefined || mount !== named) return [];
  const remedy = "give the namespaces' roles a mount of their own, such as `mount: pods`";
  return [[key, 'is also the mount of the named AppRoles (vault.appRoleMount)', remedy]];
}

/**
 * Anyone who can join the Raft cluster can influence the election, so running without keys must be
 * explicit.
 */
function clusterNeedsKeys(tree: YamlTree, has: Has): Finding[] {
  const insecure = parseBoolean(textAt(tree, 'cluster.insecure')) === true;
  if (has('cluster.keyFile')) {
    return insecure ? [['cluster.insecure', 'contradicts cluster.keyFile', KEEP_ONE]] : [];
  }
  if (insecure || !electsByRaft(tree)) return [];
  const remedy =
    'keep the output of `openssl rand -base64 32` in a Secret, mount it, and write `keyFile: /kubernetes-vault/cluster/keys`; only if no one else can reach the ports, `insecure: true`';
  return [['cluster.keyFile', 'is required with `election: raft`', remedy]];
}

function electsByRaft(tree: YamlTree): boolean {
  return textAt(tree, 'election').toLowerCase() === 'raft';
}

function textAt(tree: YamlTree, key: string): string {
  return scalarAt(tree, key.split('.'))?.text ?? '';
}

const HTTP = 80;
const HTTPS = 443;

export function defaultMetricsPort(hasCertificate: boolean): number {
  return hasCertificate ? HTTPS : HTTP;
}

/** Two listeners cannot share a port, including default ports. */
function equalPorts(tree: YamlTree, has: Has): Finding[] {
  const ofRaft = {
    'cluster.gossipPort': DEFAULT_GOSSIP_PORT,
    'cluster.raftPort': DEFAULT_RAFT_PORT,
  };
  const defaults = {
    'prometheus.port': defaultMetricsPort(has(ISSUED[0]) || has(OWN[0])),
    'health.port': DEFAULT_HEALTH_PORT,
    peerPort: DEFAULT_PEER_PORT,
    ...(electsByRaft(tree) && ofRaft),
  };
  const firstKeys = new Map<number, string>();
  return Object.entries(defaults).flatMap(([key, otherwise]): Finding[] => {
    const port = has(key) ? parsePort(textAt(tree, key)) : otherwise;
    if (port === undefined) return [];
    const twin = firstKeys.getOrInsert(port, key);
    if (twin === key) return [];
    // Reports the port that is set explicitly, because the user can change it there.
    const [here, there] = has(key) ? [key, twin] : [twin, key];
    const whose = has(there) ? there : `the default of ${there}`;
    return [[here, `is port ${port}, as is ${whose}`, 'give each its own port']];
  });
}
