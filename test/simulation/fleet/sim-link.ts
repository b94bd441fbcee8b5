import type { Clock, Random } from '../../../src/shared/base/clock.ts';
import type { Handler, SimRequest } from '../../embedded/exchange.ts';
import { ask, type Receiver } from '../../embedded/in-memory.ts';

/**
 * open · cut: no packet passes in either direction · deaf: requests arrive, but no answers · refused: no process
 * listens at the other end, so connections fail at once
 */
export type LinkState = 'open' | 'cut' | 'deaf' | 'refused';

interface Connection {
  /** Some data was lost, so everything after it is lost, too. */
  isTorn: boolean;
  readonly breaks: () => void;
}

/** The connection of a machine to a server. */
export class SimLink {
  /** The longest extra delay of a message (ms). */
  slowMs = 0;
  #state: LinkState = 'open';
  readonly #open = new Set<Connection>();
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #handlerAt: (at: number) => Handler;

  /** @param handlerAt the server for a request that is sent at this time */
  constructor(clock: Clock, random: Random, handlerAt: (at: number) => Handler) {
    this.#clock = clock;
    this.#random = random;
    this.#handlerAt = handlerAt;
  }

  /** When the link is open again, some connections that lost data break, and others stay silent forever. */
  become(state: LinkState): void {
    this.#state = state;
    for (const { isTorn, breaks } of this.#open) {
      if (state === 'refused') this.#later(breaks);
      if (state === 'open' && isTorn && this.#random() < 0.5) this.#later(breaks);
    }
  }

  /** Sends a request. Returns a function that closes the connection. */
  ask(request: SimRequest, receiver: Receiver): () => void {
    const handler = this.#handlerAt(this.#clock.now());
    let hangUp = () => {};
    let lastArrival = 0;
    const close = () => {
      this.#open.delete(connection);
      hangUp();
    };
    const connection: Connection = {
      isTorn: false,
      breaks: () => {
        if (!this.#open.has(connection)) return;
        close();
        receiver.lost();
      },
    };
    const back = (run: () => void) => {
      const arrive = () => {
        connection.isTorn ||= this.#state !== 'open';
        if (this.#open.has(connection) && !connection.isTorn) run();
      };
      lastArrival = this.#later(arrive, lastArrival);
    };
    const finish = () => {
      close();
      receiver.end();
    };
    this.#open.add(connection);
    this.#later(() => {
      if (this.#state === 'refused') return void this.#later(connection.breaks);
      connection.isTorn ||= this.#state === 'cut';
      if (connection.isTorn) return;
      // A request arrives although its sender has closed the connection, so a write can succeed without an answer.
      hangUp = ask(handler, request, {
        head: (status, headers) => back(() => receiver.head(status, headers)),
        bytes: (bytes) => back(() => receiver.bytes(bytes)),
        end: () => back(finish),
        lost: () => back(connection.breaks),
      });
      if (!this.#open.has(connection)) hangUp();
    });
    return close;
  }

  #later(run: () => void, atLeast = 0): number {
    const at = Math.max(atLeast, this.#clock.now() + 0.3 + this.#random() * (2 + this.slowMs));
    this.#clock.callAt(at, run);
    return at;
  }
}
