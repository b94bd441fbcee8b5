import type {
  PreVoteResponse,
  RequestPreVote,
  RequestVote,
  TimeoutNowResponse,
  VoteResponse,
} from '../raft-messages.ts';
import { isMajority, isVoter, votersOf } from './configuration.ts';
import { becomeLeader } from './leading.ts';
import { configurationAt, lastIndexOf, lastTermOf } from './log.ts';
import {
  ask,
  becomeFollower,
  type RaftState,
  type RaftStep,
  takeRole,
  waitForElection,
} from './roles.ts';

/** The election timeout has passed. A server that cannot be elected keeps waiting. */
export function beginElection(step: RaftStep): void {
  const { state, settings } = step;
  state.leader = undefined;
  if (!mayLead(step)) {
    becomeFollower(step, state.term);
    waitForElection(step);
  } else if (settings.preVote) preCampaign(step);
  else campaign(step, { isTransfer: false });
}

/**
 * Whether this server can be elected. It can if it is a voter, or was one before a change that may not be committed:
 * its log may be the only one that is complete enough to win (Raft's dissertation, 4.2.2).
 */
function mayLead({ state, settings }: RaftStep): boolean {
  const { configuration, index } = state.configuration;
  if (isVoter(configuration, settings.id)) return true;
  if (index <= state.commit) return false;
  return isVoter(configurationAt(state.log, index - 1).configuration, settings.id);
}

function preCampaign(step: RaftStep): void {
  const { state, settings, now, random } = step;
  const { id, heartbeatMs } = settings;
  const term = state.term + 1;
  takeRole(step, { kind: 'pre-candidate', term, votes: new Set([id]) });
  // A pre-vote disturbs no one, so it is repeated soon.
  state.electionAt = now + heartbeatMs * (1 + random);
  askVoters(step, (end) => ({ kind: 'request-pre-vote', term, ...end }));
  countPreVotes(step);
}

/** Starts a new term, and votes for itself. */
function campaign(step: RaftStep, { isTransfer }: { readonly isTransfer: boolean }): void {
  const { state, settings } = step;
  state.term += 1;
  state.votedFor = settings.id;
  state.leader = undefined;
  takeRole(step, { kind: 'candidate', votes: new Set([settings.id]) });
  waitForElection(step);
  const { term } = state;
  const leadershipTransfer = isTransfer;
  askVoters(step, (end) => ({ kind: 'request-vote', term, ...end, leadershipTransfer }));
  countVotes(step);
}

function askVoters(step: RaftStep, request: (end: LogEnd) => Parameters<typeof ask>[2]): void {
  const { state, settings } = step;
  const end = { lastIndex: lastIndexOf(state.log), lastTerm: lastTermOf(state.log) };
  for (const voter of votersOf(state.configuration.configuration)) {
    if (voter.id !== settings.id) ask(step, voter, request(end));
  }
}

interface LogEnd {
  readonly lastIndex: number;
  readonly lastTerm: number;
}

export function takePreVote(
  step: RaftStep,
  from: string,
  { term, granted }: PreVoteResponse,
): void {
  const { role } = step.state;
  if (role.kind !== 'pre-candidate') return;
  // A granted pre-vote repeats the proposed term. Only a later term is new.
  if (term > role.term) return becomeFollower(step, term);
  if (!granted) return;
  role.votes.add(from);
  countPreVotes(step);
}

function countPreVotes(step: RaftStep): void {
  const { role, configuration } = step.state;
  if (role.kind !== 'pre-candidate') return;
  if (isMajority(configuration.configuration, role.votes)) campaign(step, { isTransfer: false });
}

export function takeVote(step: RaftStep, from: string, { term, granted }: VoteResponse): void {
  const { role } = step.state;
  if (role.kind !== 'candidate') return;
  if (term > step.state.term) return becomeFollower(step, term);
  if (term < step.state.term) return;
  if (!granted) return tryAgainSoon(step);
  role.votes.add(from);
  countVotes(step);
}

/**
 * If two servers start at the same time, neither may win. They try again after a short time, because they are not
 * waiting for a leader. Without pre-votes a new attempt could disturb the winner.
 */
function tryAgainSoon({ state, settings, now, random }: RaftStep): void {
  if (!settings.preVote) return;
  state.electionAt = Math.min(state.electionAt, now + settings.heartbeatMs * (1 + random));
}

function countVotes(step: RaftStep): void {
  const { role, configuration } = step.state;
  if (role.kind !== 'candidate') return;
  if (isMajority(configuration.configuration, role.votes)) becomeLeader(step);
}

/**
 * Gives one vote in each term, to a candidate whose log is not behind ours. The candidate need not be a voter in our
 * configuration: we may lack the change that made it one, and it may need our vote. A removed server cannot disturb,
 * because votes are refused while there is a leader, unless the leader itself asked for the election.
 */
export function answerVote(step: RaftStep, from: string, request: RequestVote): VoteResponse {
  const { state } = step;
  if (!request.leadershipTransfer && hasLeader(step, from)) return vote(state, false);
  if (request.term > state.term) becomeFollower(step, request.term);
  const isFree = state.votedFor === undefined || state.votedFor === from;
  const granted = request.term === state.term && isFree && isUpToDate(state, request);
  if (!granted) return vote(state, false);
  state.votedFor = from;
  waitForElection(step);
  return vote(state, true);
}

function vote({ term }: RaftState, granted: boolean): VoteResponse {
  return { kind: 'request-vote', term, granted };
}

/** A pre-vote changes neither the term nor a timer. */
export function answerPreVote(
  step: RaftStep,
  from: string,
  request: RequestPreVote,
): PreVoteResponse {
  const { state } = step;
  const granted =
    request.term >= state.term && !hasLeader(step, from) && isUpToDate(state, request);
  return { kind: 'request-pre-vote', term: granted ? request.term : state.term, granted };
}

function hasLeader({ state, settings, now }: RaftStep, from: string): boolean {
  if (state.role.kind === 'leader') return true;
  if (state.leader === undefined || state.leader === from) return false;
  return now < state.heardAt + settings.electionMinMs;
}

/** Whether a log is at least as complete as ours: by its last term, then by its length (Raft, 5.4.1). */
function isUpToDate(
  { log }: RaftState,
  { lastIndex, lastTerm }: { readonly lastIndex: number; readonly lastTerm: number },
): boolean {
  if (lastTerm !== lastTermOf(log)) return lastTerm > lastTermOf(log);
  return lastIndex >= lastIndexOf(log);
}

/** The leader hands over to us. Only the leader can ask for that. */
export function answerTimeoutNow(step: RaftStep, from: string): TimeoutNowResponse {
  if (step.state.leader === from && mayLead(step)) campaign(step, { isTransfer: true });
  return { kind: 'timeout-now' };
}
