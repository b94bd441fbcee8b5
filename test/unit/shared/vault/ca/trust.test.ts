import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { test } from 'node:test';
import {
  type CaBundle,
  CaFetchError,
  caBundle,
} from '../../../../../src/shared/vault/ca/ca-bundle.ts';
import {
  fileTrust,
  mountTrust,
  SYSTEM_TRUST,
  untrustedCertificateHandler,
} from '../../../../../src/shared/vault/ca/trust.ts';
import { RetryableVaultError } from '../../../../../src/shared/vault/client/vault-error.ts';
import { createTestCa } from '../../../../support/real/test-ca.ts';
import { namingLog } from '../../../../support/telemetry/recorded-log.ts';
import { virtualClock } from '../../../../support/virtual-clock.ts';

const [one, two] = await Promise.all([createTestCa('one'), createTestCa('two')]);
const ONE = caBundle([one.caPem]);
const TWO = caBundle([two.caPem]);
const leaf = await one.issue('vault', ['127.0.0.1']);
const TEN_MINUTES = 600_000;

const LINES = {
  verified: /^info: the CA certificates for Vault were fetched from vault.tls.vaultCABackends$/,
  pinned: /^warn: the CA certificates for Vault were fetched from vault.tls.vaultCABackends, but/,
  replaced: /^info: vault.tls.caCert has changed/,
  changed: /^error: vault.tls.vaultCABackends have changed their certificates since startup/,
  kept: /^warn: cannot read the CA certificates for Vault: .+; the old ones stay in use$/,
  unreadable: /^error: cannot read the CA certificates for Vault: pki.ca.pem: connection refused$/,
  refused: /^error: Vault cannot be verified: expired$/,
};
const cause = Object.assign(new Error('expired'), { code: 'CERT_HAS_EXPIRED' });
const UNTRUSTED = new RetryableVaultError('unreachable', 'ask', 'expired', { cause });
const pins = ({ fingerprints }: CaBundle) => `caSHA256: ["${fingerprints.join('", "')}"]`;

test('S32 a bundle contains only certificates, each once', () => {
  const mixed = `subject=one\n${one.caPem}\n${leaf.keyPem}${two.caPem}${one.caPem}`;
  const bundle = caBundle([mixed]);
  const certificates = [one, two].map(({ caPem }) => new X509Certificate(caPem).toString());
  assert.equal(bundle.pem, certificates.join(''));
  assert.equal(bundle.fingerprints.length, 2);
  assert.deepEqual([bundle.allCas, caBundle([leaf.certPem]).allCas], [true, false]);
});

test('S32 the system’s CAs verify Vault if nothing else is configured', async () => {
  const { logger, reports } = namingLog(LINES);
  const trust = SYSTEM_TRUST;
  await trust.ready;
  assert.deepEqual([trust.pem(), trust.missing()], [undefined, undefined]);
  untrustedCertificateHandler(trust, virtualClock(), logger)(UNTRUSTED);
  trust.stop();
  assert.deepEqual(reports, [{ kind: 'refused' }]);
});

function trustingFile() {
  const clock = virtualClock();
  const file: { content: string | undefined } = { content: one.caPem };
  const { logger, reports } = namingLog(LINES);
  const read = async () => file.content ?? assert.fail('ENOENT: no such file');
  const reading = { read, clock, random: () => 0.5 };
  const trust = fileTrust({ path: '/ca.crt', pem: ONE.pem }, reading, logger);
  return { clock, file, reports, trust, doubt: untrustedCertificateHandler(trust, clock, logger) };
}

test('S32 a changed file of certificates is read again, and its new content is pushed', async () => {
  const { clock, file, reports, trust } = trustingFile();
  assert.equal(trust.pem(), ONE.pem);
  await clock.advanceAsync(10_000);
  assert.deepEqual(reports, []);
  file.content = `# both\n${two.caPem}${leaf.keyPem}${one.caPem}`;
  await clock.advanceAsync(2_000);
  const both = caBundle([two.caPem, one.caPem]);
  assert.equal(trust.pem(), both.pem);
  assert.deepEqual(reports, [{ kind: 'replaced', fingerprints: both.fingerprints }]);
  trust.stop();
  assert.equal(clock.nextWake(), undefined);
});

test('S32 a file without certificates keeps the old ones in use', async () => {
  const { clock, file, reports, trust } = trustingFile();
  for (const content of ['', undefined, leaf.keyPem, one.caPem]) {
    file.content = content;
    await clock.advanceAsync(10_000);
    assert.equal(trust.pem(), ONE.pem);
  }
  assert.deepEqual(
    reports.map(({ kind }) => kind),
    ['kept', 'kept', 'kept'],
  );
});

test('S32 if a certificate is not accepted, the file is read at once', async () => {
  const { clock, file, trust, doubt } = trustingFile();
  await clock.advanceAsync(100);
  file.content = two.caPem;
  doubt(UNTRUSTED);
  await clock.advanceAsync(0);
  assert.equal(trust.pem(), TWO.pem);
});

