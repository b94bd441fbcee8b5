import { LEFT, type Merged } from '../core/gossip-io.ts';
import {
  broadcastMessage,
  isThere,
  type KnownMember,
  type SerfCoreState,
  type SerfStep,
  tellSerfChange,
} from './known-members.ts';
import type { Join, Leave, SerfState } from './serf-io.ts';

/**
 * A member has joined. Returns whether that is news, which must be passed on (serf, handleNodeJoinIntent).
 */
export function handleJoin(step: SerfStep, { kind, time, node }: Join): boolean {
  const { members, clock } = step.state;
  clock.witness(time);
  const known = members.get(node);
  if (known === undefined) return remember(step, node, kind, time);
  if (time <= known.statusTime) return false;
  known.statusTime = time;
  // It has come back since it left.
  if (known.status === 'leaving' && !isOurLeave(step, known)) known.status = 'alive';
  return true;
}

/**
 * A member is leaving, or another one says so for it. Returns whether that is news, which must be passed on (serf,
 * handleNodeLeaveIntent).
 */
export function handleLeave(step: SerfStep, { kind, time, node }: Leave): boolean {
  const { members, clock, me, leaving } = step.state;
  clock.witness(time);
  const known = members.get(node);
  if (known === undefined) return remember(step, node, kind, time);
  if (time <= known.statusTime) return false;
  if (known === me && leaving.kind === 'no') {
    // It is about an earlier process with our name.
    sayJoin(step);
    return false;
  }
  known.statusTime = time;
  if (known.status === 'alive') known.status = 'leaving';
  if (known.status === 'failed') {
    known.status = 'left';
    tellSerfChange(step, 'left', known);
  }
  return true;
}

/** Announces this member, with a later time than all earlier news about it. */
function sayJoin(step: SerfStep): void {
  const { clock, me } = step.state;
  const join: Join = { kind: 'join', time: clock.increment(), node: me.node };
  handleJoin(step, join);
  broadcastMessage(step, join);
}

/** Applies an intent that came before the member itself was known. */
export function applyIntent({ state }: SerfStep, known: KnownMember): void {
  const intent = state.intents.get(known.node);
  if (intent === undefined) return;
  known.statusTime = intent.time;
  if (intent.kind === 'leave') known.status = 'leaving';
}

export function forgetIntents({ state, settings, now }: SerfStep): void {
  for (const [node, { heardAt }] of state.intents) {
    if (now - heardAt > settings.recentIntentTimeoutMs) state.intents.delete(node);
  }
}

function remember(step: SerfStep, node: string, kind: 'join' | 'leave', time: number): boolean {
  const { state, settings, now } = step;
  const older = state.intents.get(node);
  if (older === undefined && state.intents.size >= settings.mostIntents) return false;
  if (older !== undefined && older.time >= time) return false;
  state.intents.set(node, { kind, time, heardAt: now });
  return true;
}

function isOurLeave({ state }: SerfStep, known: KnownMember): boolean {
  return known === state.me && state.leaving.kind !== 'no';
}

/** What this member knows (serf, LocalState). */
export function ownState({ members, clock }: SerfCoreState): SerfState {
  const all = [...members.values()];
  return {
    time: clock.time,
    statusTimes: new Map(all.map(({ node, statusTime }) => [node, statusTime])),
    left: all.filter(({ status }) => status === 'left').map(({ node }) => node),
  };
}

/** Takes what another member knows. After its own join, this member announces itself (serf, MergeRemoteState, Join). */
export function handleState(step: SerfStep, { userState, isOurJoin }: Merged): void {
  const { state, settings, actions } = step;
  const theirs = settings.codec.decodeState(userState);
  if (theirs === undefined) actions.push({ kind: 'unreadable' });
  else merge(step, theirs);
  if (isOurJoin && state.leaving.kind === 'no') sayJoin(step);
}

function merge(step: SerfStep, theirs: SerfState): void {
  // Their clock shows the time of the next message, which does not exist yet.
  step.state.clock.witness(theirs.time - 1);
  const left = new Set(theirs.left);
  for (const node of left) {
    // The state does not include the time of leaving. It is later than everything known about the member.
    const time = (theirs.statusTimes.get(node) ?? 0) + 1;
    handleLeave(step, { kind: 'leave', time, node });
  }
  for (const [node, time] of theirs.statusTimes) {
    if (!left.has(node)) handleJoin(step, { kind: 'join', time, node });
  }
}

const INTENT = 'intent';

/** Announces that this member will leave, then that it has left, so that it does not count as failed (serf, Leave). */
export function beginToLeave(step: SerfStep): void {
  const { state, settings, now } = step;
  if (state.leaving.kind !== 'no') return;
  state.leaving = { kind: 'intent', until: now + settings.broadcastTimeoutMs };
  const { node } = state.me;
  const leave = { kind: 'leave', time: state.clock.increment(), node } as const;
  handleLeave(step, leave);
  const others = [...state.members.values()].filter((known) => known !== state.me);
  if (others.some(isThere)) broadcastMessage(step, leave, INTENT);
  else goBelow(step);
}

/** One of the two messages has been sent often enough. */
export function handleTold(step: SerfStep, token: string): void {
  const { kind } = step.state.leaving;
  if (kind === 'intent' && token === INTENT) goBelow(step);
  if (kind === 'gone' && token === LEFT) linger(step);
}

export function leaveOn(step: SerfStep): void {
  const { state, now, actions } = step;
  const { leaving } = state;
  if (leaving.kind === 'no' || leaving.kind === 'left' || leaving.until > now) return;
  if (leaving.kind === 'intent') return goBelow(step);
  if (leaving.kind === 'gone') return linger(step);
  state.leaving = { kind: 'left' };
  state.me.status = 'left';
  actions.push({ kind: 'left' });
}

function goBelow({ state, settings, now, below }: SerfStep): void {
  state.leaving = { kind: 'gone', until: now + settings.broadcastTimeoutMs };
  below.push({ kind: 'leave' });
}

function linger({ state, settings, now }: SerfStep): void {
  state.leaving = { kind: 'lingering', until: now + settings.leavePropagateMs };
}
