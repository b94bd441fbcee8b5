import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { parseSecrets, type SecretFile } from '../../../../../src/pod/secrets/plan/grammar.ts';
import { requestKey } from '../../../../../src/pod/secrets/read/request.ts';

function only(line: string): SecretFile {
  const { files, problems } = parseSecrets(line, '{{');
  assert.deepEqual(problems, []);
  const [file] = files;
  assert.ok(file !== undefined && files.length === 1);
  return file;
}

const reading = (path: string, query = '') => ({ path, query, args: undefined });
const WEB = { path: 'pki/issue/web', query: '', args: { common_name: 'a.test' } };

/** The source of `a = secret/data/shop`. */
const PLAIN = {
  kind: 'secret',
  request: reading('secret/data/shop'),
  field: undefined,
  only: undefined,
  base64: false,
  optional: false,
};

/** Each line, with its file, how its source differs from the plain one, and its mode. */
const LINES: readonly [line: string, path: string, source: object, mode?: number][] = [
  ['db.json = database/creds/shop', 'db.json', { request: reading('database/creds/shop') }],
  ['api-key = secret/data/shop#key', 'api-key', { field: 'key' }],
  [
    'slashes = /secret/shop/',
    'slashes',
    { request: { ...reading('secret/shop'), hadTrailingSlash: true } },
  ],
  ['port = secret/data/shop#/db/ports/0', 'port', { field: '/db/ports/0' }],
  [
    'old = secret/data/shop?version=3#key',
    'old',
    { request: reading('secret/data/shop', 'version=3'), field: 'key' },
  ],
  ['db/ = secret/data/shop', 'db/', {}],
  [
    'tls.crt = pki/issue/web#certificate common_name=a.test',
    'tls.crt',
    { request: WEB, field: 'certificate' },
  ],
  [
    'tls.key [0400] = pki/issue/web#private_key  common_name=a.test',
    'tls.key',
    { request: WEB, field: 'private_key' },
    0o400,
  ],
  ['store.p12 [base64] = secret/data/shop#p12', 'store.p12', { field: 'p12', base64: true }],
  ['beta.json[optional]=secret/data/shop', 'beta.json', { optional: true }],
  ['app.env [640 only=A,B] = secret/data/shop', 'app.env', { only: ['A', 'B'] }, 0o640],
];

for (const [line, path, source, mode] of LINES) {
  test(`reads ${line}`, () => {
    assert.deepEqual(only(line), { path, mode, source: { ...PLAIN, ...source } });
  });
}

test('an argument that only resembles a path or a line is an argument', () => {
  const args = {
    role_arn: 'arn:aws:iam::000000000000:role/data/etl',
    'post-logout': 'https://shop.test/bye',
    ciphertext: 'vault:v1:ab/data/cd',
  };
  const words = Object.entries(args).map((pair) => pair.join('='));
  const { source } = only(`a = aws/sts/app ${words.join(' ')} b="x/data/y" c="1 = 2"`);
  assert.deepEqual(source.kind === 'secret' && source.request.args, {
    ...args,
    b: 'x/data/y',
    c: '1 = 2',
  });
});

test('reads a template', () => {
  const text = '{{with secret "database/creds/shop"}}db://{{.Data.username}}{{end}}';
  const source = { kind: 'template', text };
  assert.deepEqual(only(`url = ${text}`), { path: 'url', mode: undefined, source });
});

test('lines for a certificate and its key share one request', () => {
  const requests = ['a = pki/issue/web#a x=1 y=2', 'b = pki/issue/web#b y=2 x=1'].map((line) => {
    const { source } = only(line);
    assert.ok(source.kind === 'secret');
    return requestKey(source.request);
  });
  assert.equal(requests[0], requests[1]);
});

test('quotes around a line, a file, a path, a field or a value are removed', () => {
  for (const line of ['"a = b/c#d"', `'a' = "b/c#d"`, 'a = “b/c”#"d"']) {
    assert.deepEqual(only(line), only('a = b/c#d'));
  }
  const { source } = only(`a = "ssh/sign/job" public_key="ssh-rsa a/b=" x=it's`);
  assert.ok(source.kind === 'secret');
  assert.deepEqual(source.request.args, { public_key: 'ssh-rsa a/b=', x: "it's" });
});

test('arguments are accepted for an engine that is mounted below secret/', () => {
  only('a = secret/pki/issue/web common_name=a.test');
});

