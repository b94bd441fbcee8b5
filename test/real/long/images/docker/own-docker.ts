import type { ExecFileOptions } from 'node:child_process';
import { join } from 'node:path';
import { groups } from '../../../../../tools/servers/groups.ts';
import { obtained } from '../../../../../tools/servers/obtained.ts';
import { execute } from '../../../../support/execute.ts';

export const CHECKOUT: string = join(import.meta.dirname, '../../../../..');
export const AS_ROOT = { skip: process.getuid?.() !== 0 && 'dockerd needs root' };

/**
 * Runs shell commands by with-docker.ts, with a new daemon that has no images.
 * @returns their output
 * @throws Error with the output, if a command fails
 */
export async function withOwnDocker(
  commands: string,
  place: Pick<ExecFileOptions, 'cwd' | 'env'>,
): Promise<string> {
  for (const name of groups.docker) await obtained(name, process.env);
  const words = [process.execPath, join(import.meta.dirname, 'with-docker.ts'), commands];
  return (await execute(join(CHECKOUT, 'tools/in-own-network'), words, place)).stdout;
}
