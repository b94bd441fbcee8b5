import type { Core } from '../../base/driver.ts';
import type { Leader } from '../election.ts';
import { initialState, type LeaseState, type Move, report, type Step } from './candidate.ts';
import type { Holder, LeaseAction, LeaseInput, LeaseSettings } from './messages.ts';
import { onAnswer, onSeen, startRequest } from './requests.ts';
import {
  campaign,
  endTerm,
  finishHandOver,
  forgetOldSigns,
  handOver,
  isLeaving,
  moveOfRole,
  onHolderGone,
  stepDown,
} from './roles.ts';

/**
 * Decides when this controller takes, renews and releases the Lease, and until when it leads. Only the
 * changes of the Lease that it has seen, and its own clock, show whether another leader is alive
 * (docs/adr/0010).
 */
export interface LeaseCore extends Core<LeaseInput, LeaseAction> {
  /** The known leader. This controller only while it leads. */
  leader(): Leader | undefined;
  /** The claim of the holder, which may be this controller. */
  claim(): string | undefined;
}

export function createLeaseCore(settings: LeaseSettings): LeaseCore {
  const state = initialState();
  return {
    step(input, now, random) {
      if (state.role.kind === 'ended') return [];
      const step: Step = { state, settings, now, random, actions: [] };
      passTime(step);
      handle(step, input);
      makeMove(step);
      reportHolder(step);
      followHolder(step);
      if (hasEnded(state)) step.actions.push({ kind: 'ended' });
      return step.actions;
    },
    nextWake: () => nextWake(state, settings),
    leader: () => leader(state, settings),
    claim: () => claim(state),
  };
}

/** Comes before the input, because the process may have been paused for a long time (S44). */
function passTime(step: Step): void {
  const { state, now } = step;
  const { role } = state;
  if (role.kind === 'leading' && role.until <= now) endTerm(step, 'lapsed');
  if (role.kind === 'handing-over' && role.endsAt <= now) finishHandOver(state);
  forgetOldSigns(step);
}

function handle(step: Step, input: LeaseInput): void {
  switch (input.kind) {
    case 'wake':
      return;
    case 'campaign':
      return campaign(step, input.claim);
    case 'step-down':
      return stepDown(step);
    case 'seen':
      return onSeen(step, input.sight);
    case 'holder-gone':
      return onHolderGone(step, input.holder);
    case 'holder-silent':
      step.state.silent = { holder: input.holder, at: step.now };
      return;
    case 'hand-over':
      return handOver(step);
    default:
      return onAnswer(step, input);
  }
}

function makeMove(step: Step): void {
  const { state, settings, now } = step;
  const move = nextMove(state, settings);
  if (move === undefined || move.at > now) return;
  if (move.kind === 'end') finishHandOver(state);
  else startRequest(step, move);
}

function nextMove(state: LeaseState, settings: LeaseSettings): Move | undefined {
  if (state.request !== undefined) return undefined;
  const move = moveOfRole(state, settings);
  return move && { ...move, at: Math.max(move.at, state.pausedUntil) };
}

function nextWake(state: LeaseState, settings: LeaseSettings): number | undefined {
  const { role } = state;
  const times: number[] = [];
  if (role.kind === 'leading') times.push(role.until);
  if (role.kind === 'handing-over') times.push(role.endsAt);
  const move = nextMove(state, settings);
  if (move !== undefined) times.push(move.at);
  return times.length === 0 ? undefined : Math.min(...times);
}

/** The leader still counts as the holder while it recreates a deleted Lease. */
function reportHolder(step: Step): void {
  const { state, settings, now } = step;
  const lease = state.known?.lease;
  if (lease === undefined && state.role.kind === 'leading') return;
  const holder = lease?.holder;
  if (state.holder?.identity === holder) return;
  state.holder = holder === undefined ? undefined : { identity: holder, since: now };
  report(step, { kind: 'holder', holder, isUs: holder === settings.identity });
}

function followHolder(step: Step): void {
  const { state, settings, actions } = step;
  const holder = otherHolder(state, settings);
  const { following } = state;
  if (following?.identity === holder?.identity && following?.peer === holder?.peer) return;
  state.following = holder;
  actions.push({ kind: 'follow', holder });
}

function otherHolder({ role, known }: LeaseState, { identity }: LeaseSettings): Holder | undefined {
  if (isLeaving(role)) return undefined;
  const { holder, peer } = known?.lease ?? {};
  if (holder === undefined || peer === undefined || holder === identity) return undefined;
  return { identity: holder, peer };
}

function hasEnded({ role }: LeaseState): boolean {
  return role.kind === 'ended';
}

function leader({ role, holder }: LeaseState, settings: LeaseSettings): Leader | undefined {
  if (holder === undefined) return undefined;
  const isUs = holder.identity === settings.identity;
  return isUs && role.kind !== 'leading' ? undefined : { ...holder, isUs };
}

function claim({ known }: LeaseState): string | undefined {
  const { holder, claim } = known?.lease ?? {};
  return holder === undefined ? undefined : claim;
}
