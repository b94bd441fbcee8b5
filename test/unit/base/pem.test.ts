import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { test } from 'node:test';
import { certificateBundle, parseCertificates } from '../../../src/base/pem.ts';
import { decodeText } from '../../../src/base/user-text.ts';
import { selfSignedCertificate } from '../../../src/init/self-signed-certificate.ts';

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
