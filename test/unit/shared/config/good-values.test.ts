import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ControllerSettings } from '../../../../src/shared/config/settings.ts';
import {
  atTheEnd,
  CONFIG_ENVIRONMENT,
  inKubernetes,
  inVault,
  SMALLEST_CONFIG,
  withKey,
} from '../../../support/config/config-text.ts';
import { load, settingsOf, tokenIn } from '../../../support/config/load.ts';

const FINGERPRINT = '3f'.repeat(32);

test('the smallest configuration gets the defaults of everything else', () => {
  const settings = settingsOf(SMALLEST_CONFIG);
  const { vault, kubernetes, ...rest } = settings;
  const { url, ownToken: _, ...plain } = vault;
  assert.equal(url.href, 'https://vault.default:8200/');
  assert.equal(tokenIn(settings), CONFIG_ENVIRONMENT.VAULT_TOKEN);
  assert.deepEqual(plain, {
    address: 'https://vault.default:8200',
    skipTokenRoleNameValidation: false,
    namespace: undefined,
    appRoleMount: 'approle',
    wrappingTtlSeconds: 60,
    secretIdMetadata: [],
    bindToPodIp: 'off',
    ca: { kind: 'system' },
    serverName: undefined,
    clientCertificate: undefined,
  });
  assert.deepEqual(kubernetes, {
    watch: { kind: 'one', name: 'default' },
    podSelector: undefined,
    serviceNamespace: 'vault',
    service: 'kubernetes-vault',
  });
  assert.deepEqual(rest, {
    authorization: undefined,
    namespaceRoles: undefined,
    rollouts: {
      enabled: false,
      intervalMs: 60_000,
      maxChecksPerSecond: 60,
      maxConcurrent: 5,
      minLifetimeMs: 3_540_000,
      paths: [],
      leaseMounts: [],
    },
    healing: { enabled: false },
    realSecrets: { enabled: false },
    tokens: { keepAlive: false },
    prometheus: {
      address: undefined,
      port: 80,
      certificate: { kind: 'none' },
      clients: { kind: 'anyone' },
    },
    health: { port: 8080 },
    status: { port: 9180 },
    election: { kind: 'lease' },
    peerPort: 45_680,
  });
});

const vaultWith = (lines: string) => settingsOf(inVault(lines)).vault;
const settingsWith = (lines: string) => settingsOf(atTheEnd(lines));

test('an address can have a path or capitals, or be copied from a request', () => {
  const read = (addr: string) => settingsOf(withKey('addr', addr)).vault;
  assert.equal(read('http://v:1/x').address, 'http://v:1/x');
  assert.equal(read('HTTPS://V').url.href, 'https://v/');
  assert.equal(read('"https://vault:8200/v1/ "').address, 'https://vault:8200');
});

test('a token is text, whatever YAML takes it for, and loses quotes of its own', () => {
  const read = (token: string) => tokenIn(settingsOf(withKey('token', token)));
  assert.equal(read('0123'), '0123');
  assert.equal(read('true'), 'true');
  assert.equal(read(`'"hvs.x"'`), 'hvs.x');
});

for (const written of ['true', '"true"', 'yes', 'On', '1']) {
  test(`${written} turns a switch on`, () => {
    const vault = vaultWith(`skipTokenRoleNameValidation: ${written}`);
    assert.equal(vault.skipTokenRoleNameValidation, true);
  });
}

test('a duration is written as in Go, or as a number of seconds', () => {
  assert.equal(vaultWith('wrappingTTL: 1h2m3.5s').wrappingTtlSeconds, 3724);
  assert.equal(vaultWith('wrappingTTL: 1000ms').wrappingTtlSeconds, 1);
  assert.equal(vaultWith('wrappingTTL: 90').wrappingTtlSeconds, 90);
  assert.equal(vaultWith('wrappingTTL: "90"').wrappingTtlSeconds, 90);
});

test('paths in Vault lose their outer slashes, and mounts their auth/', () => {
  assert.equal(vaultWith('namespace: /team/a/').namespace, 'team/a');
  assert.equal(vaultWith('appRoleMount: team/approle/').appRoleMount, 'team/approle');
  assert.equal(vaultWith('appRoleMount: auth/team/').appRoleMount, 'team');
});

test('metadata is a list or a single value', () => {
  const read = (value: string) => vaultWith(`secretIdMetadata: ${value}`).secretIdMetadata;
  assert.deepEqual(read('[pod, namespace]'), ['pod', 'namespace']);
  assert.deepEqual(read('pod'), ['pod']);
});

