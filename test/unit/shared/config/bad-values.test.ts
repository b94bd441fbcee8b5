import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ConfigProblem, formatProblems } from '../../../../src/shared/config/problem.ts';
import {
  atTheEnd,
  inKubernetes,
  inVault,
  SMALLEST_CONFIG,
  withKey,
} from '../../../support/config/config-text.ts';
import { problemsOf } from '../../../support/config/load.ts';

const FINGERPRINT = '3f'.repeat(32);
const ADDRESS = 'write `addr: https://vault.default:8200`';
const NOT_URL = 'is not a URL that starts with https:// or http://';
const NOT_DURATION =
  'is not a duration: a Go duration such as 90s or 1h30m, or seconds as a number';
const NOT_PORT = 'is not a port, a whole number from 1 to 65535';
const NOT_NAME = 'is not a Kubernetes name (letters, digits and `-` inside, 63 at most)';
const REGEX = 'is not a supported regular expression';

for (const [value, message] of [
  ['""', 'is empty'],
  ['~', 'is empty'],
  ['vault:8200', `"vault:8200" ${NOT_URL}`],
  ['ftp://v', `"ftp://v" ${NOT_URL}`],
  ['https:/vault.example', `"https:/vault.example" ${NOT_URL}`],
  ['https://v:99999', '"https://v:99999" is not a single URL with a valid host and port'],
  ['https://me:pw@v', 'holds a user name or password, which Vault does not support'],
  ['https://v/?a=b', '"https://v/?a=b" holds a space, a query (?) or a fragment (#)'],
  ['https://v/#a', '"https://v/#a" holds a space, a query (?) or a fragment (#)'],
  ['[https://v]', 'is a list, but must be a single value'],
  ['{https: //v}', 'is a map, but must be a single value'],
] as const) {
  test(`refuses the address ${value}`, () => {
    assert.deepEqual(problemsOf(withKey('addr', value)), [
      `2:9 vault.addr: ${message}; ${ADDRESS}`,
    ]);
  });
}

for (const value of ['a_b', '**shop**', 'x'.repeat(64)]) {
  test(`refuses the namespace ${value}`, () => {
    assert.deepEqual(problemsOf(withKey('watchNamespace', `"${value}"`)), [
      `5:19 kubernetes.watchNamespace: "${value}" ${NOT_NAME}; write \`watchNamespace: default\``,
    ]);
  });
}

const TTL = 'write `wrappingTTL: 90s`';

