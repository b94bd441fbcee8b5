import type { Ack, Endpoint, IndirectPing, Nack, Ping } from '../messages.ts';
import type { ConnectionId } from './gossip-io.ts';
import {
  addGossipReport,
  adjustAwareness,
  choose,
  type GossipStep,
  isGone,
  type Member,
  type Relay,
  shuffled,
} from './member-list.ts';
import { handleSuspect } from './membership.ts';
import { ownSource, send, sendAlone } from './sending.ts';

/** The protocol version from which members answer nacks. */
const NACK_SINCE = 4;
/** The protocol version from which members answer pings over TCP. */
const STREAM_PING_SINCE = 3;

/** Probes one member at a time, in turn (memberlist, probe and probeNode). */
export function probeOn(step: GossipStep): void {
  endProbe(step);
  askOthers(step);
  const { state, settings, now } = step;
  if (state.probe !== undefined || state.probeAt > now) return;
  state.probeAt = now + settings.probeEveryMs;
  const member = takeNextInOrder(step);
  if (member !== undefined) beginProbe(step, member);
}

/** When `probeOn` has something to do. */
export function nextProbeStep({ probe, order, probeAt }: GossipStep['state']): number | undefined {
  if (probe === undefined) return order.length === 0 ? undefined : probeAt;
  return probe.askedOthers ? probe.endsAt : Math.min(probe.indirectAt, probe.endsAt);
}

function beginProbe(step: GossipStep, member: Member): void {
  const { state, settings, now } = step;
  const ping = createPing(step, member.node);
  state.probe = {
    sequence: ping.sequence,
    member,
    incarnation: member.incarnation,
    indirectAt: now + settings.probeTimeoutMs,
    endsAt: now + settings.probeEveryMs * (state.unhealthy + 1),
    missingNacks: undefined,
    askedOthers: false,
    isReachedByStream: false,
  };
  if (member.status.kind === 'alive') return send(step, member.endpoint, member.node, ping);
  // Tells a suspect about the suspicion, so that it can refute at once.
  const { node, incarnation } = member;
  const accusation = { kind: 'suspect', incarnation, node, from: settings.node } as const;
  sendAlone(step, member, [ping, accusation]);
}

/** Creates our own ping. The caller sends it. */
function createPing(step: GossipStep, node: string): Ping {
  const { state } = step;
  state.sequence = (state.sequence + 1) >>> 0;
  return { kind: 'ping', sequence: state.sequence, node, source: ownSource(step) };
}

/** Tries other ways after a missing ack: through other members, and over TCP. */
function askOthers(step: GossipStep): void {
  const { state, settings, now, random, actions } = step;
  const { probe } = state;
  if (probe === undefined || probe.askedOthers || probe.indirectAt > now) return;
  const { member, sequence } = probe;
  const helpers = state.order.filter((one) => one !== member && one.status.kind === 'alive');
  const chosen = choose(helpers, settings.indirectProbes, random);
  for (const helper of chosen) {
    send(step, helper.endpoint, helper.node, {
      kind: 'indirect-ping',
      sequence,
      target: member.endpoint,
      node: member.node,
      wantsNack: sendsNacks(helper),
      source: ownSource(step),
    });
  }
  const nacks = chosen.filter(sendsNacks).length;
  state.probe = { ...probe, askedOthers: true, missingNacks: nacks === 0 ? undefined : nacks };
  if (member.versions[1] < STREAM_PING_SINCE) return;
  const ping: Ping = { kind: 'ping', sequence, node: member.node, source: ownSource(step) };
  actions.push({ kind: 'stream-ping', to: member.endpoint, ping });
}

function sendsNacks({ versions }: Member): boolean {
  return versions[1] >= NACK_SINCE;
}

/** The probe has failed. If the members that were asked to help are silent too, the problem may be ours. */
function endProbe(step: GossipStep): void {
  const { state, settings, now } = step;
  const { probe } = state;
  if (probe === undefined || probe.endsAt > now) return;
  state.probe = undefined;
  const { node } = probe.member;
  if (probe.isReachedByStream) {
    adjustAwareness(step, -1);
    return addGossipReport(step, { kind: 'reached-by-stream', node });
  }
  adjustAwareness(step, probe.missingNacks ?? 1);
  const { incarnation } = probe;
  handleSuspect(step, { kind: 'suspect', incarnation, node, from: settings.node });
}