test('a binding can be off, which YAML 1.1 takes for false', () => {
  assert.equal(vaultWith('bindToPodIP: token').bindToPodIp, 'token');
  assert.equal(vaultWith('bindToPodIP: off').bindToPodIp, 'off');
});

test('PKI mounts are one text as in the original, or a list, and can have fingerprints', () => {
  const mounts = { kind: 'mounts', mounts: ['root', 'a/b'], sha256: [] };
  assert.deepEqual(vaultWith('tls: {vaultCABackends: "root/, a/b"}').ca, mounts);
  const written = `"sha256 Fingerprint=${FINGERPRINT.toUpperCase()}", "${'3F:'.repeat(31)}3F"`;
  const { ca } = vaultWith(`tls: {vaultCABackends: [root/, a/b], caSHA256: [${written}]}`);
  assert.deepEqual(ca, { ...mounts, sha256: [FINGERPRINT, FINGERPRINT] });
});

for (const [written, watch] of [
  ['Default', { kind: 'one', name: 'default' }],
  // A list of one namespace needs only a Role.
  ['[shop, Shop]', { kind: 'one', name: 'shop' }],
  ['~^(a|b)$', { kind: 'matching', regex: /^(a|b)$/iu }],
  ['[staging, default]', { kind: 'matching', regex: /^staging$|^default$/iu }],
  ['staging,default', { kind: 'matching', regex: /^staging$|^default$/iu }],
  ['"staging, ~^team-"', { kind: 'matching', regex: /^staging$|^team-/iu }],
  ['"*"', { kind: 'matching', regex: /^.*$/su }],
  ['team-*', { kind: 'matching', regex: /^team-.*$/su }],
] as const) {
  test(`reads the namespaces ${written}`, () => {
    assert.deepEqual(settingsOf(withKey('watchNamespace', written)).kubernetes.watch, watch);
  });
}

test('a selector is kept as it is written', () => {
  const { kubernetes } = settingsOf(inKubernetes('podSelector: a=b,c in (d,e)'));
  assert.equal(kubernetes.podSelector, 'a=b,c in (d,e)');
});

test('reads addresses and ports, and 0 for no status page', () => {
  assert.equal(settingsWith('prometheus: {address: "::1"}').prometheus.address, '::1');
  assert.equal(settingsWith('prometheus: {port: 9090}').prometheus.port, 9090);
  assert.equal(settingsWith('prometheus: {port: "9090"}').prometheus.port, 9090);
  assert.equal(settingsWith('status: {port: 0}').status.port, 0);
  assert.equal(settingsWith('health: {port: 8081}').health.port, 8081);
  assert.equal(settingsWith('peerPort: 45678').peerPort, 45_678);
});

test('a certificate from Vault moves the metrics to port 443', () => {
  const tls = '{vaultCertBackend: pki/, vaultCertRole: kv, vaultCABackends: [ca]}';
  assert.deepEqual(settingsWith(`prometheus: {tls: ${tls}}`).prometheus, {
    address: undefined,
    port: 443,
    certificate: { kind: 'vault', mount: 'pki', role: 'kv' },
    clients: { kind: 'signed-by-mounts', mounts: ['ca'] },
  });
});

test('optional keys without a value count as absent', () => {
  const tls = 'tls:\n  caCert: ~\n  vaultCABackends: []';
  const vault = vaultWith(`wrappingTTL:\nnamespace: ""\n${tls}\nsecretIdMetadata: null`);
  assert.deepEqual(vault, settingsOf(SMALLEST_CONFIG).vault);
});

test('reads both elections', () => {
  assert.deepEqual(settingsWith('election: lease').election, { kind: 'lease' });
  assert.deepEqual(settingsWith('election: raft\ncluster: {insecure: true}').election, {
    kind: 'raft',
    raftDir: '/var/lib/kubernetes-vault/',
    keyFile: undefined,
    gossipPort: 45_678,
    raftPort: 45_679,
  });
});

test('the Raft election reads its keys from a file, and encrypts with the first one', () => {
  const keys = [1, 2].map((byte) => Buffer.alloc(32, byte).toString('base64'));
  const cluster = 'cluster: {keyFile: /keys, gossipPort: 1, raftPort: 2}';
  const text = atTheEnd(`election: raft\nraftDir: /data\n${cluster}`);
  const { election } = settingsOf(text, CONFIG_ENVIRONMENT, { '/keys': keys.join('\n') });
  assert.ok(election.kind === 'raft');
  const { keyFile, ...rest } = election;
  assert.deepEqual(rest, { kind: 'raft', raftDir: '/data', gossipPort: 1, raftPort: 2 });
  assert.equal(keyFile?.path, '/keys');
  assert.deepEqual(
    keyFile.keys.map((key) => key.export().toString('base64')),
    keys,
  );
});

