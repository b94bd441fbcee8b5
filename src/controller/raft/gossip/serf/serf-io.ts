import type { GossipAction, GossipInput } from '../core/gossip-io.ts';
import type { Endpoint } from '../messages.ts';

/**
 * Serf's messages, which are user messages of memberlist. Times are those of a Lamport clock. Events and queries are
 * left out, because no controller sends them.
 */
export type SerfMessage = Join | Leave;

/** `node` has joined, or joined again. */
export interface Join {
  readonly kind: 'join';
  readonly time: number;
  readonly node: string;
}

/** `node` leaves, or is made to leave. */
export interface Leave {
  readonly kind: 'leave';
  readonly time: number;
  readonly node: string;
}

/** Serf's part of a push/pull. */
export interface SerfState {
  readonly time: number;
  /** The time of the last join or leave of each member. */
  readonly statusTimes: ReadonlyMap<string, number>;
  readonly left: readonly string[];
}

/** What has happened since the last step. */
export type SerfInput = Exclude<GossipInput, { kind: 'broadcast' }>;

export type SerfAction =
  | Exclude<GossipAction, { kind: 'user' | 'merged' | 'told' | 'member' }>
  | { readonly kind: 'member'; readonly change: SerfChange; readonly member: SerfMember }
  /** A message could not be decoded. */
  | { readonly kind: 'unreadable' }
  /** This member has left. Stop. */
  | { readonly kind: 'left' };

/** reaped: forgotten, long after it left or failed */
export type SerfChange = 'joined' | 'updated' | 'left' | 'failed' | 'reaped';

export type SerfStatus = 'alive' | 'leaving' | 'left' | 'failed';

export interface SerfMember {
  readonly node: string;
  readonly endpoint: Endpoint;
  readonly meta: Uint8Array;
  readonly status: SerfStatus;
}

/** Encodes serf's messages. */
export interface SerfCodec {
  encode(message: SerfMessage): Uint8Array;
  /** Undefined: an event, a query, or an invalid message. */
  decode(payload: Uint8Array): SerfMessage | undefined;
  encodeState(state: SerfState): Uint8Array;
  decodeState(bytes: Uint8Array): SerfState | undefined;
}

/** Times are milliseconds. The rules are those of serf's Config. */
export interface SerfRules {
  /** The longest time for each of the two broadcasts when leaving. */
  readonly broadcastTimeoutMs: number;
  /** The time that the last broadcast has to reach all members. */
  readonly leavePropagateMs: number;
  readonly reconnectEveryMs: number;
  /** A failed member is forgotten after this time. */
  readonly reconnectTimeoutMs: number;
  /** A member that has left is forgotten after this time. */
  readonly tombstoneTimeoutMs: number;
  /** How long a join or leave of an unknown member is remembered. */
  readonly recentIntentTimeoutMs: number;
  /** The most remembered joins and leaves of unknown members. */
  readonly mostIntents: number;
}

/** The values of serf's DefaultConfig. */
export const SERF_RULES: SerfRules = {
  broadcastTimeoutMs: 5_000,
  leavePropagateMs: 1_000,
  reconnectEveryMs: 30_000,
  reconnectTimeoutMs: 86_400_000,
  tombstoneTimeoutMs: 86_400_000,
  recentIntentTimeoutMs: 300_000,
  mostIntents: 4_096,
};
