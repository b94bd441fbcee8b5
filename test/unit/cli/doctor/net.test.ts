import assert from 'node:assert/strict';
import { test } from 'node:test';
import { about } from '../../../../src/cli/doctor/finding.ts';
import {
  checkCertificate,
  checkClock,
  examineNodes,
  httpProbe,
  type SeenCertificate,
  tlsProbe,
} from '../../../../src/cli/doctor/probe.ts';
import { chainOf, readCertificates } from '../../../../src/shared/base/certificate-chain.ts';
import { systemClock } from '../../../../src/shared/base/clock.ts';
import { inShort } from '../../../support/doctor/findings.ts';
import { freePort } from '../../../support/real/process/free-port.ts';
import { createTestCa } from '../../../support/real/test-ca.ts';
import { answeringServer, json } from '../../../support/servers/answering-server.ts';
import { silentHandshake } from '../../../support/servers/stalls.ts';
import { tcpPeer, tlsPeer } from '../../../support/servers/tls-peer.ts';
import { until } from '../../../support/until.ts';
import { virtualClock } from '../../../support/virtual-clock.ts';

const CLOCKS: readonly [skewMs: number | undefined, says: RegExp][] = [
  [undefined, /^skipped c: Vault sends no date/],
  [0, /^ok c: Vault's clock agrees with this machine's/],
  [-4_900, /^ok/],
  [6_000, /^warning c: Vault's clock is 6s ahead of this machine's → synchronize both/],
  [-60_000, /^warning c: Vault's clock is 1m behind/],
  [-3_600_000, /^failed c: Vault's clock is 1h behind/],
];

for (const [skewMs, says] of CLOCKS) {
  test(`a clock that differs by ${skewMs} ms: ${says.source}`, () => {
    assert.match(inShort(checkClock('c', 'Vault', skewMs)), says);
  });
}

const DAY = 24 * 3_600_000;
const NOW = Date.parse('2026-06-01T00:00:00Z');

const ca = await createTestCa();

type Change = { notBefore?: number; notAfter?: number; untrusted?: string };

async function certificate(change: Change): Promise<SeenCertificate> {
  const { notBefore = NOW - 30 * DAY, notAfter = NOW + 60 * DAY, untrusted } = change;
  const validity = { now: NOW, fromMs: notBefore - NOW, untilMs: notAfter - NOW };
  const chain = chainOf(readCertificates((await ca.issue('vault', ['vault'], validity)).certPem));
  return { chain, untrusted, names: 'DNS:vault', selfSigned: false, isFor: () => false };
}

const CERTIFICATES: readonly [what: string, Change, says: RegExp][] = [
  ['one that verifies', {}, /^ok c: it is verified with the file, and is valid until 2026-07-31/],
  [
    'one of long ago',
    { notAfter: NOW - 1_000, untrusted: 'CERT_HAS_EXPIRED' },
    /^failed c: it expired on 2026-05-31 → renew it/,
  ],
  ['one of tomorrow', { notBefore: NOW + DAY }, /^failed c: it is not valid before 2026-06-02T/],
  ['one that ends in 6 days', { notAfter: NOW + 6 * DAY }, /^warning c: it expires in 144h/],
  ['a short one in the middle of its life', { notBefore: NOW - DAY, notAfter: NOW + DAY }, /^ok c/],
  [
    'a short one near its end',
    { notBefore: NOW - 10 * DAY, notAfter: NOW + 2 * DAY },
    /^warning c: it expires in 48h → make sure it gets renewed/,
  ],
  [
    'one for another name',
    { untrusted: 'ERR_TLS_CERT_ALTNAME_INVALID' },
    /^failed c: it is for other names \(DNS:vault\)/,
  ],
  [
    'one of another CA',
    { untrusted: 'UNABLE_TO_VERIFY_LEAF_SIGNATURE' },
    /^failed c: it cannot be verified with the file \(UNABLE_TO.*\) → change the file/,
  ],
];

for (const [what, change, says] of CERTIFICATES) {
  test(`a certificate, ${what}: ${says.source}`, async () => {
    const trust = { by: 'the file', remedy: 'change the file' };
    assert.match(inShort(checkCertificate('c', await certificate(change), trust, NOW)), says);
  });
}

test('S18 a certificate that does not verify is examined, too', async () => {
  await using server = await answeringServer(() => json({}), { https: true });
  const probe = await httpProbe(new URL(server.origin), {}, systemClock);
  assert.ok(probe.kind === 'answered');
  assert.equal(probe.certificate?.untrusted, 'DEPTH_ZERO_SELF_SIGNED_CERT');
  assert.match(probe.certificate.names, /127\.0\.0\.1/);
});

test('an endless answer is read up to a limit', async () => {
  await using server = await answeringServer(() => ({ status: 200, body: 'x'.repeat(1_000_000) }));
  const probe = await httpProbe(new URL(server.origin), {}, systemClock);
  assert.equal(probe.kind === 'answered' && probe.body.length, 64 * 1024);
});

test('a server that does not answer is given up after 10 s', async (t) => {
  const peer = await silentHandshake(t);
  const clock = virtualClock();
  const probing = httpProbe(new URL(`http://127.0.0.1:${peer.port}`), {}, clock);
  await peer.reached();
  clock.advance(10_000);
  const probe = await probing;
  assert.equal(probe.kind === 'failed' && probe.problem, 'response-timeout');
});

const local = (port: number) => ({ ip: '127.0.0.1', port });

test('our init container is recognised by its self-signed certificate for its address', async () => {
  await using peer = await tlsPeer(() => {});
  const probe = await tlsProbe(local(peer.port), systemClock);
  assert.ok(probe.kind === 'connected', JSON.stringify(probe));
  const { selfSigned, isFor } = probe.certificate;
  assert.deepEqual([selfSigned, isFor('127.0.0.1'), isFor('127.0.0.2')], [true, true, false]);
  await until('it has hung up', () => peer.opened() === 1 && peer.open() === 0);
  assert.equal(peer.received.join(), '');
});

test('no listener, no answer, a reset and another protocol are distinguished', async (t) => {
  const nothing = await tlsProbe(local(await freePort()), systemClock);
  assert.partialDeepStrictEqual(nothing, { kind: 'no-connection', problem: 'refused' });

  await using resetting = await tcpPeer((socket) =>
    socket.once('data', () => socket.resetAndDestroy()),
  );
  const broken = await tlsProbe(local(resetting.port), systemClock);
  assert.partialDeepStrictEqual(broken, { kind: 'no-tls', problem: 'reset' });

  await using plain = await tcpPeer((socket) => socket.end('HTTP/1.1 400 Bad Request\r\n\r\n'));
  const foreign = await tlsProbe(local(plain.port), systemClock);
  assert.partialDeepStrictEqual(foreign, { kind: 'no-tls', problem: 'not-tls' });

  const silent = await silentHandshake(t);
  const clock = virtualClock();
  const probing = tlsProbe(local(silent.port), clock);
  await silent.reached();
  clock.advance(3_000);
  const late = await probing;
  assert.equal('problem' in late && late.problem, 'tls-timeout');
});

test('a node whose certificate expires is reported, although others are fine', async () => {
  const it = about('vault.certificate');
  const nodes = [it.ok('fine'), it.warning('it expires', 'renew it')];
  const examine = async () => [nodes.shift() ?? it.ok('fine')];
  const [finding] = await examineNodes(examine, virtualClock(), { searches: true });
  assert.equal(finding?.result, 'warning');
});

test('once a node has worked, the other probes are sent together', async () => {
  let running = 0;
  const runningAtStart: number[] = [];
  const examine = async () => {
    running += 1;
    runningAtStart.push(running);
    await Promise.resolve();
    running -= 1;
    return [about('vault.reachable').ok('fine')];
  };
  await examineNodes(examine, virtualClock(), { searches: true });
  assert.deepEqual(runningAtStart, [1, 1, 2, 3, 4, 5, 6, 7]);
});
