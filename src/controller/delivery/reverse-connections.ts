/**
 * A pod that admits no connections opens one to each controller, and the leader sends its request through that: a
 * *reverse connection* (docs/adr/0003-delivery.md). Any pod can open one, so it is only held, and never asks for anything.
 */
import { EventEmitter } from 'node:events';
import { isIPv6, type Socket, SocketAddress } from 'node:net';
import type { Clock } from '../../shared/base/clock.ts';
import { REVERSE_IDLE_MS } from '../../shared/wire/push.ts';

/**
 * Above this number, the oldest connection is closed. A flood can't keep a pod waiting that way: the pod connects again,
 * and a request that is waiting for it takes the connection as it arrives.
 */
export const MAX_REVERSE_CONNECTIONS = 2_048;

/** Holds the latest connection from each address, until a request takes it. */
export class ReverseConnections implements Disposable {
  readonly #clock: Clock;
  /** By address, the oldest first. Each function removes its entry, and returns the socket. */
  readonly #held = new Map<string, () => Socket>();
  /** Emits the address of each new connection. */
  readonly #arrivals = new EventEmitter().setMaxListeners(0);

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(socket: Socket): void {
    const address = canonical(socket.remoteAddress ?? '');
    const release = () => {
      this.#held.delete(address);
      cancelTimer();
      return socket.off('readable', close).off('close', close);
    };
    const close = () => release().destroy();
    const cancelTimer = this.#clock.callAt(this.#clock.now() + REVERSE_IDLE_MS, close);
    // Our container never speaks first, so `readable` means another program, or the end. `close` follows an error.
    socket.on('readable', close).on('close', close);
    socket.on('error', () => {});

    this.#held.get(address)?.().destroy();
    this.#held.set(address, release);
    const [releaseOldest] = this.#held.values();
    if (this.#held.size > MAX_REVERSE_CONNECTIONS) releaseOldest?.().destroy();
    this.#arrivals.emit(address);
  }

  /** Hands over a connection from one of a pod's addresses. The caller must close it. */
  take(addresses: readonly string[]): Socket | undefined {
    return addresses.map((address) => this.#held.get(canonical(address))).find(Boolean)?.();
  }

  /** Resolves as soon as there is a connection to take, or the signal aborts. */
  async arrival(addresses: readonly string[], signal: AbortSignal): Promise<void> {
    const keys = addresses.map(canonical);
    if (signal.aborted || keys.some((key) => this.#held.has(key))) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    const listener = () => resolve();
    for (const key of keys) this.#arrivals.on(key, listener);
    signal.addEventListener('abort', listener);
    await promise;
    signal.removeEventListener('abort', listener);
    for (const key of keys) this.#arrivals.off(key, listener);
  }

  [Symbol.dispose](): void {
    for (const release of this.#held.values()) release().destroy();
  }
}

/** An IPv6 address has many spellings, and a server for both families sees IPv4 clients as `::ffff:10.0.0.1`. */
function canonical(address: string): string {
  if (!isIPv6(address) || address.includes('%')) return address;
  return new SocketAddress({ address, family: 'ipv6' }).address.replace(/^::ffff:(?=.*\.)/, '');
}
