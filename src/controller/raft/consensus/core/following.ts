import type {
  AppendEntries,
  AppendEntriesResponse,
  Entry,
  InstallSnapshot,
  InstallSnapshotResponse,
  Snapshot,
} from '../raft-messages.ts';
import {
  configurationAt,
  discardThrough,
  entriesBetween,
  fitToSnapshot,
  type Log,
  lastIndexOf,
  termAt,
} from './log.ts';
import { commitTo } from './replicating.ts';
import {
  appendEntries,
  becomeFollower,
  cutLog,
  type RaftState,
  type RaftStep,
  waitForElection,
} from './roles.ts';

/** Accepts the sender as the leader. False: its term is over, or another server leads this term. */
function heed(step: RaftStep, from: string, term: number): boolean {
  const { state, now } = step;
  if (term < state.term) return false;
  // A term has one leader, so a second one must be wrong.
  if (term === state.term && state.role.kind === 'leader') return false;
  if (term === state.term && state.leader !== undefined && state.leader !== from) return false;
  becomeFollower(step, term);
  state.leader = from;
  state.heardAt = now;
  waitForElection(step);
  return true;
}

export function answerAppend(
  step: RaftStep,
  from: string,
  request: AppendEntries,
): AppendEntriesResponse {
  const { state } = step;
  if (!isWellFormed(request) || !heed(step, from, request.term)) return refusal(state, request);
  const { prevIndex, entries } = request;
  if (!fits(state, request)) return refusal(state, request);
  const news = newEntries(state.log, entries);
  const [first] = news;
  // Committed entries are never removed. A leader that asks for that lacks a part of the log.
  if (first !== undefined && first.index <= state.commit) return refusal(state, request);
  if (first !== undefined && first.index <= lastIndexOf(state.log)) cutLog(step, first.index - 1);
  appendEntries(step, news);
  // Entries after the last compared one may differ from the leader's.
  commitTo(step, Math.min(request.commit, prevIndex + entries.length));
  return answer(state, lastIndexOf(state.log), true);
}

function isWellFormed({ term, prevIndex, prevTerm, entries }: AppendEntries): boolean {
  let last = { index: prevIndex, term: prevTerm };
  for (const entry of entries) {
    if (entry.index !== last.index + 1 || entry.term < last.term || entry.term > term) return false;
    last = entry;
  }
  return true;
}

/** Entries that a snapshot covers are committed, so they agree with the leader's. */
function fits({ log }: RaftState, { prevIndex, prevTerm }: AppendEntries): boolean {
  return prevIndex < log.base.index || termAt(log, prevIndex) === prevTerm;
}

/** The entries from the first one that is missing here or has another term. */
function newEntries(log: Log, entries: readonly Entry[]): readonly Entry[] {
  const first = entries.findIndex(
    ({ index, term }) => index > log.base.index && termAt(log, index) !== term,
  );
  return first === -1 ? [] : entries.slice(first);
}

function refusal(state: RaftState, request: AppendEntries): AppendEntriesResponse {
  return answer(state, hint(state.log, request), false);
}

/** The last index at which the leader's log and ours may agree, judged by the terms of our entries. */
function hint(log: Log, { prevIndex, prevTerm }: AppendEntries): number {
  const before = Math.min(prevIndex - 1, lastIndexOf(log));
  const behindBase = entriesBetween(log, log.base.index + 1, before);
  return (
    behindBase.findLast(({ term }) => term <= prevTerm)?.index ?? Math.min(before, log.base.index)
  );
}

function answer({ term }: RaftState, lastIndex: number, success: boolean): AppendEntriesResponse {
  const at = Math.max(0, lastIndex);
  return { kind: 'append-entries', term, lastIndex: at, success, noRetryBackoff: !success };
}

/** Takes the leader's snapshot, unless our state is as new. */
export function answerInstall(
  step: RaftStep,
  from: string,
  request: InstallSnapshot,
): InstallSnapshotResponse {
  const { state } = step;
  const success = heed(step, from, request.term);
  if (success && request.lastIndex > state.commit) install(step, snapshotOf(request));
  return { kind: 'install-snapshot', term: state.term, success };
}

function snapshotOf(request: InstallSnapshot): Snapshot {
  const { lastIndex, lastTerm, configuration, configurationIndex, data } = request;
  return { lastIndex, lastTerm, configuration, configurationIndex, data };
}

function install({ state, output }: RaftStep, snapshot: Snapshot): void {
  const { log } = state;
  const { lastIndex } = snapshot;
  fitToSnapshot(log, snapshot);
  log.snapshot = snapshot;
  state.commit = lastIndex;
  state.configuration = configurationAt(log, lastIndexOf(log));
  output.installed = snapshot;
  output.persist.snapshot = snapshot;
  if (lastIndexOf(log) === lastIndex) output.persist.truncateAfter = lastIndex;
  output.persist.discardThrough = lastIndex;
}

/** Makes a snapshot. The last entries that it covers stay, for followers that are a little behind. */
export function compact(
  { state, settings, output }: RaftStep,
  index: number,
  data: Uint8Array,
): void {
  const { log, commit } = state;
  const lastTerm = termAt(log, index);
  const isCovered = index <= (log.snapshot?.lastIndex ?? 0);
  if (lastTerm === undefined || index > commit || isCovered) {
    output.result = { kind: 'refused', why: 'nothing-to-compact' };
    return;
  }
  const { configuration, index: configurationIndex } = configurationAt(log, index);
  log.snapshot = { lastIndex: index, lastTerm, configuration, configurationIndex, data };
  output.persist.snapshot = log.snapshot;
  const until = index - settings.trailingEntries;
  if (until > log.base.index) discardThrough(log, until);
  output.persist.discardThrough = log.base.index;
  output.result = { kind: 'begun' };
}
