import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { parseEnv } from 'node:util';
import * as fc from 'fast-check';
import { parse } from 'yaml';
import { parseSecrets } from '../../../../../src/pod/secrets/plan/grammar.ts';
import { renderSecret, UnusableSecretError } from '../../../../../src/pod/secrets/write/render.ts';
import type { Fields } from '../../../../../src/shared/base/json.ts';
import { anyCharacter } from '../../../../support/any-character.ts';

function render(line: string, data: Fields): Record<string, string | Buffer> {
  const [file] = parseSecrets(line, '{{').files;
  assert.ok(file?.source.kind === 'secret', line);
  const files = renderSecret(file.path, file.mode, file.source, data);
  return Object.fromEntries(files.map(({ path, content }) => [path, content]));
}

const DATA = { user: 'u', password: 'p"w', ports: [5432, 1], big: JSON.parse('1'), none: null };

test('a file can contain all fields, some, one, or a nested value', () => {
  assert.deepEqual(render('f.json = a/b', { a: 1, b: 'x' }), { 'f.json': '{"a":1,"b":"x"}' });
  assert.deepEqual(render('f = a/b', { a: 1 }), { f: '{"a":1}' });
  assert.deepEqual(render('f [only=user] = a/b', DATA), { f: '{"user":"u"}' });
  assert.deepEqual(render('f = a/b#password', DATA), { f: 'p"w' });
  assert.deepEqual(render('f = a/b#/ports/0', DATA), { f: '5432' });
  assert.deepEqual(render('f = a/b#/a~1b/c~0d', { 'a/b': { 'c~d': 'x' } }), { f: 'x' });
  assert.deepEqual(render('f = a/b#ports', DATA), { f: '[5432,1]' });
});

test('a folder has a file for each field', () => {
  assert.deepEqual(render('db/ = a/b', { user: 'u', port: 1 }), { 'db/user': 'u', 'db/port': '1' });
  for (const name of ['../x', 'a/b', '..data', '', 'a\0b', 'x'.repeat(256)]) {
    assert.throws(() => render('db/ = a/b', { [name]: 'v' }), UnusableSecretError, name);
  }
});

test('base64 is decoded, with and without padding and line breaks', () => {
  const bytes = Buffer.from([0, 255, 128, 10]);
  for (const text of ['AP+ACg==', 'AP+A\nCg==\n', 'AP-ACg']) {
    assert.deepEqual(render('f [base64] = a/b#p', { p: text }), { f: bytes });
  }
  for (const p of ['no base64!', 'QUJDR']) {
    assert.throws(() => render('f [base64] = a/b#p', { p }), /field p is not base64/);
  }
});

test('a missing field is an error that names it', () => {
  assert.throws(
    () => render('f = a/b#x', {}),
    /^UnusableSecretError: the field x is not in the se/,
  );
  assert.throws(() => render('f [only=x] = a/b', { y: 1 }), /the field x is not in the secret/);
  assert.throws(() => render('f = a/b#toString', {}), UnusableSecretError);
});

test('a field that makes an app run other code is written to an .env file only if it is named', () => {
  for (const name of [
    'NODE_OPTIONS',
    'LD_PRELOAD',
    'PATH',
    'JDK_JAVA_OPTIONS',
    'GIT_SSH_COMMAND',
  ]) {
    assert.throws(() => render('f.env = a/b', { [name]: 'x' }), /can make the app run other code/);
    assert.deepEqual(render(`f.env [only=${name}] = a/b`, { [name]: 'x' }), {
      'f.env': `${name}=x\n`,
    });
  }
  assert.deepEqual(render('f.env = a/b', { GIT_TOKEN: 'x' }), { 'f.env': 'GIT_TOKEN=x\n' });
});

const VALUE = fc.string({ unit: fc.constantFrom(...'ab \'"$`\\#=~!*{}\n\t\r;&ü|<>()'.split('')) });

/** The values of the variables A0, A1 … as a shell reads them. */
function shellReads(text: string, count: number): string[] {
  const names = Array.from({ length: count }, (_, index) => `"$A${index}"`).join(' ');
  const script = `${text}\nprintf '%s\\0' ${names}`;
  return execFileSync('sh', ['-c', script]).toString().split('\0').slice(0, -1);
}

