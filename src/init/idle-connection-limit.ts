import type { LimitedSocket } from '../base/connection-limit.ts';

/** The part of a socket that the limit needs. */
export interface Connection extends LimitedSocket {
  readonly localAddress?: string | undefined;
  readonly remotePort?: number | undefined;
}

/**
 * Limits a server's connections, so that slow or idle peers cannot block it. The address with the most connections
 * makes room, so a neighbor cannot push out the kubelet or the controller.
 */
export class IdleConnectionLimit {
  readonly #most: number;
  /** In the order of their arrival. */
  readonly #open = new Map<string, { connection: Connection; peer: string; isIdle: boolean }>();

  constructor(most: number) {
    this.#most = most;
  }

  opened(connection: Connection): void {
    const key = keyOf(connection);
    const entry = { connection, peer: connection.remoteAddress ?? '', isIdle: true };
    this.#open.set(key, entry);
    connection.once('close', () => this.#open.get(key) === entry && this.#open.delete(key));
    if (this.#open.size > this.#most) this.#closeOne();
  }

  /** A complete request has arrived: the connection is no longer idle. */
  requested(connection: Connection): void {
    const entry = this.#open.get(keyOf(connection));
    if (entry !== undefined) entry.isIdle = false;
  }

  /** Of the address with the most connections, closes the one that has been idle longest, or else the newest. */
  #closeOne(): void {
    const byPeer = Map.groupBy(this.#open, ([, { peer }]) => peer);
    const crowded = [...byPeer.values()].reduce((a, b) => (b.length > a.length ? b : a));
    const [key, entry] = crowded.find(([, { isIdle }]) => isIdle) ?? crowded.at(-1) ?? [];
    // Its close event comes later, when more connections may have arrived.
    if (key !== undefined) this.#open.delete(key);
    entry?.connection.destroy();
  }
}

/** A TLS socket and the connection below it are two objects; their addresses are the same. */
function keyOf({ localAddress, remoteAddress, remotePort }: Connection): string {
  return `${localAddress} ${remoteAddress} ${remotePort}`;
}
