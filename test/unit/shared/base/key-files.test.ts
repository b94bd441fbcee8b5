import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { test } from 'node:test';
import { selfSignedCertificate } from '../../../../src/pod/server/self-signed-certificate.ts';
import { ClusterKeysError, parseClusterKeys } from '../../../../src/shared/base/cluster-keys.ts';
import {
  certificateBundle,
  checkPrivateKey,
  parseCertificates,
} from '../../../../src/shared/base/pem.ts';
import { decodeText } from '../../../../src/shared/base/user-text.ts';

const { certificate: PEM, key: KEY } = selfSignedCertificate({
  addresses: [],
  now: 0,
  validForMs: 1,
});
const DER = new X509Certificate(PEM).raw;

for (const [form, text] of [
  ['as it is', PEM],
  ['with a key and other text around it', `our CA\n${KEY}\n${PEM}\nend`],
  ['in UTF-16, as Windows saves it', decodeText(Buffer.from(`\uFEFF${PEM}`, 'utf16le'))],
  ['after a comment in Latin-1', decodeText(Buffer.from(`# für uns\n${PEM}`, 'latin1'))],
  ['on one line, as `echo $CA` prints it', PEM.replaceAll('\n', ' ')],
  ['with escaped line breaks, as JSON holds it', PEM.replaceAll('\n', '\\n')],
  ['indented, as YAML holds it', PEM.replaceAll('\n', '\n    ')],
  ['in base64, as a Secret holds it', Buffer.from(PEM).toString('base64')],
] as const) {
  test(`a certificate is read ${form}`, () => assert.equal(certificateBundle(text), PEM));
}

for (const [what, text, message] of [
  ['nothing', '', /^holds no PEM certificate$/],
  ['a key', KEY, /^holds no PEM certificate$/],
  ['DER', decodeText(DER), /^holds no PEM certificate: it is DER; convert it/],
  ['a broken certificate', PEM.replace(/\n.{20}/, `\n${'A'.repeat(20)}`), /that cannot be read$/],
  [
    'a broken one between good ones',
    `${PEM.replaceAll('\n', ' ')}\n\n${PEM.replace(/\n.{9}/, '\n')}${PEM}`,
    /cannot be read \(number 2 of 3, on line 3\)$/,
  ],
] as const) {
  test(`${what} is refused`, () => {
    assert.throws(() => parseCertificates(text), { name: 'NoCertificatesError', message });
  });
}

const ONE = Buffer.alloc(32, 1).toString('base64');
const TWO = Buffer.alloc(32, 2).toString('base64');

test('each line of the key file is a key, and the first one encrypts', () => {
  const keys = parseClusterKeys(`${ONE}\n\n  ${TWO}\r\n`);
  assert.deepEqual(
    keys.map((key) => key.export().toString('base64')),
    [ONE, TWO],
  );
});

const WRONG: readonly (readonly [what: string, text: string, words: RegExp])[] = [
  ['nothing', '\n \n', /no key/],
  ['a key of 16 bytes', Buffer.alloc(16).toString('base64'), /line 1 .* 32 bytes/],
  ['a key of 33 bytes', `${ONE}\n${Buffer.alloc(33).toString('base64')}`, /line 2 /],
  ['what is not base64', `${ONE}\n\n${TWO.replace('A', '*')}`, /line 3 /],
  ['a passphrase', 'correct horse battery staple', /line 1 /],
];

for (const [what, text, words] of WRONG) {
  test(`a key file with ${what} is refused without quoting it`, () => {
    const lines = text.split('\n').filter((line) => line.length > 4);
    const parse = () => parseClusterKeys(text);
    assert.throws(parse, { constructor: ClusterKeysError, message: words });
    assert.throws(parse, ({ message }: Error) => !lines.some((line) => message.includes(line)));
  });
}

test('UTF-16 without a byte-order mark is named as the cause', () => {
  const saved = (text: string) => decodeText(Buffer.from(text, 'utf16le'));
  assert.throws(() => parseCertificates(saved(PEM)), /is not UTF-8/);
  assert.throws(() => checkPrivateKey(saved(KEY), undefined), /is not UTF-8/);
  assert.throws(() => parseClusterKeys(saved(ONE)), /is not UTF-8/);
});
