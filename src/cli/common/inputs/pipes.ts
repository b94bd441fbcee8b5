/** A pipe can be read only once, but Helm runs several times. So each run gets a copy. */
import { randomUUID } from 'node:crypto';
import { readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';

export const isStandardInput = (path: string): boolean => path === '-' || path === '/dev/stdin';

/** Returns Helm's flags, with a file in `folder` in place of each pipe. */
export function withCopiedPipes(flags: readonly string[], folder: string): Promise<string[]> {
  const copied = async (path: string) => {
    if (!(await isPipe(path))) return path;
    const copy = join(folder, randomUUID());
    await writeFile(copy, await (isStandardInput(path) ? buffer(process.stdin) : readFile(path)));
    return copy;
  };
  return Promise.all(
    flags.map(async (flag) => {
      if (!/^--(values|set-file)=/.test(flag)) return flag;
      // The paths are among the pieces of --values=A,B and --set-file=KEY=A,KEY=B.
      const pieces = flag.split(/([=,])/);
      return (await Promise.all(pieces.map(copied))).join('');
    }),
  );
}

/** Helm reads URLs itself, and reports a missing file. */
async function isPipe(path: string): Promise<boolean> {
  if (isStandardInput(path)) return true;
  const found = await stat(path).catch(() => undefined);
  // Behind /dev/fd can be a regular file, whose descriptor Helm may not inherit.
  return found !== undefined && (found.isFIFO() || (found.isFile() && path.startsWith('/dev/')));
}
