import { createServer, type Socket } from 'node:net';
import { type Clock, every } from '../../base/clock.ts';
import { connectionLimit } from '../../base/connection-limit.ts';
import type { Logger } from '../../base/logger.ts';
import { type Endpoint, listen } from '../../telemetry/http-server.ts';

export interface PeerServerOptions {
  readonly endpoint: Endpoint;
  /** Names this process. No other process has the same. */
  readonly identity: string;
  readonly clock: Clock;
  readonly logger: Logger;
}

const MOST_CONNECTIONS = 200;
/** A missing heartbeat speeds up a takeover, so this and `MISSED_HEARTBEATS` decide how fast one can be. */
export const HEARTBEAT_MS = 400;
/** Peers send nothing. A port scanner may send a little. */
const MOST_BYTES_HEARD = 1_024;

/** Detects a machine that has vanished, so that no dead connection stays open. */
export const KEEP_ALIVE = { keepAlive: true, keepAliveInitialDelay: 10_000 } as const;

/**
 * Sends this process's identity to each client, and then heartbeats. The end of the connection shows the
 * client that the process has ended. Disposing of the server closes the port and all connections.
 * @throws ListenError
 */
export async function startPeerServer(options: PeerServerOptions): Promise<Disposable> {
  const { endpoint, identity, clock, logger } = options;
  const hello = encodeHello(identity);
  const connections = connectionLimit(MOST_CONNECTIONS);
  const server = createServer({ ...KEEP_ALIVE, noDelay: true }, (socket) => {
    connections.add(socket);
    socket.on('error', () => {});
    limitInput(socket);
    socket.write(hello);
    const heartbeats = every(clock, HEARTBEAT_MS, () => socket.write('\n'));
    socket.once('close', () => heartbeats[Symbol.dispose]());
  });
  await listen(server, endpoint);
  server.on('error', (error) =>
    logger.warn({ error }, 'cannot accept a connection from a standby'),
  );
  return {
    [Symbol.dispose]() {
      server.close();
      connections[Symbol.dispose]();
    },
  };
}

function limitInput(socket: Socket): void {
  socket.on('data', () => {
    if (socket.bytesRead > MOST_BYTES_HEARD) socket.destroy();
  });
}

/** The first line that a peer server sends. Empty lines follow it as heartbeats. */
export function encodeHello(identity: string): string {
  return `${JSON.stringify({ identity, heartbeatMs: HEARTBEAT_MS })}\n`;
}
