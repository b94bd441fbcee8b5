import assert from 'node:assert/strict';
import { LAN_RULES } from '../../../src/controller/raft/gossip/core/settings.ts';
import type {
  Endpoint,
  Message,
  Ping,
  PushPull,
} from '../../../src/controller/raft/gossip/messages.ts';
import { createSerf, type Serf } from '../../../src/controller/raft/gossip/serf/serf.ts';
import {
  SERF_RULES,
  type SerfAction,
  type SerfChange,
  type SerfInput,
} from '../../../src/controller/raft/gossip/serf/serf-io.ts';
import type { Cancel, Random } from '../../../src/shared/base/clock.ts';
import { VERSIONS } from '../../support/raft/gossip/message-text.ts';
import { textCodec } from '../../support/raft/gossip/text-codec.ts';
import type { SimProcess } from '../sim-process.ts';
import type { GossipNetwork } from './gossip-network.ts';

const NOTHING = new Uint8Array();
/** The approximate overhead of a message in bytes. */
const MESSAGE_BYTES = 60;

/** A change that a member was told, by the clock of the world. */
export interface Told {
  readonly at: number;
  readonly change: SerfChange | 'suspected';
  readonly node: string;
}

/** A serf member in its own process, and its history. */
export class Gossiper {
  readonly node: string;
  readonly endpoint: Endpoint;
  readonly process: SimProcess;
  readonly told: Told[] = [];
  /** The members that it declared dead itself, before another one told it. */
  readonly declared: { readonly at: number; readonly node: string }[] = [];
  /** When it was asked to leave, and when it had left. */
  leavingAt: number | undefined;
  leftAt: number | undefined;
  killedAt: number | undefined;
  /** When it was paused, and when it continued. */
  readonly stops: { readonly from: number; to: number }[] = [];
  packets = 0;
  /** How many times it has changed its description. */
  described = 0;
  readonly #serf: Serf;
  readonly #network: GossipNetwork;
  readonly #now: () => number;
  /** Takes the answer to the stream that it is reading. */
  #answer: ((action: SerfAction) => void) | undefined;
  #wake: { readonly at: number; readonly cancel: Cancel } | undefined;

  constructor(
    number: number,
    process: SimProcess,
    network: GossipNetwork,
    now: () => number,
    random: Random,
  ) {
    this.endpoint = { host: `10.0.0.${number}`, port: 7946 };
    this.node = `${this.endpoint.host}:${this.endpoint.port}`;
    this.process = process;
    this.#network = network;
    this.#now = now;
    const own = { node: this.node, endpoint: this.endpoint, meta: NOTHING, versions: VERSIONS };
    const gossip = { ...LAN_RULES, ...own, packetBytes: 1_400, sizeOf };
    const settings = { ...SERF_RULES, gossip, codec: textCodec };
    this.#serf = createSerf(settings, process.clock.now(), random);
    network.add(this);
  }

  /** Whether it runs and is not leaving. */
  get isMember(): boolean {
    return this.process.state !== 'dead' && this.leavingAt === undefined;
  }

  /** The members that it knows, including itself. */
  living(): string[] {
    const members = this.#serf.members().filter(({ status }) => status === 'alive');
    return members.map(({ node }) => node).sort();
  }

  /** The last byte of each member's description, as this one knows it. */
  descriptions(): (number | undefined)[] {
    return this.#serf.members().map(({ meta }) => meta.at(-1));
  }

  feed(input: SerfInput): void {
    if (this.process.state === 'dead') return;
    const { clock } = this.process;
    const actions = this.#serf.step(input, clock.now());
    for (const action of actions) {
      this.#note(action, input);
      this.#carryOut(action);
    }
    this.#plan();
  }

  leave(): void {
    this.leavingAt = this.#now();
    this.process.receive(() => this.feed({ kind: 'leave' }));
  }

  kill(): void {
    this.killedAt = this.#now();
    this.process.kill();
  }

  stop(): void {
    if (this.process.state !== 'running') return;
    this.process.stop();
    this.stops.push({ from: this.#now(), to: Number.POSITIVE_INFINITY });
  }

  resume(): void {
    const stop = this.stops.at(-1);
    if (this.process.state !== 'stopped' || stop === undefined) return;
    stop.to = this.#now();
    this.process.resume();
  }

  #note(action: SerfAction, input: SerfInput): void {
    if (action.kind !== 'member' || action.change !== 'failed') return;
    const { node } = action.member;
    const isHeard =
      input.kind === 'packet' &&
      input.messages.some((message) => message.kind === 'dead' && message.node === node);
    if (!isHeard) this.declared.push({ at: this.#now(), node });
  }

  #plan(): void {
    const at = this.#serf.nextWake();
    if (at === this.#wake?.at) return;
    this.#wake?.cancel();
    this.#wake = undefined;
    if (at === undefined) return;
    const cancel = this.process.clock.callAt(at, () => {
      this.#wake = undefined;
      this.feed({ kind: 'wake' });
    });
    this.#wake = { at, cancel };
  }

  #carryOut(action: SerfAction): void {
    switch (action.kind) {
      case 'send':
        return this.#send(action.to, action.messages);
      case 'push-pull':
        return this.#pushPull(action.to, action.state);
      case 'stream-ping':
        return this.#streamPing(action.to, action.ping);
      case 'pull':
      case 'stream-ack':
        return this.#answer?.(action);
      case 'member':
        this.told.push({ at: this.#now(), change: action.change, node: action.member.node });
        return;
      case 'report':
        if (action.report.kind !== 'suspected') return;
        this.told.push({ at: this.#now(), change: 'suspected', node: action.report.node });
        return;
      case 'left':
        this.leftAt = this.#now();
        return this.process.kill();
      case 'unreadable':
        return assert.fail('a message that cannot be decoded');
    }
  }

  #send(to: Endpoint, messages: readonly Message[]): void {
    this.packets += 1;
    const { endpoint: from } = this;
    this.#network.datagram(from, to, (other) => other.feed({ kind: 'packet', from, messages }));
  }

  #pushPull(to: Endpoint, state: PushPull): void {
    const { isJoin } = state;
    this.#ask(to, { kind: 'pushed', connection: 1, state }, (answer) => {
      if (answer.kind === 'pull') this.feed({ kind: 'pulled', isJoin, state: answer.state });
    });
  }

  #streamPing(to: Endpoint, ping: Ping): void {
    const acked = () => this.feed({ kind: 'stream-acked', sequence: ping.sequence });
    this.#ask(to, { kind: 'stream-pinged', connection: 1, ping }, acked);
  }

  /** A member answers a stream in the same step or never, so it has one connection at a time. */
  #ask(to: Endpoint, request: SerfInput, take: (answer: SerfAction) => void): void {
    this.#network.stream(this, to, (other, reply) => {
      other.#answer = (action) => reply(() => take(action));
      other.feed(request);
      other.#answer = undefined;
    });
  }
}

function sizeOf(message: Message): number {
  return MESSAGE_BYTES + (message.kind === 'user' ? message.payload.length : 0);
}
