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

/** The file system, as much of it as writing credentials needs. All calls throw what Node does. */
export interface Files {
  /** Throws unless `path` is a directory that this process may write to. */
  readonly requireWritable: (path: string) => void;
  /** Throws if a directory or a mounted file is there, rather than nothing, a file, or a link. */
  readonly requireReplaceable: (path: string) => void;
  readonly isDirectory: (path: string) => boolean;
  /** Whether two paths lead to one directory, such as `/run` and `/var/run`. */
  readonly isSameDirectory: (one: string, other: string) => boolean;
  /** Creates a file and syncs it. It must not exist yet, and only its owner can read it until it is complete. */
  readonly create: (path: string, content: string, mode: number) => void;
  readonly rename: (from: string, to: string) => void;
  /** Removes a file, if it is there. */
  readonly remove: (path: string) => void;
  readonly randomName: () => string;
}

const CREATE_ONLY =
  constants.O_WRONLY | constants.O_CREAT | constants.O_EXCL | constants.O_NOFOLLOW;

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

/** Synchronous, so that no signal handler runs before a file is complete. */
export const nodeFiles: Files = {
  requireWritable(path) {
    accessSync(path, constants.W_OK | constants.X_OK);
    if (!statSync(path).isDirectory()) {
      throw Object.assign(new Error(`not a directory, '${path}'`), { code: 'ENOTDIR' });
    }
  },
  requireReplaceable(path) {
    const found = lstatSync(path, { throwIfNoEntry: false });
    if (found?.isDirectory()) throw Object.assign(new Error('a directory'), { code: 'EISDIR' });
    // Most single files are mounted from another file system. For the others, `rename` fails.
    if (found !== undefined && found.dev !== statSync(dirname(path)).dev) {
      throw Object.assign(new Error('a mount point'), { code: 'EBUSY' });
    }
  },
  isDirectory: (path) => statOf(path)?.isDirectory() ?? false,
  isSameDirectory(one, other) {
    const [a, b] = [statOf(one), statOf(other)];
    return a !== undefined && a.dev === b?.dev && a.ino === b.ino;
  },
  randomName,
  create: createFile,
  rename: renameSync,
  remove: (path) => rmSync(path, { force: true }),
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
