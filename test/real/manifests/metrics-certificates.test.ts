import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { join } from 'node:path';
import { test } from 'node:test';
import { metricsCertificates } from '../../../quick-start/secured.ts';
import { execute } from '../../support/execute.ts';
import { quickStartOptions } from '../../support/quick-start-commands.ts';
import { startOpenBao } from '../../support/real/openbao.ts';
import { findBinary } from '../../support/real/process/binaries.ts';

const [SERVER_AUTH, CLIENT_AUTH] = ['1.3.6.1.5.5.7.3.1', '1.3.6.1.5.5.7.3.2'];

test('after `up --secured`, controllers get certificates only for servers, and Prometheus only for clients', async () => {
  await using vault = await startOpenBao();
  const env = { HOME: '/nowhere', VAULT_ADDR: vault.addr, VAULT_TOKEN: vault.rootToken };
  const commands = metricsCertificates(quickStartOptions('--secured')).commands.replace(
    /kubectl exec .*? -- bao/g,
    findBinary('openbao'),
  );
  const options = { env, cwd: join(import.meta.dirname, '../../..') };
  // The second run must find the CAs of the first.
  await execute('/bin/bash', ['-eo', 'pipefail', '-c', `${commands}\n${commands}`], options);
  for (const ca of ['root-ca', 'intermediate-ca']) {
    const { data } = await vault.request<{ data: { keys: string[] } }>(
      'GET',
      `${ca}/keys?list=true`,
    );
    assert.equal(data.keys.length, 1, ca);
  }

  const usageOf = async (role: string, names: object = {}) => {
    const [path, body] = [`intermediate-ca/issue/${role}`, { common_name: role, ...names }];
    const { data } = await vault.request<{ data: { certificate: string } }>('POST', path, body);
    return new X509Certificate(data.certificate).keyUsage;
  };
  const pod = { alt_names: 'kubernetes-vault-6d4cf56db6-abcde', ip_sans: '10.1.2.3' };
  assert.deepEqual(await usageOf('kubernetes-vault', pod), [SERVER_AUTH]);
  assert.deepEqual(await usageOf('prometheus'), [CLIENT_AUTH]);
});
