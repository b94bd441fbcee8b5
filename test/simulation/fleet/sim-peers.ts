import {
  type ConnectionEnd,
  type Greet,
  HEARTBEAT_MS,
  type PeerEvents,
  type PeerTransport,
  readHello,
} from '../../../src/controller/election/peer-port.ts';
import type { Clock, Random } from '../../../src/shared/base/clock.ts';
import type { Member } from './sim-member.ts';

/** Attacks on the network between controllers, as shares of the connections (0 to 1). */
export interface PeerWeather {
  /** Forged refusals of running processes. */
  forged: number;
  /** Connections without any answer. */
  silent: number;
  heartbeats: 'pass' | 'blocked';
}

interface Connection {
  readonly to: string;
  readonly ends: (end: ConnectionEnd) => void;
}

/** The network between the controllers' peer ports. */
export class SimPeers {
  readonly weather: PeerWeather = { forged: 0, silent: 0, heartbeats: 'pass' };
  /** Hosts that are cut off in both directions. */
  readonly cutOff = new Set<string>();
  /** Whether a firewall drops the connections that one controller opens to another. */
  blocks: (from: Member, to: Member) => boolean = () => false;
  readonly #listeners = new Map<string, Member>();
  readonly #connections = new Set<Connection>();
  readonly #clock: Clock;
  readonly #random: Random;

  constructor(clock: Clock, random: Random) {
    this.#clock = clock;
    this.#random = random;
  }

  /** The controller listens at its host, in place of the previous one. Returns its way to the others. */
  listen(member: Member): PeerTransport {
    this.#listeners.set(member.host, member);
    return { connect: ({ host }, events) => this.#connect(member, host, events) };
  }

  /** The process has ended, and the kernel closes its connections. */
  close(host: string): void {
    this.#listeners.delete(host);
    for (const { to, ends } of this.#connections) {
      if (to === host) this.#later(() => ends('closed'));
    }
  }

  /** An attacker resets all connections. */
  resetAll(): void {
    for (const { ends } of this.#connections) this.#later(() => ends('closed'));
  }

  #later(run: () => void): void {
    this.#clock.callAt(this.#clock.now() + 0.2 + this.#random(), run);
  }

  #isBlocked(from: Member, to: Member | undefined): boolean {
    if (to === undefined) return false;
    const isCut = from.node !== to.node && (from.lost.has('nodes') || to.lost.has('nodes'));
    return isCut || this.blocks(from, to);
  }

  #connect(from: Member, to: string, events: PeerEvents): Disposable {
    const { host, process } = from;
    const { weather, cutOff } = this;
    const connections = this.#connections;
    const isOpen = () => connections.has(connection);
    const passes = () =>
      isOpen() &&
      !cutOff.has(host) &&
      !cutOff.has(to) &&
      !this.#isBlocked(from, this.#listeners.get(to));
    const connection: Connection = {
      to,
      ends(end) {
        if (!passes()) return;
        connections.delete(connection);
        process.receive(() => isOurs && events.onEnded(end));
      },
    };
    let isOurs = true;
    connections.add(connection);
    this.#later(() => {
      const listener = this.#listeners.get(to);
      if (!passes() || this.#random() < weather.silent) return;
      if (listener === undefined || this.#random() < weather.forged)
        return connection.ends('refused');
      // The kernel accepts connections for a paused process, but only the process can say hello.
      listener.process.receive(() =>
        this.#later(() => {
          const hello = listener.hello();
          if (passes()) process.receive(() => isOurs && events.onHello(hello));
          beat(listener);
        }),
      );
    });
    const beat = (listener: Member) => {
      this.#clock.callAt(this.#clock.now() + HEARTBEAT_MS, () => {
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
}

/** This network treats packets of all sizes alike, so a greeting needs no echo. */
export function greetBy(transport: PeerTransport): Greet {
  return (address, onReached) => {
    const onHello = (line: string) => {
      connection[Symbol.dispose]();
      const hello = readHello(line);
      if (hello !== undefined) onReached(hello);
    };
    const connection = transport.connect(address, { onHello, onHeartbeat() {}, onEnded() {} });
    return connection;
  };
}
