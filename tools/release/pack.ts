import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { gzipSync } from 'node:zlib';
import { levelFiles } from '../images/level-files.ts';
import { Failure } from '../servers/failure.ts';
import { run } from '../servers/run.ts';

/** Without an owner, sorted, and in a format with only one time for each file. */
const SAME_EVERYWHERE = ['--format=ustar', '--sort=name', '--owner=0', '--group=0'] as const;

/**
 * Packs the content of `folder` into a tar file that depends only on names and contents. This changes the
 * modes and times there.
 * @param seconds the time of all files, since 1970
 * @throws Failure with tar's message
 */
export async function pack(folder: string, file: string, seconds: number): Promise<void> {
  levelFiles(folder, seconds);
  const names = readdirSync(folder).sort();
  const args = ['-c', ...SAME_EVERYWHERE, '--numeric-owner', '-f', file, '-C', folder, ...names];
  const { ok, tail } = await run('tar', args);
  if (!ok) throw new Failure(`cannot pack ${file} (this needs GNU tar): ${tail}`);
}

/** The same as `pack`, compressed by gzip without a name or a time in its header. */
export async function packCompressed(folder: string, file: string, seconds: number): Promise<void> {
  const plain = `${file}.tar`;
  await pack(folder, plain, seconds);
  const bytes = readFileSync(plain);
  rmSync(plain);
  writeFileSync(file, gzipSync(bytes));
}
