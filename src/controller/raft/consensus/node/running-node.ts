import type { Server } from 'node:net';
import type { Clock, Random } from '../../../../shared/base/clock.ts';
import { type WakeTimer, wakeTimer } from '../../../../shared/base/driver.ts';
import { messageOf } from '../../../../shared/base/errors.ts';
import { createRaft, type Raft } from '../core/raft-core.ts';
import type {
  OutgoingRequest,
  PeerStatus,
  RaftInput,
  RaftResult,
  RaftSettings,
  RaftStatus,
} from '../core/raft-io.ts';
import type { Response } from '../raft-messages.ts';
import type { KeptState } from '../storage/kept-state.ts';
import type { Storage } from '../storage/storage.ts';
import { StorageError } from '../storage/storage-error.ts';
import { type RaftClient, raftClient } from '../transport/raft-client.ts';
import type { RaftServerReport } from '../transport/raft-server.ts';
import type { Streams } from '../transport/streams.ts';
import { type ReceivedRequest, WIRE_LIMITS } from '../wire/readers.ts';
import { type Calls, createCalls, type Outbox, outbox } from './outbox.ts';

export interface RaftNodeDeps {
  /** Owned by the node, which closes it when it stops or fails to start. */
  readonly storage: Storage;
  /** Starts a cluster as its only voter, if the storage is empty. */
  readonly bootstrap: boolean;
  /** The host and port at which other servers reach this one. */
  readonly address: string;
  readonly streams: Streams;
  /** Makes the server listen. */
  readonly listen: (server: Server) => Promise<void>;
  readonly settings: Omit<RaftSettings, 'id'>;
  readonly clock: Clock;
  readonly random: Random;
  /**
   * The status has changed, or a peer is still in contact. Never called during a call of the node, nor after it has
   * stopped.
   */
  readonly changed: () => void;
  /** The disk has failed, and the node has stopped. */
  readonly failed: (error: StorageError) => void;
  readonly report: (report: RaftNodeReport) => void;
}

/** Problems, for logs and metrics. The node continues after each of them. */
export type RaftNodeReport =
  | RaftServerReport
  /** A request to server `to` was not answered. */
  | { readonly kind: 'unanswered'; readonly to: string; readonly error: unknown };

/** The core, and the parts that run it. */
export interface RunningNode {
  readonly deps: RaftNodeDeps;
  readonly raft: Raft;
  readonly client: RaftClient;
  readonly calls: Calls;
  readonly timer: WakeTimer;
  readonly put: Outbox;
  server: Disposable | undefined;
  /** The term whose leadership is confirmed and on our own disk. */
  believedTerm: number | undefined;
  /** The last reported status. */
  told: RaftStatus;
  closing: Promise<void> | undefined;
}

const NO_DATA = new Uint8Array();
const HALTED = 'this server has stopped';

export function createRunningNode(deps: RaftNodeDeps, kept: KeptState): RunningNode {
  const { storage, streams, clock, random, settings, address } = deps;
  const id = storage.serverId;
  const raft = createRaft({ ...settings, id }, kept, clock.now(), random());
  const calls = createCalls();
  const running: RunningNode = {
    deps,
    raft,
    calls,
    client: raftClient({
      streams,
      self: { id, address },
      clock,
      limits: WIRE_LIMITS,
      maxInFlight: settings.maxInFlight,
      // After an election timeout, an answer is too late to matter.
      timeoutMs: settings.electionMaxMs,
    }),
    timer: wakeTimer(clock, () => feedRaft(running, { kind: 'wake' })),
    put: outbox({
      term: kept.hardState.term,
      save: (change) => storage.save(change),
      send: (request) => send(running, request),
      answer: calls.answer,
      questionOf: calls.questionOf,
      failed: (error) => fail(running, error),
    }),
    server: undefined,
    believedTerm: undefined,
    told: raft.status(),
    closing: undefined,
  };
  return running;
}

/** Gives the core an input, and carries out its output. Undefined if the node has stopped. */
export function feedRaft(running: RunningNode, input: RaftInput): RaftResult | undefined {
  const { raft, deps, put } = running;
  if (hasHalted(running)) return undefined;
  const output = raft.step(input, deps.clock.now(), deps.random());
  const { term, leadsUntil } = raft.status();
  put(output, () => {
    if (leadsUntil !== undefined) running.believedTerm = term;
    tell(running);
  });
  wakeInTime(running);
  compactIfLong(running);
  tell(running);
  return output.result;
}

