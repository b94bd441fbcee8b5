import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loadSettings } from '../../../../src/shared/config/load-settings.ts';
import { atTheEnd, inVault, withKey } from '../../../support/config/config-text.ts';
import { problemsOf, settingsOf } from '../../../support/config/load.ts';
import { createTestCa } from '../../../support/real/test-ca.ts';

const ca = await createTestCa();
const [own, other] = [await ca.issue('own', ['own']), await ca.issue('other', ['other'])];
const CLUSTER_KEY = `${'A'.repeat(43)}=\n`;

/** Certificates and keys that match or do not match, and files that are neither. */
const files = {
  '/ca': ca.caPem,
  '/ca-with-key': `# our CA\n${own.keyPem}\n${ca.caPem}\nmore`,
  '/cert': `${own.certPem}\n${ca.caPem}`,
  '/key': own.keyPem,
  '/other-key': other.keyPem,
  '/text': 'hello',
  '/broken': ca.caPem.replace(/\n.{20}/, '\nAAAAAAAAAAAAAAAAAAAA'),
  '/empty': '',
  '/keys': CLUSTER_KEY,
  '/no-keys': `${CLUSTER_KEY}secret`,
};
const environment = { VAULT_TOKEN: 't', CA_FILE: '/ca' };

function inMetricsTls(...lines: readonly string[]): string {
  return atTheEnd(['prometheus:', '  tls:', ...lines.map((line) => `    ${line}`)].join('\n'));
}

/** The metrics server's own certificate. */
const OWN = ['certFile: /cert', 'certKey: /key'];

const ISSUED = ['vaultCertBackend: pki', 'vaultCertRole: kv'];
const PEM = 'name a PEM file that this process can read, and mount it into the pod';
const KEY = "name the certificate's own key, as unencrypted PEM";
const CERTIFICATES = 'name a file with PEM certificates';
const TOKEN = 'write `token: $VAULT_TOKEN`, or `tokenFile`, or one of the keys of `auth`';
const TWO = 'keep one of the two';

const NO_CERTIFICATE =
  'asks for client certificates, but without a certificate of its own the endpoint is plain http; write `certFile` and `certKey`, or `vaultCertBackend` and `vaultCertRole`';

const KEYS =
  'name a file of keys (a line of `openssl rand -base64 32` for each) that this process can read, and mount it into the pod';

const withRaft = (cluster: string) => atTheEnd(`election: raft\ncluster: {${cluster}}`);

