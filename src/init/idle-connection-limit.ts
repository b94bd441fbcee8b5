import type { LimitedSocket } from '../base/connection-limit.ts';

/** The part of a socket that the limit needs. */
export interface Connection extends LimitedSocket {
  readonly localAddress?: string | undefined;
  readonly remotePort?: number | undefined;
}

/** Limits a server's connections, so that slow or idle peers cannot block it. */
export class IdleConnectionLimit {
  /** How many more connections may be open. */
  #room: number;
  /** Without a complete request, in the order of their arrival. */
  readonly #waiting = new Map<string, Connection>();

  constructor(most: number) {
    this.#room = most;
  }

  opened(connection: Connection): void {
    const key = keyOf(connection);
    this.#room -= 1;
    this.#waiting.set(key, connection);
    connection.once('close', () => {
      this.#room += 1;
      this.#waiting.delete(key);
    });
    const [longest] = this.#waiting.values();
    if (this.#room < 0) longest?.destroy();
  }

  /** A complete request has arrived: the connection is no longer closed to make room. */
  requested(connection: Connection): void {
    this.#waiting.delete(keyOf(connection));
  }
}

/** A TLS socket and the connection below it are two objects; their addresses are the same. */
function keyOf({ localAddress, remoteAddress, remotePort }: Connection): string {
  return `${localAddress} ${remoteAddress} ${remotePort}`;
}
