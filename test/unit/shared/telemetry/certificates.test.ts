import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { test } from 'node:test';
import { Secret } from '../../../../src/shared/base/secret.ts';
import {
  type ClientCaSource,
  FROM_FILES,
  FROM_VAULT,
  keepClientCas,
  keepIdentityOfFiles,
  keepIssuedIdentity,
  type ServerIdentity,
} from '../../../../src/shared/telemetry/certificates.ts';
import { createTestCa } from '../../../support/real/test-ca.ts';
import { recordedLog } from '../../../support/telemetry/recorded-log.ts';
import { virtualClock } from '../../../support/virtual-clock.ts';

const ca = await createTestCa();
const first = await ca.issue('first', ['127.0.0.1']);
const second = await ca.issue('second', ['127.0.0.1']);

function ofFiles(files: Record<string, string>) {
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
  const { clock, chains, lines } = ofFiles(files);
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
  const { clock, chains, lines } = ofFiles(files);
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
  const { clock, chains, lines } = ofFiles(files);
  await clock.advanceAsync(20_000);
  assert.deepEqual(lines, [
    'error: /tls.crt and /tls.key do not hold a matching certificate and key',
  ]);
  files['/tls.key'] = first.keyPem;
  await clock.advanceAsync(5_000);
  assert.deepEqual(chains(), [first.certPem]);
});

test('after its end no file is read', async () => {
  const { clock, cancel } = ofFiles({ '/tls.crt': first.certPem, '/tls.key': first.keyPem });
  await clock.advanceAsync(0);
  cancel();
  assert.equal(clock.nextWake(), undefined);
});

/** A clock whose wall clock starts when the last certificate was made, however long ago that is. */
function clockOfNow() {
  const clock = virtualClock();
  const start = new X509Certificate(ofAnHour.chain).validToDate.getTime() - 3_600_000;
  return { ...clock, wallClock: () => start + clock.now() };
}

async function aCertificate(untilMs: number) {
  const { certPem, keyPem } = await ca.issue('kubernetes-vault', ['127.0.0.1'], {
    fromMs: -30_000,
    untilMs,
  });
  return { chain: `${certPem}\n${ca.caPem}`, key: new Secret(keyPem) };
}

type Issued = Awaited<ReturnType<typeof aCertificate>>;
type Issue = () => Promise<Issued>;

const another = await aCertificate(3_600_000);
const expired = await aCertificate(-1_000);
const ofASecond = await aCertificate(1_000);
const ofAnHour = await aCertificate(3_600_000);

/** Requests identities from `issue`, which returns these in turn, and then repeats the last one. */
function issuing(...issues: readonly Issue[]) {
  const clock = clockOfNow();
  const { logger, lines, written } = recordedLog(clock);
  const shown: ServerIdentity[] = [];
  const counts = { requests: 0, failures: 0 };
  const counter = (what: keyof typeof counts) => ({
    inc() {
      counts[what] += 1;
    },
  });
  const asked: number[] = [];
  keepIssuedIdentity({
    issue() {
      const issue = issues[Math.min(asked.push(clock.now()), issues.length) - 1];
      return issue?.() ?? assert.fail('nothing to issue');
    },
    show: (identity) => void shown.push(identity),
    metrics: {
      certificateRenewals: counter('requests'),
      certificateRenewalFailures: counter('failures'),
    },
    logger,
    clock,
    random: () => 1,
  });
  return { clock, lines, written, shown, counts, asked };
}

const sealed: Issue = () => Promise.reject(new Error('Vault is sealed'));
const anHour: Issue = async () => ofAnHour;

test('S33 a certificate of one hour is replaced after half an hour', async () => {
  const { clock, shown, asked, counts } = issuing(anHour);
  await clock.advanceAsync(0);
  assert.equal(shown.length, 1);
  await clock.advanceAsync(1_799_000);
  assert.equal(shown.length, 1);
  await clock.advanceAsync(2_000);
  assert.equal(shown.length, 2);
  assert.equal(asked.length, 2);
  assert.deepEqual(counts, { requests: 2, failures: 0 });
});

