import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { filesOfBundles } from './image-files.ts';
import type { Lock } from './lock.ts';
import type { Platform } from './platform.ts';
import type { ImageOfProgram } from './programs.ts';
import { nodePackageName } from './runtime/node-package.ts';

/** The label of an image that has its `codeDigest`. */
export const CODE_LABEL = 'com.boostport.kubernetes-vault.code';

/**
 * Identifies an image's program, Node and Dockerfile without a build. The image's id can't do that: it changes with each
 * commit, with Debian's libraries, and with each build by Docker.
 */
export function codeDigest(
  checkout: string,
  { bundles }: ImageOfProgram,
  platform: Platform,
  lock: Lock,
): string {
  const dist = join(checkout, 'dist');
  const files = filesOfBundles(dist, bundles).map((name) => join(dist, name));
  const hash = createHash('sha256');
  hash.update(lock.packages[`node_modules/${nodePackageName(platform)}`]?.version ?? '');
  for (const file of [join(checkout, 'Dockerfile'), ...files.sort()]) {
    hash.update(readFileSync(file));
  }
  return `sha256:${hash.digest('hex')}`;
}
