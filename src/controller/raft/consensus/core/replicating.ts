import type {
  AppendEntries,
  AppendEntriesResponse,
  InstallSnapshotResponse,
  Request,
} from '../raft-messages.ts';
import { isVoter, majorityReach } from './configuration.ts';
import { entriesBetween, lastIndexOf, termAt } from './log.ts';
import { ask, becomeFollower, type Leading, type Peer, type RaftStep } from './roles.ts';

/** Sends the entries that the peer lacks, or an empty append when one is due. */
export function replicate(step: RaftStep, peer: Peer): void {
  const { state, settings, now } = step;
  while (now >= peer.pausedUntil && peer.inFlight < room(peer, settings)) {
    const isBehind = peer.next <= lastIndexOf(state.log);
    if (!isBehind && now < peer.appendAt) return;
    sendNext(step, peer);
    if (!isBehind) return;
  }
}

function room({ mode }: Peer, { maxInFlight }: RaftStep['settings']): number {
  return mode === 'streaming' ? maxInFlight : 1;
}

/** When the next append is due. */
export function nextAppendAt(peer: Peer, settings: RaftStep['settings']): number {
  if (peer.inFlight >= room(peer, settings)) return Infinity;
  return Math.max(peer.appendAt, peer.pausedUntil);
}

function sendNext(step: RaftStep, peer: Peer): void {
  const { state, settings, now } = step;
  const { log, term, commit } = state;
  const prevIndex = peer.next - 1;
  const prevTerm = termAt(log, prevIndex);
  peer.inFlight += 1;
  peer.appendAt = now + settings.appendMs;
  if (prevTerm === undefined) return sendSnapshot(step, peer);
  const entries = entriesBetween(log, peer.next, prevIndex + settings.maxEntriesPerAppend);
  ask(step, peer.server, { kind: 'append-entries', term, prevIndex, prevTerm, entries, commit });
  if (peer.mode === 'streaming') peer.next += entries.length;
}

/** The entries that the peer lacks are no longer in the log, so it gets a snapshot. */
function sendSnapshot(step: RaftStep, peer: Peer): void {
  const { term, log } = step.state;
  if (log.snapshot === undefined) throw new Error('the log begins after its first entry');
  peer.mode = 'installing';
  ask(step, peer.server, { kind: 'install-snapshot', term, ...log.snapshot });
}

export function takeAppendAnswer(
  step: RaftStep,
  peer: Peer,
  request: AppendEntries,
  { success, lastIndex, noRetryBackoff }: AppendEntriesResponse,
): void {
  if (success) return matched(peer, request.prevIndex + request.entries.length);
  if (!noRetryBackoff) pauseFor(step, peer);
  const next = Math.max(peer.match + 1, Math.min(peer.next, request.prevIndex, lastIndex + 1));
  // The refusal is outdated: later answers have moved beyond it.
  if (next === peer.next) return;
  peer.next = next;
  peer.mode = 'probing';
  peer.appendAt = step.now;
}

function matched(peer: Peer, index: number): void {
  peer.match = Math.max(peer.match, index);
  peer.next = Math.max(peer.next, peer.match + 1);
  peer.mode = 'streaming';
}

export function takeInstallAnswer(
  step: RaftStep,
  peer: Peer,
  lastIndex: number,
  { success }: InstallSnapshotResponse,
): void {
  if (success) matched(peer, lastIndex);
  else loseTouch(step, peer);
}

/** After a failure, starts again from the last index that is known to agree, one append at a time. */
export function loseTouch(step: RaftStep, peer: Peer): void {
  if (peer.mode === 'streaming') peer.next = peer.match + 1;
  peer.mode = 'probing';
  pauseFor(step, peer);
}

function pauseFor({ settings, now }: RaftStep, peer: Peer): void {
  peer.pausedUntil = now + settings.appendMs;
}

export function heartbeatOf(term: number): AppendEntries {
  return { kind: 'append-entries', term, prevIndex: 0, prevTerm: 0, entries: [], commit: 0 };
}

/**
 * A heartbeat and its answer say nothing about the log, so they need not wait for a slow disk. No other append looks
 * like one, because a leader's log is never empty.
 */
export function isHeartbeat(request: Request): boolean {
  if (request.kind !== 'append-entries') return false;
  return request.prevIndex === 0 && request.entries.length === 0;
}

/** Commits everything up to `index`. */
export function commitTo({ state, output }: RaftStep, index: number): void {
  if (index <= state.commit) return;
  output.committed.push(...entriesBetween(state.log, state.commit + 1, index));
  state.commit = index;
}

/**
 * Commits what a majority of the voters has, if its last entry is of this term. An entry of an older term can be lost
 * even if a majority has it (Raft, 5.4.2).
 */
export function advanceCommit(step: RaftStep, leading: Leading): void {
  const { state, settings } = step;
  const { configuration } = state.configuration;
  const index = majorityReach(configuration, (id) =>
    id === settings.id ? lastIndexOf(state.log) : (leading.peers.get(id)?.match ?? 0),
  );
  if (index <= state.commit || termAt(state.log, index) !== state.term) return;
  commitTo(step, index);
  // A leader that has removed itself leads until that change is committed.
  const isOut = !isVoter(configuration, settings.id) && state.configuration.index <= index;
  if (isOut) becomeFollower(step, state.term);
}
