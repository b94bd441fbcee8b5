import type { Endpoint, Message, Ping } from '../messages.ts';
import { COMPOUND_BYTES } from './broadcast-queue.ts';
import { choose, type GossipState, type GossipStep, type Member } from './member-list.ts';
import { retransmits } from './settings.ts';

/** The protocol version from which members understand checksums. */
const CHECKSUM_SINCE = 5;

/** Sends a message, and fills the packet with waiting broadcasts (memberlist, sendMsg). */
export function send(
  step: GossipStep,
  to: Endpoint,
  node: string | undefined,
  message: Message,
): void {
  const { state, settings, actions } = step;
  const room = settings.packetBytes - settings.sizeOf(message) - COMPOUND_BYTES;
  const messages = [message, ...takeBroadcasts(step, room)];
  const member = node === undefined ? undefined : state.members.get(node);
  actions.push({ kind: 'send', to, messages, hasChecksum: understandsChecksums(member) });
}

/** Sends a packet of these messages alone. */
export function sendAlone({ actions }: GossipStep, to: Member, messages: readonly Message[]): void {
  const hasChecksum = understandsChecksums(to);
  actions.push({ kind: 'send', to: to.endpoint, messages, hasChecksum });
}

/** The waiting broadcasts that fit into `bytes`. */
function takeBroadcasts(step: GossipStep, bytes: number): readonly Message[] {
  const { state, settings, actions } = step;
  if (state.queue.size === 0) return [];
  const limit = retransmits(settings, state.order.length + 1);
  const { messages, finished } = state.queue.take(bytes, limit);
  for (const token of finished) actions.push({ kind: 'told', token });
  return messages;
}

export function ownSource({ settings }: GossipStep): NonNullable<Ping['source']> {
  return { node: settings.node, ...settings.endpoint };
}

function understandsChecksums(member: Member | undefined): boolean {
  return member !== undefined && member.versions[1] >= CHECKSUM_SINCE;
}

/** Sends waiting broadcasts to some random members (memberlist, gossip). */
export function gossipOn(step: GossipStep): void {
  const { state, settings, now, random } = step;
  if (state.gossipAt > now || state.queue.size === 0) return;
  const listeners = state.order.filter((member) => isListener(step, member));
  state.gossipAt = now + settings.gossipEveryMs;
  for (const member of choose(listeners, settings.gossipFanOut, random)) {
    const messages = takeBroadcasts(step, settings.packetBytes);
    if (messages.length === 0) return;
    sendAlone(step, member, messages);
  }
}

/** Undefined if there is nothing to send, or no one to send it to. */
export function nextGossip({ queue, order, gossipAt }: GossipState): number | undefined {
  if (queue.size === 0) return undefined;
  return order.some(({ status }) => status.kind !== 'left') ? gossipAt : undefined;
}

/** Members that were just declared dead are included, so that they can refute. */
function isListener({ settings, now }: GossipStep, { status }: Member): boolean {
  if (status.kind === 'left') return false;
  return status.kind !== 'dead' || now - status.since <= settings.gossipToDeadMs;
}
