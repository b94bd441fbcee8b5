import { randomBytes } from 'node:crypto';
import {
  accessSync,
  closeSync,
  constants,
  fchmodSync,
  fsyncSync,
  lstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname } from 'node:path';

const CREATE_ONLY =
  constants.O_WRONLY | constants.O_CREAT | constants.O_EXCL | constants.O_NOFOLLOW;

/**
 * Creates a new file and syncs it to disk. It fails if the path exists. Only the owner can read the incomplete file.
 * @param content all of it, or its pieces
 */
export function createFile(
  path: string,
  content: string | Buffer | Generator<string>,
  mode: number,
): void {
  const file = openSync(path, CREATE_ONLY, 0o600);
  try {
    const isWhole = typeof content === 'string' || Buffer.isBuffer(content);
    for (const piece of isWhole ? [content] : content) writeFileSync(file, piece);
    // The mode is set here because the umask would alter a mode passed to `openSync`.
    fchmodSync(file, mode);
    fsyncSync(file);
  } finally {
    closeSync(file);
  }
}

/** Creates a folder and its parents, which an app must be able to enter whatever umask this process has inherited. */
export function makeFolder(path: string): void {
  const umask = process.umask(0o022);
  try {
    mkdirSync(path, { recursive: true });
  } finally {
    process.umask(umask);
  }
}

export type Files = Readonly<typeof nodeFiles>;

/**
 * The file system operations that are needed to write credentials. They throw Node's own errors. They are synchronous,
 * so that no signal handler can run while a file is incomplete.
 */
export const nodeFiles = {
  /** Throws unless `path` is a directory that this process may write to. */
  requireWritable(path: string): void {
    accessSync(path, constants.W_OK | constants.X_OK);
    if (!statSync(path).isDirectory()) {
      throw Object.assign(new Error(`not a directory, '${path}'`), { code: 'ENOTDIR' });
    }
  },
  /** Throws if `path` is a directory or a mount point, because a rename cannot replace either. */
  requireReplaceable(path: string): void {
    const stats = lstatSync(path, { throwIfNoEntry: false });
    if (stats?.isDirectory()) throw Object.assign(new Error('a directory'), { code: 'EISDIR' });
    // A file that is mounted on its own (subPath) usually comes from another device. One from the same device is not
    // detected here, and makes `rename` fail later.
    if (stats !== undefined && stats.dev !== statSync(dirname(path)).dev) {
      throw Object.assign(new Error('a mount point'), { code: 'EBUSY' });
    }
  },
  isDirectory: (path: string): boolean => tryOr(false, () => statSync(path).isDirectory()),
  /** Returns whether two paths lead to the same directory, as `/run` and `/var/run` often do. */
  isSameDirectory(one: string, other: string): boolean {
    const a = tryOr(undefined, () => statSync(one));
    const b = tryOr(undefined, () => statSync(other));
    return a !== undefined && a.dev === b?.dev && a.ino === b.ino;
  },
  /** Returns no names if the folder can't be listed, as one that may only be written to. */
  list: (folder: string): string[] => tryOr([], () => readdirSync(folder)),
  randomName,
  makeFolder,
  create: createFile,
  symlink: (target: string, path: string): void => symlinkSync(target, path),
  rename: (from: string, to: string): void => renameSync(from, to),
  remove: (path: string): void => rmSync(path, { force: true }),
};

/** Returns the fallback if `read` throws, as it does for a path that does not exist or that this process may not access. */
export function tryOr<T>(fallback: T, read: () => T): T {
  try {
    return read();
  } catch {
    return fallback;
  }
}

/** Returns a file name that another container on the same volume cannot predict. */
export function randomName(): string {
  return randomBytes(16).toString('hex');
}