/** Returns whether it answers our probe. */
export function handleAckOfProbe(step: GossipStep, { sequence }: Ack): boolean {
  const { state } = step;
  if (state.probe?.sequence !== sequence) return false;
  state.probe = undefined;
  adjustAwareness(step, -1);
  return true;
}

export function handleNack({ state }: GossipStep, { sequence }: Nack): void {
  const { probe } = state;
  if (probe?.sequence !== sequence || probe.missingNacks === undefined) return;
  state.probe = { ...probe, missingNacks: Math.max(0, probe.missingNacks - 1) };
}

export function handleStreamAck({ state }: GossipStep, sequence: number): void {
  const { probe } = state;
  if (probe?.sequence === sequence) state.probe = { ...probe, isReachedByStream: true };
}

/** Each member has its turn once in a round. After a round, members that are long gone are forgotten. */
function takeNextInOrder(step: GossipStep): Member | undefined {
  const { state } = step;
  for (let looked = 0; looked <= state.order.length; looked += 1) {
    if (state.nextInOrder >= state.order.length) beginRound(step);
    const member = state.order[state.nextInOrder];
    state.nextInOrder += 1;
    if (member !== undefined && !isGone(member)) return member;
  }
  return undefined;
}

function beginRound({ state, settings, now, random }: GossipStep): void {
  state.nextInOrder = 0;
  const isKept = (member: Member) =>
    !isGone(member) || now - member.status.since <= settings.gossipToDeadMs;
  for (const member of state.order) if (!isKept(member)) state.members.delete(member.node);
  state.order = shuffled(state.order.filter(isKept), random);
}

const NOTHING = new Uint8Array();

/** Answers a ping, unless it is for a member with another name. */
export function handlePing(step: GossipStep, from: Endpoint, ping: Ping): void {
  if (!isForUs(step, ping)) return;
  send(step, ping.source ?? from, ping.source?.node, ackOf(ping));
}

export function handleStreamPing(step: GossipStep, connection: ConnectionId, ping: Ping): void {
  if (isForUs(step, ping)) step.actions.push({ kind: 'stream-ack', connection, ack: ackOf(ping) });
}

/** Pings a member on behalf of another one. */
export function handleIndirectPing(step: GossipStep, from: Endpoint, asked: IndirectPing): void {
  const { state, settings, now } = step;
  const ping = createPing(step, asked.node);
  state.relays.set(ping.sequence, {
    sequence: asked.sequence,
    to: asked.source ?? from,
    asker: asked.source?.node,
    wantsNack: asked.wantsNack,
    endsAt: now + settings.probeTimeoutMs,
  });
  send(step, asked.target, asked.node, ping);
}

export function handleAckForOther(step: GossipStep, { sequence }: Ack): void {
  const relay = step.state.relays.get(sequence);
  if (relay === undefined) return;
  step.state.relays.delete(sequence);
  answer(step, relay, 'ack');
}

/** Sends a nack, which shows that this member works and only the pinged one is silent. */
export function endRelays(step: GossipStep): void {
  const { relays } = step.state;
  for (const [sequence, relay] of relays) {
    if (relay.endsAt > step.now) continue;
    relays.delete(sequence);
    if (relay.wantsNack) answer(step, relay, 'nack');
  }
}

function answer(step: GossipStep, { sequence, to, asker }: Relay, kind: 'ack' | 'nack'): void {
  const message =
    kind === 'ack' ? ({ kind, sequence, payload: NOTHING } as const) : { kind, sequence };
  send(step, to, asker, message);
}

function isForUs({ settings }: GossipStep, { node }: Ping): boolean {
  return node === '' || node === settings.node;
}

function ackOf({ sequence }: Ping): Ack {
  return { kind: 'ack', sequence, payload: NOTHING };
}
