import { join } from 'node:path';
import { execute } from '../../test/support/execute.ts';

const PROGRAM = join(import.meta.dirname, '..', '..', 'quick-start', 'quick-start.mjs');

/** The installation to use. */
export type Kind = 'plain' | 'secured';

/**
 * Runs the quick-start program as in its guide.
 * @returns its output
 * @throws Error with its whole output, if it does not exit with 0
 */
export async function quickStart(
  verb: 'up' | 'status' | 'down',
  kind: Kind = 'plain',
): Promise<string> {
  const options = kind === 'secured' ? ['--secured'] : [];
  const prefix = process.env['E2E_IMAGE_PREFIX'];
  if (verb === 'up' && prefix) options.push(`--image-prefix=${prefix}`);
  const words = [PROGRAM, verb, '--yes', ...options];
  return (await execute(process.execPath, words)).stdout;
}
