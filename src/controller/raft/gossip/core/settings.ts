import type { Endpoint, Message, Versions } from '../messages.ts';

/** The identity of this member, and the sizes on the wire. */
export interface GossipSettings extends GossipRules {
  /** The name of this member. A later process at the same address has the same name. */
  readonly node: string;
  /** Where other members reach this one, over UDP and TCP. */
  readonly endpoint: Endpoint;
  /** At most 512 bytes. */
  readonly meta: Uint8Array;
  readonly versions: Versions;
  /** The room for messages in a packet, without the label and the encryption. */
  readonly packetBytes: number;
  /** The size of an encoded message, in bytes. */
  sizeOf(message: Message): number;
}

/** Times are milliseconds. The rules are those of memberlist's Config. */
export interface GossipRules {
  readonly probeEveryMs: number;
  /** After this time without an ack, other members are asked to ping. */
  readonly probeTimeoutMs: number;
  readonly indirectProbes: number;
  /** How many probe intervals a suspect has to refute. More in a large cluster (SuspicionMult). */
  readonly suspicionFactor: number;
  /** How many times longer that is while no other member confirms the suspicion. */
  readonly suspicionMaxFactor: number;
  /** How many times longer the probe interval can get if this member itself seems to be slow (AwarenessMaxMultiplier). */
  readonly mostUnhealthy: number;
  readonly gossipEveryMs: number;
  readonly gossipFanOut: number;
  readonly retransmitFactor: number;
  readonly pushPullEveryMs: number;
  /** Dead members get gossip for this long, so that a living one can refute. */
  readonly gossipToDeadMs: number;
  /** After this time, another address can take the name of a dead member. 0: never. */
  readonly reclaimDeadAfterMs: number;
  /** If this process runs later than this, the delay does not count against other members. */
  readonly stallMs: number;
  /** The most members. Others are refused. */
  readonly mostMembers: number;
  /** The most waiting broadcasts. Beyond that, those that were sent most often are dropped. */
  readonly mostBroadcasts: number;
}

/** The values of memberlist's DefaultLANConfig, and our own for the rest. */
export const LAN_RULES: GossipRules = {
  probeEveryMs: 1_000,
  probeTimeoutMs: 500,
  indirectProbes: 3,
  suspicionFactor: 4,
  suspicionMaxFactor: 6,
  mostUnhealthy: 8,
  gossipEveryMs: 200,
  gossipFanOut: 3,
  retransmitFactor: 4,
  pushPullEveryMs: 30_000,
  gossipToDeadMs: 30_000,
  reclaimDeadAfterMs: 0,
  stallMs: 200,
  mostMembers: 1_000,
  mostBroadcasts: 4_096,
};

/** The push/pull interval only grows in clusters with more members than this. */
const PUSH_PULL_SCALE_FROM = 32;

/** The shortest time that a suspect has to refute, in ms (memberlist, suspicionTimeout). */
export function suspicionMs(rules: GossipRules, members: number): number {
  const scale = Math.max(1, Math.log10(Math.max(1, members)));
  return (rules.suspicionFactor * Math.floor(scale * 1_000) * rules.probeEveryMs) / 1_000;
}

/** How many times a broadcast is sent (memberlist, retransmitLimit). */
export function retransmits(rules: GossipRules, members: number): number {
  return rules.retransmitFactor * Math.ceil(Math.log10(members + 1));
}

/** The time between two push/pulls in ms. Longer in a large cluster, which has more of them (memberlist, pushPullScale). */
export function pushPullMs(rules: GossipRules, members: number): number {
  if (members <= PUSH_PULL_SCALE_FROM) return rules.pushPullEveryMs;
  const factor = Math.ceil(Math.log2(members) - Math.log2(PUSH_PULL_SCALE_FROM)) + 1;
  return factor * rules.pushPullEveryMs;
}
