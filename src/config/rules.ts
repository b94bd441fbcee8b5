import { parseBoolean } from '../base/user-text.ts';
import { MISSING, type Problem } from './problem.ts';
import {
  DEFAULT_GOSSIP_PORT,
  DEFAULT_HEALTH_PORT,
  DEFAULT_PEER_PORT,
  DEFAULT_RAFT_PORT,
} from './schema/configuration.ts';
import { port } from './values.ts';
import { isEmpty, isSet, positionOf, type Tree, valueAt } from './yaml/tree.ts';

/** The sources of the controller's token. Exactly one is required. */
export const TOKENS = [
  'vault.token',
  'vault.tokenFile',
  'vault.auth.kubernetes',
  'vault.auth.approle',
] as const;

/** The certificate of the metrics comes either from Vault or from files. */
const ISSUED = ['prometheus.tls.vaultCertBackend', 'prometheus.tls.vaultCertRole'] as const;
const OWN = ['prometheus.tls.certFile', 'prometheus.tls.certKey'] as const;

const EXCLUSIVE = [
  ['vault.tls.vaultCABackends', 'vault.tls.caCert'],
  ['prometheus.tls.vaultCABackends', 'prometheus.tls.caCert'],
] as const;
const PAIRS = [['vault.tls.clientCert', 'vault.tls.clientKey'], ISSUED, OWN] as const;

const KEEP_ONE = 'keep one of the two';

type Finding = readonly [key: string, wrong: string, write: string];
/** Whether a key such as `vault.tls.caCert` has a value. */
type Has = (key: string) => boolean;

/**
 * Finds settings that exclude or require each other. It only checks which keys are set, so it also
 * works if a value is invalid.
 */
export function contradictions(tree: Tree): Problem[] {
  const has: Has = (key) => isSet(tree, key.split('.'));
  const findings = [
    ...oneToken(tree, has),
    ...EXCLUSIVE.filter((both) => both.every(has)).map(
      ([one, other]): Finding => [one, `contradicts ${other}`, KEEP_ONE],
    ),
    ...fingerprintsNeedBackends(has),
    ...completeCertificates(has),
    ...clientCasNeedCertificate(has),
    ...clusterNeedsKeys(tree, has),
  ];
  return findings.map((finding) => problem(tree, finding));
}

function problem(tree: Tree, [key, wrong, write]: Finding): Problem {
  return { at: positionOf(tree, key.split('.')), key, wrong, write };
}

function oneToken(tree: Tree, has: Has): Finding[] {
  const [first, ...others] = TOKENS.filter(has);
  if (first === undefined) {
    const wrong = valueAt(tree, ['vault', 'token']) === undefined ? MISSING : 'is empty';
    const write = 'write `token: $VAULT_TOKEN`, or `tokenFile`, or one of the keys of `auth`';
    return [['vault.token', wrong, write]];
  }
  const wrong = `contradicts ${first}: the token can have only one source`;
  return others.map((key) => [key, wrong, KEEP_ONE]);
}

function fingerprintsNeedBackends(has: Has): Finding[] {
  const [fingerprints, backends] = ['vault.tls.caSHA256', 'vault.tls.vaultCABackends'];
  if (!has(fingerprints) || has(backends)) return [];
  const write = 'remove it, or write `vaultCABackends: [root-ca]`';
  return [[fingerprints, `has no effect without ${backends}`, write]];
}

function completeCertificates(has: Has): Finding[] {
  const [issued, own] = [ISSUED.find(has), OWN.find(has)];
  const isTwice = issued !== undefined && own !== undefined;
  const halves = PAIRS.flatMap((pair): Finding[] => {
    const [present, missing] = [pair.find(has), pair.find((key) => !has(key))];
    if (present === undefined || missing === undefined) return [];
    if (isTwice && (pair === ISSUED || pair === OWN)) return [];
    return [[present, `also needs ${missing}`, 'write both, or neither']];
  });
  if (!isTwice) return halves;
  const wrong = `contradicts ${issued}: the certificate comes from files or from Vault`;
  return [...halves, [own, wrong, KEEP_ONE]];
}

