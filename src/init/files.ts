import { randomBytes } from 'node:crypto';
import {
  accessSync,
  closeSync,
  constants,
  fchmodSync,
  fsyncSync,
  lstatSync,
  openSync,
  renameSync,
  rmSync,
  type Stats,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname } from 'node:path';

const CREATE_ONLY =
  constants.O_WRONLY | constants.O_CREAT | constants.O_EXCL | constants.O_NOFOLLOW;

/** Creates a file and syncs it. It must not exist yet, and only its owner can read it until it is complete. */
export function createFile(path: string, content: string | Buffer, mode: number): void {
  const file = openSync(path, CREATE_ONLY, 0o600);
  try {
    writeFileSync(file, content);
    // The umask would change a mode given to open.
    fchmodSync(file, mode);
    fsyncSync(file);
  } finally {
    closeSync(file);
  }
}

export type Files = Readonly<typeof nodeFiles>;

/**
 * The file system, as much of it as writing credentials needs. All calls throw what Node does. They are
 * synchronous, so that no signal handler runs before a file is complete.
 */
export const nodeFiles = {
  /** Throws unless `path` is a directory that this process may write to. */
  requireWritable(path: string): void {
    accessSync(path, constants.W_OK | constants.X_OK);
    if (!statSync(path).isDirectory()) {
      throw Object.assign(new Error(`not a directory, '${path}'`), { code: 'ENOTDIR' });
    }
  },
  /** Throws if a directory or a mounted file is there, rather than nothing, a file, or a link. */
  requireReplaceable(path: string): void {
    const found = lstatSync(path, { throwIfNoEntry: false });
    if (found?.isDirectory()) throw Object.assign(new Error('a directory'), { code: 'EISDIR' });
    // Most single files are mounted from another file system. For the others, `rename` fails.
    if (found !== undefined && found.dev !== statSync(dirname(path)).dev) {
      throw Object.assign(new Error('a mount point'), { code: 'EBUSY' });
    }
  },
  isDirectory: (path: string): boolean => statOf(path)?.isDirectory() ?? false,
  /** Whether two paths lead to one directory, such as `/run` and `/var/run`. */
  isSameDirectory(one: string, other: string): boolean {
    const [a, b] = [statOf(one), statOf(other)];
    return a !== undefined && a.dev === b?.dev && a.ino === b.ino;
  },
  randomName,
  create: createFile,
  rename: (from: string, to: string): void => renameSync(from, to),
  remove: (path: string): void => rmSync(path, { force: true }),
};

/** Undefined if there is nothing, or nothing that this process may see. */
function statOf(path: string): Stats | undefined {
  try {
    return statSync(path);
  } catch {
    return undefined;
  }
}

/** An unpredictable name. */
export function randomName(): string {
  return randomBytes(16).toString('hex');
}
