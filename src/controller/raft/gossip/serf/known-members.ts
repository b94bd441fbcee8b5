import type { Random } from '../../../../shared/base/clock.ts';
import type { GossipInput } from '../core/gossip-io.ts';
import type { GossipSettings } from '../core/settings.ts';
import type { Endpoint } from '../messages.ts';
import type {
  SerfAction,
  SerfChange,
  SerfCodec,
  SerfMessage,
  SerfRules,
  SerfStatus,
} from './serf-io.ts';

export interface SerfSettings extends SerfRules {
  readonly gossip: GossipSettings;
  readonly codec: SerfCodec;
}

export interface KnownMember {
  readonly node: string;
  endpoint: Endpoint;
  meta: Uint8Array;
  status: SerfStatus;
  /** The Lamport time of its last join or leave. */
  statusTime: number;
  /** When it joined, left or failed (ms, monotonic). */
  since: number;
}

/** A join or leave of a member that is not known yet. */
interface Intent {
  readonly kind: 'join' | 'leave';
  readonly time: number;
  readonly heardAt: number;
}

/** The progress of leaving. */
export type LeaveProgress =
  | { readonly kind: 'no' }
  /** First the intent to leave is broadcast, then that this member has left. */
  | { readonly kind: 'intent'; readonly until: number }
  | { readonly kind: 'gone'; readonly until: number }
  /** The broadcast reaches the last members. This one still answers. */
  | { readonly kind: 'lingering'; readonly until: number }
  | { readonly kind: 'left' };

export interface SerfCoreState {
  readonly members: Map<string, KnownMember>;
  readonly me: KnownMember;
  readonly intents: Map<string, Intent>;
  readonly clock: LamportClock;
  leaving: LeaveProgress;
  reconnectAt: number;
}

/** What a transition works with: the state, what came with the input, and the actions so far. */
export interface SerfStep {
  readonly state: SerfCoreState;
  /** Inputs for the memberlist core. */
  readonly below: GossipInput[];
  readonly settings: SerfSettings;
  readonly random: Random;
  /** Milliseconds, monotonic. */
  readonly now: number;
  readonly actions: SerfAction[];
}

export function initialSerf(settings: SerfSettings, now: number): SerfCoreState {
  const { node, endpoint, meta } = settings.gossip;
  const me: KnownMember = {
    node,
    endpoint,
    meta,
    status: 'alive',
    statusTime: 0,
    since: now,
  };
  return {
    members: new Map([[node, me]]),
    me,
    intents: new Map(),
    clock: lamportClock(),
    leaving: { kind: 'no' },
    reconnectAt: now + settings.reconnectEveryMs,
  };
}

export function tellSerfChange(
  { actions }: SerfStep,
  change: SerfChange,
  known: KnownMember,
): void {
  const { node, endpoint, meta, status } = known;
  actions.push({ kind: 'member', change, member: { node, endpoint, meta, status } });
}

/** Broadcasts a message. `told` follows with the token. */
export function broadcastMessage(
  { settings, below }: SerfStep,
  message: SerfMessage,
  token?: string,
): void {
  const payload = settings.codec.encode(message);
  const broadcast = { kind: 'broadcast', payload } as const;
  below.push(token === undefined ? broadcast : { ...broadcast, token });
}

/** Whether the member is running, as far as is known. */
export function isThere({ status }: KnownMember): boolean {
  return status === 'alive' || status === 'leaving';
}

/** A Lamport clock: what follows from an event has a later time than the event. */
interface LamportClock {
  /** The time of the next event. */
  readonly time: number;
  /** Returns the time, and advances. */
  increment(): number;
  /** Advances beyond another clock's time. */
  witness(time: number): void;
}

/** Begins at 1, so that 0 is before everything. */
function lamportClock(): LamportClock {
  let time = 1;
  return {
    get time() {
      return time;
    },
    increment() {
      time += 1;
      return time - 1;
    },
    witness(other) {
      if (other >= time && other < Number.MAX_SAFE_INTEGER) time = other + 1;
    },
  };
}
