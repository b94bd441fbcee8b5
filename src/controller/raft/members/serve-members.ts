import { once } from 'node:events';
import { chmod } from 'node:fs/promises';
import { createServer, type Server } from 'node:net';
import { connectionLimit } from '../../../shared/base/connection-limit.ts';
import { codeOf } from '../../../shared/base/errors.ts';
import { nodeFolder } from '../consensus/storage/folder.ts';
import { storageError } from '../consensus/storage/storage-error.ts';
import { encodeView, type MembersView } from './members-view.ts';
import { clearTheWay, isGone, membersSocket, RaftDirInUseError } from './socket-file.ts';

export interface MembersServerDeps {
  readonly raftDir: string;
  /** Called for each connection. */
  readonly view: () => MembersView;
}

const MAX_CONNECTIONS = 16;
/** For this user only, as everything in raftDir. */
const SOCKET_MODE = 0o600;

/**
 * Answers the `members` command on a Unix socket in `raftDir`, which is created if necessary. The socket is also the
 * lock on the directory, so it must be opened before anything else there.
 * @throws RaftDirInUseError
 * @throws StorageError if the directory cannot be used
 */
export async function serveMembers({ raftDir, view }: MembersServerDeps): Promise<Disposable> {
  await nodeFolder(raftDir);
  const path = membersSocket(raftDir);
  await clearTheWay(path);
  const connections = connectionLimit(MAX_CONNECTIONS);
  const server = createServer((socket) => {
    connections.add(socket);
    socket.on('error', () => {});
    // Without reading, the end of the connection would not be noticed.
    socket.resume();
    socket.end(encodeView(view()));
  });
  await listenOn(server, path);
  server.on('error', () => {});
  return {
    [Symbol.dispose]() {
      server.close();
      connections[Symbol.dispose]();
    },
  };
}

async function listenOn(server: Server, path: string): Promise<void> {
  try {
    const listening = once(server, 'listening');
    server.listen({ path });
    await listening;
    // A process that has lost the race may have moved this socket aside for a moment. It then keeps the umask's mode.
    await chmod(path, SOCKET_MODE).catch(isGone);
  } catch (error) {
    server.close();
    // Another process was faster.
    const isInUse = codeOf(error) === 'EADDRINUSE';
    throw isInUse ? new RaftDirInUseError(path) : storageError(path, error);
  }
}
