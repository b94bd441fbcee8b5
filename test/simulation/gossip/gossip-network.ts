import type { Endpoint } from '../../../src/controller/raft/gossip/messages.ts';
import type { Random } from '../../../src/shared/base/clock.ts';
import type { VirtualClock } from '../../support/virtual-clock.ts';
import type { Gossiper } from './gossiper.ts';

/** The timeout of a stream. */
const STREAM_TIMEOUT_MS = 10_000;

/** The faults in one direction between two members. */
type Fault = 'cut' | 'no-datagrams';

/** Carries packets, which can be lost, repeated and reordered, and streams, which can fail. */
export class GossipNetwork {
  /** The share of packets that are lost, and that come twice. */
  loss = 0;
  doubling = 0;
  /** The delay of a message in ms. */
  fastestMs = 0.2;
  slowestMs = 5;
  readonly #clock: VirtualClock;
  readonly #random: Random;
  readonly #hosts = new Map<string, Gossiper>();
  readonly #faults = new Map<string, Fault>();

  constructor(clock: VirtualClock, random: Random) {
    this.#clock = clock;
    this.#random = random;
  }

  add(gossiper: Gossiper): void {
    this.#hosts.set(gossiper.endpoint.host, gossiper);
  }

  /** From now on, nothing or no packet gets from one to the other. */
  break(from: Gossiper, to: Gossiper, fault: Fault): void {
    this.#faults.set(wayOf(from.endpoint, to.endpoint), fault);
  }

  repair(): void {
    this.#faults.clear();
  }

  datagram(from: Endpoint, to: Endpoint, arrive: (receiver: Gossiper) => void): void {
    if (this.#faults.has(wayOf(from, to)) || this.#random() < this.loss) return;
    this.#carry(to, arrive);
    if (this.#random() < this.doubling) this.#carry(to, arrive);
  }

  /** A request over a new stream. Its answer may never come. */
  stream(
    from: Gossiper,
    to: Endpoint,
    ask: (receiver: Gossiper, answer: (tell: () => void) => void) => void,
  ): void {
    const openedAt = this.#clock.now();
    const isOpen = () =>
      this.#isConnected(from.endpoint, to) && this.#clock.now() - openedAt < STREAM_TIMEOUT_MS;
    if (!isOpen()) return;
    this.#carry(to, (receiver) => {
      if (!isOpen()) return;
      ask(receiver, (tell) => this.#carry(from.endpoint, () => isOpen() && tell()));
    });
  }

  /** A stream needs both directions. */
  #isConnected(one: Endpoint, other: Endpoint): boolean {
    const ways = [wayOf(one, other), wayOf(other, one)];
    return ways.every((way) => this.#faults.get(way) !== 'cut');
  }

  #carry(to: Endpoint, arrive: (receiver: Gossiper) => void): void {
    const delay = this.fastestMs + this.#random() * (this.slowestMs - this.fastestMs);
    this.#clock.callAt(this.#clock.now() + delay, () => {
      const receiver = this.#hosts.get(to.host);
      receiver?.process.receive(() => arrive(receiver));
    });
  }
}

function wayOf(from: Endpoint, to: Endpoint): string {
  return `${from.host}>${to.host}`;
}
