import type {
  ClusterMember,
  Description,
} from '../../../src/controller/raft/cluster/cluster-io.ts';
import type { World } from '../raft/world.ts';

/** A gossip member. */
export interface Gossiper {
  readonly node: string;
  readonly ip: string;
  readonly raftAddress: string;
  description: Description;
}

interface Heard {
  member: ClusterMember;
  of: Gossiper;
  at: number;
  /** Others believe that it has failed, until it refutes that. */
  accusedUntil: number;
}

interface Taking {
  readonly who: Gossiper;
  readonly heard: Map<string, Heard>;
  /** The addresses in the Service when it was last read. */
  readonly seeds: () => ReadonlySet<string>;
  readonly tell: (members: readonly ClusterMember[]) => void;
  /** What was last reported. */
  told: string;
}

/** As long as SWIM needs with few members. */
const FAILS_AFTER_MS = [2_500, 6_500] as const;
const ROUND_MS = 200;

/**
 * A model of gossip. Descriptions reach all members within two rounds, directly or through one other member. A
 * member that no one reaches has failed after some seconds.
 */
export class SimGossip {
  readonly #world: World;
  readonly #isConnected: (one: string, other: string) => boolean;
  readonly #taking = new Map<Gossiper, Taking>();

  constructor(world: World, isConnected: (one: string, other: string) => boolean) {
    this.#world = world;
    this.#isConnected = isConnected;
  }

  join(who: Gossiper, seeds: Taking['seeds'], tell: Taking['tell']): void {
    const taking: Taking = { who, heard: new Map(), seeds, tell, told: '' };
    this.#taking.set(who, taking);
    this.#rounds(taking);
  }

  /** The process was killed: it tells no one. */
  vanish(who: Gossiper): void {
    this.#taking.delete(who);
  }

  /** All members that it reaches learn that it has left. */
  leave(who: Gossiper): void {
    for (const { who: other, heard } of this.#taking.values()) {
      const known = heard.get(who.node);
      if (known?.of !== who || !this.#isReachable(other, who)) continue;
      heard.set(who.node, { ...known, member: { ...known.member, status: 'left' } });
    }
    this.vanish(who);
  }

  /** A member believes for a while that another one has failed, which is wrong. */
  accuse(): void {
    const taking = this.#world.pick([...this.#taking.values()]);
    const heard = this.#world.pick([...(taking?.heard.values() ?? [])]);
    if (heard === undefined || heard.member.status !== 'alive') return;
    heard.member = { ...heard.member, status: 'failed' };
    heard.accusedUntil = this.#world.now + 1_500 * this.#world.random();
  }

  #rounds(taking: Taking): void {
    this.#world.after(ROUND_MS * (0.5 + this.#world.random()), () => {
      if (this.#taking.get(taking.who) !== taking) return;
      this.#round(taking);
      this.#rounds(taking);
    });
  }

  #round(taking: Taking): void {
    for (const other of this.#taking.values()) this.#listen(taking, other);
    for (const heard of taking.heard.values()) this.#wait(heard);
    const members = [...taking.heard.values()].map(({ member }) => member);
    const news = JSON.stringify(members);
    if (news === taking.told) return;
    taking.told = news;
    taking.tell(members);
  }

  #listen({ who, heard, seeds }: Taking, { who: other, seeds: theirs }: Taking): void {
    if (other === who || !this.#isReachable(who, other)) return;
    const known = heard.get(other.node);
    const haveMet = known !== undefined || seeds().has(other.ip) || theirs().has(who.ip);
    const accusedUntil = known?.of === other ? known.accusedUntil : 0;
    if (!haveMet || accusedUntil > this.#world.now) return;
    heard.set(other.node, {
      member: memberOf(other),
      of: other,
      at: this.#world.now,
      accusedUntil: 0,
    });
  }

  #wait(heard: Heard): void {
    const { now, random } = this.#world;
    const [least, most] = FAILS_AFTER_MS;
    const isThere = heard.member.status === 'alive' || heard.member.status === 'leaving';
    if (!isThere || now - heard.at < least + (most - least) * random()) return;
    heard.member = { ...heard.member, status: 'failed' };
  }

  #isReachable(one: Gossiper, other: Gossiper): boolean {
    if (this.#isConnected(one.ip, other.ip)) return true;
    return [...this.#taking.keys()].some(
      ({ ip }) => this.#isConnected(one.ip, ip) && this.#isConnected(ip, other.ip),
    );
  }
}

function memberOf({ node, ip, raftAddress, description }: Gossiper): ClusterMember {
  return { node, podIp: ip, status: 'alive', server: { ...description, raftAddress } };
}
