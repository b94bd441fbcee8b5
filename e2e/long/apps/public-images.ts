/** The node reaches no registry, so the guides' public images get stand-ins, built from this machine's programs. */
import assert from 'node:assert/strict';
import { chmodSync } from 'node:fs';
import { basename } from 'node:path';
import { execute } from '../../../test/support/execute.ts';
import { findBinary } from '../../../test/support/real/process/binaries.ts';
import { ScratchFolder } from '../../../test/support/real/scratch-folder.ts';
import { importImages } from '../../cluster/import-images.ts';
import { buildScratchImage } from '../../cluster/scratch-image.ts';

/** Prints the credentials that the real `aws` would use, and connects to nothing. */
const FAKE_AWS = '#!/bin/sh\necho "$AWS_ACCESS_KEY_ID $AWS_SECRET_ACCESS_KEY $AWS_SESSION_TOKEN"\n';

export async function loadPublicImages(): Promise<void> {
  const busybox = findBinary('busybox-static');
  const shell = { sh: busybox, sleep: busybox, cat: busybox };
  const aws = new ScratchFolder('aws').write('aws', FAKE_AWS);
  chmodSync(aws, 0o755);
  await Promise.all([
    load('library/busybox:1.37', shell),
    load('amazon/aws-cli:2.32.8', { ...shell, aws }),
    load('hashicorp/vault:1.21', { ...shell, vault: findBinary('openbao') }),
    loadOpenSsl(),
  ]);
}

/** OpenSSL is linked dynamically, so its image also gets the libraries and their loader. */
async function loadOpenSsl(): Promise<void> {
  const { stdout } = await execute('sh', ['-c', 'command -v openssl; ldd "$(command -v openssl)"']);
  const paths = stdout.match(/\/\S+/g) ?? [];
  const files = Object.fromEntries(paths.map((path) => [basename(path), path]));
  const loader = Object.keys(files).find((name) => name.startsWith('ld-')) ?? assert.fail(stdout);
  const entrypoint = [`/bin/${loader}`, '--library-path', '/bin', '/bin/openssl'];
  await load('alpine/openssl:3.5.5', files, entrypoint);
}

async function load(
  name: string,
  programs: Readonly<Record<string, string>>,
  entrypoint = ['/bin/sh'],
): Promise<void> {
  const folder = new ScratchFolder('image');
  const image = { name: `docker.io/${name}`, programs, entrypoint, folder: folder.path };
  await importImages(await buildScratchImage(image));
  folder.remove();
}
