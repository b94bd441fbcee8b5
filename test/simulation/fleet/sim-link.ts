import type { Clock } from '../../../src/base/clock.ts';
import type { Random } from '../../../src/base/random.ts';
import type { Handler, SimRequest } from '../../embedded/exchange.ts';
import { ask, type Receiver } from '../../embedded/in-memory.ts';

/**
 * open · cut: no packet passes in either direction · deaf: requests arrive, but no answers · refused: no process
 * listens at the other end, so connections fail at once
 */
export type LinkState = 'open' | 'cut' | 'deaf' | 'refused';

/** The connection of a machine to a server. */
export interface SimLink {
  /** When the link is open again, some connections that lost data break, and others stay silent forever. */
  become(state: LinkState): void;
  /** The longest extra delay of a message (ms). */
  slowMs: number;
  /** Sends a request. Returns a function that closes the connection. */
  ask(request: SimRequest, receiver: Receiver): () => void;
}

interface Way {
  readonly clock: Clock;
  readonly random: Random;
  /** The server at a time of the world's clock. */
  readonly handlerAt: (at: number) => Handler;
  state: LinkState;
  slowMs: number;
  readonly open: Set<Connection>;
}

interface Connection {
  /** Some data was lost, so everything after it is lost, too. */
  isTorn: boolean;
  readonly breaks: () => void;
}

export function simLink(parts: Pick<Way, 'clock' | 'random' | 'handlerAt'>): SimLink {
  const way: Way = { ...parts, state: 'open', slowMs: 0, open: new Set() };
  return {
    get slowMs() {
      return way.slowMs;
    },
    set slowMs(ms) {
      way.slowMs = ms;
    },
    become(state) {
      way.state = state;
      for (const connection of [...way.open]) {
        if (state === 'refused') later(way, connection.breaks);
        if (state !== 'open' || !connection.isTorn) continue;
        if (way.random() < 0.5) later(way, connection.breaks);
      }
    },
    ask: (request, receiver) => openConnection(way, request, receiver),
  };
}

function later(way: Way, run: () => void, atLeast = 0): number {
  const at = Math.max(atLeast, way.clock.now() + 0.3 + way.random() * (2 + way.slowMs));
  way.clock.callAt(at, run);
  return at;
}

function openConnection(way: Way, request: SimRequest, receiver: Receiver): () => void {
  const handler = way.handlerAt(way.clock.now());
  let hangUp = () => {};
  let lastArrival = 0;
  const close = () => {
    way.open.delete(connection);
    hangUp();
  };
  const connection: Connection = {
    isTorn: false,
    breaks() {
      if (!way.open.has(connection)) return;
      close();
      receiver.lost();
    },
  };
  const back = (run: () => void) => {
    const arrive = () => {
      connection.isTorn ||= way.state !== 'open';
      if (way.open.has(connection) && !connection.isTorn) run();
    };
    lastArrival = later(way, arrive, lastArrival);
  };
  const finish = () => {
    close();
    receiver.end();
  };
  way.open.add(connection);
  later(way, () => {
    if (way.state === 'refused') return void later(way, connection.breaks);
    connection.isTorn ||= way.state === 'cut';
    if (connection.isTorn) return;
    // A request arrives although its sender has closed the connection, so a write can succeed without an answer.
    hangUp = ask(handler, request, {
      head: (status, headers) => back(() => receiver.head(status, headers)),
      bytes: (bytes) => back(() => receiver.bytes(bytes)),
      end: () => back(finish),
      lost: () => back(connection.breaks),
    });
    if (!way.open.has(connection)) hangUp();
  });
  return close;
}
