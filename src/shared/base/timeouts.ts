/**
 * A timeout names the step that did not finish, because each step has other causes. All clients use these words, and
 * an init container sends the step to the controllers as a field.
 */
import type { Socket } from 'node:net';

/** `socket-timeout` means that the request got no socket: a proxy has opened no tunnel, or the whole pool was busy. */
export const TIMEOUTS = [
  'socket-timeout',
  'dns-timeout',
  'tcp-timeout',
  'tls-timeout',
  'response-timeout',
] as const;

export type Timeout = (typeof TIMEOUTS)[number];

export const TIMEOUT_WORDS: Readonly<Record<Timeout, string>> = {
  'socket-timeout': 'the wait for a connection timed out',
  'dns-timeout': 'the DNS lookup timed out',
  'tcp-timeout': 'the TCP connection timed out',
  'tls-timeout': 'TCP connected, but the TLS handshake timed out',
  'response-timeout': 'connected, but the response timed out',
};

/** Returns the step that a client's socket is waiting for. Call it before the socket is destroyed. */
export function timeoutAt(socket: Socket | null | undefined): Timeout {
  if (!socket) return 'socket-timeout';
  // The kernel assigns the local port when it sends the first packet, which is after the lookup.
  if (socket.connecting) return socket.localPort === undefined ? 'dns-timeout' : 'tcp-timeout';
  // Node documents that `alpnProtocol` is null until the handshake is complete.
  const isInHandshake = 'alpnProtocol' in socket && socket.alpnProtocol === null;
  return isInHandshake ? 'tls-timeout' : 'response-timeout';
}

export class LateError extends Error {
  override readonly name = 'LateError';
  readonly code = 'ETIMEDOUT';
  readonly timeout: Timeout;

  /** @param ms the time limit, which includes the earlier steps */
  constructor(timeout: Timeout, ms: number, note = '') {
    super(`${TIMEOUT_WORDS[timeout]} after ${Math.round(ms / 100) / 10} s${note}`);
    this.timeout = timeout;
  }
}

export function timeoutRemedy(
  timeout: Timeout,
  client = 'this machine',
  server = 'the server',
): string {
  switch (timeout) {
    case 'socket-timeout':
      return `check the proxy, if one is set, and whether ${server} is overloaded`;
    case 'dns-timeout':
      return `check that DNS (in a cluster, usually CoreDNS) is running, and that ${client} can reach it`;
    case 'tcp-timeout':
      return `check firewalls and network policies between ${client} and ${server}`;
    case 'tls-timeout':
      // The kernel accepts connections for a process that hangs. A handshake also has the first large packets.
      return `check whether ${server} hangs, and then the MTU and any proxy between ${client} and ${server}`;
    case 'response-timeout':
      // A connection from the pool may have been cut since its last use.
      return `check whether ${server} is overloaded or hangs, or the network to it has just failed`;
  }
}

/** A NetworkPolicy that lets TCP connect also lets the rest through. */
export function hasConnected(timeout: Timeout | undefined): boolean {
  return timeout === 'tls-timeout' || timeout === 'response-timeout';
}

export function isTimeout(value: unknown): value is Timeout {
  return TIMEOUTS.some((timeout) => timeout === value);
}