const REFUSED: Readonly<Record<string, RegExp>> = {
  'just words': /^write FILE = PATH/,
  'a =': /^write FILE = PATH/,
  '= a/b': /^write FILE = PATH/,
  '/etc/passwd = a/b': /is absolute/,
  '../x = a/b': /cannot be the name of a file/,
  'x/../../y = a/b': /cannot be the name of a file/,
  '..data = a/b': /cannot be the name of a file/,
  'a//b = a/b': /cannot be the name of a file/,
  'vault-token = a/b': /the init container writes/,
  'vault-secret-id = a/b': /the init container writes/,
  'ca.crt/x = a/b': /the init container writes/,
  'a [0777] = a/b': /mode 0777 is not within 0664/,
  'a [040] = a/b': /mode 040 is not within 0664/,
  'a [secret] = a/b': /option secret is unknown/,
  'a [only=] = a/b': /names no field/,
  'a = secret': /= must be followed by a Vault path/,
  'a = password=x': /^= must be followed by a Vault path, such as secret\/apps\/NAMESPACE\/db$/,
  'a = secret/../x': /has an empty part, "." or ".."/,
  'a = old/shop/db version=1': /would overwrite this KV secret.*PATH\?version=3/,
  'a = old/shop/db -field=password': /would overwrite/,
  'a = team/data/shop b=c': /would overwrite/,
  'a = old/shop/db b = old/shop/api': /several lines in one/,
  'a=old/shop/db b=old/shop/api': /several lines in one/,
  'a=database/creds/shop b.json=old/api': /several lines in one/,
  'a = old/shop/db b [0400] = {{"x"}}': /several lines in one/,
  'a = {{"x"}} b = secret/data/b': /several lines in one/,
  'a = /v1/secret/data/a': /v1\/ of the HTTP API/,
  'a = https://vault.test/v1/secret/a': /is a URL/,
  'a = vault:secret/data/a#b': /prefix of another tool/,
  'a = <path:secret/data/a#b>': /prefix of another tool/,
  'a = ref+vault://secret/a#/b': /prefix of another tool/,
  'a = "secret/a': /stray quote/,
  '"a = secret/a': /stray quote/,
  'a = secret/a#Client Secret': /space in the name of a field/,
  'a = a/b word': /must have the form NAME=VALUE/,
  'a = a/b?version=1 c=d': /both arguments and a query/,
  'a [base64] = a/b': /add #FIELD/,
  'a/ = a/b#c': /leave out #FIELD/,
  'a [only=c] = a/b#c': /leave out #FIELD/,
  'a/ = {{"x"}}': /not a template/,
  'a = secret/$(POD_NAMESPACE)/b': /define the variable \$\(POD_NAMESPACE\) before/,
  'a [base64] = {{"x"}}': /no option except a file mode/,
};

for (const [line, problem] of Object.entries(REFUSED)) {
  test(`refuses ${line}`, () => {
    const { files, problems } = parseSecrets(`# a comment\n\n${line}\n`, '{{');
    const [first = assert.fail()] = problems;
    assert.deepEqual([files.length, problems.length, first.line], [0, 1, 3]);
    assert.equal(first.problem.slice(0, 8), 'line 3: ');
    assert.match(first.problem.slice(8), problem);
  });
}

test('refuses two lines for one file, also as a folder and a file in it', () => {
  for (const [one, other] of [
    ['a', 'a'],
    ['a', 'a/'],
    ['a/', 'a/b'],
    ['a/b', 'a'],
  ]) {
    const { problems } = parseSecrets(`${one} = x/y\n${other} = x/z`, '{{');
    assert.match(problems[0]?.problem ?? '', /is a duplicate/, `${one} ${other}`);
  }
  assert.deepEqual(parseSecrets('a/b = x/y\na/c = x/y\nab = x/y', '{{').problems, []);
});

test('refuses more than 100 lines', () => {
  const lines = Array.from({ length: 102 }, (_, index) => `f${index} = a/b`).join('\n');
  const { files, problems } = parseSecrets(lines, '{{');
  assert.equal(files.length, 100);
  assert.deepEqual(problems, [
    { problem: 'line 101: there are more than 100 files', line: 101, isConflict: true },
  ]);
});

test('any line has a result, and no file is outside of its folder', async () => {
  const unit = fc.constantFrom(...'a./ =[]#?\t'.split(''), '..', 'x/y', '0400');
  const line = fc.string({ unit, maxLength: 12 });
  await fc.assert(
    fc.property(line, (text) => {
      const { files, problems } = parseSecrets(text, '{{');
      const isEmpty = text.trim() === '' || text.trim().startsWith('#');
      assert.equal(files.length + problems.length, isEmpty ? 0 : 1);
      for (const { path } of files) {
        const names = path.replace(/\/$/, '').split('/');
        assert.ok(names.every((name) => name !== '' && name !== '.' && !name.startsWith('..')));
      }
    }),
    { numRuns: 2_000 },
  );
});

test('a template of several lines causes one error, and the lines after it are still read', () => {
  for (const start of ['a = ', 'a =\n', 'a = |\n  ']) {
    const template = '{{- with secret "a/b" }}\nuser={{ .Data.user }}\ntext\n{{- end }}';
    const { files, problems } = parseSecrets(`${start}${template}\nb = a/b`, '{{');
    assert.match(
      problems.map(({ problem }) => problem).join('\n'),
      /^line 1: the template spans several lines.*$/,
    );
    assert.deepEqual(
      files.map(({ path }) => path),
      ['b'],
    );
  }
});

test('text that only looks like a template of several lines is accepted', () => {
  assert.deepEqual(
    parseSecrets('a = {{ "{{ if x }}" }}\nb = {{ "{{ end }}" }}', '{{').problems,
    [],
  );
  assert.deepEqual(parseSecrets('a = [[ 1 ]]{{ if x }}\nb = [[ 1 ]]{{ end }}', '[[').problems, []);
});
