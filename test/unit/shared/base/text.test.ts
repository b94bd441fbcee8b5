import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { readText } from '../../../../src/shared/base/keep-fresh.ts';
import { sanitize } from '../../../../src/shared/base/sanitize.ts';
import { Secret } from '../../../../src/shared/base/secret.ts';
import {
  cleanText,
  credentialProblem,
  decodeText,
  parseBoolean,
  readTextSync,
  unexpandedVariable,
} from '../../../../src/shared/base/user-text.ts';
import { anyCharacter } from '../../../support/any-character.ts';
import { ScratchFolder } from '../../../support/real/scratch-folder.ts';

const TEXT = 'key: "välue"\nnext: 1\n';

for (const [encoding, bytes] of [
  ['UTF-8', Buffer.from(TEXT)],
  ['UTF-8 with a byte-order mark', Buffer.from(`\uFEFF${TEXT}`)],
  ['UTF-8 with the line ends of Windows', Buffer.from(TEXT.replaceAll('\n', '\r\n'))],
  ['UTF-16', Buffer.from(`\uFEFF${TEXT}`, 'utf16le')],
  ['big-endian UTF-16', Buffer.from(`\uFEFF${TEXT}`, 'utf16le').swap16()],
] as const) {
  test(`a file in ${encoding} is read`, () => assert.equal(decodeText(bytes), TEXT));
}

test('files on disk are decoded, too', async () => {
  const path = new ScratchFolder('text').file('token');
  writeFileSync(path, '\uFEFFhvs.x\r\n', 'utf16le');
  assert.deepEqual([await readText(path), readTextSync(path)], ['hvs.x\n', 'hvs.x\n']);
});

test('an empty file is no error, and half a character is marked as invalid', () => {
  assert.equal(decodeText(Buffer.alloc(0)), '');
  assert.equal(decodeText(Buffer.from([0xfe, 0xff, 0x00])), '\uFFFD');
});

for (const [written, text] of [
  ['web', 'web'],
  ['\u{feff} web\r\n', 'web'],
  ['\u{200b}web\u{a0}', 'web'],
  ['"web"', 'web'],
  [" ' web '\n", 'web'],
  ['“web”', 'web'],
  ['"', '"'],
  ['"a", "b"', '"a", "b"'],
  ["it's", "it's"],
  ['""', ''],
] as const) {
  test(`${JSON.stringify(written)} is cleaned to ${JSON.stringify(text)}`, () => {
    assert.equal(cleanText(written), text);
  });
}

test('booleans can have the spellings of YAML and Go, and no others', () => {
  for (const text of ['true', 'True', 'yes', 'on', '1', 'T'])
    assert.equal(parseBoolean(text), true);
  for (const text of ['false', 'FALSE', 'no', 'off', '0', 'f'])
    assert.equal(parseBoolean(text), false);
  for (const text of ['', '2', 'maybe', 'truee']) assert.equal(parseBoolean(text), undefined);
});

test('a variable that Kubernetes did not expand is found', () => {
  assert.equal(unexpandedVariable('https://$(HOST_IP):8200'), '$(HOST_IP)');
  for (const text of ['$HOST', '~^(a$|b)$', '$()', '~a$(|b)']) {
    assert.equal(unexpandedVariable(text), undefined);
  }
});

for (const [text, problem] of [
  ['hvs.CAESIJ', undefined],
  ['b.AAAA==', undefined],
  ['', /^is empty/],
  ['{"auth": {"client_token": "hvs.x"}}', /^holds JSON/],
  ['"hvs.CAESIJ"', /^holds quotes/],
  [Buffer.from('hvs.CAESIJ').toString('base64'), /^holds a token in base64/],
  [decodeText(Buffer.from('hvs.x', 'utf16le')), /^is not UTF-8/],
  ['Key Value', /^holds more than one word/],
] as const) {
  test(`${JSON.stringify(text)} ${problem === undefined ? 'is' : 'is not'} one credential`, () => {
    assert.match(credentialProblem(text) ?? 'none', problem ?? /^none$/);
  });
}

const SECRET = new Secret('hvs.CAESI/secret+of=the test');

const FORMS: readonly [how: string, of: (plain: string) => string][] = [
  ['as it is', (plain) => plain],
  ['in JSON', (plain) => JSON.stringify({ token: plain })],
  ['in base64', (plain) => Buffer.from(plain).toString('base64')],
  ['in base64url', (plain) => Buffer.from(plain).toString('base64url')],
  ['URL-encoded', (plain) => encodeURIComponent(plain)],
  ['in hex', (plain) => Buffer.from(plain).toString('hex')],
];

for (const [how, of] of FORMS) {
  test(`S18 a secret ${how} is replaced`, () => {
    const text = sanitize(`before ${of(SECRET.reveal())} after`, [SECRET]);
    assert.match(text, /^before .*\[secret\].* after$/);
    assert.ok(!text.includes(of(SECRET.reveal()).slice(4, 12)));
  });
}

test('S18 any text becomes one short line of whole characters', async () => {
  const anyText = fc.oneof(
    fc.string({ unit: anyCharacter, size: 'max', maxLength: 400 }),
    fc.integer({ min: 150, max: 250 }).map((length) => `${'a'.repeat(length)}😀😀`),
  );
  await fc.assert(
    fc.property(anyText, (text) => {
      const clean = sanitize(text, [SECRET]);
      assert.ok(clean.length <= 200);
      assert.doesNotMatch(clean, /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{Cs}]/u);
    }),
    { numRuns: 1_000 },
  );
});

test('S18 a short harmless text stays unchanged', () => {
  assert.equal(sanitize('HTTP 404: no such role "größe"'), 'HTTP 404: no such role "größe"');
});

test('a secret that is not well-formed text is hidden like any other', () => {
  const token = 'hvs.\ud800broken';
  assert.equal(sanitize(`bad token ${token}`, [new Secret(token)]), 'bad token [secret]');
});