export function wakeInTime({ raft, timer }: RunningNode): void {
  const at = raft.nextWake();
  timer.set(at === Number.POSITIVE_INFINITY ? undefined : at);
}

/** Makes a snapshot when the log is long. It has no data, because there is no state besides the configuration. */
function compactIfLong(running: RunningNode): void {
  const { raft, deps } = running;
  const { commit, snapshotIndex } = raft.status();
  if (commit - snapshotIndex <= 2 * deps.settings.trailingEntries) return;
  feedRaft(running, { kind: 'compact', index: commit, data: NO_DATA });
}

/** Reports a changed status, but never during a call of the owner. */
function tell(running: RunningNode): void {
  const status = nodeStatusOf(running);
  const { settings, changed } = running.deps;
  if (!isNews(running.told, status, settings.electionMinMs)) return;
  running.told = status;
  queueMicrotask(() => {
    if (!hasHalted(running)) changed();
  });
}

export function nodeStatusOf(running: RunningNode): RaftStatus {
  const status = running.raft.status();
  if (hasHalted(running)) return atRest(status);
  const isBelieved = running.believedTerm === status.term;
  return isBelieved ? status : { ...status, leadsUntil: undefined };
}

/** The status of a node that has stopped. */
function atRest(status: RaftStatus): RaftStatus {
  return {
    ...status,
    role: 'follower',
    leader: undefined,
    heardAt: undefined,
    canChange: false,
    transferTo: undefined,
    leadsUntil: undefined,
    peers: [],
  };
}

function send(running: RunningNode, { id, to, address, request }: OutgoingRequest): void {
  if (hasHalted(running)) return;
  const failed = (error: unknown) => {
    if (hasHalted(running)) return;
    running.deps.report({ kind: 'unanswered', to, error });
    feedRaft(running, { kind: 'failed', id });
  };
  void running.client.send(address, request).then(({ from, response }) => {
    feedRaft(running, { kind: 'answered', id, from: from.id || undefined, response });
  }, failed);
}

/** @throws when it halts before it has answered */
export async function answer(
  running: RunningNode,
  { from, request }: ReceivedRequest,
): Promise<Response> {
  if (hasHalted(running)) throw new Error(HALTED);
  return running.calls.ask(request, (call) => {
    // hashicorp/raft before 1.3 sends no id, and uses addresses instead.
    feedRaft(running, { kind: 'request', from: from.id || from.address, call, request });
  });
}

export function hasHalted({ closing }: RunningNode): boolean {
  return closing !== undefined;
}

/** Stops everything. Resolves when the storage is closed, even after an error. */
export function halt(running: RunningNode): Promise<void> {
  if (running.closing !== undefined) return running.closing;
  const { timer, server, client, calls, deps } = running;
  running.closing = deps.storage.close().catch(() => undefined);
  timer.stop();
  server?.[Symbol.dispose]();
  client[Symbol.dispose]();
  calls.refuseAll(new Error(HALTED));
  return running.closing;
}

function fail(running: RunningNode, cause: unknown): void {
  if (hasHalted(running)) return;
  void halt(running);
  running.deps.failed(
    cause instanceof StorageError ? cause : new StorageError('failed', messageOf(cause), { cause }),
  );
}

/**
 * Whether the status has changed enough to report it. Continued contact with a peer is only reported every
 * `contactMs`.
 */
function isNews(before: RaftStatus, after: RaftStatus, contactMs: number): boolean {
  return (
    before.role !== after.role ||
    before.leader !== after.leader ||
    before.term !== after.term ||
    before.commit !== after.commit ||
    before.configurationIndex !== after.configurationIndex ||
    before.canChange !== after.canChange ||
    before.transferTo !== after.transferTo ||
    (before.leadsUntil === undefined) !== (after.leadsUntil === undefined) ||
    arePeersNews(before.peers, after.peers, contactMs)
  );
}

function arePeersNews(
  before: readonly PeerStatus[],
  after: readonly PeerStatus[],
  contactMs: number,
): boolean {
  if (before.length !== after.length) return true;
  return after.some(({ id, match, contactAt }, place) => {
    const known = before[place];
    if (known?.id !== id || known.match !== match) return true;
    return contactAt >= known.contactAt + contactMs;
  });
}