const BAD: readonly [what: string, text: string, ...problems: string[]][] = [
  [
    'two ways to verify Vault',
    inVault('tls:\n  vaultCABackends: [a]\n  caCert: /ca'),
    `5:22 vault.tls.vaultCABackends: contradicts vault.tls.caCert; ${TWO}`,
  ],
  [
    'fingerprints of nothing',
    inVault(`tls:\n  caCert: /ca\n  caSHA256: ["${'3f'.repeat(32)}"]`),
    '6:15 vault.tls.caSHA256: has no effect without vault.tls.vaultCABackends; remove it, or write `vaultCABackends: [root-ca]`',
  ],
  [
    'the key of another client certificate',
    inVault('tls:\n  clientCert: /cert\n  clientKey: /other-key'),
    `6:16 vault.tls.clientKey: the file "/other-key" holds the key of another certificate; ${KEY}`,
  ],
  [
    'certificates from Vault and from files',
    inMetricsTls(...ISSUED, ...OWN),
    `12:15 prometheus.tls.certFile: contradicts prometheus.tls.vaultCertBackend: the certificate comes from files or from Vault; ${TWO}`,
  ],
  [
    'half of each',
    inMetricsTls('vaultCertRole: kv', 'certKey: /key'),
    `11:14 prometheus.tls.certKey: contradicts prometheus.tls.vaultCertRole: the certificate comes from files or from Vault; ${TWO}`,
  ],
  [
    'two ways to verify clients',
    inMetricsTls(...OWN, 'vaultCABackends: [a]', 'caCert: /ca'),
    `12:22 prometheus.tls.vaultCABackends: contradicts prometheus.tls.caCert; ${TWO}`,
  ],
  [
    'client mounts without a certificate',
    inMetricsTls('vaultCABackends: [a]'),
    `10:22 prometheus.tls.vaultCABackends: ${NO_CERTIFICATE}`,
  ],
  [
    'client CAs without a certificate',
    inMetricsTls('caCert: /ca'),
    `10:13 prometheus.tls.caCert: ${NO_CERTIFICATE}`,
  ],
  [
    'raft with neither keys nor the will to go without',
    withRaft('keyFile: "", insecure: false'),
    '9:20 cluster.keyFile: is required with `election: raft`; keep the output of `openssl rand -base64 32` in a Secret, mount it, and write `keyFile: /kubernetes-vault/cluster/keys`; only if no one else can reach the ports, `insecure: true`',
  ],
  [
    'keys, and the will to go without',
    withRaft('keyFile: /keys, insecure: true'),
    `9:37 cluster.insecure: contradicts cluster.keyFile; ${TWO}`,
  ],
  [
    'a token, and a file of one',
    inVault('tokenFile: /text'),
    `4:14 vault.tokenFile: contradicts vault.token: the token can have only one source; ${TWO}`,
  ],
  [
    'every way to a token',
    inVault(
      'tokenFile: /text\nauth:\n  kubernetes: {role: kv}\n  approle: {roleId: x, secretIdFile: /text}',
    ),
    `4:14 vault.tokenFile: contradicts vault.token: the token can have only one source; ${TWO}`,
    `6:17 vault.auth.kubernetes: contradicts vault.token: the token can have only one source; ${TWO}`,
    `7:14 vault.auth.approle: contradicts vault.token: the token can have only one source; ${TWO}`,
  ],
  [
    'no way to a token, for there is nothing behind the keys',
    withKey('token', '""').replace('kubernetes:', '  tokenFile:\n  auth: {approle: }\nkubernetes:'),
    `3:10 vault.token: is empty; ${TOKEN}`,
  ],
  [
    'a login that lacks what it needs',
    withKey('token', '').replace('kubernetes:', '  auth: {approle: {mount: ../x}}\nkubernetes:'),
    '3:10 vault.auth.approle.roleId: is required; write `roleId: 675a50e7-cfe0-be76-e35f-49ec009731ea`',
    '3:10 vault.auth.approle.secretIdFile: is required; write `secretIdFile: /var/run/secrets/vault/secret-id`',
    '3:27 vault.auth.approle.mount: "../x" is not the path of an auth method such as approle; write `mount: approle`',
  ],
  [
    'files of credentials that are missing',
    withKey('token', '').replace('kubernetes:', '  tokenFile: /nowhere\nkubernetes:'),
    `3:14 vault.tokenFile: the file "/nowhere" does not exist; ${PEM.replace('PEM ', '')}`,
  ],
  [
    'a key where a certificate belongs',
    inMetricsTls('certFile: /key', 'certKey: /key'),
    `10:15 prometheus.tls.certFile: the file "/key" holds no PEM certificate; ${CERTIFICATES}`,
  ],
  [
    'a certificate where a key belongs',
    inMetricsTls('certFile: /cert', 'certKey: /cert'),
    `11:14 prometheus.tls.certKey: the file "/cert" holds no PEM private key without a passphrase; ${KEY}`,
  ],
  [
    'a key of another certificate',
    inMetricsTls('certFile: /cert', 'certKey: /other-key'),
    `11:14 prometheus.tls.certKey: the file "/other-key" holds the key of another certificate; ${KEY}`,
  ],
  [
    'missing client CAs',
    inMetricsTls(...OWN, 'caCert: /nowhere'),
    `12:13 prometheus.tls.caCert: the file "/nowhere" does not exist; ${PEM}`,
  ],
];

function assertRefused(text: string, ...problems: string[]): void {
  assert.deepEqual(problemsOf(text, environment, files), problems);
}

for (const [what, text, ...problems] of BAD) {
  test(`refuses ${what}`, () => assertRefused(text, ...problems));
}

for (const [text, place, partner] of [
  [inVault('tls:\n  clientCert: /cert'), '5:17 vault.tls.clientCert', 'clientKey'],
  [inVault('tls:\n  clientKey: /key'), '5:16 vault.tls.clientKey', 'clientCert'],
  [inMetricsTls('vaultCertBackend: pki'), '10:23 prometheus.tls.vaultCertBackend', 'vaultCertRole'],
  [inMetricsTls('vaultCertRole: kv'), '10:20 prometheus.tls.vaultCertRole', 'vaultCertBackend'],
  [inMetricsTls('certFile: /cert'), '10:15 prometheus.tls.certFile', 'certKey'],
  [inMetricsTls('certKey: /key'), '10:14 prometheus.tls.certKey', 'certFile'],
] as const) {
  test(`refuses ${place} without ${partner}`, () => {
    const section = /\w+\.tls/.exec(place)?.[0];
    assertRefused(text, `${place}: also needs ${section}.${partner}; write both, or neither`);
  });
}

const byDefault = (key: string) => `the default of ${key}`;

