import type { LimitedSocket } from '../../shared/base/connection-limit.ts';

/** The part of a socket that the limit needs. */
export interface Connection extends LimitedSocket {
  readonly localAddress?: string | undefined;
  readonly remotePort?: number | undefined;
}

/**
 * Limits a server's connections, so that slow or idle clients cannot block it. At the limit, the client address with
 * the most connections loses one, so another pod cannot crowd out the kubelet or the controller.
 */
export class IdleConnectionLimit {
  readonly #max: number;
  /** The open connections, in the order of their arrival. */
  readonly #open = new Map<string, { connection: Connection; peer: string; isIdle: boolean }>();

  constructor(max: number) {
    this.#max = max;
  }

  onConnection(connection: Connection): void {
    const key = keyOf(connection);
    const entry = { connection, peer: connection.remoteAddress ?? '', isIdle: true };
    this.#open.set(key, entry);
    connection.once('close', () => this.#open.get(key) === entry && this.#open.delete(key));
    if (this.#open.size > this.#max) this.#closeOne();
  }

  /** Marks a connection as no longer idle, because a complete request has arrived on it. */
  onRequest(connection: Connection): void {
    const entry = this.#open.get(keyOf(connection));
    if (entry !== undefined) entry.isIdle = false;
  }

  /**
   * Closes one connection of the client that has the most: its oldest idle connection, or else its newest connection.
   */
  #closeOne(): void {
    const byPeer = Map.groupBy(this.#open, ([, { peer }]) => peer);
    const busiest = [...byPeer.values()].reduce((a, b) => (b.length > a.length ? b : a));
    const [key, entry] = busiest.find(([, { isIdle }]) => isIdle) ?? busiest.at(-1) ?? [];
    // Remove the connection now, because more connections may arrive before its close event.
    if (key !== undefined) this.#open.delete(key);
    entry?.connection.destroy();
  }
}

/**
 * Identifies a connection by its addresses, because a TLS socket and its underlying TCP socket are different objects.
 */
function keyOf({ localAddress, remoteAddress, remotePort }: Connection): string {
  return `${localAddress} ${remoteAddress} ${remotePort}`;
}
