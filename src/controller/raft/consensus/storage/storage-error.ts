import { codeOf, messageOf } from '../../../../shared/base/errors.ts';
import { sanitize } from '../../../../shared/base/sanitize.ts';

/** Why the storage has failed. */
export type StorageProblem =
  | 'full'
  | 'read-only'
  | 'no-access'
  | 'no-folder'
  /** The file's content is damaged. */
  | 'damaged'
  | 'failed';

/**
 * The data could not be read or written. After this error the storage must be opened again: what reached the disk is
 * unknown.
 */
export class StorageError extends Error {
  override readonly name = 'StorageError';
  readonly problem: StorageProblem;

  constructor(problem: StorageProblem, message: string, options?: ErrorOptions) {
    super(message, options);
    this.problem = problem;
  }
}

const PROBLEMS: Readonly<Record<string, StorageProblem>> = {
  ENOSPC: 'full',
  EDQUOT: 'full',
  EROFS: 'read-only',
  EACCES: 'no-access',
  EPERM: 'no-access',
  ENOTDIR: 'no-folder',
};

const ADVICE: Readonly<Record<StorageProblem, string>> = {
  full: 'no space is left on the disk: free some',
  'read-only': 'the file system is read-only: mount it writable',
  'no-access': 'permission denied: give this process read and write access',
  'no-folder': 'a file has the name of the folder: remove it, or choose another raftDir',
  damaged:
    'its votes are lost, so this server cannot continue: delete the file. The server then joins ' +
    'under a new id, and gets its data from the others',
  failed: 'the disk reported an error',
};

/** Says what went wrong with the file at `path`, and what to do about it. */
export function storageError(path: string, cause: unknown): StorageError {
  if (cause instanceof StorageError) return cause;
  const code = codeOf(cause);
  const problem = PROBLEMS[code] ?? 'failed';
  const message = `${path}: ${ADVICE[problem]} (${sanitize(messageOf(cause))})`;
  return new StorageError(problem, message, { cause });
}

/** The file at `path` is damaged. */
export function damaged(path: string, what: string, cause?: unknown): StorageError {
  return new StorageError('damaged', `${path}: ${what}; ${ADVICE.damaged}`, { cause });
}