test('S33 a failed renewal keeps the old certificate, is retried, and is logged with its meaning', async () => {
  const { clock, shown, lines, counts } = issuing(anHour, sealed);
  await clock.advanceAsync(1_800_000);
  await clock.advanceAsync(10_000);
  assert.equal(shown.length, 1);
  assert.equal(counts.failures, 4);
  assert.deepEqual(
    [...new Set(lines)],
    ['warn: cannot renew the certificate of the metrics server; the old one stays in use'],
  );
  await clock.advanceAsync(1_800_000);
  assert.equal(lines.at(-1), 'error: the certificate of the metrics server has expired');
});

test('S33 without a first certificate the request is retried, and the log says that the metrics cannot be read', async () => {
  const { clock, shown, lines } = issuing(sealed, sealed, anHour);
  await clock.advanceAsync(10_000);
  const line =
    'error: there is no certificate for the metrics server yet, so the metrics cannot be read';
  assert.deepEqual(lines, [line, line]);
  assert.equal(shown.length, 1);
});

test('S33 an invalid certificate, or one for another key, is a failed renewal', async () => {
  const other: Issue = async () => ({ ...ofAnHour, key: another.key });
  const none: Issue = async () => ({ chain: 'none', key: new Secret('none') });
  const { clock, shown, written } = issuing(anHour, other, none);
  await clock.advanceAsync(1_800_000);
  await clock.advanceAsync(2_000);
  assert.equal(shown.length, 1);
  assert.match(written.join(), /holds the key of another certificate/);
  assert.match(written.join(), /holds no PEM certificate/);
});

for (const [what, issued] of [
  ['has expired already', expired],
  ['lives a second', ofASecond],
] as const) {
  test(`S33 an issuer whose certificate ${what} is not asked in a tight loop`, async () => {
    const { clock, asked } = issuing(async () => issued);
    await clock.advanceAsync(60_000);
    assert.equal(asked.length, 13);
  });
}

test('S18 no log line contains a key', async () => {
  const key = another.key.reveal();
  const other: Issue = async () => ({ ...ofAnHour, key: another.key });
  const cut: Issue = async () => ({ ...ofAnHour, key: new Secret(key.slice(0, 90)) });
  const { clock, written } = issuing(other, cut);
  await clock.advanceAsync(10_000);
  assert.ok(written.length > 2);
  const [, line = ''] = key.split('\n');
  assert.ok(!written.join().includes(line.slice(0, 20)));
});

const [one, two] = [(await createTestCa('one')).caPem, (await createTestCa('two')).caPem];

type Read = ClientCaSource['read'];
const inMounts = (read: Read) => ({ names: ['a', 'b'], read, pace: FROM_VAULT });
const inFile = (read: Read) => ({ names: ['/ca.crt'], read, pace: FROM_FILES });

function trusting(source: ClientCaSource) {
  const clock = virtualClock();
  const { logger, lines } = recordedLog(clock);
  const trusted: string[] = [];
  const trust = (pem: string) => void trusted.push(pem);
  keepClientCas(source, trust, { logger, clock, random: () => 1 });
  return { clock, lines, trusted };
}

test('the CAs of all mounts are trusted', async () => {
  const cas: Record<string, string> = { a: one, b: two };
  const source = inMounts(async (mount) => cas[mount] ?? '');
  const { clock, trusted } = trusting(source);
  await clock.advanceAsync(3_600_000);
  assert.deepEqual(trusted, [`${one}\n${two}`]);
  cas['b'] = one;
  await clock.advanceAsync(600_000);
  assert.deepEqual(trusted.slice(1), [`${one}\n${one}`]);
});

test('S34 if one mount cannot be read, no client is trusted yet, and the log says so once', async () => {
  let sealed = true;
  const source = inMounts(async (mount) =>
    sealed && mount === 'b' ? Promise.reject(new Error('sealed')) : one,
  );
  const { clock, trusted, lines } = trusting(source);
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
  const { clock, trusted, lines } = trusting(inFile(async () => content));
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

test('S34 an intermediate CA without its root is trusted, and the log says so', async () => {
  const { caPem } = await ca.intermediate('intermediate');
  const { clock, lines, trusted } = trusting(inFile(async () => caPem));
  await clock.advanceAsync(30_000);
  assert.deepEqual(
    [trusted, lines],
    [
      [caPem],
      [
        'info: the client CA for the metrics server (/ca.crt) is an intermediate without its root: only clients below that intermediate are accepted',
      ],
    ],
  );
});
