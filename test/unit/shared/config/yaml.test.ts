import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeText } from '../../../../src/shared/base/user-text.ts';
import { parseTree, scalarAt } from '../../../../src/shared/config/yaml/tree.ts';
import {
  atTheEnd,
  inVault,
  SMALLEST_CONFIG,
  withKey,
} from '../../../support/config/config-text.ts';
import { problemsOf, settingsOf } from '../../../support/config/load.ts';

const NOTHING =
  'write at least vault.addr, kubernetes.watchNamespace, kubernetes.serviceNamespace, kubernetes.service, vault.token';
const QUOTES = 'put the value in quotes if it is text';

const CHECK = 'check the indentation, colons, quotes and brackets here and on the line before';

/** The position and the error, by text. */
const NOT_YAML: Readonly<Record<string, string>> = {
  'vault:\n\taddr: x\n': '2:1 : not YAML: tab as indent',
  'vault:\n  addr: x\n\ttoken: y\n': '3:1 : not YAML: tab as indent',
  'vault:\n  addr: x\n token: y\n': '3:1 : not YAML: bad indent',
  'vault:\n  addr: x\n \ttoken: y\n': '3:2 : not YAML: tab as indent',
  'a:\n  - b\n \t- c\nd: e\n': '3:2 : not YAML: tab as indent',
  // Only the first error is reported, because it causes the others.
  'vault:\n\taddr: x\n\ttoken: @y\n': '2:1 : not YAML: tab as indent',
  'vault: {}\n---\nvault: {}\n': '2:1 : not YAML: multiple docs',
  // The library's messages for these would quote the token.
  'vault:\n  token: !hvs.secret y\n': '2:10 : not YAML: tag resolve failed',
  'vault:\n  token: |hvs.secret\n': '2:11 : not YAML: unexpected token',
};

for (const [text, problem] of Object.entries(NOT_YAML)) {
  test(`reports where ${JSON.stringify(text)} is not YAML, and quotes nothing`, () => {
    assert.deepEqual(problemsOf(text), [`${problem}; ${CHECK}`]);
  });
}

const FENCE = 'this line is a code fence of Markdown; remove it';
const NO_BREAK = 'this is a no-break space (U+00A0); replace each one with an ordinary space';
const NOT_UTF8 = 'this is not UTF-8; save the file as UTF-8';

const savedAs = (encoding: BufferEncoding, text: string) => decodeText(Buffer.from(text, encoding));

const BROKEN: readonly [what: string, text: string, problem: string][] = [
  ['an empty file', '', `1:1 : there are no settings; ${NOTHING}`],
  ['a file of comments', '# nothing\n', `1:1 : there are no settings; ${NOTHING}`],
  ['a document marker alone', '---\n', `1:1 : there are no settings; ${NOTHING}`],
  ['a list', '- vault\n', `1:1 : the settings are not \`key: value\` lines; ${NOTHING}`],
  ['a word', 'vault\n', `1:1 : the settings are not \`key: value\` lines; ${NOTHING}`],
  ['a code block of Markdown', `\`\`\`yaml\n${SMALLEST_CONFIG}\`\`\`\n`, `1:1 : ${FENCE}`],
  ['UTF-16 without a byte-order mark', savedAs('utf16le', SMALLEST_CONFIG), `1:2 : ${NOT_UTF8}`],
  ['a value in Latin-1', savedAs('latin1', atTheEnd('raftDir: "/für"')), `8:13 : ${NOT_UTF8}`],
  ['the end of a code block', `${SMALLEST_CONFIG}\`\`\`\n`, `8:1 : ${FENCE}`],
  [
    'no-break spaces as indentation',
    SMALLEST_CONFIG.replaceAll('  ', '\u00a0\u00a0'),
    `2:1 : ${NO_BREAK}`,
  ],
  ['a no-break space after a quote', withKey('addr', '"x"\u00a0'), `2:12 : ${NO_BREAK}`],
  ['a no-break space after a colon', atTheEnd('peerPort:\u00a01'), `8:10 : ${NO_BREAK}`],
  [
    'a no-break space that would join two items of a list',
    inVault('tls:\n    vaultCABackends:\n    - a\n     \u00a0- b'),
    `7:8 : ${NO_BREAK}`,
  ],
  [
    'a no-break space that would make a comment part of a value',
    atTheEnd('raftDir: /data\u00a0#old'),
    `8:15 : ${NO_BREAK}`,
  ],
  [
    'a manifest of Kubernetes',
    'apiVersion: v1\nkind: ConfigMap\ndata: {}\n',
    '1:1 : this is a Kubernetes manifest, not the configuration inside it; write only the settings, which begin with `vault:`',
  ],
  [
    'an unknown alias',
    withKey('addr', '*x'),
    `2:9 vault.addr: a value that starts with \`*\` is an alias, but no matching anchor (\`&name\`) precedes it; ${QUOTES}`,
  ],
  [
    'an alias of what contains it',
    atTheEnd('health: &h {port: *h}'),
    `8:19 health.port: is an alias of something that contains it; ${QUOTES}`,
  ],
  [
    'a merge of no mapping',
    atTheEnd('health:\n  <<: 3'),
    '9:3 health.<<: merges something that is not a mapping; name an anchor of a mapping, such as `<<: *defaults`',
  ],
];

