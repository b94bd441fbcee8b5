import { MsgpackError, MsgpackReader } from '../../msgpack/reader.ts';
import { MsgpackWriter } from '../../msgpack/writer.ts';
import type {
  Ack,
  NodeState,
  Ping,
  ProtocolError,
  PushPull,
  RemoteNode,
  User,
} from '../messages.ts';
import { ipToBytes, readEndpoint, readMeta, readVersions } from './fields.ts';
import { ENCRYPTION_BYTES, seal } from './keyring.ts';
import {
  decodeAck,
  decodeError,
  decodePing,
  encodeMessage,
  MESSAGE_TYPE,
  nodeStateStruct,
  pushPullStruct,
  requireName,
  userStruct,
} from './message-codec.ts';
import { type Envelope, labelHeader } from './packet.ts';
import { GossipWireError, malformed } from './wire-error.ts';

/**
 * A message over TCP. The dialler sends one message and gets one answer, except for user messages. The dialler closes
 * the connection after the answer.
 */
export type StreamMessage = Ping | Ack | User | ProtocolError | PushPullMessage;

export interface PushPullMessage {
  readonly kind: 'push-pull';
  readonly state: PushPull;
  /** How many received nodes were invalid and left out. */
  readonly refused?: number;
}

/** The two ends of a stream. Only the dialler sends the label first. */
export type StreamEnd = 'dialler' | 'answerer';

/**
 * The most bytes that are read from a stream. memberlist allows five times as much, and 20 controllers need some
 * kilobytes.
 */
export const MAX_STREAM_BYTES = 4 * 1024 * 1024;

/** `[10][length]`, before the encrypted bytes of a stream. */
export const FRAME_HEADER_BYTES = 5;

/** @param length of the encrypted bytes */
function frameHeader(length: number): Uint8Array {
  const header = Buffer.alloc(FRAME_HEADER_BYTES);
  header.writeUInt8(MESSAGE_TYPE.encrypted, 0);
  header.writeUInt32BE(length, 1);
  return header;
}

/**
 * Encodes everything that `end` sends on a stream (memberlist's net.go).
 * @param nonce NONCE_BYTES random bytes, if there are keys
 */
export function encodeStream(
  message: StreamMessage,
  envelope: Envelope,
  end: StreamEnd,
  nonce: Uint8Array,
): Uint8Array {
  const { label, keyring } = envelope;
  const plain = encodeBody(message);
  const writer = new MsgpackWriter();
  if (end === 'dialler') writer.verbatim(labelHeader(label));
  if (keyring === undefined) return writer.verbatim(plain).bytes();
  const header = frameHeader(plain.length + ENCRYPTION_BYTES);
  const authenticated = Buffer.concat([header, Buffer.from(label)]);
  return writer
    .verbatim(header)
    .verbatim(seal(keyring, plain, authenticated, nonce))
    .bytes();
}

function encodeBody(message: StreamMessage): Uint8Array {
  switch (message.kind) {
    case 'push-pull':
      return encodePushPull(message.state);
    case 'user':
      return encodeUser(message);
    default:
      return encodeMessage(message);
  }
}

function encodePushPull(state: PushPull): Uint8Array {
  const writer = new MsgpackWriter().byte(MESSAGE_TYPE.pushPull);
  pushPullStruct.write(writer, {
    Join: state.isJoin,
    Nodes: state.nodes.length,
    UserStateLen: state.userState.length,
  });
  for (const node of state.nodes) writeNode(writer, node);
  return writer.verbatim(state.userState).bytes();
}

/** On a stream, a user message has a length. In a packet, it ends with the packet. */
function encodeUser({ payload }: User): Uint8Array {
  const writer = new MsgpackWriter().byte(MESSAGE_TYPE.user);
  userStruct.write(writer, { UserMsgLen: payload.length });
  return writer.verbatim(payload).bytes();
}

/**
 * Reads one message of a stream. It is called with all bytes after the message's type, again each time that more have
 * arrived, and continues where it stopped.
 * @throws MsgpackError of the kind `truncated` while bytes are missing; GossipWireError
 */
export type BodyReader = (body: Uint8Array) => StreamMessage;

/** A node takes about 60 bytes, so a stream cannot hold more. */
const MAX_NODES = 65_536;

/**
 * The longest valid struct is far shorter. An incomplete struct is read again with each new piece, so without a limit
 * an attacker could cause a lot of work.
 */