test('a shell and Node read the same values from an .env file as Vault has', async () => {
  const written: string[] = [];
  await fc.assert(
    fc.property(VALUE, (value) => {
      try {
        const text = String(render('f.env = a/b', { A: value })['f.env']);
        assert.deepEqual({ ...parseEnv(text) }, { A: value });
        written.push(value);
      } catch (error) {
        if (!(error instanceof UnusableSecretError)) throw error;
        assert.match(value, /\r|'.*["$`\\]|["$`\\].*'/s);
      }
    }),
    { numRuns: 3_000 },
  );
  assert.ok(written.length > 500);
  const data = Object.fromEntries(written.map((value, index) => [`A${index}`, value]));
  const text = String(render('f.env = a/b', data)['f.env']);
  assert.deepEqual(shellReads(text, written.length), written);
});

test('a .yaml file contains the same values for a YAML parser', async () => {
  const anything = fc.dictionary(
    fc.string({ unit: anyCharacter }),
    fc.jsonValue({ stringUnit: anyCharacter }),
  );
  await fc.assert(
    fc.property(anything, (data) => {
      const text = String(render('f.yaml = a/b', data)['f.yaml']);
      assert.deepEqual(parse(text) ?? {}, JSON.parse(JSON.stringify(data)));
      assert.match(text, /^[\n -~]*$/);
    }),
    { numRuns: 500 },
  );
});

test('a .properties file escapes what Java would read differently', () => {
  const data = { 'a b:c': ' x=y\\z', line: 'one\ntwo', ü: 'ß' };
  assert.deepEqual(render('f.properties = a/b', data), {
    'f.properties': 'a\\ b\\:c=\\ x=y\\\\z\nline=one\\u000atwo\n\\u00fc=\\u00df\n',
  });
});

test('an emoji is one escape in YAML, and two in .properties', () => {
  assert.deepEqual(render('f.yaml = a/b', { a: '😀' }), { 'f.yaml': '"a": "\\U0001f600"\n' });
  assert.deepEqual(render('f.properties = a/b', { a: '😀' }), {
    'f.properties': 'a=\\ud83d\\ude00\n',
  });
});

test('a chain becomes PEM, and any other list of PEM blocks stays JSON', () => {
  const list = ['-----BEGIN A', '-----BEGIN B'];
  assert.deepEqual(render('d/ = a/b', { ca_chain: list, keys: list }), {
    'd/ca_chain': '-----BEGIN A\n-----BEGIN B\n',
    'd/keys': JSON.stringify(list),
  });
});

test('a field with an unusable name is refused with the option that leaves it out', () => {
  assert.throws(() => render('a.env = a/b', { 'api-key': 'k', A: 'a' }), /api-key .*\[only=/);
  assert.deepEqual(render('a.env [only=A] = a/b', { 'api-key': 'k', A: 'a' }), {
    'a.env': 'A=a\n',
  });
  assert.throws(() => render('d/ = a/b', { 'x/y': 'k', A: 'a' }), /x\/y .*\[only=/);
  assert.deepEqual(render('d/ [only=A] = a/b', { 'x/y': 'k', A: 'a' }), { 'd/A': 'a' });
});

test('a null field that a line names is missing, unless the format has a null', () => {
  const data = { ...DATA, empty: '', nested: { none: null } };
  for (const line of [
    'f = a/b#none',
    'f = a/b#/nested/none',
    'f [base64] = a/b#none',
    'f.env [only=user,none] = a/b',
    'f.properties [only=none] = a/b',
    'f/ [only=none] = a/b',
  ])
    assert.throws(() => render(line, data), { isNull: true }, line);
  assert.deepEqual(render('f [only=none] = a/b', data), { f: '{"none":null}' });
  assert.deepEqual(render('f = a/b#empty', data), { f: '' });
  assert.deepEqual(render('f/ = a/b', { none: null }), { 'f/none': '' });
  assert.deepEqual(render('f.env = a/b', { none: null }), { 'f.env': 'none=\n' });
});