for (const [what, text, problem] of BROKEN) {
  test(`explains ${what}`, () => assert.deepEqual(problemsOf(text), [problem]));
}

test('names both lines of a key that is set twice, and checks the rest too', () => {
  const text = `${inVault('addr: https://other')}vault:\n  token: x\nprometheus: {port: 0}\n`;
  assert.deepEqual(problemsOf(text), [
    '4:3 vault.addr: is set a second time (first on line 2); keep one of the two',
    '9:1 vault: is set a second time (first on line 1); keep one of the two',
    '11:20 prometheus.port: "0" is not a port, a whole number from 1 to 65535; write `port: 9090`',
  ]);
});

test('supports anchors, aliases and merges, and explicit values win', () => {
  const { prometheus, vault } = settingsOf(
    [
      'vault: &vault',
      '  addr: &addr https://vault',
      '  token: t',
      '  tls: &tls',
      '    vaultCABackends: &cas [root, other]',
      'kubernetes: {watchNamespace: &ns default, serviceNamespace: *ns, service: kv}',
      'prometheus:',
      '  tls:',
      '    <<: [*tls, {vaultCertRole: lost}]',
      '    vaultCertBackend: pki',
      '    vaultCertRole: kv',
    ].join('\n'),
  );
  assert.deepEqual(vault.ca, { kind: 'mounts', mounts: ['root', 'other'], sha256: [] });
  assert.deepEqual(prometheus.clients, { kind: 'signed-by-mounts', mounts: ['root', 'other'] });
  assert.deepEqual(prometheus.certificate, { kind: 'vault', mount: 'pki', role: 'kv' });
});

test('nested aliases are refused before they fill the memory', () => {
  const bomb = ['a0: &a0 [x, x, x, x, x, x, x, x, x, x]'];
  for (let level = 1; level <= 12; level += 1) {
    const aliases = Array(10).fill(`*a${level - 1}`);
    bomb.push(`a${level}: &a${level} [${aliases.join(', ')}]`);
  }
  const said = problemsOf(atTheEnd(bomb.join('\n')));
  const tooMany = said.filter((problem) => problem.includes('more than 50000 values'));
  assert.equal(tooMany.length, 1, said.join('\n'));
});

test('a configuration may be as large as a ConfigMap, and no larger', () => {
  const padded = (bytes: number) => `${SMALLEST_CONFIG}#`.padEnd(bytes, 'x');
  assert.deepEqual(problemsOf(padded(2 ** 20)), []);
  assert.deepEqual(problemsOf(padded(2 ** 20 + 1)), [
    '1:1 : the file has 1048577 bytes, and the limit is 1048576 (1 MiB); write fewer entries or comments',
  ]);
});

test('too many nested levels are refused before they fill the stack', () => {
  for (const levels of [40, 1_000, 50_000]) {
    const said = problemsOf(`vault: ${'['.repeat(levels)}${']'.repeat(levels)}`);
    assert.match(
      said.join('\n'),
      /levels|resource exhaustion/,
      `${levels}: ${said.slice(0, 3).join('\n')}`,
    );
  }
});

for (const [what, text] of [
  [
    'a byte order mark, Windows line ends and document markers',
    `\uFEFF---\r\n${SMALLEST_CONFIG.replaceAll('\n', '\r\n')}...\r\n`,
  ],
  [
    'no-break spaces around a value',
    SMALLEST_CONFIG.replace(/service: (.*)/, 'service: \u00a0$1\u00a0'),
  ],
  ['bytes of Latin-1 in a comment', savedAs('latin1', `# für uns\n${SMALLEST_CONFIG}`)],
  ['no-break spaces in a comment', `# Note:\u00a0a\u00a0#1\n${SMALLEST_CONFIG}`],
] as const) {
  test(`${what} change nothing`, () => {
    assert.deepEqual(settingsOf(text), settingsOf(SMALLEST_CONFIG));
  });
}

test('a no-break space at the end of an unquoted value reaches no setting, also of the access file', () => {
  assert.equal(scalarAt(parseTree('read: a/b\u00a0', []) ?? assert.fail(), ['read'])?.text, 'a/b');
});

test('a no-break space within quotes is kept', () => {
  const text = atTheEnd('election: raft\ncluster: {insecure: true}\nraftDir: "/a:\u00a0b"');
  assert.match(JSON.stringify(settingsOf(text).election), /\/a:\u00a0b/);
});

