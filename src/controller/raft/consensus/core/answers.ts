import type { Response } from '../raft-messages.ts';
import { takePreVote, takeVote } from './elections.ts';
import { isHeartbeat, loseTouch, takeAppendAnswer, takeInstallAnswer } from './replicating.ts';
import { becomeFollower, type Call, type Peer, type RaftStep } from './roles.ts';

/** Answers to requests from an earlier role are ignored. */
export function takeAnswer(
  step: RaftStep,
  id: number,
  from: string | undefined,
  response: Response,
): void {
  const call = takeCall(step, id);
  if (call === undefined) return;
  // The address belongs to another server now, or the answer is of the wrong kind.
  const isStrange = from !== undefined && from !== call.to;
  if (isStrange || response.kind !== call.request.kind) return fail(step, call);
  if (response.kind === 'request-pre-vote') return takePreVote(step, call.to, response);
  if (response.kind === 'request-vote') return takeVote(step, call.to, response);
  if (response.kind !== 'timeout-now' && response.term > step.state.term) {
    return becomeFollower(step, response.term);
  }
  const peer = peerOf(step, call);
  if (peer !== undefined) takeFromPeer(step, peer, call, response);
}

export function takeFailure(step: RaftStep, id: number): void {
  const call = takeCall(step, id);
  if (call !== undefined) fail(step, call);
}

function takeCall({ state: { calls } }: RaftStep, id: number): Call | undefined {
  const call = calls.get(id);
  calls.delete(id);
  return call;
}

function peerOf({ state: { role } }: RaftStep, { to }: Call): Peer | undefined {
  return role.kind === 'leader' ? role.peers.get(to) : undefined;
}

function takeFromPeer(
  step: RaftStep,
  peer: Peer,
  { request, sentAt }: Call,
  response: Response,
): void {
  peer.contactAt = Math.max(peer.contactAt, sentAt);
  if (isHeartbeat(request) || request.kind === 'timeout-now') return;
  peer.inFlight -= 1;
  if (request.kind === 'append-entries' && response.kind === 'append-entries') {
    takeAppendAnswer(step, peer, request, response);
  } else if (request.kind === 'install-snapshot' && response.kind === 'install-snapshot') {
    takeInstallAnswer(step, peer, request.lastIndex, response);
  }
}

function fail(step: RaftStep, call: Call): void {
  const { role } = step.state;
  const peer = peerOf(step, call);
  if (role.kind !== 'leader' || peer === undefined || isHeartbeat(call.request)) return;
  if (call.request.kind === 'timeout-now') role.transfer = undefined;
  else {
    peer.inFlight -= 1;
    loseTouch(step, peer);
  }
}
