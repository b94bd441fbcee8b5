import { crc32 } from 'node:zlib';
import type { Message } from '../messages.ts';
import { ENCRYPTION_BYTES, type Keyring, open, type ReplayFilter, seal } from './keyring.ts';
import { decodeMessage, MESSAGE_TYPE } from './message-codec.ts';
import { GossipWireError, malformed } from './wire-error.ts';

const MAX_LABEL_LENGTH = 255;

/** `[244][length][label]`, at the start of each packet and each connection. Empty without a label. */
export function labelHeader(label: string): Uint8Array {
  const bytes = Buffer.from(label);
  if (bytes.length === 0) return bytes;
  if (bytes.length > MAX_LABEL_LENGTH) throw new RangeError(`a label of ${bytes.length} bytes`);
  return Buffer.concat([Uint8Array.of(MESSAGE_TYPE.label, bytes.length), bytes]);
}

/**
 * Removes the label, which must be ours.
 * @throws GossipWireError
 */
export function withoutLabel(bytes: Uint8Array, label: string): Uint8Array {
  const header = labelHeader(label);
  const isLabelled = bytes[0] === MESSAGE_TYPE.label;
  const isOurs = isLabelled
    ? Buffer.compare(bytes.subarray(0, 2 + (bytes[1] ?? 0)), header) === 0
    : header.length === 0;
  if (!isOurs) throw new GossipWireError('label', 'not the label of this cluster');
  return bytes.subarray(header.length);
}

/** Settings that all members of a cluster share. */
export interface Envelope {
  /** The name of the cluster, at most 255 bytes. May be empty. */
  readonly label: string;
  /** Undefined: no encryption. */
  readonly keyring: Keyring | undefined;
  /** Refuses encrypted messages that came before. */
  readonly replays?: ReplayFilter;
}

const CHECKSUM_BYTES = 5;
const MAX_PARTS = 255;

/** How many bytes a packet has besides its message or compound. */
export function packetOverhead(envelope: Envelope): number {
  const encryption = envelope.keyring === undefined ? 0 : ENCRYPTION_BYTES;
  return labelHeader(envelope.label).length + encryption + CHECKSUM_BYTES;
}

/**
 * Encodes a packet as memberlist does (net.go).
 * @param messages one or more of what encodeMessage made; at most 255, each at most 65,535 bytes
 * @param hasChecksum the receiver understands it (protocol version 5)
 * @param nonce NONCE_BYTES random bytes, if there are keys
 */
export function encodePacket(
  messages: readonly Uint8Array[],
  envelope: Envelope,
  hasChecksum: boolean,
  nonce: Uint8Array,
): Uint8Array {
  const [first = new Uint8Array(0), ...others] = messages;
  const whole = others.length === 0 ? first : compound(messages);
  const checked = hasChecksum ? withChecksum(whole) : whole;
  const { keyring, label } = envelope;
  const body = keyring === undefined ? checked : seal(keyring, checked, Buffer.from(label), nonce);
  return new Uint8Array(Buffer.concat([labelHeader(label), body]));
}

function compound(messages: readonly Uint8Array[]): Uint8Array {
  if (messages.length > MAX_PARTS) throw new RangeError('too many messages for one packet');
  const header = Buffer.alloc(2 + 2 * messages.length);
  header.writeUInt8(MESSAGE_TYPE.compound, 0);
  header.writeUInt8(messages.length, 1);
  for (const [index, message] of messages.entries()) {
    header.writeUInt16BE(message.length, 2 + 2 * index);
  }
  return Buffer.concat([header, ...messages]);
}

function withChecksum(bytes: Uint8Array): Uint8Array {
  const header = Buffer.alloc(CHECKSUM_BYTES);
  header.writeUInt8(MESSAGE_TYPE.checksum, 0);
  header.writeUInt32BE(crc32(bytes), 1);
  return Buffer.concat([header, bytes]);
}

/** The valid messages of a packet, and the errors of the rest. */
interface PacketContents {
  readonly messages: readonly Message[];
  readonly faults: readonly GossipWireError[];
}

/** Decodes a packet. Never throws: all errors are in `faults`. */
export function decodePacket(packet: Uint8Array, envelope: Envelope): PacketContents {
  const messages: Message[] = [];
  const faults: GossipWireError[] = [];
  const collect = (take: () => void) => {
    try {
      take();
    } catch (error) {
      if (!(error instanceof GossipWireError)) throw error;
      faults.push(error);
    }
  };
  collect(() => {
    const { parts, isCut } = unpack(unwrap(packet, envelope));
    for (const part of parts) collect(() => messages.push(decodeMessage(part)));
    if (isCut) throw malformed('the packet ends within its messages');
  });
  return { messages, faults };
}

function unwrap(packet: Uint8Array, { label, keyring, replays }: Envelope): Uint8Array {
  const body = withoutLabel(packet, label);
  const plain = keyring === undefined ? body : open(keyring, body, Buffer.from(label), replays);
  if (plain[0] !== MESSAGE_TYPE.checksum || plain.length < CHECKSUM_BYTES) return plain;
  const checked = plain.subarray(CHECKSUM_BYTES);
  if (new DataView(plain.buffer, plain.byteOffset).getUint32(1) !== crc32(checked)) {
    throw new GossipWireError('checksum', 'the checksum is wrong');
  }
  return checked;
}

interface CompoundParts {
  readonly parts: readonly Uint8Array[];
  readonly isCut: boolean;
}

/** Splits a compound message. Nested and compressed ones are refused, because controllers send none. */
function unpack(body: Uint8Array): CompoundParts {
  return body[0] === MESSAGE_TYPE.compound ? split(body) : { parts: [body], isCut: false };
}

/** If the packet is cut, the complete messages are still used, as in memberlist. */
function split(plain: Uint8Array): CompoundParts {
  const count = plain[1] ?? 0;
  const view = new DataView(plain.buffer, plain.byteOffset, plain.byteLength);
  if (plain.length < 2 + 2 * count) throw malformed('the lengths of its messages are truncated');
  const parts: Uint8Array[] = [];
  let start = 2 + 2 * count;
  for (let index = 0; index < count; index += 1) {
    const end = start + view.getUint16(2 + 2 * index);
    if (end > plain.length) return { parts, isCut: true };
    parts.push(plain.subarray(start, end));
    start = end;
  }
  return { parts, isCut: false };
}
