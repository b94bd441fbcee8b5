import { type GossipRules, LAN_RULES } from '../core/settings.ts';
import type { Versions } from '../messages.ts';
import { createSerf, type Serf } from '../serf/serf.ts';
import { SERF_RULES, type SerfCodec, type SerfRules } from '../serf/serf-io.ts';
import { NONCE_BYTES, replayFilter } from '../wire/keyring.ts';
import { type Envelope, packetOverhead } from '../wire/packet.ts';
import {
  decodeSerfMessage,
  decodeSerfState,
  encodeSerfMessage,
  encodeSerfState,
} from '../wire/serf-codec.ts';
import { GossipWireError } from '../wire/wire-error.ts';
import { sizeOf } from './intake.ts';
import type { GossipNodeDeps, NodeReport } from './node-deps.ts';

/** The packet size of memberlist, which fits every network. */
const UDP_BYTES = 1_400;
/** memberlist's MetaMaxSize. */
const MAX_META_BYTES = 512;

export interface LocalMember {
  readonly serf: Serf;
  readonly rules: NodeRules;
  /** Room for messages in a packet. */
  readonly packetBytes: number;
}

/** Creates the core and its settings. */
export function createLocalMember(deps: GossipNodeDeps, seals: Sealing): LocalMember {
  const { node, endpoint, meta, clock, random, report } = deps;
  const rules = { ...NODE_RULES, ...deps.rules };
  const packetBytes = UDP_BYTES - packetOverhead(seals.envelope());
  const own = { node, endpoint, meta, versions: VERSIONS };
  const gossip = { ...rules, ...own, packetBytes, sizeOf };
  const serf = createSerf({ ...rules, gossip, codec: serfCodec(report) }, clock.now(), random);
  return { serf, rules, packetBytes };
}

/** @throws RangeError for more than any member takes */
export function requireShort({ length }: Uint8Array): void {
  if (length > MAX_META_BYTES) {
    throw new RangeError(`a meta of ${length} bytes, more than ${MAX_META_BYTES}`);
  }
}

/** Encodes and decodes serf's messages. Invalid ones are reported and ignored. */
function serfCodec(report: (report: NodeReport) => void): SerfCodec {
  const readable = <T>(read: () => T): T | undefined => {
    try {
      return read();
    } catch (error) {
      if (!(error instanceof GossipWireError)) throw error;
      report({ kind: 'dropped', reason: error.fault, from: undefined, error });
      return undefined;
    }
  };
  return {
    encode: encodeSerfMessage,
    decode: (payload) => readable(() => decodeSerfMessage(payload)),
    encodeState: encodeSerfState,
    decodeState: (bytes) => readable(() => decodeSerfState(bytes)),
  };
}

export interface NodeRules extends GossipRules, SerfRules {}

/** Protocol versions: 1 to 5 of memberlist, speaking 2 (5 adds checksums), and 2 to 5 of serf, speaking 4. */
export const VERSIONS: Versions = [1, 5, 2, 2, 5, 4];

/**
 * The defaults of memberlist and serf, with two changes for a small cluster whose addresses come from the Service:
 * - Members that are gone are forgotten after 5 minutes, not after a day. A member that comes back is found by the
 *   Service, and each rollout leaves old members behind. Intents are remembered for the same time, so that none
 *   outlives its member.
 * - Leaving takes at most 2.5 s, not 11 s. With up to 20 members, each of its two messages is sent often enough within
 *   4 rounds of 200 ms, and reaches all others half a second later.
 */
const NODE_RULES: NodeRules = {
  ...LAN_RULES,
  ...SERF_RULES,
  reconnectTimeoutMs: 300_000,
  tombstoneTimeoutMs: 300_000,
  broadcastTimeoutMs: 1_000,
  leavePropagateMs: 500,
};

/** The encryption settings of all messages. */
export interface Sealing {
  /** The present settings. Keys can change. */
  envelope(): Envelope;
  /** A new nonce for each message. */
  nonce(): Uint8Array;
}

/** 20 idle controllers send this many messages in a quarter of an hour. */
const REMEMBERED_NONCES = 4_096;

export function sealing({ label, keyring, randomBytes }: GossipNodeDeps): Sealing {
  const replays = replayFilter(REMEMBERED_NONCES);
  return {
    envelope: () => ({ label, keyring: keyring(), replays }),
    nonce: () => randomBytes(NONCE_BYTES),
  };
}