const BAD: readonly [text: string, problem: string][] = [
  [withKey('addr', ''), `1:1 vault.addr: is required; ${ADDRESS}`],
  [withKey('addr', '# none'), `2:3 vault.addr: is empty; ${ADDRESS}`],
  [
    withKey('addr', 'https://fd00::12:8200'),
    '2:9 vault.addr: "https://fd00::12:8200" has an IPv6 address without brackets; write `addr: https://[fd00::12]:8200`',
  ],
  [
    withKey('token', ''),
    '1:1 vault.token: is required; write `token: $VAULT_TOKEN`, or `tokenFile`, or one of the keys of `auth`',
  ],
  [
    withKey('token', '"hvs.a b"'),
    '3:10 vault.token: holds more than one word of printable ASCII; write `token: $VAULT_TOKEN`',
  ],
  [
    inVault('wrappingTTL: 5 parsecs'),
    `4:16 vault.wrappingTTL: "5 parsecs" ${NOT_DURATION}; ${TTL}`,
  ],
  [inVault('wrappingTTL: 1d'), `4:16 vault.wrappingTTL: "1d" ${NOT_DURATION}; ${TTL}`],
  [inVault('wrappingTTL: true'), `4:16 vault.wrappingTTL: "true" ${NOT_DURATION}; ${TTL}`],
  [inVault('wrappingTTL: 0'), `4:16 vault.wrappingTTL: "0" is not positive; ${TTL}`],
  [inVault('wrappingTTL: -5s'), `4:16 vault.wrappingTTL: "-5s" is not positive; ${TTL}`],
  [inVault('wrappingTTL: 10ms'), `4:16 vault.wrappingTTL: "10ms" is shorter than a second; ${TTL}`],
  [inVault('wrappingTTL: 9999999h'), `4:16 vault.wrappingTTL: "9999999h" is too long; ${TTL}`],
  [
    inVault('skipTokenRoleNameValidation: treu'),
    '4:32 vault.skipTokenRoleNameValidation: "treu" is neither true nor false; write `skipTokenRoleNameValidation: true`',
  ],
  [
    inVault('namespace: a b'),
    '4:14 vault.namespace: "a b" is not a path in Vault such as pki or team/pki; write `namespace: team-a`',
  ],
  [
    inVault('appRoleMount: ../sys'),
    '4:17 vault.appRoleMount: "../sys" is not the path of an auth method such as approle; write `appRoleMount: approle`',
  ],
  [
    inVault('secretIdMetadata: pods'),
    '4:21 vault.secretIdMetadata: "pods" is not one of namespace, serviceAccount, pod; write `secretIdMetadata: [namespace, pod]`',
  ],
  [
    inVault('secretIdMetadata: {pod: true}'),
    '4:21 vault.secretIdMetadata: is a map, but must be a list; write `secretIdMetadata: [namespace, pod]`',
  ],
  [
    withKey('token', '\'{"client_token": "x"}\''),
    '3:10 vault.token: holds JSON: write only the value itself; write `token: $VAULT_TOKEN`',
  ],
  [
    withKey('watchNamespace', '[shop, a_b]'),
    `5:26 kubernetes.watchNamespace[1]: "a_b" ${NOT_NAME}; write \`- default\``,
  ],
  [
    withKey('watchNamespace', '[]'),
    '5:19 kubernetes.watchNamespace: is empty; write `watchNamespace: default`',
  ],
  [
    inVault('tls: {vaultCABackends: "root,,a"}'),
    '4:9 vault.tls.vaultCABackends[1]: is empty; write `- root-ca`',
  ],
  [
    inVault('secretIdMetadata: [pod, node]'),
    '4:27 vault.secretIdMetadata[1]: "node" is not one of namespace, serviceAccount, pod; write `- namespace`',
  ],
  [
    inVault('bindToPodIP: false'),
    '4:16 vault.bindToPodIP: "false" is not one of off, secret-id, token; write `bindToPodIP: secret-id`',
  ],
  [
    inVault('tls: /ca.pem'),
    '4:8 vault.tls: is a single value, but must be a map; write its keys below it, indented: caCert, vaultCABackends, caSHA256, serverName, clientCert, clientKey',
  ],
  [
    inVault('tls: {vaultCABackends: [a, "b c"]}'),
    '4:30 vault.tls.vaultCABackends[1]: "b c" is not a path in Vault such as pki or team/pki; write `- root-ca`',
  ],
  [
    inVault('tls: {vaultCABackends: [a], caSHA256: [abc]}'),
    `4:42 vault.tls.caSHA256[0]: "abc" is not a SHA-256 fingerprint (64 hexadecimal digits); write \`- "${FINGERPRINT}"\``,
  ],
  [
    withKey('watchNamespace', ''),
    '4:1 kubernetes.watchNamespace: is required; write `watchNamespace: default`',
  ],
  [
    withKey('watchNamespace', '^prod-'),
    '5:19 kubernetes.watchNamespace: "^prod-" needs a ~ before it if it is a regular expression; write `watchNamespace: ~^(staging|default)$`',
  ],
  [
    withKey('watchNamespace', '"~"'),
    '5:19 kubernetes.watchNamespace: has no regular expression after the ~; write `watchNamespace: "~.*"`',
  ],
  [
    withKey('watchNamespace', '~('),
    `5:19 kubernetes.watchNamespace: "~(" ${REGEX}: unterminated group; write \`watchNamespace: ~^(staging|default)$\``,
  ],
  [
    withKey('serviceNamespace', ''),
    '4:1 kubernetes.serviceNamespace: is required; write `serviceNamespace: $KUBERNETES_NAMESPACE`',
  ],
  [
    withKey('service', ''),
    '4:1 kubernetes.service: is required; write `service: kubernetes-vault`',
  ],
  [
    withKey('service', '-kv'),
    `7:12 kubernetes.service: "-kv" ${NOT_NAME}; write \`service: kubernetes-vault\``,
  ],
  [
    inKubernetes('podSelector: "a=b,c d"'),
    '8:16 kubernetes.podSelector: "c d" is not a requirement such as app=web, tier!=test, env in (a, b), team or !legacy; write `podSelector: vault=yes`',
  ],
  [
    atTheEnd('prometheus: {address: localhost}'),
    '8:23 prometheus.address: "localhost" is not an IP address; write `address: 127.0.0.1`',
  ],
  [
    atTheEnd('prometheus: {port: "http"}'),
    `8:20 prometheus.port: "http" ${NOT_PORT}; write \`port: 9090\``,
  ],
  [atTheEnd('health: {port: 0}'), `8:16 health.port: "0" ${NOT_PORT}; write \`port: 8081\``],
  [atTheEnd('peerPort: 65536'), `8:11 peerPort: "65536" ${NOT_PORT}; write \`peerPort: 45680\``],
  [atTheEnd('peerPort: 1.5'), `8:11 peerPort: "1.5" ${NOT_PORT}; write \`peerPort: 45680\``],
  [
    atTheEnd('election: raft'),
    '1:1 cluster.keyFile: is required with `election: raft`; keep the output of `openssl rand -base64 32` in a Secret, mount it, and write `keyFile: /kubernetes-vault/cluster/keys`; only if no one else can reach the ports, `insecure: true`',
  ],
  [
    atTheEnd('election: gossip'),
    '8:11 election: "gossip" is not one of lease, raft; write `election: lease`',
  ],
  [
    atTheEnd('raftDir: "a\\nb"'),
    '8:10 raftDir: "a\\x0ab" holds a line break or a control character; write `raftDir: /var/lib/kubernetes-vault/`',
  ],
];

