/** Keeps an HTTP server available, and its memory bounded, however its clients behave. */
import type { Server } from 'node:http';
import type { Socket } from 'node:net';
import { connectionLimit } from './connection-limit.ts';

/** Node would answer a request without a Host header by itself, and `limitClients` would not see it. */
export const REQUEST_OPTIONS = { requireHostHeader: false, maxHeaderSize: 8_192 } as const;

/** A client can receive a response, and send its next request, just before Node reports that response as finished. */
const MAX_UNANSWERED = 2;

/**
 * Applies `connectionLimit` to a server that was created with `REQUEST_OPTIONS`, and disconnects a client that sends
 * requests without waiting for the responses. Node would keep all of those in memory.
 */
export function limitClients(server: Server, maxConnections: number): void {
  const connections = connectionLimit(maxConnections);
  const unanswered = new WeakMap<Socket, number>();
  const count = (socket: Socket, change: number) => {
    const total = (unanswered.get(socket) ?? 0) + change;
    unanswered.set(socket, total);
    if (total > MAX_UNANSWERED) socket.destroy();
  };
  server.on('connection', (socket) => connections.add(socket));
  server.on('checkExpectation', ({ socket }) => socket.destroy());
  server.on('request', ({ socket }, response) => {
    count(socket, 1);
    response.once('finish', () => count(socket, -1));
  });
}
