import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { test } from 'node:test';
import { Secret } from '../../../../src/base/secret.ts';
import {
  keepIssuedIdentity,
  type ServerIdentity,
} from '../../../../src/telemetry/tls/certificates.ts';
import { createTestCa } from '../../../support/real/test-ca.ts';
import { recordedLog } from '../../../support/telemetry/recorded-log.ts';
import { virtualClock } from '../../../support/virtual-clock.ts';

const ca = await createTestCa();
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
function rig(...issues: readonly Issue[]) {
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
  const { clock, shown, asked, counts } = rig(anHour);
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
  const { clock, shown, lines, counts } = rig(anHour, sealed);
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
  const { clock, shown, lines } = rig(sealed, sealed, anHour);
  await clock.advanceAsync(10_000);
  const line =
    'error: there is no certificate for the metrics server yet, so the metrics cannot be read';
  assert.deepEqual(lines, [line, line]);
  assert.equal(shown.length, 1);
});

test('S33 an invalid certificate, or one for another key, is a failed renewal', async () => {
  const other: Issue = async () => ({ ...ofAnHour, key: another.key });
  const none: Issue = async () => ({ chain: 'none', key: new Secret('none') });
  const { clock, shown, written } = rig(anHour, other, none);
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
    const { clock, asked } = rig(async () => issued);
    await clock.advanceAsync(60_000);
    assert.equal(asked.length, 13);
  });
}

test('S18 no log line contains a key', async () => {
  const key = another.key.reveal();
  const other: Issue = async () => ({ ...ofAnHour, key: another.key });
  const cut: Issue = async () => ({ ...ofAnHour, key: new Secret(key.slice(0, 90)) });
  const { clock, written } = rig(other, cut);
  await clock.advanceAsync(10_000);
  assert.ok(written.length > 2);
  const [, line = ''] = key.split('\n');
  assert.ok(!written.join().includes(line.slice(0, 20)));
});
