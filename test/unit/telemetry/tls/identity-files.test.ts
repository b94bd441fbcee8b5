import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  keepIdentityOfFiles,
  type ServerIdentity,
} from '../../../../src/telemetry/tls/certificates.ts';
import { createTestCa } from '../../../support/real/test-ca.ts';
import { recordedLog } from '../../../support/telemetry/recorded-log.ts';
import { virtualClock } from '../../../support/virtual-clock.ts';

const ca = await createTestCa();
const first = await ca.issue('first', ['127.0.0.1']);
const second = await ca.issue('second', ['127.0.0.1']);

function rig(files: Record<string, string>) {
  const clock = virtualClock();
  const { logger, lines } = recordedLog(clock);
  const shown: ServerIdentity[] = [];
  const cancel = keepIdentityOfFiles({
    files: { certFile: '/tls.crt', keyFile: '/tls.key' },
    read: async (path) => files[path] ?? Promise.reject(new Error(`ENOENT: ${path}`)),
    show: (identity) => void shown.push(identity),
    logger,
    clock,
    random: () => 1,
  });
  const chains = () => shown.map(({ chain }) => chain.trim());
  return { clock, lines, shown, chains, cancel };
}

test('a certificate from files is used at once, and replaced when the files change', async () => {
  const files = { '/tls.crt': first.certPem, '/tls.key': first.keyPem };
  const { clock, chains, lines } = rig(files);
  await clock.advanceAsync(60_000);
  assert.deepEqual(chains(), [first.certPem]);
  files['/tls.crt'] = second.certPem;
  files['/tls.key'] = second.keyPem;
  await clock.advanceAsync(5_000);
  assert.deepEqual(chains(), [first.certPem, second.certPem]);
  assert.deepEqual(lines, []);
});

test('S33 a certificate and key that do not match leave the old pair in use, and are logged once', async () => {
  const files = { '/tls.crt': first.certPem, '/tls.key': first.keyPem };
  const { clock, chains, lines } = rig(files);
  await clock.advanceAsync(0);
  files['/tls.crt'] = second.certPem;
  await clock.advanceAsync(60_000);
  assert.deepEqual(chains(), [first.certPem]);
  assert.deepEqual(lines, [
    'error: /tls.crt and /tls.key do not hold a matching certificate and key; the previous one stays in use',
  ]);
  files['/tls.key'] = second.keyPem;
  await clock.advanceAsync(5_000);
  assert.deepEqual(chains(), [first.certPem, second.certPem]);
});

test('files that appear later are used then', async () => {
  const files: Record<string, string> = { '/tls.crt': first.certPem };
  const { clock, chains, lines } = rig(files);
  await clock.advanceAsync(20_000);
  assert.deepEqual(lines, [
    'error: /tls.crt and /tls.key do not hold a matching certificate and key',
  ]);
  files['/tls.key'] = first.keyPem;
  await clock.advanceAsync(5_000);
  assert.deepEqual(chains(), [first.certPem]);
});

test('after its end no file is read', async () => {
  const { clock, cancel } = rig({ '/tls.crt': first.certPem, '/tls.key': first.keyPem });
  await clock.advanceAsync(0);
  cancel();
  assert.equal(clock.nextWake(), undefined);
});
