import { writeFileSync } from 'node:fs';
import type { Administrator } from '../setup.ts';
import { formerDist } from './former-dist.ts';

/** Replaces the administrator's `kubernetes-vault` with that of the last release. */
export async function installFormerCli({ folder }: Administrator): Promise<void> {
  const program = `'${process.execPath}' '${await formerDist()}/kubernetes-vault.mjs'`;
  writeFileSync(folder.file('bin/kubernetes-vault'), `#!/bin/sh\nexec ${program} "$@"\n`);
}
