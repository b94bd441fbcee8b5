import assert from 'node:assert/strict';
import { test } from 'node:test';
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

const JSON_MISTAKE =
  'not YAML: there is a missing or extra comma, quote or bracket before this; write `{"key": "value", "other": ["a", "b"]}`';

/** The position, the error and its remedy, by text. */
const NOT_YAML: Readonly<Record<string, string>> = {
  'vault:\n\taddr: x\n': '2:1 tabs are not allowed here; indent with two spaces',
  'vault: [a, b\n': '2:1 a `[` or `{` is not closed; close it with `]` or `}`',
  'vault:\n  addr x\n  token: y\n':
    '2:3 a key is missing its colon, or the indentation is wrong; write `key: value`, indented like its neighbours',
  'vault:\n  addr: x\n token: y\n':
    '3:1 the indentation does not match the lines around it; start all keys of one section in the same column',
  'vault: addr: x\n':
    '1:8 this line has a second `: `, or the next line is indented too far; put the value in quotes if it contains `: `; otherwise indent the next line like this one',
  'vault:\n  addr:x\n  token: y\n': '2:3 a space is missing after the colon; write `key: value`',
  'vault:\n<<<<<<< HEAD\n  addr: x\n=======\n':
    '2:1 this line is a Git conflict marker; resolve the conflict',
  'vault: *\n': '1:8 a value that starts with `*` needs quotes; write `"*"`',
  'vault: @x\n': '1:8 a value cannot start with this character; put the value in quotes',
  'vault: "\\d"\n':
    "1:9 a backslash in double quotes starts an escape, and this one is unknown; use single quotes ('…'), where a backslash is only a backslash",
  'vault: !x y\n': `1:8 a value that starts with \`!\` is a tag, and this one is unknown; ${QUOTES}`,
  'vault: !!binary aGVsbG8=\n': `1:8 a value that starts with \`!\` is a tag, and this one is unknown; ${QUOTES}`,
  '%FOO bar\n---\nvault: {}\n':
    '1:1 a line that starts with `%` is a directive, and this one is unknown; remove it',
  'vault:\n  addr: {{ .Values.addr }}\n':
    '2:10 this line is a template that was not rendered; render the file, or write the value',
};

for (const [text, problem] of Object.entries(NOT_YAML)) {
  test(`explains why ${JSON.stringify(text)} is not YAML`, () => {
    assert.deepEqual(problemsOf(text), [problem.replace(' ', ' : not YAML: ')]);
  });
}

const BROKEN: readonly [what: string, text: string, problem: string][] = [
  ['an empty file', '', `1:1 : there are no settings; ${NOTHING}`],
  ['a file of comments', '# nothing\n', `1:1 : there are no settings; ${NOTHING}`],
  ['a document marker alone', '---\n', `1:1 : there are no settings; ${NOTHING}`],
  ['a list', '- vault\n', `1:1 : the settings are not \`key: value\` lines; ${NOTHING}`],
  ['a word', 'vault\n', `1:1 : the settings are not \`key: value\` lines; ${NOTHING}`],
  [
    'two documents',
    `${SMALLEST_CONFIG}---\nvault: 1\n`,
    '8:1 : not YAML: a second document starts here; write one document; remove the `---` line and what does not belong to it',
  ],
  [
    'an open double quote',
    withKey('addr', '"x'),
    '8:1 : not YAML: a quote is not closed; close it on the same line',
  ],
  [
    'a comment of JavaScript in a key',
    '{\n  // of production\n  "vault": {}\n}\n',
    '2:3 : `//` does not start a comment; write `#` instead',
  ],
  [
    'a comment of JavaScript after a value',
    '{"vault": {}, // https://vault\n "kubernetes": {}}\n',
    '1:15 : `//` does not start a comment; write `#` instead',
  ],
  [
    'a comment of JavaScript in a value',
    withKey('addr', 'https://vault /* of production */'),
    '2:23 : `/*` does not start a comment; write `#` instead',
  ],
  ['JSON without a comma', '{"vault": {}\n "kubernetes": {}}\n', `2:2 : ${JSON_MISTAKE}`],
  ['JSON without a quote', '{"vault": {"addr": "x, "token": "y"}}\n', `1:25 : ${JSON_MISTAKE}`],
  ['JSON with a brace too many', '{"vault": {}},\n"health": {}}\n', `1:14 : ${JSON_MISTAKE}`],
  [
    'a manifest of Kubernetes',
    'apiVersion: v1\nkind: ConfigMap\ndata: {}\n',
    '1:1 : this is a Kubernetes manifest, not the configuration inside it; write only the settings, which begin with `vault:`',
  ],
  [
    'only the first of several mistakes, which causes the others',
    'vault:\n\taddr: x\n\ttoken: @y\n',
    '2:1 : not YAML: tabs are not allowed here; indent with two spaces',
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

test('too many nested levels are refused before they fill the stack', () => {
  for (const levels of [40, 1_000, 50_000]) {
    const said = problemsOf(`vault: ${'['.repeat(levels)}${']'.repeat(levels)}`);
    assert.match(said.join('\n'), /levels/, `${levels}: ${said.slice(0, 3).join('\n')}`);
  }
});

for (const [what, text] of [
  [
    'a byte order mark, Windows line ends and document markers',
    `\uFEFF---\r\n${SMALLEST_CONFIG.replaceAll('\n', '\r\n')}...\r\n`,
  ],
  ['the fences of a code block in Markdown', `\`\`\`yaml\n${SMALLEST_CONFIG}\`\`\`\n`],
  ['no-break spaces', SMALLEST_CONFIG.replace('service: ', 'service:\u00a0')],
] as const) {
  test(`${what} change nothing`, () => {
    assert.deepEqual(settingsOf(text), settingsOf(SMALLEST_CONFIG));
  });
}

const TOP_KEYS =
  'valid keys here are vault, kubernetes, authorization, namespaceRoles, rollouts, healing, tokens, prometheus, health, status, election, cluster, peerPort, raftDir';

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
