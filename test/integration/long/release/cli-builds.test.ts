/** What `make release-cli` builds for each platform. Only this machine's archive can be run: install-cli.test.ts. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { version } from '../../../../src/shared/base/version.ts';
import { untar } from '../../../../tools/images/engine/archive.ts';
import { copyPackages, copySources } from '../../../../tools/release/copied-checkout.ts';
import { execute } from '../../../support/execute.ts';
import { quoting } from '../../../support/quoting.ts';
import { ScratchFolder } from '../../../support/real/scratch-folder.ts';

const ROOT = join(import.meta.dirname, '../../../..');
const scratch = new ScratchFolder('cli-builds');

/** The start of an ELF or Mach-O file in hexadecimal, up to the type of its CPU. */
const HEADERS: Readonly<Record<string, RegExp>> = {
  'linux-amd64': /^7f454c46.{28}3e00/,
  'linux-arm64': /^7f454c46.{28}b700/,
  'darwin-arm64': /^cffaedfe0c000001/,
};

async function checkout(name: string): Promise<string> {
  const folder = scratch.file(name);
  await copySources(ROOT, folder);
  await copyPackages(ROOT, folder);
  return folder;
}

/** Builds the archives, and returns their checksums. */
async function build(cwd: string, shellSetup: string): Promise<string> {
  const env = { ...process.env, MAKEFLAGS: '', PLATFORM: '', SOURCE_DATE_EPOCH: '1700000000' };
  const make = 'make --old-file=node_modules/.package-lock.json release-cli';
  await execute('sh', ['-ec', `${shellSetup}; ${make}`], { cwd, env });
  return readFileSync(join(cwd, 'dist/cli/SHA256SUMS'), 'utf8');
}

const one = await checkout('one');
const sums = await build(one, 'umask 022');

test('another directory, umask and time zone give the same three archives', async () => {
  assert.equal(sums.match(/\.tar\.gz$/gm)?.length, 3);
  const other = await checkout('another/checkout');
  assert.equal(await build(other, 'umask 077; export TZ=Pacific/Kiritimati'), sums);
});

for (const [platform, header] of Object.entries(HEADERS)) {
  test(`the archive for ${platform} has that platform's Node, and all licenses`, async () => {
    const name = `kubernetes-vault-${version()}-${platform}`;
    await untar(join(one, `dist/cli/${name}.tar.gz`), scratch.path);
    const read = (file: string): Buffer => readFileSync(scratch.file(`${name}/${file}`));
    assert.match(read('node').toString('hex', 0, 20), header);
    assert.match(String(read('LICENSE')), /Apache License/);
    assert.match(String(read('node-license.txt')), /^Node\.js is licensed/);
    assert.match(String(read('third-party-licenses.txt')), /^==== yaml$/m);
    if (platform.startsWith('darwin')) {
      const started = execute(scratch.file(`${name}/bin/kubernetes-vault`), ['version']);
      await assert.rejects(
        started,
        quoting('tools/launcher', 'Node.js cannot start', /.*/, 'this machine', / \(Linux /),
      );
    }
  });
}

test("a Node that doesn't have the pinned hash fails the build", async () => {
  const changed = await checkout('changed');
  const lock = join(changed, 'tools/macos-node/package-lock.json');
  writeFileSync(lock, readFileSync(lock, 'utf8').replace(/sha512-.{8}/g, 'sha512-AAAAAAAA'));
  await assert.rejects(
    build(changed, 'PLATFORM=darwin/arm64'),
    quoting('tools/images/runtime/node-package.ts', 'could not install', / node-bin-darwin/),
  );
  assert.ok(!existsSync(join(changed, 'dist/cli')));
});