const MAX_STRUCT_BYTES = 8_192;

/** @throws GossipWireError if messages of this type are not sent over streams */
export function bodyReader(type: number): BodyReader {
  switch (type) {
    case MESSAGE_TYPE.pushPull:
      return pushPullReader();
    case MESSAGE_TYPE.user:
      return readUser;
    case MESSAGE_TYPE.ping:
      return (body) => readStruct(body, 0, decodePing).value;
    case MESSAGE_TYPE.ack:
      return (body) => readStruct(body, 0, decodeAck).value;
    case MESSAGE_TYPE.error:
      return (body) => readStruct(body, 0, decodeError).value;
    default:
      throw new GossipWireError('unknown-type', `message type ${type} on a stream`);
  }
}

function readUser(body: Uint8Array): StreamMessage {
  const { value, end } = readStruct(body, 0, userStruct.read);
  const length = limited(value.UserMsgLen, MAX_STREAM_BYTES, 'bytes');
  return { kind: 'user', payload: new MsgpackReader(body, end).verbatim(length) };
}

function pushPullReader(): BodyReader {
  const nodes: RemoteNode[] = [];
  let read = 0;
  let position = 0;
  let header: typeof pushPullStruct.zero | undefined;
  const take = <T>(body: Uint8Array, readIt: (reader: MsgpackReader) => T): T => {
    const { value, end } = readStruct(body, position, readIt);
    position = end;
    return value;
  };
  return (body) => {
    if (header === undefined) {
      header = take(body, pushPullStruct.read);
      limited(header.Nodes, MAX_NODES, 'nodes');
      limited(header.UserStateLen, MAX_STREAM_BYTES, 'bytes');
    }
    for (; read < header.Nodes; read += 1) {
      const node = take(body, readNode);
      if (node !== undefined) nodes.push(node);
    }
    const userState = new MsgpackReader(body, position).verbatim(header.UserStateLen);
    const state = { isJoin: header.Join, nodes, userState };
    return { kind: 'push-pull', state, refused: header.Nodes - nodes.length };
  };
}

function readStruct<T>(
  body: Uint8Array,
  start: number,
  read: (reader: MsgpackReader) => T,
): { readonly value: T; readonly end: number } {
  const window = body.subarray(start, start + MAX_STRUCT_BYTES);
  const reader = new MsgpackReader(window);
  try {
    return { value: read(reader), end: start + reader.position };
  } catch (error) {
    const isCut = error instanceof MsgpackError && error.kind === 'truncated';
    if (!isCut || window.length < MAX_STRUCT_BYTES) throw error;
    const detail = `a struct of more than ${MAX_STRUCT_BYTES} bytes`;
    throw new GossipWireError('too-large', detail, { cause: error });
  }
}

function limited(count: number, most: number, what: string): number {
  if (count < 0) throw malformed(`${count} ${what}`);
  if (count > most) throw new GossipWireError('too-large', `${count} ${what}, more than ${most}`);
  return count;
}

/** In the order of memberlist's NodeStateType. */
const STATES: readonly NodeState[] = ['alive', 'suspect', 'dead', 'left'];

function writeNode(writer: MsgpackWriter, node: RemoteNode): void {
  nodeStateStruct.write(writer, {
    Addr: ipToBytes(node.endpoint.host),
    Incarnation: node.incarnation,
    Meta: node.meta,
    Name: node.node,
    Port: node.endpoint.port,
    State: STATES.indexOf(node.state),
    Vsn: Uint8Array.from(node.versions),
  });
}

/**
 * Reads a node. Undefined if it is invalid: one bad node must not make every exchange with that member fail.
 * @throws MsgpackError
 */
function readNode(reader: MsgpackReader): RemoteNode | undefined {
  const fields = nodeStateStruct.read(reader);
  try {
    return {
      node: requireName(fields.Name),
      endpoint: readEndpoint(fields.Addr, fields.Port),
      meta: readMeta(fields.Meta),
      incarnation: fields.Incarnation,
      state: stateOf(fields.State),
      versions: readVersions(fields.Vsn),
    };
  } catch (error) {
    if (error instanceof GossipWireError) return undefined;
    throw error;
  }
}

function stateOf(number: number): NodeState {
  const state = STATES[number];
  if (state === undefined) throw malformed(`the unknown state ${number}`);
  return state;
}
