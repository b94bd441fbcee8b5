import type { Entry, Request, Response, ServerInfo, Snapshot } from '../raft-messages.ts';
import type { StateChange } from '../storage/kept-state.ts';
import {
  type ConfigurationPlace,
  configurationAt,
  type Log,
  lastIndexOf,
  truncateAfter,
} from './log.ts';
import type { OutgoingRequest, RaftResult, RaftSettings } from './raft-io.ts';

export interface RaftState {
  term: number;
  /** The server that has our vote in `term`. */
  votedFor: string | undefined;
  role: Role;
  leader: string | undefined;
  /** When the leader last sent something. */
  heardAt: number;
  /** When a follower or candidate starts an election. */
  electionAt: number;
  readonly log: Log;
  commit: number;
  /** The last configuration in the log. It is in force as soon as it is appended. */
  configuration: ConfigurationPlace;
  /** Unanswered requests of the present role. */
  readonly calls: Map<number, Call>;
  /** The number of the last request. */
  callCount: number;
}

export type Role = Follower | PreCandidate | Candidate | Leading;

interface Follower {
  readonly kind: 'follower';
}

interface PreCandidate {
  readonly kind: 'pre-candidate';
  /** The term of the election that may follow. */
  readonly term: number;
  readonly votes: Set<string>;
}

export interface Candidate {
  readonly kind: 'candidate';
  readonly votes: Set<string>;
}

export interface Leading {
  readonly kind: 'leader';
  /** The index of the first entry of its own term. */
  readonly firstIndex: number;
  readonly peers: Map<string, Peer>;
  transfer: Transfer | undefined;
}

interface Transfer {
  readonly to: string;
  readonly until: number;
  isAsked: boolean;
}

/** What a leader knows of another server. */
export interface Peer {
  server: ServerInfo;
  /** probing: one append at a time, until one fits · streaming: several · installing: a snapshot is under way */
  mode: 'probing' | 'streaming' | 'installing';
  /** The next index to send. */
  next: number;
  /** Up to this index its log equals ours. */
  match: number;
  /** Unanswered appends and snapshots. */
  inFlight: number;
  contactAt: number;
  heartbeatAt: number;
  /** When an empty append is due. */
  appendAt: number;
  /** After a failure, nothing is sent before this time. */
  pausedUntil: number;
}

export interface Call {
  readonly to: string;
  readonly sentAt: number;
  readonly request: Request;
}

/** What a transition works with: the state, what came with the input, and the output so far. */
export interface RaftStep {
  readonly state: RaftState;
  readonly settings: RaftSettings;
  /** Milliseconds, monotonic. */
  readonly now: number;
  /** 0 to 1. */
  readonly random: number;
  readonly output: OutputDraft;
}

/** A `RaftOutput` that is being made. */
export interface OutputDraft {
  readonly persist: { -readonly [Key in keyof StateChange]: StateChange[Key] };
  readonly requests: OutgoingRequest[];
  readonly responses: { readonly call: number; readonly response: Response }[];
  installed: Snapshot | undefined;
  readonly committed: Entry[];
  result: RaftResult | undefined;
}

export function ask(step: RaftStep, to: ServerInfo, request: Request): void {
  const { state, now, output } = step;
  state.callCount += 1;
  const id = state.callCount;
  state.calls.set(id, { to: to.id, sentAt: now, request });
  output.requests.push({ id, to: to.id, address: to.address, request });
}

export function appendEntries({ state, output }: RaftStep, entries: readonly Entry[]): void {
  if (entries.length === 0) return;
  state.log.entries.push(...entries);
  output.persist.append = [...(output.persist.append ?? []), ...entries];
  for (const entry of entries) {
    if (entry.kind === 'configuration') {
      state.configuration = { configuration: entry.configuration, index: entry.index };
    }
  }
}

/** Removes the entries after `index`. If a configuration is among them, the one before is in force again. */
export function cutLog({ state, output }: RaftStep, index: number): void {
  truncateAfter(state.log, index);
  output.persist.truncateAfter = index;
  state.configuration = configurationAt(state.log, lastIndexOf(state.log));
}

/** Changes the role, and drops the open requests of the role before. */
export function takeRole({ state }: RaftStep, role: Role): void {
  state.role = role;
  state.calls.clear();
}

export function waitForElection(step: RaftStep): void {
  const { electionMinMs, electionMaxMs } = step.settings;
  step.state.electionAt = step.now + electionMinMs + step.random * (electionMaxMs - electionMinMs);
}

/** Becomes a follower in this term or a later one, without a known leader. */
export function becomeFollower(step: RaftStep, term: number): void {
  const { state } = step;
  const { kind } = state.role;
  if (term > state.term) {
    state.term = term;
    state.votedFor = undefined;
    state.leader = undefined;
  }
  if (kind === 'follower') return;
  if (kind === 'leader') {
    state.leader = undefined;
    waitForElection(step);
  }
  takeRole(step, { kind: 'follower' });
}
