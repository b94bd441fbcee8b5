import type { BigIntStats } from 'node:fs';
import { link, lstat, mkdtemp, rename, rm } from 'node:fs/promises';
import { connect } from 'node:net';
import { join } from 'node:path';
import { codeOf } from '../../../shared/base/errors.ts';
import { StorageError, storageError } from '../consensus/storage/storage-error.ts';

/** Another process keeps its data in this directory. */
export class RaftDirInUseError extends Error {
  override readonly name = 'RaftDirInUseError';

  constructor(path: string) {
    super(`another controller answers on ${path}: give each a raftDir of its own`);
  }
}

/** The longest path of a Unix socket on Linux, without the final zero byte (unix(7)). */
const MAX_PATH_BYTES = 107;

/** The socket of the controller that uses `raftDir`. */
export function membersSocket(raftDir: string): string {
  return join(raftDir, 'members.sock');
}

/**
 * Removes the socket that an ended process has left at `path`.
 * @throws RaftDirInUseError if a process listens there
 * @throws StorageError if no socket can be created
 */
export async function clearTheWay(path: string): Promise<void> {
  if (Buffer.byteLength(path) > MAX_PATH_BYTES) {
    const words = `a socket path is limited to ${MAX_PATH_BYTES} bytes: choose a shorter raftDir`;
    throw new StorageError('failed', `${path}: ${words}`);
  }
  const found = await lookAt(path);
  if (found === undefined) return;
  if (!found.isSocket()) {
    throw new StorageError(
      'failed',
      `${path} is not a socket: remove it, and start the controller again`,
    );
  }
  if (await isHeard(path)) throw new RaftDirInUseError(path);
  await removeOnly(path, found).catch((error: unknown) => {
    throw error instanceof RaftDirInUseError ? error : storageError(path, error);
  });
}

/** Undefined if nothing exists there. */
async function lookAt(path: string): Promise<BigIntStats | undefined> {
  try {
    return await lstat(path, { bigint: true });
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return undefined;
    throw storageError(path, error);
  }
}

const NO_LISTENER = ['ECONNREFUSED', 'ENOENT'];
/** The process that listens has too many waiting connections. */
const BUSY = 'EAGAIN';

/** Whether a process listens. The kernel answers, so this also works if the process hangs. */
function isHeard(path: string): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const socket = connect({ path });
    socket.once('connect', () => {
      socket.destroy();
      resolve(true);
    });
    socket.once('error', (error) => {
      const code = codeOf(error);
      if (code === BUSY || NO_LISTENER.includes(code)) resolve(code === BUSY);
      else reject(storageError(path, error));
    });
  });
}

/** Removes the socket `found`, but not a new one that another process has created since. */
async function removeOnly(path: string, found: BigIntStats): Promise<void> {
  const aside = await mkdtemp(`${path}-`);
  try {
    const moved = join(aside, 'socket');
    const taken = await rename(path, moved).then(() => lstat(moved, { bigint: true }), isGone);
    if (taken === undefined || isSame(taken, found)) return;
    await link(moved, path).catch(() => {});
    throw new RaftDirInUseError(path);
  } finally {
    await rm(aside, { recursive: true, force: true });
  }
}

export function isGone(error: unknown): undefined {
  if (codeOf(error) !== 'ENOENT') throw error;
}

/** Compares the time as well, because inode numbers are reused. */
function isSame(one: BigIntStats, other: BigIntStats): boolean {
  return one.ino === other.ino && one.mtimeNs === other.mtimeNs;
}
