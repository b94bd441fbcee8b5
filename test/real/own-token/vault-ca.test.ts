import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { copyFileSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { sharedInstallation } from '../../support/installation/installation.ts';
import { startIntermediateCa } from '../../support/real/pki.ts';
import { periodicToken } from '../../support/real/provision-vault.ts';
import { replaceFile } from '../../support/real/scratch-folder.ts';
import { scrape } from '../../support/telemetry/scrape.ts';
import { until } from '../../support/until.ts';
import { controllersOf, type OneController } from './controllers.ts';

const home = await sharedInstallation({ tls: true, persistent: true });
const vault = home.servers.vault;
const start = await controllersOf(home);
const authority = new X509Certificate((await startIntermediateCa(vault, 'vault')).intermediate);
for (const name of ['tls.crt', 'tls.key']) copyFileSync(file(name), file(`first-${name}`));
const { certificate, private_key, ca_chain } = await issueOwn();
replaceFile(file('own-tls.crt'), [certificate, ...ca_chain].join('\n'));
replaceFile(file('own-tls.key'), private_key);

/** A file in OpenBao's start configuration. */
function file(name: string): string {
  return join(dirname(vault.caFile), name);
}

async function issueOwn() {
  type Issued = { certificate: string; private_key: string; ca_chain: string[] };
  const wish = { common_name: 'vault', ip_sans: '127.0.0.1' };
  const path = 'intermediate-ca/issue/vault';
  return (await vault.request<{ data: Issued }>('POST', path, wish)).data;
}

/** Makes OpenBao use the certificate of its own CA, or that of the test's, from now on. */
async function show(which: 'own' | 'first'): Promise<void> {
  for (const name of ['tls.crt', 'tls.key']) copyFileSync(file(`${which}-${name}`), file(name));
  process.kill(vault.pid, 'SIGHUP');
  const { serialNumber } = new X509Certificate(readFileSync(file('tls.crt')));
  const shown = () => scrape(`${vault.addr}/v1/sys/health`, {}, { rejectUnauthorized: false });
  await until(
    `it shows the ${which} one`,
    async () => (await shown()).serialNumber === serialNumber,
  );
}

const FINGERPRINT = authority.fingerprint256.replaceAll(':', '').toLowerCase();
const BACKENDS = { vaultCABackends: ['intermediate-ca'] };

/** With pins, the init container would ignore the pushed bundle. */
const UNPINNED = { VAULT_ADDR: undefined, VAULT_APPROLE: undefined, VAULT_CACERT: undefined };

test('S32 an intermediate CA from a mount verifies Vault, and is pushed', async () => {
  await show('own');
  await using one = await start({ tls: BACKENDS }, 'shop');
  await one.isReady();
  const { remedy } = await one.controller.says({ level: 'warn', msg: /could not be verified$/ });
  assert.ok(String(remedy).endsWith(`caSHA256: ["${FINGERPRINT}"]`), String(remedy));
  const pod = await home.servedPod({ environment: UNPINNED });
  assert.equal(pod.file('ca.crt').trim(), authority.toString().trim());
});

test('S32 with the log’s fingerprints in the configuration, the fetched CAs are verified, and others end the start', async () => {
  await show('own');
  {
    await using one = await start({ tls: { ...BACKENDS, caSHA256: [FINGERPRINT] } });
    await one.isReady();
    await one.controller.says({
      level: 'info',
      msg: /were fetched from vault.tls.vaultCABackends$/,
    });
  }
  await using other = await start({ tls: { ...BACKENDS, caSHA256: ['3f'.repeat(32)] } });
  assert.equal(await other.controller.ended, 1);
  await other.controller.says({ msg: new RegExp(`${FINGERPRINT}.*not listed`) });
});

test('S32 CAs that do not verify Vault end the start', async () => {
  await show('first');
  await using one = await start({ tls: BACKENDS });
  assert.equal(await one.controller.ended, 1);
  const msg = /certificate of Vault does not verify against what its mounts return/;
  await one.controller.says({ level: 'error', msg });
});

test('S32 if Vault shows a certificate of another CA, it is refused and reported', async () => {
  const token = await periodicToken(vault, 'short', '20s');
  await show('own');
  await using one = await start({ token, tls: BACKENDS });
  await one.isReady();
  await show('first');
  await vault.restart();
  await one.controller.says({ level: 'error', msg: /^Vault cannot be verified: / });
  await one.controller.says({ level: 'error', msg: /^cannot renew the controller's token/ });
  await one.isNotReady(/vault-token failed: expired/, 30_000);
});

test('S32 a changed file of CAs is used without a restart', async () => {
  await show('first');
  const caCert = home.write('ca.crt', vault.caPem ?? '');
  await using one = await start({ tls: { caCert } }, 'shop');
  await one.isReady();
  await servedWith(one, vault.caPem ?? '');
  const changes = () => one.controller.said({ msg: /^vault\.tls\.caCert has changed/ }).length;
  // The controller checks Vault every few seconds, so it must trust both CAs while Vault changes its certificate.
  replaceFile(caCert, `${vault.caPem}\n${authority.toString()}`);
  await until('it trusts both CAs', () => changes() === 1);
  await show('own');
  replaceFile(caCert, authority.toString());
  await until('it trusts only the new CA', () => changes() === 2);
  await servedWith(one, authority.toString());
  assert.deepEqual(one.controller.said({ level: 'error' }), []);
});

/** Serves a pod, to which this bundle is pushed. */
async function servedWith(one: OneController, bundle: string): Promise<void> {
  const pod = await home.pod({ environment: UNPINNED });
  await pod.served();
  assert.equal(pod.file('ca.crt').trim(), bundle.trim());
  await one.controller.says({ msg: /^delivered/, pod: pod.name });
}
