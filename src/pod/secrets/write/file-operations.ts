/** The operations on files that all layouts of a volume share. */
import { createHash, hash } from 'node:crypto';
import { closeSync, lstatSync, openSync, readdirSync, readSync } from 'node:fs';
import { join } from 'node:path';
import { InitError } from '../../../shared/wire/termination.ts';
import { randomName, tryOr } from '../../base/files.ts';
import { explainWriteError } from '../../credential/credential-files.ts';

/**
 * Runs an operation that replaces or removes a file. If it fails on another user's file, the error names that user: a
 * volume that outlives its pod can contain such files.
 * @throws InitError
 */
export function modifyFile(path: string, operation: (path: string) => void): void {
  try {
    explainWriteError('CREDENTIALS_PATH', path, operation);
  } catch (cause) {
    const owner = lstatSync(path, { throwIfNoEntry: false })?.uid;
    if (owner === undefined || owner === process.geteuid?.()) throw cause;
    const advice = `delete it, set runAsUser: ${owner}, or use an emptyDir volume`;
    throw new InitError('write-failed', `${path} belongs to user ${owner}: ${advice}`);
  }
}

/** No file of a pod can have a name that begins with two dots. */
export function randomHiddenName(): string {
  return `..${randomName()}`;
}

/** Lists the regular files in a folder and below it, by their relative paths. */
export function filesIn(folder: string): string[] {
  const names = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  return names.filter((name) => lstatSync(join(folder, name)).isFile());
}

/** Compares digests, because copies of all the files would stay in memory until the next garbage collection. */
export function hasContent(path: string, content: string | Buffer): boolean {
  return tryOr(false, () => digestOfFile(path) === hash('sha256', content));
}

const chunk = Buffer.alloc(16 * 1024);

function digestOfFile(path: string): string {
  const digest = createHash('sha256');
  const file = openSync(path, 'r');
  try {
    for (let size = readSync(file, chunk); size > 0; size = readSync(file, chunk))
      digest.update(chunk.subarray(0, size));
  } finally {
    closeSync(file);
  }
  return digest.digest('hex');
}
