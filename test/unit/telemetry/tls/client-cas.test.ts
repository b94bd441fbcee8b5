import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  type ClientCaSource,
  clientCasOfFile,
  clientCasOfMounts,
  keepClientCas,
} from '../../../../src/telemetry/tls/certificates.ts';
import { createTestCa } from '../../../support/real/test-ca.ts';
import { recordedLog } from '../../../support/telemetry/recorded-log.ts';
import { virtualClock } from '../../../support/virtual-clock.ts';

const [one, two] = [(await createTestCa('one')).caPem, (await createTestCa('two')).caPem];

function rig(source: ClientCaSource) {
  const clock = virtualClock();
  const { logger, lines } = recordedLog(clock);
  const trusted: string[] = [];
  const trust = (pem: string) => void trusted.push(pem);
  keepClientCas(source, trust, { logger, clock, random: () => 1 });
  return { clock, lines, trusted };
}

test('the CAs of all mounts are trusted', async () => {
  const cas: Record<string, string> = { a: one, b: two };
  const source = clientCasOfMounts(['a', 'b'], async (mount) => cas[mount] ?? '');
  const { clock, trusted } = rig(source);
  await clock.advanceAsync(3_600_000);
  assert.deepEqual(trusted, [`${one}\n${two}`]);
  cas['b'] = one;
  await clock.advanceAsync(600_000);
  assert.deepEqual(trusted.slice(1), [`${one}\n${one}`]);
});

test('S34 if one mount cannot be read, no client is trusted yet, and the log says so once', async () => {
  let sealed = true;
  const source = clientCasOfMounts(['a', 'b'], async (mount) =>
    sealed && mount === 'b' ? Promise.reject(new Error('sealed')) : one,
  );
  const { clock, trusted, lines } = rig(source);
  await clock.advanceAsync(30_000);
  assert.deepEqual(trusted, []);
  assert.deepEqual(lines, [
    'error: cannot read the client CA for the metrics server (a, b); the metrics cannot be read yet',
  ]);
  sealed = false;
  await clock.advanceAsync(60_000);
  assert.equal(trusted.length, 1);
});

test('S34 a changed CA file replaces the old CAs, unless it has no certificate', async () => {
  let content = one;
  const { clock, trusted, lines } = rig(clientCasOfFile('/ca.crt', async () => content));
  await clock.advanceAsync(0);
  content = 'nothing';
  await clock.advanceAsync(20_000);
  assert.deepEqual(trusted, [one]);
  assert.deepEqual(lines, [
    'error: cannot read the client CA for the metrics server (/ca.crt); the old one stays in use',
  ]);
  content = two;
  await clock.advanceAsync(5_000);
  assert.deepEqual(trusted, [one, two]);
});

test('S34 an intermediate CA without its root is logged, because its clients would be refused', async () => {
  const authority = await createTestCa();
  const { certPem: intermediate } = await authority.issue('intermediate', []);
  for (const [bundle, told] of [
    [intermediate, 1],
    [`${intermediate}\n${authority.caPem}`, 0],
  ] as const) {
    const { clock, lines } = rig(clientCasOfFile('/ca.crt', async () => bundle));
    await clock.advanceAsync(30_000);
    const warnings = lines.filter((line) => /^warn: .*an intermediate without its root/.test(line));
    assert.equal(warnings.length, told);
  }
});
