import type { Random } from '../../../../shared/base/clock.ts';
import type { Endpoint, Message, RemoteNode } from '../messages.ts';
import { exchangeOn, handlePushed, merge, push } from './exchange.ts';
import type { Broadcast, GossipAction, GossipInput } from './gossip-io.ts';
import {
  addGossipReport,
  type GossipState,
  type GossipStep,
  initialGossipState,
  toRemote,
} from './member-list.ts';
import {
  announce,
  endSuspicions,
  handleAlive,
  handleDead,
  handleSuspect,
  isRefutable,
  leave,
  suspicionEnd,
} from './membership.ts';
import {
  endRelays,
  handleAckForOther,
  handleAckOfProbe,
  handleIndirectPing,
  handleNack,
  handlePing,
  handleStreamAck,
  handleStreamPing,
  nextProbeStep,
  probeOn,
} from './probing.ts';
import { gossipOn, nextGossip } from './sending.ts';
import type { GossipSettings } from './settings.ts';

/**
 * Failure detection by the rules of SWIM and Lifeguard, as in hashicorp/memberlist. Pure: no I/O, no clock.
 */
export interface GossipCore {
  /** `now` in monotonic milliseconds, never less than before. */
  step(input: GossipInput, now: number): GossipAction[];
  /** When to call `step` with `wake`, if there is no other input before. */
  nextWake(): number | undefined;
  /** All known members, this one first. Those that are dead or have left stay for a while. */
  members(): RemoteNode[];
}

export function createGossipCore(
  settings: GossipSettings,
  now: number,
  random: Random,
): GossipCore {
  const state = initialGossipState(settings, now, random);
  announce({ state, settings, random, now, actions: [] });
  return {
    step(input, at) {
      const step: GossipStep = { state, settings, random, now: at, actions: [] };
      allowForStall(step);
      take(step, input);
      passTime(step);
      // Only on a wake, so that news that come together are sent together.
      if (input.kind === 'wake') gossipOn(step);
      const wake = nextWake(state);
      state.wantedWake = wake === undefined ? undefined : Math.max(wake, at);
      return step.actions;
    },
    nextWake: () => state.wantedWake,
    members: () => [...state.members.values()].map(toRemote),
  };
}

/** Runs after the input was taken: a member that is about to be suspected may just have answered. */
function passTime(step: GossipStep): void {
  endRelays(step);
  endSuspicions(step);
  probeOn(step);
  exchangeOn(step);
}

function nextWake(state: GossipState): number | undefined {
  const probe = nextProbeStep(state);
  const gossip = nextGossip(state);
  let next = Math.min(probe ?? Infinity, gossip ?? Infinity);
  for (const { endsAt } of state.relays.values()) next = Math.min(next, endsAt);
  for (const { status } of state.order) {
    if (status.kind !== 'suspect') continue;
    next = Math.min(next, Math.max(suspicionEnd(status.suspicion), state.judgeAt));
  }
  if (state.order.length > 0) next = Math.min(next, state.pushPullAt);
  return next === Infinity ? undefined : next;
}

function take(step: GossipStep, input: GossipInput): void {
  switch (input.kind) {
    case 'wake':
      return;
    case 'packet':
      for (const message of input.messages) hear(step, input.from, message);
      return;
    case 'join':
      return push(step, input.to, true);
    case 'pushed':
      return handlePushed(step, input.connection, input.state);
    case 'pulled':
      return merge(step, input.state, input.isJoin);
    case 'stream-pinged':
      return handleStreamPing(step, input.connection, input.ping);
    case 'stream-acked':
      return handleStreamAck(step, input.sequence);
    case 'broadcast':
      return broadcast(step, input);
    case 'describe':
      return describe(step, input.meta);
    case 'leave':
      return leave(step);
  }
}

function hear(step: GossipStep, from: Endpoint, message: Message): void {
  if ('incarnation' in message && !isRefutable(message.incarnation)) return;
  switch (message.kind) {
    case 'ping':
      return handlePing(step, from, message);
    case 'indirect-ping':
      return handleIndirectPing(step, from, message);
    case 'ack':
      if (!handleAckOfProbe(step, message)) handleAckForOther(step, message);
      return;
    case 'nack':
      return handleNack(step, message);
    case 'alive':
      return handleAlive(step, message);
    case 'suspect':
      return handleSuspect(step, message);
    case 'dead':
      return handleDead(step, message);
    case 'user':
      step.actions.push({ kind: 'user', payload: message.payload });
      return;
    case 'error':
      return;
  }
}

function broadcast({ state, settings, actions }: GossipStep, { payload, token }: Broadcast): void {
  const message = { kind: 'user', payload } as const;
  const bytes = settings.sizeOf(message);
  const finished = state.queue.add({ message, about: undefined, bytes, token });
  for (const told of finished) actions.push({ kind: 'told', token: told });
}

function describe(step: GossipStep, meta: Uint8Array): void {
  const { me } = step.state;
  if (step.state.isLeaving) return;
  me.incarnation += 1;
  me.meta = meta;
  announce(step);
}

/**
 * Time in which this process was paused does not count against other members. Memberlist counts it, and then declares
 * members dead whose answers it has not read yet.
 */
function allowForStall(step: GossipStep): void {
  const { state, settings, now } = step;
  const { wantedWake, probe } = state;
  if (wantedWake === undefined) return;
  const ms = now - wantedWake;
  if (ms <= settings.stallMs) return;
  // The packets that came in the meantime must be read first.
  const readMs = settings.probeTimeoutMs;
  state.judgeAt = now + readMs;
  if (probe !== undefined) {
    const { indirectAt, endsAt } = probe;
    state.probe = { ...probe, indirectAt: indirectAt + ms + readMs, endsAt: endsAt + ms + readMs };
  }
  for (const member of state.order) {
    const { status } = member;
    if (status.kind !== 'suspect') continue;
    const suspicion = { ...status.suspicion, since: status.suspicion.since + ms };
    member.status = { ...status, suspicion };
  }
  addGossipReport(step, { kind: 'stalled', ms: Math.round(ms) });
}
