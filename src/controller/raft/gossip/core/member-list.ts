import type { Random } from '../../../../shared/base/clock.ts';
import type { Endpoint, Message, NodeState, RemoteNode, Versions } from '../messages.ts';
import { type BroadcastQueue, broadcastQueue } from './broadcast-queue.ts';
import type { GossipAction, GossipReport, MemberChange } from './gossip-io.ts';
import type { Suspicion } from './membership.ts';
import type { GossipSettings } from './settings.ts';

/** The state of a member as seen from here, and since when (ms, monotonic). */
type Status =
  | { readonly kind: 'alive'; readonly since: number }
  | { readonly kind: 'suspect'; readonly since: number; readonly suspicion: Suspicion }
  | { readonly kind: 'dead'; readonly since: number }
  | { readonly kind: 'left'; readonly since: number };

export interface Member {
  readonly node: string;
  endpoint: Endpoint;
  meta: Uint8Array;
  versions: Versions;
  incarnation: number;
  status: Status;
}

/** The probe in progress. */
interface Probe {
  readonly sequence: number;
  readonly member: Member;
  /** The member's incarnation at the start. A later one refutes the suspicion. */
  readonly incarnation: number;
  /** When other members are asked to ping it. */
  readonly indirectAt: number;
  /** When the member becomes a suspect. */
  readonly endsAt: number;
  /** How many nacks are still expected. Undefined: none. */
  readonly missingNacks: number | undefined;
  readonly askedOthers: boolean;
  readonly isReachedByStream: boolean;
}

/** A ping on behalf of another member, which gets the ack. */
export interface Relay {
  readonly sequence: number;
  readonly to: Endpoint;
  readonly asker: string | undefined;
  readonly wantsNack: boolean;
  readonly endsAt: number;
}

export interface GossipState {
  /** All known members, including this one. */
  readonly members: Map<string, Member>;
  readonly me: Member;
  /** The other members, in the order of this round of probes. */
  order: Member[];
  nextInOrder: number;
  readonly queue: BroadcastQueue;
  probe: Probe | undefined;
  /** By the sequence number of our ping. */
  readonly relays: Map<number, Relay>;
  /** The last used sequence number. */
  sequence: number;
  /** The health score of this member (Lifeguard). 0: healthy. The higher, the slower it probes. */
  unhealthy: number;
  isLeaving: boolean;
  /** No member is declared dead before this time. */
  judgeAt: number;
  probeAt: number;
  gossipAt: number;
  pushPullAt: number;
  /** The last result of `nextWake`. */
  wantedWake: number | undefined;
}

/** What a transition works with: the state, what came with the input, and the actions so far. */
export interface GossipStep {
  readonly state: GossipState;
  readonly settings: GossipSettings;
  readonly random: Random;
  /** Milliseconds, monotonic. */
  readonly now: number;
  readonly actions: GossipAction[];
}

/** The timers start at random, so that members that start together do not send at the same time. */
export function initialGossipState(
  settings: GossipSettings,
  now: number,
  random: Random,
): GossipState {
  const me: Member = {
    node: settings.node,
    endpoint: settings.endpoint,
    meta: settings.meta,
    versions: settings.versions,
    incarnation: 1,
    status: { kind: 'alive', since: now },
  };
  return {
    members: new Map([[me.node, me]]),
    me,
    order: [],
    nextInOrder: 0,
    queue: broadcastQueue(settings.mostBroadcasts),
    probe: undefined,
    relays: new Map(),
    sequence: Math.floor(random() * 2 ** 32),
    unhealthy: 0,
    isLeaving: false,
    judgeAt: now,
    probeAt: now + random() * settings.probeEveryMs,
    gossipAt: now + random() * settings.gossipEveryMs,
    pushPullAt: now + (1 + random()) * settings.pushPullEveryMs,
    wantedWake: undefined,
  };
}

export function isGone({ status }: Member): boolean {
  return status.kind === 'dead' || status.kind === 'left';
}

export function toRemote(member: Member): RemoteNode {
  const { node, endpoint, meta, incarnation, versions } = member;
  const state: NodeState = member.status.kind;
  return { node, endpoint, meta, incarnation, state, versions };
}

export function addGossipReport({ actions }: GossipStep, content: GossipReport): void {
  actions.push({ kind: 'report', report: content });
}

export function tellChange({ actions }: GossipStep, change: MemberChange, member: Member): void {
  actions.push({ kind: 'member', change, member: toRemote(member) });
}

/** Broadcasts news of a member. They replace older news of the same member. */
export function spread(step: GossipStep, about: string, message: Message, token?: string): void {
  const { state, settings, actions } = step;
  const bytes = settings.sizeOf(message);
  const finished = state.queue.add({ message, about, bytes, token });
  for (const told of finished) actions.push({ kind: 'told', token: told });
}

/** Changes the health score (memberlist, awareness). A negative number means better health. */
export function adjustAwareness({ state, settings }: GossipStep, by: number): void {
  const score = Math.max(0, state.unhealthy + by);
  state.unhealthy = Math.min(score, settings.mostUnhealthy - 1);
}

/** Up to `count` random items, none of them twice. */
export function choose<One>(from: readonly One[], count: number, random: Random): One[] {
  return shuffled(from, random).slice(0, count);
}

/** In a random order (Fisher and Yates). */
export function shuffled<One>(list: readonly One[], random: Random): One[] {
  const order = [...list];
  for (let last = order.length - 1; last > 0; last -= 1) {
    swap(order, last, Math.floor(random() * (last + 1)));
  }
  return order;
}

/** Inserts an item at a random place. The item that was there moves to the end. */
export function insertAnywhere<One>(list: One[], one: One, random: Random): void {
  list.push(one);
  swap(list, list.length - 1, Math.floor(random() * list.length));
}

function swap<One>(list: One[], first: number, second: number): void {
  const [one, other] = [list[first], list[second]];
  if (one === undefined || other === undefined) return;
  list[first] = other;
  list[second] = one;
}
