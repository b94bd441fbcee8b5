import type { Endpoint, Message, PushPull } from '../messages.ts';
import type { SerfInput } from '../serf/serf-io.ts';
import { encodeMessage } from '../wire/message-codec.ts';
import type { PushPullMessage } from '../wire/stream-messages.ts';
import { GossipWireError, malformed } from '../wire/wire-error.ts';
import type { NodeReport } from './node-deps.ts';

export interface IntakeDeps {
  readonly report: (report: NodeReport) => void;
  readonly feed: (input: SerfInput) => void;
  /** Room for messages in a packet. */
  readonly packetBytes: number;
}

export function handleMessages(
  { report, feed, packetBytes }: IntakeDeps,
  from: Endpoint,
  messages: readonly Message[],
): void {
  const { fit, faults } = fittingMessages(messages, packetBytes);
  reportFaults(report, from, faults);
  if (fit.length > 0) feed({ kind: 'packet', from, messages: fit });
}

/** The valid part of a push/pull. */
export function takeState(
  { report, packetBytes }: Omit<IntakeDeps, 'feed'>,
  from: Endpoint,
  { state, refused = 0 }: PushPullMessage,
): PushPullMessage['state'] {
  const { fit, faults } = fittingNodes(state, packetBytes);
  reportFaults(report, from, faults);
  if (refused > 0) reportFaults(report, from, [malformed(`${refused} invalid nodes`)]);
  return fit;
}

export function reportFaults(
  report: (report: NodeReport) => void,
  from: Endpoint,
  faults: readonly GossipWireError[],
): void {
  for (const error of faults) report({ kind: 'dropped', reason: error.fault, from, error });
}

/** The overhead of a message within a compound. */
const BYTES_IN_COMPOUND = 2;

/** The size of an encoded message, in bytes. */
export function sizeOf(message: Message): number {
  return encodeMessage(message).length;
}

/** The accepted part of some input, and the reasons against the rest. */
interface Fitting<Of> {
  readonly fit: Of;
  readonly faults: readonly GossipWireError[];
}

/** Refuses messages that are too large for a packet, because they could never be passed on. */
function fittingMessages(
  messages: readonly Message[],
  packetBytes: number,
): Fitting<readonly Message[]> {
  return split(messages, (message) => message, packetBytes);
}

/** The same for the nodes of a push/pull. */
function fittingNodes(state: PushPull, packetBytes: number): Fitting<PushPull> {
  const { fit, faults } = split(state.nodes, (node) => ({ ...node, kind: 'alive' }), packetBytes);
  return { fit: { ...state, nodes: fit }, faults };
}

function split<One>(
  all: readonly One[],
  messageOf: (one: One) => Message,
  packetBytes: number,
): Fitting<readonly One[]> {
  const fits = (one: One) => sizeOf(messageOf(one)) + BYTES_IN_COMPOUND <= packetBytes;
  const fit = all.filter(fits);
  const faults = Array.from(
    { length: all.length - fit.length },
    () => new GossipWireError('too-large', 'does not fit into a packet'),
  );
  return { fit, faults };
}
