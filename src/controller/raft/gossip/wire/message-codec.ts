import { MsgpackReader } from '../../msgpack/reader.ts';
import {
  bool,
  bytes,
  type Field,
  int64,
  omitEmpty,
  struct,
  text,
  uint16,
  uint32,
} from '../../msgpack/struct.ts';
import { MsgpackWriter } from '../../msgpack/writer.ts';
import type { Ack, Alive, IndirectPing, Message, Ping, ProtocolError } from '../messages.ts';
import {
  ipToBytes,
  readEndpoint,
  readMeta,
  readSource,
  readVersions,
  writeSource,
} from './fields.ts';
import { GossipWireError, malformed, reading } from './wire-error.ts';

/** The first byte of each message of memberlist, after decryption (net.go). */
export const MESSAGE_TYPE = {
  ping: 0,
  indirectPing: 1,
  ack: 2,
  suspect: 3,
  alive: 4,
  dead: 5,
  pushPull: 6,
  compound: 7,
  user: 8,
  encrypted: 10,
  nack: 11,
  checksum: 12,
  error: 13,
  label: 244,
} as const;

// The structs of memberlist's net.go.

const source = {
  SourceAddr: omitEmpty(bytes),
  SourceNode: omitEmpty(text),
  SourcePort: omitEmpty(uint16),
};

const pingStruct = struct({ Node: text, SeqNo: uint32, ...source });

const indirectPingStruct = struct({
  Nack: bool,
  Node: text,
  Port: uint16,
  SeqNo: uint32,
  ...source,
  Target: bytes,
});

const ackStruct = struct({ Payload: bytes, SeqNo: uint32 });

const nackStruct = struct({ SeqNo: uint32 });

/** Both the suspect and the dead message. */
const accusationStruct = struct({ From: text, Incarnation: uint32, Node: text });

const aliveStruct = struct({
  Addr: bytes,
  Incarnation: uint32,
  Meta: bytes,
  Node: text,
  Port: uint16,
  Vsn: bytes,
});

const errorStruct = struct({ Error: text });

export const pushPullStruct = struct({ Join: bool, Nodes: int64, UserStateLen: int64 });

export const nodeStateStruct = struct({
  Addr: bytes,
  Incarnation: uint32,
  Meta: bytes,
  Name: text,
  Port: uint16,
  State: int64,
  Vsn: bytes,
});

export const userStruct = struct({ UserMsgLen: int64 });

/** Encodes a message as memberlist does: a whole packet, or a part of one. */
export function encodeMessage(message: Message): Uint8Array {
  switch (message.kind) {
    case 'ping':
      return encoded(MESSAGE_TYPE.ping, pingStruct, {
        Node: message.node,
        SeqNo: message.sequence,
        ...writeSource(message.source),
      });
    case 'indirect-ping':
      return encoded(MESSAGE_TYPE.indirectPing, indirectPingStruct, {
        Nack: message.wantsNack,
        Node: message.node,
        Port: message.target.port,
        SeqNo: message.sequence,
        ...writeSource(message.source),
        Target: ipToBytes(message.target.host),
      });
    case 'ack':
      return encoded(MESSAGE_TYPE.ack, ackStruct, {
        Payload: message.payload,
        SeqNo: message.sequence,
      });
    case 'nack':
      return encoded(MESSAGE_TYPE.nack, nackStruct, { SeqNo: message.sequence });
    case 'user':
      return new MsgpackWriter().byte(MESSAGE_TYPE.user).verbatim(message.payload).bytes();
    case 'error':
      return encoded(MESSAGE_TYPE.error, errorStruct, { Error: message.words });
    default:
      return encodeNews(message);
  }
}

function encodeNews(message: Extract<Message, { readonly incarnation: number }>): Uint8Array {
  if (message.kind === 'alive') {
    return encoded(MESSAGE_TYPE.alive, aliveStruct, {
      Addr: ipToBytes(message.endpoint.host),
      Incarnation: message.incarnation,
      Meta: message.meta,
      Node: message.node,
      Port: message.endpoint.port,
      Vsn: Uint8Array.from(message.versions),
    });
  }
  return encoded(MESSAGE_TYPE[message.kind], accusationStruct, {
    From: message.from,
    Incarnation: message.incarnation,
    Node: message.node,
  });
}

function encoded<T>(type: number, struct: Field<T>, value: T): Uint8Array {
  const writer = new MsgpackWriter().byte(type);
  struct.write(writer, value);
  return writer.bytes();
}

/**
 * Decodes a message of memberlist.
 * @throws GossipWireError
 */
export function decodeMessage(bytes: Uint8Array): Message {
  const type = bytes[0];
  if (type === undefined) throw malformed('no message');
  if (type === MESSAGE_TYPE.user)
    return { kind: 'user', payload: new Uint8Array(bytes.subarray(1)) };
  const decode = DECODERS[type];
  if (decode === undefined) throw new GossipWireError('unknown-type', `message type ${type}`);
  return reading(`message type ${type}`, () => decode(new MsgpackReader(bytes, 1)));
}

type Decoder = (reader: MsgpackReader) => Message;

const DECODERS: Readonly<Record<number, Decoder>> = {
  [MESSAGE_TYPE.ping]: decodePing,
  [MESSAGE_TYPE.indirectPing]: decodeIndirectPing,
  [MESSAGE_TYPE.ack]: decodeAck,
  [MESSAGE_TYPE.nack]: (reader) => ({ kind: 'nack', sequence: nackStruct.read(reader).SeqNo }),
  [MESSAGE_TYPE.suspect]: (reader) => ({ kind: 'suspect', ...decodeAccusation(reader) }),
  [MESSAGE_TYPE.alive]: decodeAlive,
  [MESSAGE_TYPE.dead]: (reader) => ({ kind: 'dead', ...decodeAccusation(reader) }),
  [MESSAGE_TYPE.error]: decodeError,
};

/** @throws MsgpackError, GossipWireError */
export function decodePing(reader: MsgpackReader): Ping {
  const fields = pingStruct.read(reader);
  return { kind: 'ping', sequence: fields.SeqNo, node: fields.Node, ...readSource(fields) };
}

function decodeIndirectPing(reader: MsgpackReader): IndirectPing {
  const fields = indirectPingStruct.read(reader);
  return {
    kind: 'indirect-ping',
    sequence: fields.SeqNo,
    target: readEndpoint(fields.Target, fields.Port),
    node: fields.Node,
    wantsNack: fields.Nack,
    ...readSource(fields),
  };
}

/** @throws MsgpackError */
export function decodeAck(reader: MsgpackReader): Ack {
  const fields = ackStruct.read(reader);
  return { kind: 'ack', sequence: fields.SeqNo, payload: fields.Payload };
}

/** @throws MsgpackError */
export function decodeError(reader: MsgpackReader): ProtocolError {
  return { kind: 'error', words: errorStruct.read(reader).Error };
}

function decodeAccusation(reader: MsgpackReader) {
  const fields = accusationStruct.read(reader);
  return {
    incarnation: fields.Incarnation,
    node: requireName(fields.Node),
    from: fields.From,
  };
}

function decodeAlive(reader: MsgpackReader): Alive {
  const fields = aliveStruct.read(reader);
  return {
    kind: 'alive',
    incarnation: fields.Incarnation,
    node: requireName(fields.Node),
    endpoint: readEndpoint(fields.Addr, fields.Port),
    meta: readMeta(fields.Meta),
    versions: readVersions(fields.Vsn),
  };
}

/** Only a ping may lack a name. */
export function requireName(node: string): string {
  if (node === '') throw malformed('a member without a name');
  return node;
}
