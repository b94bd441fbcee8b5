import { once } from 'node:events';
import { createServer, type Server, type Socket } from 'node:net';
import { duplexPair } from 'node:stream';
import type { Streams } from '../../../src/controller/raft/consensus/transport/streams.ts';

/** A network in memory without delays, so that time can be virtual. */
export function memoryNetwork() {
  const servers = new Map<string, Server>();
  const silent = new Set<string>();
  const dialled: string[] = [];
  return {
    dialled,
    /** From now on, connections to this address hang. */
    silence: (address: string) => void silent.add(address),
    listen: (address: string) => async (server: Server) => {
      servers.set(address, server);
      server.on('close', () => {
        if (servers.get(address) === server) servers.delete(address);
      });
    },
    streams: {
      async dial(address, signal) {
        dialled.push(address);
        if (silent.has(address)) await once(signal, 'abort');
        signal.throwIfAborted();
        const server = servers.get(address);
        if (server === undefined) throw new Error('connection refused');
        const [near, far] = duplexPair();
        near.on('close', () => far.destroy());
        far.on('close', () => near.destroy());
        server.emit('connection', far);
        return near;
      },
      server: ({ onStream }) => createServer((socket: Socket) => onStream(socket)),
    } satisfies Streams,
  };
}
