import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { test } from 'node:test';
import { metricsCertificates } from '../../../quick-start/secured.ts';
import { Vault } from '../../../quick-start/vault.ts';
import { execute } from '../../support/execute.ts';
import { startOpenBao } from '../../support/real/openbao.ts';
import { findBinary } from '../../support/real/process/binaries.ts';

const [SERVER_AUTH, CLIENT_AUTH] = ['1.3.6.1.5.5.7.3.1', '1.3.6.1.5.5.7.3.2'];

test('after `up --secured`, controllers get certificates only for servers, and Prometheus only for clients', async () => {
  await using vault = await startOpenBao();
  const env = { HOME: '/nowhere', VAULT_ADDR: vault.addr, VAULT_TOKEN: vault.rootToken };
  const steps = [...metricsCertificates(new Vault('bao'), 'deploy/secured-external-ca')];
  let previous = '';
  for (const { args, input } of steps.flatMap((step) => ('run' in step ? step.run : []))) {
    const words = args.slice(args.indexOf('bao') + 1);
    const options = { env, input: input?.(previous) ?? '' };
    previous = (await execute(findBinary('openbao'), words, options)).stdout;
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