for (const [text, problem] of BAD) {
  test(`says: ${problem.slice(0, 100)}`, () => assert.deepEqual(problemsOf(text), [problem]));
}

test('S18 a token is never repeated in a message, whichever key it is under', () => {
  const tokens = [
    'hvs.CAESIJlWmQ3xvUPCbA0YyJ7sExample',
    '91526d9b-4850-3405-02a8-aa29e74e17a5',
    's.5ZHxmF9vYkQeR8wLpT2nBqKd',
  ];
  for (const token of tokens) {
    const said = [
      ...problemsOf(withKey('token', `"${token} x"`)),
      ...problemsOf(withKey('addr', token)),
      ...problemsOf(withKey('watchNamespace', `${token}_`)),
      ...problemsOf(withKey('addr', '$VAULT_TOKEN'), { VAULT_TOKEN: token }),
      ...problemsOf(`${SMALLEST_CONFIG} ${token}`),
      ...problemsOf(token),
      ...problemsOf(withKey('token', `!${token}`)),
      ...problemsOf(withKey('token', `*${token}`)),
      ...problemsOf(withKey('token', `"${token}" x`)),
      ...problemsOf(withKey('token', `|${token}`)),
      ...problemsOf(atTheEnd(`${token}: x`)),
      ...problemsOf(atTheEnd(`health: {${token}: x, ${token}: y}`)),
    ];
    assert.ok(said.length >= 12, said.join('\n'));
    assert.ok(!said.join('\n').includes(token), said.join('\n'));
  }
});

test('S18 a private key is never repeated in a message if it is given instead of the path of its file', () => {
  const secret = 'MIGHAgEAMBMGByqGSM49AgEGCCqGSM49AwEHBG0wawI';
  const pem = `-----BEGIN PRIVATE KEY-----\\n${secret}\\n-----END PRIVATE KEY-----`;
  const certKey = `prometheus: {tls: {certFile: /c, certKey: "${pem}"}}`;
  const keyFile = `election: raft\ncluster: {keyFile: ${secret}=}`;
  const [aboutPem, aboutKey] = [certKey, keyFile].map((line) => problemsOf(atTheEnd(line)).at(-1));
  assert.match(
    aboutPem ?? '',
    /certKey: holds the content of a file, not its path; write `certKey: /,
  );
  assert.match(aboutKey ?? '', /keyFile: the file "\[looks like a key\]" does not exist/);
});

test('the advice does not repeat an address from the environment', () => {
  const environment = { VAULT_TOKEN: 't', ADDR: 'https://fd00::12:8200' };
  assert.deepEqual(problemsOf(withKey('addr', '$ADDR'), environment), [
    `2:9 vault.addr: the value of $ADDR has an IPv6 address without brackets; ${ADDRESS}`,
  ]);
});

function aProblem(line: number, column: number, key: string): ConfigProblem {
  return { at: { line, column }, key, message: 'is wrong', remedy: 'write it right' };
}

test('problems are printed one per line in the order of the file, with a count at the end', () => {
  const problems = [aProblem(7, 3, 'vault.token'), aProblem(1, 1, ''), aProblem(7, 1, 'vault')];
  assert.equal(
    formatProblems('kv.yml', problems),
    [
      'kv.yml:1:1: is wrong; write it right',
      'kv.yml:7:1: vault: is wrong; write it right',
      'kv.yml:7:3: vault.token: is wrong; write it right',
      'kv.yml: 3 problems; nothing was started',
      '',
    ].join('\n'),
  );
  assert.match(formatProblems('kv.yml', [aProblem(1, 1, 'a')]), /: 1 problem; nothing/);
});
