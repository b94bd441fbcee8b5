import type { Request, Response } from '../raft-messages.ts';
import type { KeptState } from '../storage/kept-state.ts';
import { takeAnswer, takeFailure } from './answers.ts';
import { proposeConfChange, refusalOf } from './conf-change.ts';
import { votersOf } from './configuration.ts';
import { answerPreVote, answerTimeoutNow, answerVote, beginElection } from './elections.ts';
import { answerAppend, answerInstall, compact } from './following.ts';
import { beginTransfer, lead, leaderWakesAt, passTime, propose, quorumEndsAt } from './leading.ts';
import { configurationAt, lastIndexOf, restoreLog } from './log.ts';
import type { RaftInput, RaftOutput, RaftSettings, RaftStatus } from './raft-io.ts';
import {
  type Leading,
  type OutputDraft,
  type RaftState,
  type RaftStep,
  waitForElection,
} from './roles.ts';

/**
 * One server of a Raft cluster, with the protocol of hashicorp/raft, version 3. Pure: no I/O, no clock. It takes what
 * has happened, and returns what to write and send (docs/adr/0015).
 */
export interface Raft {
  /** `now` in monotonic milliseconds, never less than before; `random` from 0 to 1. */
  step(input: RaftInput, now: number, random: number): RaftOutput;
  /** When to call `step` with `wake`, if there is no other input before. Infinity: never. */
  nextWake(): number;
  status(): RaftStatus;
}

/** Starts a server with the state that it kept. */
export function createRaft(
  settings: RaftSettings,
  kept: KeptState,
  now: number,
  random: number,
): Raft {
  const state = initialState(kept);
  waitForElection({ state, settings, now, random, output: draft() });
  // The only voter need not wait for an election timeout.
  const [voter, ...others] = votersOf(state.configuration.configuration);
  if (voter?.id === settings.id && others.length === 0) state.electionAt = now;
  return {
    step(input, at, number) {
      const output = draft();
      run({ state, settings, now: at, random: number, output }, input);
      return finished(output);
    },
    nextWake: () =>
      state.role.kind === 'leader' ? leaderWakesAt(state, settings, state.role) : state.electionAt,
    status: () => statusOf(state, settings),
  };
}

function initialState(kept: KeptState): RaftState {
  const log = restoreLog(kept);
  return {
    ...kept.hardState,
    role: { kind: 'follower' },
    leader: undefined,
    heardAt: Number.NEGATIVE_INFINITY,
    electionAt: 0,
    log,
    commit: log.snapshot?.lastIndex ?? 0,
    configuration: configurationAt(log, lastIndexOf(log)),
    calls: new Map(),
    callCount: 0,
  };
}

function draft(): OutputDraft {
  return {
    persist: {},
    requests: [],
    responses: [],
    installed: undefined,
    committed: [],
    result: undefined,
  };
}

function finished(output: OutputDraft): RaftOutput {
  const isNothing = Object.keys(output.persist).length === 0;
  return { ...output, persist: isNothing ? undefined : output.persist };
}

function run(step: RaftStep, input: RaftInput): void {
  const { state, output } = step;
  const { term, votedFor } = state;
  passTime(step);
  take(step, input);
  if (state.role.kind !== 'leader' && step.now >= state.electionAt) beginElection(step);
  lead(step);
  if (state.term !== term || state.votedFor !== votedFor) {
    output.persist.hardState = { term: state.term, votedFor: state.votedFor };
  }
}

function take(step: RaftStep, input: RaftInput): void {
  switch (input.kind) {
    case 'wake':
      return;
    case 'request': {
      const response = answer(step, input.from, input.request);
      step.output.responses.push({ call: input.call, response });
      return;
    }
    case 'answered':
      return takeAnswer(step, input.id, input.from, input.response);
    case 'failed':
      return takeFailure(step, input.id);
    case 'leader-gone':
      return onLeaderExit(step, input.leader);
    case 'propose':
      return propose(step, input.entry, input.data);
    case 'change':
      return proposeConfChange(step, input.change);
    case 'transfer':
      return beginTransfer(step, input.to);
    case 'compact':
      return compact(step, input.index, input.data);
  }
}

function answer(step: RaftStep, from: string, request: Request): Response {
  switch (request.kind) {
    case 'append-entries':
      return answerAppend(step, from, request);
    case 'request-vote':
      return answerVote(step, from, request);
    case 'request-pre-vote':
      return answerPreVote(step, from, request);
    case 'install-snapshot':
      return answerInstall(step, from, request);
    case 'timeout-now':
      return answerTimeoutNow(step, from);
  }
}

/** Starts an election after a short random time, so that not all servers start one at once. */
function onLeaderExit({ state, settings, now, random }: RaftStep, leader: string): void {
  if (state.role.kind !== 'follower' || state.leader !== leader) return;
  state.leader = undefined;
  state.electionAt = Math.min(state.electionAt, now + settings.heartbeatMs * random);
}

export function statusOf(state: RaftState, settings: RaftSettings): RaftStatus {
  const { term, role, leader, heardAt, commit, log, configuration } = state;
  const isFollowing = role.kind === 'follower' && leader !== undefined;
  return {
    term,
    role: role.kind,
    leader,
    heardAt: isFollowing ? heardAt : undefined,
    commit,
    lastIndex: lastIndexOf(log),
    snapshotIndex: log.snapshot?.lastIndex ?? 0,
    configuration: configuration.configuration,
    configurationIndex: configuration.index,
    canChange: refusalOf(state) === undefined,
    transferTo: role.kind === 'leader' ? role.transfer?.to : undefined,
    leadsUntil: role.kind === 'leader' ? leadsUntil(state, settings, role) : undefined,
    peers: role.kind === 'leader' ? peersOf(role) : [],
  };
}

function leadsUntil(
  state: RaftState,
  settings: RaftSettings,
  leading: Leading,
): RaftStatus['leadsUntil'] {
  const isReady = state.commit >= leading.firstIndex;
  const isGoing = leading.transfer?.isAsked === true;
  return isReady && !isGoing ? quorumEndsAt({ state, settings }, leading) : undefined;
}

function peersOf({ peers }: Leading): RaftStatus['peers'] {
  return [...peers].map(([id, { match, contactAt }]) => ({ id, match, contactAt }));
}