function clientCasNeedCertificate(has: Has): Finding[] {
  if ([...ISSUED, ...OWN].some(has)) return [];
  const wrong =
    'asks for client certificates, but without a certificate of its own the endpoint is plain http';
  const write = 'write `certFile` and `certKey`, or `vaultCertBackend` and `vaultCertRole`';
  const keys = ['prometheus.tls.vaultCABackends', 'prometheus.tls.caCert'];
  return keys.filter(has).map((key) => [key, wrong, write]);
}

/**
 * Anyone who can join the Raft cluster can influence the election, so running without keys must be
 * explicit.
 */
function clusterNeedsKeys(tree: Tree, has: Has): Finding[] {
  const insecure = parseBoolean(textAt(tree, 'cluster.insecure')) === true;
  if (has('cluster.keyFile')) {
    return insecure ? [['cluster.insecure', 'contradicts cluster.keyFile', KEEP_ONE]] : [];
  }
  if (insecure || !electsByRaft(tree)) return [];
  const write =
    'keep the output of `openssl rand -base64 32` in a Secret, mount it, and write `keyFile: /kubernetes-vault/cluster/keys`; only if no one else can reach the ports, `insecure: true`';
  return [['cluster.keyFile', 'is required with `election: raft`', write]];
}

/** Works on the raw tree, which may have errors. */
function electsByRaft(tree: Tree): boolean {
  return textAt(tree, 'election').toLowerCase() === 'raft';
}

function textAt(tree: Tree, key: string): string {
  const value = valueAt(tree, key.split('.'));
  return value?.kind === 'scalar' ? value.text : '';
}

const HTTP = 80;
const HTTPS = 443;

export function defaultMetricsPort(hasCertificate: boolean): number {
  return hasCertificate ? HTTPS : HTTP;
}

/** A port that this process listens on. `number` is undefined if the value is invalid. */
interface UsedPort {
  readonly key: string;
  readonly number: number | undefined;
  readonly isDefault: boolean;
}

/** Two listeners cannot share a port, including default ports. */
export function equalPorts(tree: Tree): Problem[] {
  const servesHttps = [ISSUED[0], OWN[0]].some((key) => isSet(tree, key.split('.')));
  const ports: [key: string, otherwise: number][] = [
    ['prometheus.port', defaultMetricsPort(servesHttps)],
    ['health.port', DEFAULT_HEALTH_PORT],
    ['peerPort', DEFAULT_PEER_PORT],
  ];
  if (electsByRaft(tree)) {
    ports.push(
      ['cluster.gossipPort', DEFAULT_GOSSIP_PORT],
      ['cluster.raftPort', DEFAULT_RAFT_PORT],
    );
  }
  const used = ports.map(([key, otherwise]) => usedPort(tree, key, otherwise));
  return used.flatMap((one, index): Problem[] => {
    const twin = used.slice(0, index).find(({ number }) => number === one.number);
    return twin === undefined || one.number === undefined ? [] : [problem(tree, clash(one, twin))];
  });
}

function usedPort(tree: Tree, key: string, otherwise: number): UsedPort {
  const value = valueAt(tree, key.split('.'));
  if (value === undefined || isEmpty(value)) return { key, number: otherwise, isDefault: true };
  return { key, number: port.safeParse(textAt(tree, key)).data, isDefault: false };
}

/** Reports the port that is set explicitly, because the user can change it there. */
function clash(one: UsedPort, twin: UsedPort): Finding {
  const [here, there] = one.isDefault ? [twin, one] : [one, twin];
  const whose = there.isDefault ? `the default of ${there.key}` : there.key;
  return [here.key, `is port ${one.number}, as is ${whose}`, 'give each its own port'];
}

/**
 * `raftDir` is missing here because every configuration of the original kubernetes-vault has it.
 */
const OF_RAFT = ['keyFile', 'insecure', 'gossipPort', 'raftPort'].map((key) => `cluster.${key}`);

/** Keys for Raft that are set but have no effect, because the Lease elects. */
export function idleRaftKeys(tree: Tree): string[] {
  return electsByRaft(tree) ? [] : OF_RAFT.filter((key) => isSet(tree, key.split('.')));
}
