import type { Random } from '../../../../shared/base/clock.ts';
import { createGossipCore, type GossipCore } from '../core/gossip-core.ts';
import type { GossipAction } from '../core/gossip-io.ts';
import type { PushPull } from '../messages.ts';
import {
  beginToLeave,
  forgetIntents,
  handleJoin,
  handleLeave,
  handleState,
  handleTold,
  leaveOn,
  ownState,
} from './intents.ts';
import {
  initialSerf,
  type SerfCoreState,
  type SerfSettings,
  type SerfStep,
} from './known-members.ts';
import { forgottenAt, handleChange, reap, reconnect } from './members.ts';
import type { SerfAction, SerfInput, SerfMember } from './serf-io.ts';

/**
 * A member by the rules of hashicorp/serf, a layer above memberlist. It distinguishes members that left from members
 * that failed. Pure: no I/O, no clock.
 */
export interface Serf {
  /** `now` in monotonic milliseconds, never less than before. */
  step(input: SerfInput, now: number): SerfAction[];
  /** When to call `step` with `wake`, if there is no other input before. */
  nextWake(): number | undefined;
  /** All known members, this one first. */
  members(): SerfMember[];
}

export function createSerf(settings: SerfSettings, now: number, random: Random): Serf {
  const state = initialSerf(settings, now);
  const core = createGossipCore(settings.gossip, now, random);
  return {
    step(input, at) {
      if (state.leaving.kind === 'left') return [];
      const step: SerfStep = { state, settings, random, now: at, below: [], actions: [] };
      forgetIntents(step);
      take(step, input);
      tellCore(step, core);
      passTime(step);
      tellCore(step, core);
      return step.actions;
    },
    nextWake: () => nextWake(state, settings, core.nextWake()),
    members: () =>
      [...state.members.values()].map(({ node, endpoint, meta, status }) => ({
        node,
        endpoint,
        meta,
        status,
      })),
  };
}

function take(step: SerfStep, input: SerfInput): void {
  const { state, below } = step;
  if (input.kind === 'leave') return beginToLeave(step);
  if (input.kind === 'describe') state.me.meta = input.meta;
  below.push(input);
}

function passTime(step: SerfStep): void {
  leaveOn(step);
  reap(step);
  reconnect(step);
}

/** Passes inputs to the core below. Its actions may cause further inputs. */
function tellCore(step: SerfStep, core: GossipCore): void {
  for (let input = step.below.shift(); input !== undefined; input = step.below.shift()) {
    for (const action of core.step(input, step.now)) hear(step, action);
  }
}

function hear(step: SerfStep, action: GossipAction): void {
  switch (action.kind) {
    case 'user':
      return handleMessage(step, action.payload);
    case 'member':
      return handleChange(step, action.change, action.member);
    case 'merged':
      return handleState(step, action);
    case 'told':
      return handleTold(step, action.token);
    case 'push-pull':
    case 'pull':
      step.actions.push({ ...action, state: withOurs(step, action.state) });
      return;
    default:
      step.actions.push(action);
  }
}

function withOurs({ state, settings }: SerfStep, below: PushPull): PushPull {
  return { ...below, userState: settings.codec.encodeState(ownState(state)) };
}

/** Passes news on unchanged. */
function handleMessage(step: SerfStep, payload: Uint8Array): void {
  const message = step.settings.codec.decode(payload);
  if (message === undefined) return void step.actions.push({ kind: 'unreadable' });
  const isNews = message.kind === 'join' ? handleJoin(step, message) : handleLeave(step, message);
  if (isNews) step.below.push({ kind: 'broadcast', payload });
}

function nextWake(
  state: SerfCoreState,
  settings: SerfSettings,
  below: number | undefined,
): number | undefined {
  const { leaving, members, reconnectAt } = state;
  if (leaving.kind === 'left') return undefined;
  let next = below ?? Infinity;
  if (leaving.kind !== 'no') next = Math.min(next, leaving.until);
  for (const known of members.values()) {
    next = Math.min(next, forgottenAt(known, settings) ?? Infinity);
    if (known.status === 'failed') next = Math.min(next, reconnectAt);
  }
  return next === Infinity ? undefined : next;
}
