import type { Clock } from '../../../src/base/clock.ts';
import type { Random } from '../../../src/base/random.ts';
import type { ConnectionEnd } from '../../../src/election/peer/core.ts';
import { encodeHello, HEARTBEAT_MS } from '../../../src/election/peer/server.ts';
import type { PeerEvents, PeerTransport } from '../../../src/election/peer/watch-peer.ts';
import type { SimProcess } from '../sim-process.ts';

/** Attacks on the network between controllers, as shares of the connections (0 to 1). */
export interface PeerWeather {
  /** Forged refusals of running processes. */
  forged: number;
  /** Connections without any answer. */
  silent: number;
  /** none: the leader is of a released version, which sends no heartbeats. */
  heartbeats: 'pass' | 'blocked' | 'none';
}

/** The network between the controllers' peer ports. */
export interface SimPeers {
  readonly weather: PeerWeather;
  /** The process listens at this host, in place of the previous one. */
  listen(host: string, process: SimProcess, identity: string): void;
  /** The process has ended, and the kernel closes its connections. */
  close(host: string): void;
  /** Cuts the host off in both directions, or reconnects it. */
  cutOff(host: string, isCut: boolean): void;
  /** An attacker resets all connections. */
  resetAll(): void;
  /** The connections from a process at this host to the others. */
  transport(host: string, process: SimProcess): PeerTransport;
}

interface Listener {
  readonly process: SimProcess;
  readonly identity: string;
}

interface Connection {
  readonly from: string;
  readonly to: string;
  readonly ends: (end: ConnectionEnd) => void;
}

interface Net {
  readonly clock: Clock;
  readonly random: Random;
  readonly weather: PeerWeather;
  readonly listeners: Map<string, Listener>;
  readonly cut: Set<string>;
  readonly connections: Set<Connection>;
}

export function simPeers(clock: Clock, random: Random): SimPeers {
  const weather: PeerWeather = { forged: 0, silent: 0, heartbeats: 'pass' };
  const [listeners, cut] = [new Map<string, Listener>(), new Set<string>()];
  const net: Net = { clock, random, weather, listeners, cut, connections: new Set() };
  const endAll = (which: (connection: Connection) => boolean) => {
    for (const connection of [...net.connections]) {
      if (which(connection)) later(net, () => connection.ends('closed'));
    }
  };
  return {
    weather,
    listen: (host, process, identity) => void listeners.set(host, { process, identity }),
    close(host) {
      listeners.delete(host);
      endAll(({ to }) => to === host);
    },
    cutOff(host, isCut) {
      if (isCut) cut.add(host);
      else cut.delete(host);
    },
    resetAll: () => endAll(() => true),
    transport: (host, process) => ({
      connect: ({ host: to }, events) => connect(net, { from: host, to }, process, events),
    }),
  };
}

function later({ clock, random }: Net, run: () => void): void {
  clock.callAt(clock.now() + 0.2 + random(), run);
}

function connect(
  net: Net,
  ends: Pick<Connection, 'from' | 'to'>,
  process: SimProcess,
  events: PeerEvents,
): Disposable {
  const { weather, listeners, connections, cut, random } = net;
  const isOpen = () => connections.has(connection);
  const passes = () => isOpen() && !cut.has(ends.from) && !cut.has(ends.to);
  const connection: Connection = {
    ...ends,
    ends(end) {
      if (!passes()) return;
      connections.delete(connection);
      process.receive(() => isOurs && events.onEnded(end));
    },
  };
  let isOurs = true;
  connections.add(connection);
  later(net, () => {
    const listener = listeners.get(ends.to);
    if (!passes() || random() < weather.silent) return;
    if (listener === undefined || random() < weather.forged) return connection.ends('refused');
    // The kernel accepts connections for a paused process, but only the process can say hello.
    listener.process.receive(() =>
      later(net, () => {
        const { identity } = listener;
        const isReleased = weather.heartbeats === 'none';
        const hello = isReleased ? JSON.stringify({ identity }) : encodeHello(identity).trimEnd();
        if (passes()) process.receive(() => isOurs && events.onHello(hello));
        if (!isReleased) beat(listener);
      }),
    );
  });
  const beat = (listener: Listener) => {
    net.clock.callAt(net.clock.now() + HEARTBEAT_MS, () => {
      if (!isOpen()) return;
      listener.process.receive(() => {
        if (!passes() || weather.heartbeats === 'blocked') return;
        process.receive(() => isOurs && events.onHeartbeat());
      });
      beat(listener);
    });
  };
  return {
    [Symbol.dispose]() {
      isOurs = false;
      connections.delete(connection);
    },
  };
}