/** The keys for the source of the controller's token, in place of `token`. */
const TOKENS: readonly [string, ControllerSettings['vault']['ownToken']][] = [
  ['tokenFile: /token', { kind: 'file', path: '/token' }],
  [
    'auth: {kubernetes: {role: kv}}',
    { kind: 'kubernetes', mount: 'kubernetes', role: 'kv', jwtFile: undefined },
  ],
  [
    'auth: {kubernetes: {role: kv, mount: /clusters/a/, tokenFile: /token}, approle: }',
    { kind: 'kubernetes', mount: 'clusters/a', role: 'kv', jwtFile: '/token' },
  ],
  [
    'auth: {approle: {roleId: 1234, secretIdFile: /token}}',
    { kind: 'approle', mount: 'approle', roleId: '1234', secretIdFile: '/token' },
  ],
];

for (const [line, expected] of TOKENS) {
  test(`reads where the token comes from: ${line}`, () => {
    const text = inVault(line).replace(/^ {2}token: .*\n/m, '');
    assert.deepEqual(settingsOf(text, {}, { '/token': 'x' }).vault.ownToken, expected);
  });
}

/** Without rules, every configuration would get a warning. */
const RULES = 'authorization: {rules: [{approles: ["*"], namespaces: ["*"]}]}';

function warnings(config: string, variables = {}, rules = RULES): string[] {
  const loaded = load(config + rules, { ...CONFIG_ENVIRONMENT, ...variables });
  assert.ok(loaded.ok);
  return loaded.warnings.map(({ key, text }) => `${key} ${text}`);
}

test('settings that work but are risky cause one warning each', () => {
  assert.deepEqual(warnings(SMALLEST_CONFIG), []);
  for (const [config, rules, warning] of [
    [SMALLEST_CONFIG, '', /^authorization is not set: anyone w.*$/],
    [SMALLEST_CONFIG, 'authorization: {rules: []}', /^authorization.rules is empty: every pod .*$/],
    [withKey('addr', 'HTTP://v:8200'), RULES, /^vault.addr is an http:\/\/ address.*$/],
    [withKey('watchNamespace', 'all'), RULES, /^kubernetes.watchNamespace means the namespace .*$/],
    [
      atTheEnd('election: raft\nraftDir: /x\ncluster: {insecure: true}'),
      RULES,
      /^cluster.insecure .*$/,
    ],
  ] as const) {
    assert.match(warnings(config, {}, rules).join('\n'), warning);
  }
});

test('no rules are no reason for a warning if namespaces have their own roles', () => {
  const config = atTheEnd('namespaceRoles: {mount: pods}');
  assert.deepEqual(warnings(config, {}, 'authorization: {rules: []}'), []);
});

test('a warning says that cluster keys have no effect with the Lease election', () => {
  const config = atTheEnd('raftDir: /x\ncluster: {insecure: true, gossipPort: 1, raftPort: }');
  assert.match(warnings(config).join('\n'), /^cluster.insecure .*\ncluster.gossipPort .*$/);
});

test('a variable of Vault’s own client gets a warning that says what to use', () => {
  const variables = { VAULT_CACERT_BYTES: 'x', VAULT_TLS_SERVER_NAME: 'vault', VAULT_CAPATH: '' };
  assert.deepEqual(warnings(inVault('# $VAULT_CACERT_BYTES'), variables), [
    'VAULT_CACERT_BYTES has no effect on the controller: mount the certificates as a file, and name it in vault.tls.caCert',
    'VAULT_TLS_SERVER_NAME has no effect on the controller: set vault.tls.serverName to $VAULT_TLS_SERVER_NAME',
  ]);
});

test('there is no warning if the configuration names the variable, or sets its key', () => {
  const variables = { VAULT_NAMESPACE: 'vault' };
  assert.equal(warnings(inVault(''), variables).length, 1);
  assert.deepEqual(warnings(withKey('serviceNamespace', '$VAULT_NAMESPACE'), variables), []);
  assert.deepEqual(warnings(inVault('namespace: team'), variables), []);
});
