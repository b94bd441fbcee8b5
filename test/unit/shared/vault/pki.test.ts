import assert from 'node:assert/strict';
import { test } from 'node:test';
import { issueCertificate, readCaCertificate } from '../../../../src/shared/vault/pki.ts';
import { createTestCa } from '../../../support/real/test-ca.ts';
import { json } from '../../../support/servers/answering-server.ts';
import { against } from '../../../support/vault/against.ts';
import { OWN_TOKEN } from '../../../support/vault/vault-answers.ts';

const ca = await createTestCa();
const leaf = await ca.issue('x', ['127.0.0.1']);
const REQUEST = {
  mount: 'a/pki',
  role: 'own',
  commonName: 'kubernetes-vault',
  altNames: ['pod-1'],
  ipSans: ['10.0.0.1', 'fd00::1'],
};

test('a certificate is requested with its names, and has its intermediate CAs', async () => {
  const data = { certificate: `${leaf.certPem}\n`, ca_chain: [ca.caPem], private_key: 'the key' };
  const { result: issued, ...request } = await against(json({ data }), issueCertificate, REQUEST);
  assert.equal(issued.chain, `${leaf.certPem}\n${ca.caPem}\n`);
  assert.equal(issued.key.reveal(), 'the key');
  assert.equal(request.path, '/v1/a/pki/issue/own');
  assert.deepEqual(request.body, {
    common_name: 'kubernetes-vault',
    alt_names: 'pod-1',
    ip_sans: '10.0.0.1,fd00::1',
  });
  assert.equal(request.token, OWN_TOKEN.reveal());
});

test('a certificate directly below its root CA comes alone', async () => {
  const data = { certificate: leaf.certPem, private_key: 'the key' };
  const { result } = await against(json({ data }), issueCertificate, REQUEST);
  assert.equal(result.chain, `${leaf.certPem}\n`);
});

const BAD_CERTIFICATES: readonly [body: unknown, wrong: string][] = [
  [{}, 'data is missing'],
  [{ data: { private_key: 'hush hush' } }, 'data.certificate is missing'],
  [{ data: { certificate: 'x' } }, 'data.private_key is missing'],
  [{ data: { certificate: 'x', private_key: 7 } }, 'data.private_key is not a string'],
  [
    { data: { certificate: 'x', private_key: 'hush hush', ca_chain: 'y' } },
    'data.ca_chain is not a list of strings',
  ],
];
for (const [body, wrong] of BAD_CERTIFICATES) {
  test(`S31 a certificate of which ${wrong} is an explained error`, async () => {
    await assert.rejects(against(json(body), issueCertificate, REQUEST), {
      kind: 'malformed',
      message: `issue a certificate from a/pki/issue/own: ${wrong}`,
    });
  });
}

const readCa = (certificate: unknown) =>
  against(json({ data: { certificate } }), readCaCertificate, 'clients-ca');

test('the CA of a mount is read without a token', async () => {
  const { result, path, token } = await readCa(`${ca.caPem}\n`);
  assert.deepEqual([result, path, token], [ca.caPem, '/v1/clients-ca/cert/ca', undefined]);
});

const BAD_AUTHORITIES: readonly [certificate: unknown, wrong: string][] = [
  [undefined, 'data.certificate is missing'],
  ['', 'data.certificate is missing'],
  ['nothing', 'data.certificate holds no PEM certificate'],
  [ca.caPem.replace('M', 'A'), 'data.certificate holds a PEM certificate that cannot be read'],
  [leaf.certPem, 'data.certificate is not a CA certificate (CA:TRUE)'],
];
for (const [certificate, wrong] of BAD_AUTHORITIES) {
  test(`S31 a CA of which ${wrong} is an explained error`, async () => {
    await assert.rejects(readCa(certificate), {
      message: `read the CA certificate of clients-ca: ${wrong}`,
    });
  });
}
