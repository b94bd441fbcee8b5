import assert from 'node:assert/strict';
import { before, test } from 'node:test';
import { inVault } from '../../support/config/config-text.ts';
import { settingsOf } from '../../support/config/load.ts';
import {
  environment,
  files,
  inMetricsTls,
  makeFiles,
  OWN,
} from '../../support/config/tls-files.ts';

before(makeFiles);

test('the reasons why a file cannot be read are distinguished', async () => {
  const { loadSettings } = await import('../../../src/config/load-settings.ts');
  const reasons = {
    EACCES: 'is not readable by this process',
    EISDIR: 'is a directory',
    EIO: 'cannot be read (EIO)',
  };
  for (const [code, reason] of Object.entries(reasons)) {
    const loaded = loadSettings(inVault('tls: {caCert: /f}'), environment, () => {
      throw Object.assign(new Error('secret'), { code });
    });
    assert.equal(loaded.ok ? '' : loaded.problems[0]?.wrong, `the file "/f" ${reason}`);
  }
});

test('only the certificates of a file are used', () => {
  const { ca } = settingsOf(inVault('tls: {caCert: /ca-with-key}'), environment, files).vault;
  assert.deepEqual(ca, { kind: 'file', path: '/ca-with-key', pem: `${files['/ca']?.trim()}\n` });
});

test('valid files are accepted, whether their names come from the file or the environment', () => {
  const text = inMetricsTls(...OWN, 'caCert: $CA_FILE');
  const { certificate, clients, port } = settingsOf(text, environment, files).prometheus;
  assert.deepEqual(certificate, { kind: 'files', certFile: '/cert', keyFile: '/key' });
  assert.deepEqual(clients, { kind: 'signed-by-file', file: '/ca' });
  assert.equal(port, 443);
});

test('the client certificate for Vault is read with its key, which is never printed', () => {
  const text = inVault('tls: {clientCert: /cert, clientKey: /key}');
  const { clientCertificate } = settingsOf(text, environment, files).vault;
  const { first, ...names } = clientCertificate ?? assert.fail('there is none');
  assert.deepEqual(names, { certFile: '/cert', keyFile: '/key' });
  assert.equal(first.key.reveal(), files['/key']);
  assert.equal(first.chain.match(/BEGIN CERTIFICATE/g)?.length, 2);
  assert.doesNotMatch(JSON.stringify(first), /PRIVATE KEY/);
});
