import type { Configuration, Entry, Request, Response, Snapshot } from '../raft-messages.ts';
import type { StateChange as KeptChange } from '../storage/kept-state.ts';

/** Times are milliseconds on this machine's monotonic clock. */
export interface RaftSettings {
  /** The id of this server. */
  readonly id: string;
  /** The election timeout is a random time between these two. */
  readonly electionMinMs: number;
  readonly electionMaxMs: number;
  /** How often a leader sends heartbeats, whatever else it sends. */
  readonly heartbeatMs: number;
  /** After this time without an append, a follower gets an empty one, which carries the commit index. */
  readonly appendMs: number;
  /** The most unanswered appends to one follower. */
  readonly maxInFlight: number;
  readonly maxEntriesPerAppend: number;
  /** How many entries stay in the log after a snapshot, for followers that are a little behind. */
  readonly trailingEntries: number;
  /** Whether to ask for pre-votes first. Servers of hashicorp/raft before 1.7 cannot answer them. */
  readonly preVote: boolean;
}

export const DEFAULT_SETTINGS = {
  electionMinMs: 500,
  electionMaxMs: 1_000,
  heartbeatMs: 150,
  appendMs: 75,
  maxInFlight: 2,
  maxEntriesPerAppend: 64,
  trailingEntries: 1_024,
  preVote: true,
} as const;

/** What has happened since the last step. */
export type RaftInput =
  /** The time of `nextWake` has come. */
  | { readonly kind: 'wake' }
  /** A request of another server. The output's response has the same `call`. */
  | {
      readonly kind: 'request';
      readonly from: string;
      readonly call: number;
      readonly request: Request;
    }
  /**
   * The answer to request `id`. `from` is the id of the server that sent it (undefined: it does not say), because
   * another server may have the address by now.
   */
  | {
      readonly kind: 'answered';
      readonly id: number;
      readonly from: string | undefined;
      readonly response: Response;
    }
  /** Request `id` has failed. Each request must be answered or fail, once, in bounded time. */
  | { readonly kind: 'failed'; readonly id: number }
  /** The leader's process has ended, so there is no need to wait for the election timeout. */
  | { readonly kind: 'leader-gone'; readonly leader: string }
  /** Controllers never propose anything. The simulation uses it to fill the log. */
  | {
      readonly kind: 'propose';
      readonly entry: 'command' | 'barrier';
      readonly data: Uint8Array;
    }
  | { readonly kind: 'change'; readonly change: ConfChange }
  /** Hand over to `to`, or to the voter with the longest log. */
  | { readonly kind: 'transfer'; readonly to?: string }
  /** Make a snapshot. `data` is the state up to `index`, which must be committed here. */
  | { readonly kind: 'compact'; readonly index: number; readonly data: Uint8Array };

/** A change to the list of servers. */
export type ConfChange =
  /** Adds a nonvoter. For a known server, only the address changes. */
  | { readonly kind: 'add'; readonly id: string; readonly address: string }
  /** Promote a server only when it has caught up: until then, nothing might be committed. */
  | { readonly kind: 'promote' | 'demote' | 'remove'; readonly id: string };

export type Refusal =
  | 'not-leader'
  /** The leader is handing over. */
  | 'transferring'
  /** The previous change is not committed yet. */
  | 'change-pending'
  /** This leader has not committed an entry of its own term yet. */
  | 'not-ready'
  | 'unknown-server'
  /** No voter would be left. */
  | 'last-voter'
  /** Nothing would change. */
  | 'unchanged'
  /** The index is not committed, or a snapshot covers it already. */
  | 'nothing-to-compact';

/**
 * What the caller must do: first write `persist` to the disk, then everything else. Outputs are carried out in
 * order. Only heartbeats and their answers (`isHeartbeat`) may overtake, once their term is on the disk.
 */
export interface RaftOutput {
  readonly persist: KeptChange | undefined;
  readonly requests: readonly OutgoingRequest[];
  readonly responses: readonly { readonly call: number; readonly response: Response }[];
  /** The leader's snapshot, which replaces our state. Comes before `committed`. */
  readonly installed: Snapshot | undefined;
  /** Newly committed entries, in order, each one once. */
  readonly committed: readonly Entry[];
  /** The result of `propose`, `change`, `transfer` and `compact`. An accepted entry may still be lost. */
  readonly result: RaftResult | undefined;
}

export type RaftResult =
  | { readonly kind: 'appended'; readonly index: number; readonly term: number }
  | { readonly kind: 'begun' }
  | { readonly kind: 'refused'; readonly why: Refusal };

export interface OutgoingRequest {
  readonly id: number;
  readonly to: string;
  readonly address: string;
  readonly request: Request;
}

export type RoleKind = 'follower' | 'pre-candidate' | 'candidate' | 'leader';

export interface RaftStatus {
  readonly term: number;
  readonly role: RoleKind;
  /** The id of the leader, if it is known. */
  readonly leader: string | undefined;
  /** On a follower: when the leader last sent something (ms, monotonic). */
  readonly heardAt: number | undefined;
  readonly commit: number;
  readonly lastIndex: number;
  readonly snapshotIndex: number;
  /** In force from the moment it is appended, even before it is committed. */
  readonly configuration: Configuration;
  readonly configurationIndex: number;
  /** Whether `change` would be accepted now. */
  readonly canChange: boolean;
  readonly transferTo: string | undefined;
  /**
   * On a leader: until when its term is valid if no one answers any more (ms, monotonic). Infinity: it is the only
   * voter. Undefined until it has committed an entry of its own term, and after it has asked another server to take
   * over, which then does not wait for an election timeout.
   */
  readonly leadsUntil: number | undefined;
  /** On a leader: all other servers. */
  readonly peers: readonly PeerStatus[];
}

export interface PeerStatus {
  readonly id: string;
  /** Up to this index its log equals ours. */
  readonly match: number;
  /** When we sent the last request that it answered (ms, monotonic). */
  readonly contactAt: number;
}
