import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execute } from '../../test/support/execute.ts';
import { ScratchFolder } from '../../test/support/real/scratch-folder.ts';

const PROGRAM = join(import.meta.dirname, '..', '..', 'quick-start', 'quick-start.mjs');

type Verb = 'up' | 'status' | 'down';

/**
 * Runs the quick-start program as in its guide.
 * @returns its output
 * @throws Error with its whole output, if it does not exit with 0
 */
export function quickStart(verb: Verb, ...flags: readonly string[]): Promise<string> {
  return runProgram(verb, flags, process.env);
}

/** Runs `up` as on a cluster that doesn't support `apply`, where it installs a kustomize overlay. */
export function quickStartWithOverlay(...flags: readonly string[]): Promise<string> {
  const folder = new ScratchFolder('older-cluster');
  const withoutKeys = `#!/bin/sh
case "$*" in */openid/v1/jwks) exit 1 ;; esac
PATH=\${PATH#*:} exec kubectl "$@"
`;
  writeFileSync(folder.file('kubectl'), withoutKeys, { mode: 0o755 });
  return runProgram('up', flags, { ...process.env, PATH: `${folder.path}:${process.env['PATH']}` });
}

async function runProgram(verb: Verb, flags: readonly string[], env: NodeJS.ProcessEnv) {
  const prefix = process.env['E2E_IMAGE_PREFIX'];
  const images = verb === 'up' && prefix ? [`--image-prefix=${prefix}`] : [];
  const words = [PROGRAM, verb, '--yes', ...images, ...flags];
  return (await execute(process.execPath, words, { env })).stdout;
}
