/** An app's certificate from a real PKI engine, whose root expires before its intermediate. */
import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { mkdirSync } from 'node:fs';
import { test } from 'node:test';
import { stoppable, systemClock } from '../../../src/shared/base/clock.ts';
import { parseExpiry } from '../../../src/shared/wire/expiry.ts';
import { parseToken } from '../../../src/shared/wire/termination.ts';
import { virtualPod } from '../../support/init/virtual-pod.ts';
import { shared } from '../../support/installation/shared.ts';
import { startOpenBao } from '../../support/real/openbao.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';
import { realReader } from '../../support/secrets/real-reader.ts';
import { until } from '../../support/until.ts';

type Answer = { data: { certificate: string; csr: string; key_id: string } };

const vault = await shared(startOpenBao());
const post = (path: string, body: object) => vault.request<Answer>('POST', path, body);
const EC = { key_type: 'ec' };
for (const mount of ['root', 'pki']) await post(`sys/mounts/${mount}`, { type: 'pki' });
const { data: lasting } = await post('root/root/generate/internal', {
  ...EC,
  common_name: 'root',
  ttl: '720h',
});
const { csr } = (await post('pki/intermediate/generate/internal', EC)).data;
const signed = await post('root/root/sign-intermediate', {
  csr,
  common_name: 'middle',
  ttl: '700h',
});
// The intermediate's engine gets only a short-lived certificate for the root's key.
const brief = { common_name: 'root', key_ref: lasting.key_id, ttl: '1h' };
const { data: root } = await post('root/root/generate/existing', brief);
await post('pki/intermediate/set-signed', {
  certificate: `${signed.data.certificate}\n${root.certificate}`,
});
await post('pki/roles/web', { ...EC, allow_any_name: true, ttl: '72h' });

const folder = new ScratchFolder('expiring-ca');
const time = new X509Certificate(root.certificate).validToDate.getTime();
const WARNING = { reason: 'ca-expires', names: ['tls.crt'], time };
let pods = 0;

async function podWith(args: string, more = {}) {
  const reading = await realReader(vault, {});
  const { access } = reading.reader;
  const CREDENTIALS_PATH = folder.file(`pod-${++pods}`);
  mkdirSync(CREDENTIALS_PATH);
  const VAULT_SECRETS = `tls.crt = pki/issue/web#certificate common_name=a.test ${args}`;
  const environment = { VAULT_SECRETS, CREDENTIALS_PATH, ...more };
  const clock = stoppable(systemClock);
  const pod = virtualPod({
    clock,
    vault: access.vault,
    environment,
    newToken: async () => access.login,
  });
  return {
    ...pod,
    [Symbol.dispose]() {
      clock.stop();
      reading[Symbol.dispose]();
    },
  };
}

async function reportOf(args: string) {
  using pod = await podWith(args);
  const message = await until('it has ended', () => pod.termination());
  return parseToken(message) ?? assert.fail(message);
}

for (const format of ['pem', 'pem_bundle', 'der']) {
  test(`an init container reports the root of ${format}, and the leaf's whole lifetime`, async () => {
    const { problems, secretTtlSeconds = 0 } = await reportOf(`format=${format}`);
    assert.deepEqual([problems, Math.round(secretTtlSeconds / 3_600)], [[WARNING], 72]);
  });
}

test('a sidecar reports the root, although its leaf expires even earlier', async () => {
  using pod = await podWith('ttl=10m', { KEEP_RENEWING: 'true' });
  const ask = async () => parseExpiry((await pod.get('/expiry')).body).problems;
  assert.deepEqual(await until('it reports a problem', ask), [WARNING]);
});

test('a root that is reissued with its key, and imported beside the old one, ends the warning', async () => {
  await post('pki/issuers/import/cert', { pem_bundle: lasting.certificate });
  assert.equal((await reportOf('')).problems, undefined);
});

test('a CA that has expired and still issues certificates is named as the cause', async () => {
  const last = { common_name: 'last', issuer_name: 'last', not_before_duration: '1h', ttl: '2s' };
  const { certificate } = (await post('pki/root/generate/internal', { ...EC, ...last })).data;
  await post('pki/issuer/last', { issuer_name: 'last', leaf_not_after_behavior: 'truncate' });
  await post('pki/roles/web', { ...EC, allow_any_name: true, issuer_ref: 'last' });
  const time = new X509Certificate(certificate).validToDate.getTime();
  await until('the CA has expired', () => Date.now() > time + 1_000);
  assert.deepEqual((await reportOf('')).problems, [{ ...WARNING, time }]);
  using pod = await podWith('', { KEEP_RENEWING: 'true' });
  const warning = () => pod.saidAt('warn').find((line) => line.includes('when it arrived'));
  assert.match(await until('it warns', warning), /its CA has expired/);
});
