import { chmodSync } from 'node:fs';
import { execute } from '../../../test/support/execute.ts';
import { findBinary } from '../../../test/support/real/process/binaries.ts';
import { ScratchFolder } from '../../../test/support/real/scratch-folder.ts';
import { busyboxShell, loadStandIn, withLibraries } from '../../support/stand-in-images.ts';

/** Prints the credentials that the real `aws` would use, and connects to nothing. */
const FAKE_AWS = '#!/bin/sh\necho "$AWS_ACCESS_KEY_ID $AWS_SECRET_ACCESS_KEY $AWS_SESSION_TOKEN"\n';

export async function loadPublicImages(): Promise<void> {
  const shell = busyboxShell();
  const aws = new ScratchFolder('aws').write('aws', FAKE_AWS);
  chmodSync(aws, 0o755);
  await Promise.all([
    loadStandIn('library/busybox:1.37', shell),
    loadStandIn('amazon/aws-cli:2.32.8', { ...shell, aws }),
    loadStandIn('hashicorp/vault:1.21', { ...shell, vault: findBinary('openbao') }),
    loadOpenSsl(),
  ]);
}

async function loadOpenSsl(): Promise<void> {
  const { stdout } = await execute('sh', ['-c', 'command -v openssl']);
  const { files, command } = await withLibraries(stdout.trim(), 'openssl');
  await loadStandIn('alpine/openssl:3.5.5', files, command);
}
