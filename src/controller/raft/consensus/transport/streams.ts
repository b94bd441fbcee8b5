import { once } from 'node:events';
import { connect, createServer, type Server, type Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { HostPort } from '../../../../shared/base/ip.ts';

/** Opens and accepts connections, and authenticates the other end if there are keys. */
export interface Streams {
  /**
   * Resolves when it is connected and the other end is authenticated.
   * @param address host and port, an IPv6 host in brackets
   * @throws what went wrong, or the reason of `signal`
   */
  dial(address: string, signal: AbortSignal): Promise<Duplex>;
  /** Creates a server that is not listening yet. It hands over authenticated connections. */
  server(taker: StreamTaker): Server;
}

interface StreamTaker {
  onStream(stream: Duplex): void;
  /** The other end could not be authenticated. */
  onStranger(error: Error): void;
}

/** Connections without authentication, for `cluster.insecure`. */
export const tcpStreams: Streams = {
  dial: async (address, signal) =>
    connected(connect({ ...requireHostPort(address), ...SOCKET_OPTIONS }), 'connect', signal),
  server: ({ onStream }) => createServer(SOCKET_OPTIONS, onStream),
};

/** Keep-alive closes connections to machines that have vanished. */
export const SOCKET_OPTIONS = {
  keepAlive: true,
  keepAliveInitialDelay: 10_000,
  noDelay: true,
} as const;

const HOST_PORT = /^(?:\[(?<bracketed>[^\]]+)\]|(?<bare>[^:]+)):(?<port>\d{1,5})$/;

/** @throws RangeError for what is not a host and port */
export function requireHostPort(address: string): HostPort {
  const groups = HOST_PORT.exec(address)?.groups;
  const host = groups?.['bracketed'] ?? groups?.['bare'];
  const port = Number(groups?.['port']);
  if (host === undefined || port > 65_535) throw new RangeError('not host:port');
  return { host, port };
}

/**
 * Resolves with the socket when it has emitted `event`.
 * @throws its error, or the reason of `signal`; the socket is destroyed then
 */
export async function connected<T extends Socket>(
  socket: T,
  event: 'connect' | 'secureConnect',
  signal: AbortSignal,
): Promise<T> {
  try {
    await once(socket, event, { signal });
    return socket;
  } catch (error) {
    // Errors after this point do not matter.
    socket.on('error', () => {});
    socket.destroy();
    throw signal.aborted ? signal.reason : error;
  }
}
