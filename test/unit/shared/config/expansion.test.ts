// biome-ignore-all lint/suspicious/noTemplateCurlyInString: it is the configuration's own notation
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  atTheEnd,
  inKubernetes,
  inVault,
  SMALLEST_CONFIG,
  withKey,
} from '../../../support/config/config-text.ts';
import { problemsOf, settingsOf, tokenIn } from '../../../support/config/load.ts';

const ENVIRONMENT = {
  VAULT_TOKEN: 'hvs.secret',
  PORT: '8080',
  DIGITS: '007',
  YES: ' true\n',
  EMPTY: '',
  HOST: 'vault.default',
  NESTED: '$PORT',
  COLON: 'a: b # c',
  NAMESPACE: 'shop',
  UNEXPANDED: 'https://$(HOST_IP):8200',
  TILDE: '~',
  POD: 'pod',
};

const read = (text: string) => settingsOf(text, ENVIRONMENT);

for (const [what, written, token] of [
  ['$NAME is expanded', '$VAULT_TOKEN', 'hvs.secret'],
  ['a value that YAML takes for a number stays text', '"$DIGITS"', '007'],
  ['a value is expanded only once', '$NESTED', '$PORT'],
  ['$$ is a dollar sign', 'a$$PORT$$', 'a$PORT$'],
  ['a dollar sign before a digit stays', 'a$1', 'a$1'],
] as const) {
  test(what, () => assert.equal(tokenIn(read(withKey('token', written))), token));
}

test('a name ends at its brace, or at the first character that no name has', () => {
  const address = (written: string) => read(withKey('addr', written)).vault.address;
  assert.equal(address('https://${HOST}:8200'), 'https://vault.default:8200');
  assert.equal(address('https://$HOST:$PORT'), 'https://vault.default:8080');
});

test('a variable can hold a number, or a boolean with the line break that a shell left', () => {
  assert.equal(read(atTheEnd('health: {port: $PORT}')).health.port, 8080);
  assert.equal(read(atTheEnd('health: {port: "${PORT}"}')).health.port, 8080);
  assert.equal(read(inVault('wrappingTTL: ${PORT}')).vault.wrappingTtlSeconds, 8080);
  const { vault } = read(inVault('skipTokenRoleNameValidation: $YES'));
  assert.equal(vault.skipTokenRoleNameValidation, true);
});

test('a variable that is empty or holds null counts as an absent key', () => {
  assert.equal(read(inVault('namespace: $EMPTY')).vault.namespace, undefined);
  assert.equal(read(inVault('namespace: $TILDE')).vault.namespace, undefined);
});

test('a regular expression keeps its anchors, also beside a variable', () => {
  const watch = (written: string) => read(withKey('watchNamespace', written)).kubernetes.watch;
  assert.deepEqual(watch('~^a$'), { kind: 'matching', regex: /^a$/iu });
  assert.deepEqual(watch('~^(a$|b)'), { kind: 'matching', regex: /^(a$|b)/iu });
  assert.deepEqual(watch('~^${NAMESPACE}-.*$'), { kind: 'matching', regex: /^shop-.*$/iu });
});

test('items of lists are expanded, and values that an alias repeats', () => {
  assert.deepEqual(read(inVault('secretIdMetadata: ["${POD}"]')).vault.secretIdMetadata, ['pod']);
  const text = withKey('serviceNamespace', '&n $NAMESPACE').replace('kubernetes-vault', '*n');
  assert.equal(read(text).kubernetes.service, 'shop');
});

const unset = (name: string) =>
  `the environment variable ${name} is not set; set it, or write "$$${name}" for a literal dollar sign`;
const MALFORMED =
  '"${" must be followed by a variable name and "}"; write "${NAME}", or "$${" for the literal characters';

const BAD: readonly [text: string, ...problems: string[]][] = [
  [withKey('token', '$NO_TOKEN'), `3:10 vault.token: ${unset('NO_TOKEN')}`],
  [
    withKey('addr', 'https://${A}:$B'),
    `2:9 vault.addr: ${unset('A')}`,
    `2:9 vault.addr: ${unset('B')}`,
  ],
  [withKey('token', '$toString'), `3:10 vault.token: ${unset('toString')}`],
  [withKey('token', '$__proto__'), `3:10 vault.token: ${unset('__proto__')}`],
  [withKey('token', '"${"'), `3:10 vault.token: ${MALFORMED}`],
  [withKey('token', '${}'), `3:10 vault.token: ${MALFORMED}`],
  [withKey('token', '${A.B}'), `3:10 vault.token: ${MALFORMED}`],
  [
    withKey('addr', '${VAULT_ADDR:-https://vault.vault:8200}'),
    '2:9 vault.addr: gives VAULT_ADDR a default value as in a shell, which is not supported; write "${VAULT_ADDR}" and set the variable, or write the value itself',
  ],
  [
    withKey('addr', 'https://$(HOST):8200'),
    '2:9 vault.addr: holds $(HOST), which Kubernetes expands only in a pod spec; write "${HOST}"',
  ],
  [
    withKey('addr', '$UNEXPANDED'),
    "2:9 vault.addr: the value of $UNEXPANDED holds a $(NAME) that Kubernetes could not expand; define that variable before this one in the pod's env list",
  ],
  [withKey('token', '"${VAULT_TOKEN"'), `3:10 vault.token: ${MALFORMED}`],
  [
    withKey('token', '$EMPTY'),
    '3:10 vault.token: is empty; write `token: $VAULT_TOKEN`, or `tokenFile`, or one of the keys of `auth`',
  ],
  [inVault('secretIdMetadata: [$NO]'), `4:22 vault.secretIdMetadata[0]: ${unset('NO')}`],
  [
    withKey('addr', '$HOST'),
    '2:9 vault.addr: the value of $HOST is not a URL that starts with https:// or http://; write `addr: https://vault.default:8200`',
  ],
  [
    inVault('tls: {caCert: "/${HOST}"}'),
    '4:17 vault.tls.caCert: the file "/${HOST}" does not exist; name a PEM file that this process can read, and mount it into the pod',
  ],
  [
    inKubernetes('podSelector: $COLON'),
    '8:16 kubernetes.podSelector: a part of it is not a requirement such as app=web, tier!=test, env in (a, b), team or !legacy; write `podSelector: vault=yes`',
  ],
  [
    inVault('tls: {caCert: $NO, vaultCABackends: [a]}'),
    `4:17 vault.tls.caCert: ${unset('NO')}`,
    '4:39 vault.tls.vaultCABackends: contradicts vault.tls.caCert; keep one of the two',
  ],
];

for (const [text, ...problems] of BAD) {
  test(`says: ${problems[0]?.slice(0, 90)}`, () => {
    assert.deepEqual(problemsOf(text, ENVIRONMENT), problems);
  });
}

test('keys are not expanded', () => {
  assert.match(problemsOf(atTheEnd('$PORT: 1'), ENVIRONMENT).join(), /\$PORT: is not a known key/);
});

test('a value from the environment stays one scalar, whatever it contains', () => {
  const problems = problemsOf(withKey('service', '$COLON'), ENVIRONMENT);
  assert.match(
    problems.join(),
    /^7:12 kubernetes.service: the value of \$COLON is not a Kubernetes name/,
  );
});

test('a configuration without variables needs no environment', () => {
  const settings = settingsOf(SMALLEST_CONFIG.replace('$VAULT_TOKEN', 't'), {});
  assert.equal(tokenIn(settings), 't');
});
