import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import manifest from '../../../../package.json' with { type: 'json' };
import { copyPackages, copySources } from '../../../../tools/release/copied-checkout.ts';
import { run } from '../../../../tools/servers/run.ts';
import { execute } from '../../../support/execute.ts';
import { inheritedEnvironment } from '../../../support/inherited-environment.ts';
import { startInstallation } from '../../../support/installation/installation.ts';
import { quoting } from '../../../support/quoting.ts';
import { ScratchFolder } from '../../../support/real/scratch-folder.ts';

const ROOT = join(import.meta.dirname, '../../../..');
const OLDEST_NODE = manifest.engines.node.replace('>=', '');
const QUIET = ['--no-audit', '--no-fund', '--loglevel=error'];
const scratch = new ScratchFolder('npm');
const checkout = scratch.file('checkout');
/** The path of the oldest Node that the package supports. */
const nodeFolder = scratch.file(`node/node_modules/node-linux-${process.arch}/bin`);

/** Runs a program, and returns its output. */
async function printed(
  command: string,
  args: readonly string[],
  cwd: string,
  more: NodeJS.ProcessEnv = {},
): Promise<string> {
  const env = { ...inheritedEnvironment(), ...more };
  return (await execute(command, args, { cwd, env })).stdout;
}

/** Installs a package into an empty folder, and returns the folder. */
async function installed(name: string, spec: string): Promise<string> {
  const folder = scratch.file(name);
  mkdirSync(folder);
  writeFileSync(join(folder, 'package.json'), '{}');
  await printed('npm', ['install', '--allow-git=root', ...QUIET, spec], folder);
  return folder;
}

await copySources(ROOT, checkout);
const author = ['-c', 'user.name=test', '-c', 'user.email=test@localhost'];
await printed('git', ['init', '--quiet'], checkout);
await printed('git', ['add', '--all'], checkout);
await printed('git', [...author, 'commit', '--quiet', '--no-gpg-sign', '-m', 'Test'], checkout);
await installed('node', `node-linux-${process.arch}@${OLDEST_NODE}`);

const WAYS: Readonly<Record<string, () => Promise<string>>> = {
  'the file that npm pack writes': async () => {
    await copyPackages(ROOT, checkout);
    mkdirSync(join(checkout, 'dist', 'images'), { recursive: true });
    writeFileSync(join(checkout, 'dist', 'images', 'kubernetes-vault.tar'), '');
    await printed('npm', ['pack'], checkout);
    return await installed('by-file', join(checkout, `${manifest.name}-${manifest.version}.tgz`));
  },
  'a git URL': () => installed('by-git', `git+file://${checkout}`),
};

for (const [way, install] of Object.entries(WAYS)) {
  test(`installed from ${way}, the programs run on the oldest Node that they support`, async () => {
    const folder = await install();
    const packages = readdirSync(join(folder, 'node_modules')).filter((name) => name[0] !== '.');
    assert.deepEqual(packages, ['kubernetes-vault']);
    const PATH = `${nodeFolder}:${process.env['PATH']}`;
    for (const program of Object.keys(manifest.bin)) {
      const version = await printed('npx', ['--no-install', program, 'version'], folder, { PATH });
      assert.equal(version.trim(), manifest.version);
    }
    const dist = join(folder, 'node_modules', 'kubernetes-vault', 'dist');
    assert.ok(!readdirSync(dist).includes('images'), 'the package holds what `make images` wrote');
    assert.match(readFileSync(join(dist, 'third-party-licenses.txt'), 'utf8'), /^==== yaml$/m);
    const demo = await printed(join(nodeFolder, 'node'), ['demo/main.ts'], ROOT, {
      KUBERNETES_VAULT_DIST: dist,
    });
    assert.match(demo, quoting('demo/summary.ts', /12 of 12 /, 'pods have their token'));
    await examinedFromLaptop(folder, PATH);
  });
}

/** Runs the installed doctor on a cluster from outside. */
async function examinedFromLaptop(folder: string, PATH: string): Promise<void> {
  await using home = await startInstallation({ tls: true });
  const args = ['--no-install', 'kubernetes-vault', 'doctor', '--config', home.writeConfig()];
  const env = { ...inheritedEnvironment(), ...home.servers.plane.laptop(), PATH };
  const { stdout } = await run('npx', args, { cwd: folder, env });
  assert.match(stdout, /^✓ kubernetes\.api +https:\/\/127/m);
  assert.match(
    stdout,
    quoting(
      ['src/cli/doctor/probe.ts', 'src/cli/doctor/cluster/api-server.ts'],
      /^✓ kubernetes\.certificate +/m,
      'it is verified with',
      / /,
      'the cluster CA',
    ),
  );
  assert.match(
    stdout,
    quoting('src/cli/doctor/vault/vault.ts', /^✓ vault\.token +/m, 'it is valid'),
  );
}