const TOP_KEYS =
  'valid keys here are vault, kubernetes, authorization, namespaceRoles, rollouts, healing, realSecrets, tokens, prometheus, health, status, election, cluster, peerPort, raftDir';

const UNKNOWN: readonly [text: string, place: string, advice: string][] = [
  [atTheEnd('health: {"<<": {port: 1}}'), '8:10 health.<<', 'valid keys here are port'],
  [inVault('adr: x'), '4:3 vault.adr', 'did you mean `addr`?'],
  [inVault('address: x'), '4:3 vault.address', 'did you mean `addr`?'],
  [inVault('wrappingTtl: 60s'), '4:3 vault.wrappingTtl', 'did you mean `wrappingTTL`?'],
  [inVault('caCert: x'), '4:3 vault.caCert', 'it belongs to `vault.tls`'],
  [inVault('service: x'), '4:3 vault.service', 'it belongs to `kubernetes`'],
  [inVault('peerPort: 1'), '4:3 vault.peerPort', 'it belongs to the top level'],
  [
    inVault('kubernetes: {}'),
    '4:3 vault.kubernetes',
    'it belongs to `vault.auth` or the top level',
  ],
  [atTheEnd('health: {port:1}'), '8:10 health.port:1', 'write a space after the colon'],
  [inVault('tokens: /x'), '4:3 vault.tokens', 'did you mean `token`?'],
  [
    inVault('zzz: x'),
    '4:3 vault.zzz',
    'valid keys here are addr, token, tokenFile, auth, skipTokenRoleNameValidation, namespace, appRoleMount, wrappingTTL, secretIdMetadata, bindToPodIP, tls',
  ],
  [
    inVault('tls: {vaultCaBackend: [a]}'),
    '4:9 vault.tls.vaultCaBackend',
    'did you mean `vaultCABackends`?',
  ],
  [atTheEnd('kubernets: {}'), '8:1 kubernets', 'did you mean `kubernetes`?'],
  [
    atTheEnd('prometheus: {tls: {certkey: x}}'),
    '8:20 prometheus.tls.certkey',
    'did you mean `certKey`?',
  ],
  [atTheEnd('authorisation: {}'), '8:1 authorisation', 'did you mean `authorization`?'],
  [atTheEnd('"__proto__": {}'), '8:1 __proto__', TOP_KEYS],
  [atTheEnd('"": {}'), '8:1 ', TOP_KEYS],
  [atTheEnd('"a\\nb\\e[2J": {}'), '8:1 a\\x0ab\\x1b[2J', TOP_KEYS],
];

for (const [text, place, advice] of UNKNOWN) {
  test(`has advice for the unknown key at ${place}`, () => {
    assert.deepEqual(problemsOf(text), [`${place}: is not a known key; ${advice}`]);
  });
}

test('keys are not called missing where they are misspelt or in the wrong place', () => {
  const text =
    'Vault:\n  addr: https://vault\nkubernetes:\nwatchNamespace: a\nserviceNamespace: b\nservice: c\n';
  const places = problemsOf(text).map((problem) => problem.split(': ')[0]);
  assert.deepEqual(places, [
    '1:1 Vault',
    '4:1 watchNamespace',
    '5:1 serviceNamespace',
    '6:1 service',
  ]);
});

test('JSON is read with single quotes, typographic quotes, no quotes at its keys, and a comma at its end', () => {
  const text = `{'vault': {“addr”: “https://vault”, token: "t",}, "kubernetes": {watchNamespace: a, serviceNamespace: b, service: c},}`;
  assert.equal(settingsOf(text).vault.address, 'https://vault');
});

test('all problems are found at once, in the order of the file', () => {
  const text = [
    'vault:',
    '  adr: https://vault:8200',
    '  token: $NOT_SET',
    '  wrappingTTL: soon',
    '  tls: {caCert: /missing, vaultCABackends: [root-ca]}',
    'kubernetes:',
    '  watchNamespace: ~[[:alpha:]]',
    'prometheus:',
    '  port: 45680',
    '  tls: {certKey: /key}',
  ].join('\n');
  const places = problemsOf(text, {}).map((problem) => problem.split(': ')[0]);
  assert.deepEqual(places, [
    '2:3 vault.adr',
    '3:10 vault.token',
    '4:16 vault.wrappingTTL',
    '5:17 vault.tls.caCert',
    '5:44 vault.tls.vaultCABackends',
    '6:1 kubernetes.serviceNamespace',
    '6:1 kubernetes.service',
    '7:19 kubernetes.watchNamespace',
    '9:9 prometheus.port',
    '10:18 prometheus.tls.certKey',
    '10:18 prometheus.tls.certKey',
  ]);
});
