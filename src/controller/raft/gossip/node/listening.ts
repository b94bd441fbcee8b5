import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { createServer, isIPv6, type Server } from 'node:net';

/** Where to listen, for both UDP and TCP. */
export interface Bind {
  readonly port: number;
  /** An IP address of the same family as our endpoint. Undefined: all addresses of that family. */
  readonly address: string | undefined;
  /** The configuration key of the port, for error messages. */
  readonly portKey: string;
}

/** A port cannot be opened. The message names the setting to change. */
export class GossipListenError extends Error {
  override readonly name = 'GossipListenError';
  /** Another attempt would fail in the same way. */
  readonly retryable = false;
}

export interface GossipSockets {
  readonly udp: Socket;
  readonly tcp: Server;
}

/**
 * Opens both sockets. The caller starts to read them.
 * @param host our own address, which decides between IPv4 and IPv6
 * @throws GossipListenError
 */
export async function openSockets(bind: Bind, host: string): Promise<GossipSockets> {
  const isV6 = isIPv6(host);
  const place = { port: bind.port, host: bind.address ?? (isV6 ? '::' : '0.0.0.0') };
  const udp = createSocket({ type: isV6 ? 'udp6' : 'udp4', ipv6Only: isV6 });
  const tcp = createServer({ noDelay: true });
  try {
    const isBound = once(udp, 'listening');
    udp.bind({ port: place.port, address: place.host });
    await isBound;
    const isListening = once(tcp, 'listening');
    tcp.listen({ ...place, ipv6Only: isV6 });
    await isListening;
    return { udp, tcp };
  } catch (cause) {
    tcp.close();
    udp.close();
    throw new GossipListenError(explain(bind, cause as NodeJS.ErrnoException), { cause });
  }
}

function explain({ port, address, portKey }: Bind, { code, message }: NodeJS.ErrnoException) {
  const place = `port ${port}${address === undefined ? '' : ` of ${address}`}`;
  if (code === 'EADDRINUSE') return `${place} is in use: set ${portKey} to a free port`;
  return `cannot listen for gossip on ${place} (${portKey}): ${message}`;
}
