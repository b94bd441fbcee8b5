/**
 * The messages of hashicorp/raft, protocol version 3, without the header that names the sender. Indexes start at 1. 0
 * means "before the first entry".
 */
export type Request = AppendEntries | RequestVote | RequestPreVote | InstallSnapshot | TimeoutNow;

/** The answer to a request of the same kind. */
export type Response =
  | AppendEntriesResponse
  | VoteResponse
  | PreVoteResponse
  | InstallSnapshotResponse
  | TimeoutNowResponse;

/** A heartbeat if `prevIndex`, `prevTerm` and `commit` are 0 and `entries` is empty. */
export interface AppendEntries {
  readonly kind: 'append-entries';
  readonly term: number;
  readonly prevIndex: number;
  readonly prevTerm: number;
  readonly entries: readonly Entry[];
  readonly commit: number;
}

export interface AppendEntriesResponse {
  readonly kind: 'append-entries';
  readonly term: number;
  /** The last index of the sender's log. After a refusal, the leader tries there. */
  readonly lastIndex: number;
  readonly success: boolean;
  /** The leader may try an earlier entry without a pause. */
  readonly noRetryBackoff: boolean;
}

export interface RequestVote {
  readonly kind: 'request-vote';
  readonly term: number;
  readonly lastIndex: number;
  readonly lastTerm: number;
  /** The leader asked for this election, so a known leader is no reason to refuse. */
  readonly leadershipTransfer: boolean;
}

export interface VoteResponse {
  readonly kind: 'request-vote';
  readonly term: number;
  readonly granted: boolean;
}

/** Asks whether the server would vote for the sender in `term`. The answer promises nothing. */
export interface RequestPreVote {
  readonly kind: 'request-pre-vote';
  readonly term: number;
  readonly lastIndex: number;
  readonly lastTerm: number;
}

export interface PreVoteResponse {
  readonly kind: 'request-pre-vote';
  readonly term: number;
  readonly granted: boolean;
}

export interface InstallSnapshot {
  readonly kind: 'install-snapshot';
  readonly term: number;
  readonly lastIndex: number;
  readonly lastTerm: number;
  readonly configuration: Configuration;
  readonly configurationIndex: number;
  readonly data: Uint8Array;
}

export interface InstallSnapshotResponse {
  readonly kind: 'install-snapshot';
  readonly term: number;
  readonly success: boolean;
}

/** The leader hands over: the receiver should start an election at once. */
export interface TimeoutNow {
  readonly kind: 'timeout-now';
}

export interface TimeoutNowResponse {
  readonly kind: 'timeout-now';
}

/** An entry of the log. */
export type Entry =
  | (EntryBase & { readonly kind: 'command' | 'noop' | 'barrier'; readonly data: Uint8Array })
  | (EntryBase & { readonly kind: 'configuration'; readonly configuration: Configuration });

interface EntryBase {
  readonly index: number;
  readonly term: number;
}

export interface Configuration {
  readonly servers: readonly ServerInfo[];
}

export interface ServerInfo {
  /** A UUID that is stored with the data, so an empty disk is a new server. */
  readonly id: string;
  /** Host and port, an IPv6 host in brackets. */
  readonly address: string;
  /** A nonvoter receives the log, but does not vote and is not counted. */
  readonly suffrage: 'voter' | 'nonvoter';
}

/** Must be on the disk before anything that depends on it is sent. */
export interface HardState {
  readonly term: number;
  /** The id of the server that has this server's vote in `term`. */
  readonly votedFor: string | undefined;
}

/** Replaces the entries up to `lastIndex`. */
export interface Snapshot {
  readonly lastIndex: number;
  readonly lastTerm: number;
  readonly configuration: Configuration;
  readonly configurationIndex: number;
  readonly data: Uint8Array;
}

/** The cluster. Servers of different clusters cannot connect, even if they share a key. */
export interface ClusterName {
  readonly id: string;
  /** Grows when the cluster starts again with new servers. Servers of the old epoch are left out. */
  readonly epoch: number;
}
