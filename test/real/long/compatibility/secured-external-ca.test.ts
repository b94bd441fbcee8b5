import assert from 'node:assert/strict';
import { test } from 'node:test';
import { logIn } from '../../../support/installation/exchange.ts';
import { createTestCa } from '../../../support/real/test-ca.ts';
import { sampleOf } from '../../../support/telemetry/read-metrics.ts';
import { CLIENT_REFUSED, scrape } from '../../../support/telemetry/scrape.ts';
import { within } from '../../../support/until.ts';
import { goInit } from './go-init.ts';
import { oldInstallation } from './old-installation.ts';

const external = await createTestCa('external CA');
const client = await external.issue('prometheus', ['prometheus']);

const server = await external.issue('kubernetes-vault', ['kubernetes-vault']);
const old = await oldInstallation('secured-external-ca');
/** One file verifies Vault and the clients of the metrics, as in the original's deployment. */
const bundle = `${old.vault.caPem?.trim()}\n${external.caPem.trim()}\n`;
// The manifest mounts this Secret, but does not contain it.
const files = { 'cert.pem': server.certPem, 'cert.key': server.keyPem, 'ca.pem': bundle };
for (const [name, text] of Object.entries(files)) old.home.write(`mount/${name}`, text);
await old.addRulesOfTheGuide();
const controller = await old.start();
await old.isReady();

test('with a configuration from the environment, over https, a pod gets its secret_id and the CA', async () => {
  const pod = await old.pod();
  assert.equal(await pod.ended(), 0);
  const file = JSON.parse(pod.file('vault-secret-id'));
  assert.deepEqual(Object.keys(file), ['roleId', 'secretId', 'accessor', 'vaultAddr']);
  assert.equal(file.vaultAddr, old.vault.addr);
  await logIn(old.vault, file.roleId, file.secretId);
  assert.equal(pod.file('ca.crt'), bundle);
});

test('an init container of the original gets the CA in the form that Go reads', async () => {
  const init = goInit({ vault: old.vault });
  const pod = await old.pod(init.image);
  assert.equal(await pod.ended(), 0);
  const [push] = init.pushes;
  assert.equal(push?.ttl, 90);
  assert.equal(Buffer.from(push.vaultCAs ?? '', 'base64').toString(), bundle);
});

test('S34 only clients of the external CA can read the metrics, as prometheus.tls says', async () => {
  const scraper = { ca: external.caPem, servername: 'kubernetes-vault' };
  await assert.rejects(scrape(old.home.endpoints.secureMetrics, scraper), CLIENT_REFUSED);
  const own = { cert: client.certPem, key: client.keyPem };
  const { status, text } = await scrape(old.home.endpoints.secureMetrics, { ...scraper, ...own });
  assert.equal(status, 200);
  assert.equal(sampleOf(text, 'server_secret_pushes_total', { approle: 'sample-app' }), 2);
});

test('at log level error, it prints nothing if nothing is wrong, and ends with 0', async () => {
  controller.signal('SIGTERM');
  assert.equal(await within('it has ended', controller.ended), 0);
  assert.equal(controller.printed, '');
});
