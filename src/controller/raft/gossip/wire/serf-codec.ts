import { MsgpackReader } from '../../msgpack/reader.ts';
import { arrayOf, bool, type Field, mapOf, struct, text, uint64 } from '../../msgpack/struct.ts';
import { MsgpackWriter } from '../../msgpack/writer.ts';
import type { SerfMessage, SerfState } from '../serf/serf-io.ts';
import { requireName } from './message-codec.ts';
import { GossipWireError, malformed, reading } from './wire-error.ts';

// The structs of serf's messages.go. Go reads any number of items. These limits are far above what a cluster of
// controllers has.

const MAX_MEMBERS = 65_536;
const MAX_TAGS = 512;

/** The highest time that is accepted. A clock must be able to advance beyond it. */
const LATEST_TIME = 2 ** 52;

const lamportTime: Field<number> = {
  ...uint64,
  read: (reader) => reader.integer(0, LATEST_TIME),
};

/** Fields for events and queries. They are written as if there were none, and skipped when read. */
const untold = (write: (writer: MsgpackWriter) => void): Field<null> => ({
  zero: null,
  write,
  read(reader) {
    reader.skip();
    return null;
  },
});
const firstTime = untold((writer) => writer.uint(1));
const noEvents = untold((writer) => writer.array(0));

const joinStruct = struct({ LTime: lamportTime, Node: text });

const leaveStruct = struct({ LTime: lamportTime, Node: text, Prune: bool });

const stateStruct = struct({
  EventLTime: firstTime,
  Events: noEvents,
  LTime: lamportTime,
  LeftMembers: arrayOf(text, MAX_MEMBERS),
  QueryLTime: firstTime,
  StatusLTimes: mapOf(lamportTime, MAX_MEMBERS),
});

const tagsField = mapOf(text, MAX_TAGS);

/** The first byte of a user message of serf's (its messages.go). */
const SERF_TYPE = { leave: 0, join: 1, state: 2, event: 3, query: 4, queryResponse: 5 } as const;

/** Only serf's own agents use these. */
const OF_AGENTS: readonly number[] = [SERF_TYPE.event, SERF_TYPE.query, SERF_TYPE.queryResponse];

/** Encodes a message of serf, which is the payload of a user message of memberlist. */
export function encodeSerfMessage({ kind, time, node }: SerfMessage): Uint8Array {
  return kind === 'join'
    ? encoded(SERF_TYPE.join, joinStruct, { LTime: time, Node: node })
    : encoded(SERF_TYPE.leave, leaveStruct, { LTime: time, Node: node, Prune: false });
}

/**
 * Decodes the payload of a user message. Undefined for events and queries.
 * @throws GossipWireError `unknown-type` for other messages of serf's own agents, as those for key management
 */
export function decodeSerfMessage(payload: Uint8Array): SerfMessage | undefined {
  const type = payload[0];
  if (type === undefined) throw malformed('no serf message');
  if (OF_AGENTS.includes(type)) return undefined;
  if (type !== SERF_TYPE.join && type !== SERF_TYPE.leave) {
    throw new GossipWireError('unknown-type', `serf's type ${type}`);
  }
  const struct = type === SERF_TYPE.join ? joinStruct : leaveStruct;
  const read = () => struct.read(new MsgpackReader(payload, 1));
  const { LTime, Node } = reading(`serf's type ${type}`, read);
  return { kind: type === SERF_TYPE.join ? 'join' : 'leave', time: LTime, node: requireName(Node) };
}

/** The user state of a push/pull. */
export function encodeSerfState(state: SerfState): Uint8Array {
  return encoded(SERF_TYPE.state, stateStruct, {
    EventLTime: null,
    Events: null,
    LTime: state.time,
    LeftMembers: state.left,
    QueryLTime: null,
    StatusLTimes: state.statusTimes,
  });
}

/**
 * The user state of a push/pull.
 * @throws GossipWireError
 */
export function decodeSerfState(userState: Uint8Array): SerfState {
  if (userState[0] !== SERF_TYPE.state) throw malformed('not a serf state');
  const read = () => stateStruct.read(new MsgpackReader(userState, 1));
  const fields = reading("serf's state", read);
  return { time: fields.LTime, statusTimes: fields.StatusLTimes, left: fields.LeftMembers };
}

function encoded<T>(type: number, field: Field<T>, value: T): Uint8Array {
  const writer = new MsgpackWriter().byte(type);
  field.write(writer, value);
  return writer.bytes();
}

/** Serf's tagMagicByte: tags follow. */
const TAGS = 0xff;

/** Encodes tags as a member's meta. The caller must keep it within 512 bytes. */
export function encodeTags(tags: ReadonlyMap<string, string>): Uint8Array {
  const writer = new MsgpackWriter().byte(TAGS);
  tagsField.write(writer, tags);
  return writer.bytes();
}

/**
 * Decodes the tags in a member's meta. Other text is a role, as in early versions of serf.
 * @throws GossipWireError
 */
export function decodeTags(meta: Uint8Array): ReadonlyMap<string, string> {
  if (meta[0] !== TAGS) return new Map([['role', Buffer.from(meta).toString()]]);
  return reading('tags', () => tagsField.read(new MsgpackReader(meta, 1)));
}
