import { findServer, isVoter, majorityReach } from './configuration.ts';
import { lastIndexOf } from './log.ts';
import type { Refusal } from './raft-io.ts';
import { advanceCommit, heartbeatOf, nextAppendAt, replicate } from './replicating.ts';
import {
  appendEntries,
  ask,
  becomeFollower,
  type Leading,
  type Peer,
  type RaftState,
  type RaftStep,
  takeRole,
} from './roles.ts';

const NOTHING = new Uint8Array();

/** A new leader appends an entry of its own term, because only such an entry can commit the earlier ones. */
export function becomeLeader(step: RaftStep): void {
  const { state, settings } = step;
  const index = lastIndexOf(state.log) + 1;
  const leading: Leading = {
    kind: 'leader',
    firstIndex: index,
    peers: new Map(),
    transfer: undefined,
  };
  takeRole(step, leading);
  state.leader = settings.id;
  followConfiguration(step, leading);
  appendEntries(step, [{ kind: 'noop', index, term: state.term, data: NOTHING }]);
}

/** Makes the peers match the configuration. */
export function followConfiguration(step: RaftStep, { peers }: Leading): void {
  const { state, settings } = step;
  const { configuration } = state.configuration;
  for (const id of peers.keys()) if (!findServer(configuration, id)) forget(step, peers, id);
  for (const server of configuration.servers) {
    if (server.id === settings.id) continue;
    const peer = peers.get(server.id);
    if (peer === undefined) peers.set(server.id, newPeer(step, server));
    else peer.server = server;
  }
}

/** Removes a peer and its open requests, because it may come back as a new peer. */
function forget({ state: { calls } }: RaftStep, peers: Leading['peers'], id: string): void {
  peers.delete(id);
  for (const [call, { to }] of calls) if (to === id) calls.delete(call);
}

function newPeer({ state, now }: RaftStep, server: Peer['server']): Peer {
  return {
    server,
    mode: 'probing',
    next: lastIndexOf(state.log) + 1,
    match: 0,
    inFlight: 0,
    contactAt: now,
    heartbeatAt: now,
    appendAt: now,
    pausedUntil: now,
  };
}

/** Must run first at each step: the process may have been paused, and the term may be over. */
export function passTime(step: RaftStep): void {
  const { state, now } = step;
  const { role } = state;
  if (role.kind !== 'leader') return;
  if (now >= quorumEndsAt(step, role)) becomeFollower(step, state.term);
  else if (role.transfer !== undefined && now >= role.transfer.until) role.transfer = undefined;
}

/** The work of a leader after each input. */
export function lead(step: RaftStep): void {
  passTime(step);
  const { role } = step.state;
  if (role.kind !== 'leader') return;
  advanceCommit(step, role);
  if (step.state.role !== role) return;
  for (const peer of role.peers.values()) {
    beat(step, peer);
    replicate(step, peer);
  }
  askToTakeOver(step, role);
}

/** When a leader without answers of a majority steps down, because another may have been elected. */
export function quorumEndsAt(
  { state, settings }: Pick<RaftStep, 'state' | 'settings'>,
  { peers }: Leading,
): number {
  const { configuration } = state.configuration;
  const contactAt = (id: string) =>
    id === settings.id ? Infinity : (peers.get(id)?.contactAt ?? -Infinity);
  return majorityReach(configuration, contactAt) + settings.electionMinMs;
}

function beat(step: RaftStep, peer: Peer): void {
  const { state, settings, now } = step;
  if (now < peer.heartbeatAt) return;
  peer.heartbeatAt = now + settings.heartbeatMs;
  ask(step, peer.server, heartbeatOf(state.term));
}

function askToTakeOver(step: RaftStep, { transfer, peers }: Leading): void {
  const peer = peers.get(transfer?.to ?? '');
  if (transfer === undefined || peer === undefined || transfer.isAsked) return;
  if (peer.match !== lastIndexOf(step.state.log)) return;
  transfer.isAsked = true;
  ask(step, peer.server, { kind: 'timeout-now' });
}

export function leaderWakesAt(
  state: RaftState,
  settings: RaftStep['settings'],
  leading: Leading,
): number {
  let next = Math.min(
    quorumEndsAt({ state, settings }, leading),
    leading.transfer?.until ?? Infinity,
  );
  for (const peer of leading.peers.values()) {
    next = Math.min(next, peer.heartbeatAt, nextAppendAt(peer, settings));
  }
  return next;
}

/** Appends an entry to the leader's log. It is final once it is in the output's `committed`. */
export function propose(step: RaftStep, kind: 'command' | 'barrier', data: Uint8Array): void {
  const { state, output } = step;
  const { role, term, log } = state;
  if (role.kind !== 'leader' || role.transfer !== undefined) {
    const why = role.kind === 'leader' ? 'transferring' : 'not-leader';
    output.result = { kind: 'refused', why };
    return;
  }
  const index = lastIndexOf(log) + 1;
  appendEntries(step, [{ kind, index, term, data }]);
  output.result = { kind: 'appended', index, term };
}

/**
 * Hands over: accepts nothing new until the other server has caught up, then asks it to start an election (Raft's
 * dissertation, 3.10). If no other server leads in time, this one continues.
 */
export function beginTransfer(step: RaftStep, to: string | undefined): void {
  const { state, settings, now, output } = step;
  const { role } = state;
  const refuse = (why: Refusal) => {
    output.result = { kind: 'refused', why };
  };
  if (role.kind !== 'leader') return refuse('not-leader');
  if (role.transfer !== undefined) return refuse('transferring');
  const peer = votersAmong(step, role)
    .filter(({ server }) => to === undefined || server.id === to)
    .reduce<Peer | undefined>(further, undefined);
  if (peer === undefined) return refuse('unknown-server');
  // By then the other server has won the election or will not win it.
  const until = now + settings.electionMinMs;
  role.transfer = { to: peer.server.id, until, isAsked: false };
  output.result = { kind: 'begun' };
}

function votersAmong({ state }: RaftStep, { peers }: Leading): Peer[] {
  const { configuration } = state.configuration;
  return [...peers.values()].filter(({ server }) => isVoter(configuration, server.id));
}

function further(best: Peer | undefined, peer: Peer): Peer {
  if (best === undefined) return peer;
  if (peer.match !== best.match) return peer.match > best.match ? peer : best;
  return peer.contactAt > best.contactAt ? peer : best;
}