for (const [text, place, port, other] of [
  [
    atTheEnd('prometheus: {port: 8080}\nhealth: {port: 8080}'),
    '9:16 health.port',
    8080,
    'prometheus.port',
  ],
  [atTheEnd('health: {port: 1234}\npeerPort: 1234'), '9:11 peerPort', 1234, 'health.port'],
  [atTheEnd('prometheus: {port: 8080}'), '8:20 prometheus.port', 8080, byDefault('health.port')],
  [atTheEnd('health: {port: 80}'), '8:16 health.port', 80, byDefault('prometheus.port')],
  [`${inMetricsTls(...ISSUED)}peerPort: 443`, '12:11 peerPort', 443, byDefault('prometheus.port')],
  [atTheEnd('prometheus: {port: 45680}'), '8:20 prometheus.port', 45_680, byDefault('peerPort')],
  [
    withRaft('insecure: true, gossipPort: 45679'),
    '9:39 cluster.gossipPort',
    45_679,
    byDefault('cluster.raftPort'),
  ],
  [
    withRaft('insecure: true, raftPort: 45680'),
    '9:37 cluster.raftPort',
    45_680,
    byDefault('peerPort'),
  ],
] as const) {
  test(`refuses ${place} that is the same as ${other}`, () => {
    assertRefused(text, `${place}: is port ${port}, as is ${other}; give each its own port`);
  });
}

for (const [file, message] of [
  ['/nowhere', 'does not exist'],
  ['/empty', 'holds no key'],
  ['/no-keys', 'has an invalid key on line 2 (expected 32 bytes in base64)'],
]) {
  test(`refuses a file of cluster keys that ${message}`, () => {
    assertRefused(
      withRaft(`keyFile: ${file}`),
      `9:20 cluster.keyFile: the file "${file}" ${message}; ${KEYS}`,
    );
  });
}

for (const [file, problem] of [
  ['/nowhere', `does not exist; ${PEM}`],
  ['/text', `holds no PEM certificate; ${CERTIFICATES}`],
  ['/empty', `holds no PEM certificate; ${CERTIFICATES}`],
  [
    '/broken',
    'holds a PEM certificate that cannot be read; replace that certificate with an intact copy, or remove it',
  ],
]) {
  test(`refuses the CA file ${file}`, () => {
    const text = inVault(`tls: {caCert: ${file}}`);
    assertRefused(text, `4:17 vault.tls.caCert: the file "${file}" ${problem}`);
  });
}

test('empty keys never contradict others', () => {
  const empty = ['vaultCertBackend: ""', 'vaultCertRole:', 'vaultCABackends: []'];
  assert.deepEqual(problemsOf(inMetricsTls(...OWN, ...empty), environment, files), []);
});

test('the reasons why a file cannot be read are distinguished', () => {
  const reasons = {
    EACCES: 'is not readable by this process',
    EISDIR: 'is a directory',
    EIO: 'cannot be read (EIO)',
  };
  for (const [code, reason] of Object.entries(reasons)) {
    const loaded = loadSettings(inVault('tls: {caCert: /f}'), environment, () => {
      throw Object.assign(new Error('secret'), { code });
    });
    assert.equal(loaded.ok ? '' : loaded.problems[0]?.message, `the file "/f" ${reason}`);
  }
});

test('only the certificates of a file are used', () => {
  const { ca } = settingsOf(inVault('tls: {caCert: /ca-with-key}'), environment, files).vault;
  assert.deepEqual(ca, { kind: 'file', path: '/ca-with-key', pem: `${files['/ca'].trim()}\n` });
});

test('valid files are accepted, whether their names come from the file or the environment', () => {
  const text = inMetricsTls(...OWN, 'caCert: $CA_FILE');
  const { certificate, clients, port } = settingsOf(text, environment, files).prometheus;
  assert.deepEqual(certificate, { kind: 'files', certFile: '/cert', keyFile: '/key' });
  assert.deepEqual(clients, { kind: 'signed-by-file', file: '/ca' });
  assert.equal(port, 443);
});

test('the client certificate for Vault is read with its key, which is never printed', () => {
  const text = inVault('tls: {clientCert: /cert, clientKey: /key}');
  const { clientCertificate } = settingsOf(text, environment, files).vault;
  const { first, ...names } = clientCertificate ?? assert.fail('there is none');
  assert.deepEqual(names, { certFile: '/cert', keyFile: '/key' });
  assert.equal(first.key.reveal(), files['/key']);
  assert.equal(first.chain.match(/BEGIN CERTIFICATE/g)?.length, 2);
  assert.doesNotMatch(JSON.stringify(first), /PRIVATE KEY/);
});
