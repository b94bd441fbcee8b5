import { once } from 'node:events';
import {
  type AddressInfo,
  createServer as createTcpServer,
  type Server,
  type Socket,
} from 'node:net';
import { createServer as createTlsServer, type TLSSocket } from 'node:tls';
import { selfSignedCertificate } from '../../../src/pod/server/self-signed-certificate.ts';

/** A process that listens on loopback in place of an init container. */
export interface Peer extends AsyncDisposable {
  readonly port: number;
  /** The numbers of all connections and of open ones. */
  opened(): number;
  open(): number;
  /** The data of each connection, without TLS. */
  readonly received: readonly string[];
}

/** What to do with a connection after reading a whole request from it. */
export type React = (socket: TLSSocket, request: string) => void;

/** Uses TLS like an init container, and then does what the test says. */
export function tlsPeer(react: React, host = '127.0.0.1'): Promise<Peer> {
  const received: string[] = [];
  const read = (socket: TLSSocket) => {
    const index = received.push('') - 1;
    socket.on('data', (bytes) => {
      received[index] += bytes.toString();
      if (isWhole(received[index] ?? '')) react(socket, received[index] ?? '');
    });
  };
  return listen(tlsServer(read), host, received);
}

/** Uses TLS, and does this right after the handshake, before any request. */
export function greetingPeer(greet: (socket: TLSSocket) => void): Promise<Peer> {
  return listen(tlsServer(greet), '127.0.0.1', []);
}

function tlsServer(greet: (socket: TLSSocket) => void): Server {
  const { key, certificate } = IDENTITY;
  const server = createTlsServer({ key, cert: certificate }, (socket) => {
    socket.on('error', () => {});
    greet(socket);
  });
  return server.on('tlsClientError', () => {});
}

/** Uses no TLS. */
export function tcpPeer(
  react: (socket: Socket) => void,
  host = '127.0.0.1',
  port = 0,
): Promise<Peer> {
  const server = createTcpServer((socket) => {
    socket.on('error', () => {});
    // A process that does not read does not notice that the other side has disconnected.
    socket.resume();
    react(socket);
  });
  return listen(server, host, [], port);
}

/** Ends the connection under a TLS socket by a TCP reset. */
export function reset(socket: TLSSocket): void {
  const under = [...UNDERLYING].find(({ remotePort }) => remotePort === socket.remotePort);
  under?.resetAndDestroy();
}

/** The TCP connections of all peers. */
const UNDERLYING = new Set<Socket>();

export const IDENTITY = selfSignedCertificate({
  addresses: ['127.0.0.1', '::1'],
  now: Date.now(),
  validForMs: 3_600_000,
});

async function listen(server: Server, host: string, received: string[], port = 0): Promise<Peer> {
  const sockets = new Set<Socket>();
  let opened = 0;
  server.on('connection', (socket) => {
    opened += 1;
    sockets.add(socket);
    UNDERLYING.add(socket);
    socket.once('close', () => {
      sockets.delete(socket);
      UNDERLYING.delete(socket);
    });
  });
  await once(server.listen(port, host), 'listening');
  return {
    port: (server.address() as AddressInfo).port,
    opened: () => opened,
    open: () => sockets.size,
    received,
    async [Symbol.asyncDispose]() {
      for (const socket of sockets) socket.destroy();
      await new Promise((resolve) => server.close(resolve));
    },
  };
}

export function isWhole(request: string): boolean {
  const [head = '', body] = request.split('\r\n\r\n', 2);
  const length = /content-length: (\d+)/i.exec(head)?.[1];
  return body !== undefined && Buffer.byteLength(body) === Number(length ?? 0);
}