type Delivery = CaBundle | CaFetchError;

function trustingMounts(first: Delivery = ONE, sha256: readonly string[] = []) {
  const clock = virtualClock();
  const mounts = { fetched: first, looked: first };
  const asked: string[] = [];
  const { logger, reports } = namingLog(LINES);
  const deliver = async (how: 'fetched' | 'looked') => {
    asked.push(how);
    const delivery = mounts[how];
    if (delivery instanceof Error) throw delivery;
    return delivery;
  };
  const trust = mountTrust({
    fetch: () => deliver('fetched'),
    look: () => deliver('looked'),
    sha256,
    clock,
    random: () => 0.5,
    logger,
  });
  const kinds = () => reports.map(({ kind }) => kind);
  return {
    clock,
    mounts,
    asked,
    reports,
    kinds,
    trust,
    doubt: untrustedCertificateHandler(trust, clock, logger),
  };
}

test('S32 certificates from mounts are pinned, and their fingerprints reported', async () => {
  for (const sha256 of [[], [...TWO.fingerprints, ...ONE.fingerprints]]) {
    const { clock, reports, trust } = trustingMounts(ONE, sha256);
    assert.deepEqual([trust.pem(), trust.missing()], [undefined, 'not fetched yet']);
    await clock.advanceAsync(0);
    await trust.ready;
    assert.deepEqual([trust.pem(), trust.missing()], [ONE.pem, undefined]);
    const verified = { kind: 'verified', fingerprints: ONE.fingerprints };
    const remedy = `if they are the right ones, add this to vault.tls: ${pins(ONE)}`;
    assert.deepEqual(reports, [sha256.length > 0 ? verified : { kind: 'pinned', remedy }]);
    trust.stop();
    assert.equal(clock.nextWake(), undefined);
  }
});

test('S32 while Vault is unavailable, the mounts are retried with backoff', async () => {
  const away = new CaFetchError('pki/ca/pem: connection refused', true);
  const { clock, mounts, asked, kinds, trust } = trustingMounts(away);
  await clock.advanceAsync(30_000);
  assert.deepEqual([trust.missing(), kinds()], [away.message, ['unreadable']]);
  assert.ok(asked.length >= 6 && asked.length <= 14, `${asked.length}`);
  mounts.fetched = ONE;
  await clock.advanceAsync(5_000);
  await trust.ready;
  assert.equal(trust.pem(), ONE.pem);
});

test('S32 a final refusal ends the start', async () => {
  const bad = new CaFetchError('pki returns a certificate that is not a CA certificate', false);
  const { clock, asked, trust } = trustingMounts(bad);
  await clock.advanceAsync(60_000);
  await assert.rejects(trust.ready, bad);
  assert.deepEqual([asked.length, trust.pem()], [1, undefined]);
});

test('S32 a certificate that is not among the fingerprints ends the start, and is reported', async () => {
  const { clock, trust } = trustingMounts(ONE, TWO.fingerprints);
  await clock.advanceAsync(0);
  await assert.rejects(trust.ready, new RegExp(`${ONE.fingerprints[0]}.*not listed`));
  assert.equal(trust.pem(), undefined);
});

test('S32 other certificates from the mounts are reported once, and not used', async () => {
  const { clock, mounts, reports, trust } = trustingMounts();
  const both = caBundle([two.caPem, one.caPem]);
  const remedy = `if that was intended, add this to vault.tls: ${pins(both)}, and restart the controller`;
  await clock.advanceAsync(0);
  mounts.looked = both;
  await clock.advanceAsync(5 * TEN_MINUTES);
  assert.deepEqual(reports.slice(1), [{ kind: 'changed', remedy }]);
  mounts.looked = ONE;
  await clock.advanceAsync(TEN_MINUTES);
  mounts.looked = both;
  await clock.advanceAsync(TEN_MINUTES);
  assert.deepEqual(reports.slice(2), [{ kind: 'changed', remedy }]);
  assert.equal(trust.pem(), ONE.pem);
});

test('S32 if Vault’s certificate is not accepted, the mounts are checked, and nothing else changes', async () => {
  const { clock, mounts, kinds, trust, doubt } = trustingMounts();
  doubt(UNTRUSTED);
  await clock.advanceAsync(30_000);
  mounts.looked = TWO;
  doubt(UNTRUSTED);
  await clock.advanceAsync(0);
  assert.deepEqual(kinds(), ['refused', 'pinned', 'refused', 'changed']);
  assert.equal(trust.pem(), ONE.pem);
  trust.stop();
  assert.equal(clock.nextWake(), undefined);
});

test('S32 mounts that cannot be checked are reported once', async () => {
  const { clock, mounts, kinds } = trustingMounts();
  await clock.advanceAsync(0);
  mounts.looked = new CaFetchError('pki/ca/pem: connection refused', true);
  await clock.advanceAsync(3 * TEN_MINUTES);
  assert.deepEqual(kinds(), ['pinned', 'kept']);
});
