/** The images for arm64 do the main job under QEMU. It is started by name, so the kernel needs no binfmt_misc. */
import assert from 'node:assert/strict';
import { chmodSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { version } from '../../../../src/shared/base/version.ts';
import { obtained } from '../../../../tools/servers/obtained.ts';
import { buildImages } from '../../../support/images/built-images.ts';
import { type Container, contained, makeVolume } from '../../../support/images/contained.ts';
import type { Image } from '../../../support/installation/image.ts';
import { sharedInstallation } from '../../../support/installation/installation.ts';
import type { Program } from '../../../support/program.ts';
import { makeRole } from '../../../support/real/provision-vault.ts';
import { ScratchFolder } from '../../../support/real/scratch-folder.ts';
import { scrape } from '../../../support/telemetry/scrape.ts';
import { until, within } from '../../../support/until.ts';

/** Under emulation, the start of a program takes many seconds of CPU time. */
const SLOWLY_MS = 300_000;
/** The field `e_machine` of an ELF file. */
const ELF_MACHINE = { offset: 18, arm64: 183 } as const;
const CREDENTIALS = '/var/run/secrets/boostport.com';
const SERVICE_ACCOUNT = '/var/run/secrets/kubernetes.io/serviceaccount';
const PASSWORD = 'a password from Vault';

const emulator = await obtained('qemu-aarch64-static', process.env);
const folder = new ScratchFolder('arm64');
after(() => folder.remove());
// Every user must be able to read it.
chmodSync(folder.path, 0o755);
const images = await buildImages(folder.file('images'), { PLATFORM: 'linux/arm64' });
const home = await sharedInstallation({ tls: true });
const { vault } = home.servers;
const vaultCa = {
  from: makeVolume(folder.file('ca'), { 'ca.crt': readFileSync(vault.caFile, 'utf8') }),
  at: '/vault',
};

function start(name: string, container: Container): Program {
  const image = images.find((one) => one.name === name) ?? assert.fail(`there is no image ${name}`);
  const own = (image.config.Env ?? []).map((variable) => variable.split(/=(.*)/));
  const environment = { ...Object.fromEntries(own), ...container.environment };
  return contained(image, { ...container, environment, emulator });
}

async function startController(): Promise<Program> {
  const { KUBERNETES_VAULT_SERVICE_ACCOUNT_DIR: account = '', ...environment } =
    await home.controllerEnvironment();
  const files = ['token', 'ca.crt'].map((name) => [
    name,
    readFileSync(join(account, name), 'utf8'),
  ]);
  const config = home.writeConfig({ vault: { tls: { caCert: '/vault/ca.crt' } } });
  const configuration = { 'kubernetes-vault.yml': readFileSync(config, 'utf8') };
  const mounts = [
    vaultCa,
    { from: makeVolume(folder.file('account'), Object.fromEntries(files)), at: SERVICE_ACCOUNT },
    { from: makeVolume(folder.file('config'), configuration), at: '/kubernetes-vault' },
  ];
  const controller = start('kubernetes-vault', { environment, mounts });
  home.printed.add('controller', () => controller.printed);
  return controller;
}

const initImage: Image = ({ name, environment }, printed) => {
  const { CREDENTIALS_PATH: from = '', ...others } = environment;
  chmodSync(from, 0o777);
  const program = start('kubernetes-vault-init', {
    environment: { ...others, VAULT_CACERT: '/vault/ca.crt', TIMEOUT: `${SLOWLY_MS}ms` },
    mounts: [vaultCa, { from, at: CREDENTIALS }],
  });
  printed.add(name, () => program.printed);
  return program;
};

test('each image has a Node for arm64', () => {
  assert.equal(images.length, 3);
  for (const { name, root } of images) {
    const node = readFileSync(join(root, 'usr/bin/node'));
    assert.equal(node.readUInt16LE(ELF_MACHINE.offset), ELF_MACHINE.arm64, name);
  }
});

test('the controller pushes to the init container, which writes a secret from Vault', async () => {
  await vault.request('POST', 'sys/mounts/apps', { type: 'kv' });
  await vault.request('POST', 'apps/db', { password: PASSWORD });
  const policy = 'path "apps/db" { capabilities = ["read"] }';
  await vault.request('POST', 'sys/policies/acl/db', { policy });
  await makeRole(vault, 'web', { token_policies: ['db'] });

  const controller = await startController();
  const isReady = async () =>
    (await scrape(`${home.endpoints.health}/readyz`)).status === 200 ||
    assert.fail(controller.printed);
  await until('the controller is ready', isReady, SLOWLY_MS);
  const environment = { VAULT_SECRETS: 'password = apps/db#password' };
  const pod = await home.pod({ image: initImage, environment });
  await pod.served(SLOWLY_MS);
  assert.equal(pod.file('password'), PASSWORD);

  controller.signal('SIGTERM');
  assert.equal(await within('the controller has ended', controller.ended, SLOWLY_MS), 0);
});

test('the sample app starts', async () => {
  const app = start('kubernetes-vault-sample-app', { args: ['version'] });
  assert.equal(await within('it has ended', app.ended, SLOWLY_MS), 0);
  assert.equal(app.printed, `${version()}\n`);
});
