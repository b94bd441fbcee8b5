import { type InputBuffer, inputBuffer } from '../../msgpack/input-buffer.ts';
import { open } from './keyring.ts';
import { MESSAGE_TYPE } from './message-codec.ts';
import { type Envelope, labelHeader, withoutLabel } from './packet.ts';
import {
  type BodyReader,
  bodyReader,
  FRAME_HEADER_BYTES,
  MAX_STREAM_BYTES,
  type StreamEnd,
  type StreamMessage,
} from './stream-messages.ts';
import { GossipWireError, malformed, readGossipIfComplete } from './wire-error.ts';

export interface StreamDecoder {
  /**
   * Takes the next bytes, and returns the message when it is complete. Each end sends one message, so the rest is
   * ignored.
   * @throws GossipWireError if the bytes are invalid. The stream must then be closed.
   */
  push(chunk: Uint8Array): StreamMessage | undefined;
}

/** What comes next on the stream. */
type Stage =
  | { readonly kind: 'label' }
  | { readonly kind: 'type' }
  | { readonly kind: 'body'; readonly read: BodyReader }
  | { readonly kind: 'encrypted' };

/** Reads what the other `end` of a stream sends. */
export function streamDecoder(envelope: Envelope, end: StreamEnd): StreamDecoder {
  const input = inputBuffer();
  let stage: Stage = { kind: end === 'dialler' ? 'label' : 'type' };
  return {
    push(chunk) {
      input.append(chunk);
      for (;;) {
        const next = advance(stage, input, envelope);
        if (next === undefined) break;
        if (!('stage' in next)) return next;
        stage = next.stage;
      }
      if (input.bytes().length > MAX_STREAM_BYTES) throw tooLarge(input.bytes().length);
      return undefined;
    },
  };
}

/** Returns the next stage or the message. Undefined: more bytes are needed. */
function advance(
  stage: Stage,
  input: InputBuffer,
  envelope: Envelope,
): { readonly stage: Stage } | StreamMessage | undefined {
  switch (stage.kind) {
    case 'label':
      return takeLabel(input, envelope.label);
    case 'type':
      return takeType(input, envelope);
    case 'body':
      return readGossipIfComplete('a stream', () => stage.read(input.bytes()));
    case 'encrypted':
      return readEncrypted(input.bytes(), envelope);
  }
}

function takeLabel(input: InputBuffer, label: string): { readonly stage: Stage } | undefined {
  const bytes = input.bytes();
  const header = labelHeader(label);
  // A wrong label shows in the first bytes. The right one needs all of them.
  const isSoFar = Buffer.compare(
    bytes.subarray(0, header.length),
    header.subarray(0, bytes.length),
  );
  if (isSoFar === 0 && bytes.length < Math.max(1, header.length)) return undefined;
  withoutLabel(bytes, label);
  input.consume(header.length);
  return { stage: { kind: 'type' } };
}

function takeType(
  input: InputBuffer,
  { keyring }: Envelope,
): { readonly stage: Stage } | undefined {
  const [type] = input.bytes();
  if (type === undefined) return undefined;
  if (type === MESSAGE_TYPE.encrypted) return { stage: { kind: 'encrypted' } };
  if (keyring !== undefined) throw new GossipWireError('unreadable', 'a stream without encryption');
  input.consume(1);
  return { stage: { kind: 'body', read: bodyReader(type) } };
}

function readEncrypted(
  bytes: Uint8Array,
  { label, keyring, replays }: Envelope,
): StreamMessage | undefined {
  if (keyring === undefined)
    throw new GossipWireError('unreadable', 'an encrypted stream, but there are no keys here');
  if (bytes.length < FRAME_HEADER_BYTES) return undefined;
  const length = new DataView(bytes.buffer, bytes.byteOffset).getUint32(1);
  if (length > MAX_STREAM_BYTES - FRAME_HEADER_BYTES) throw tooLarge(length);
  if (bytes.length < FRAME_HEADER_BYTES + length) return undefined;
  const authenticated = Buffer.concat([bytes.subarray(0, FRAME_HEADER_BYTES), Buffer.from(label)]);
  const sealed = bytes.subarray(FRAME_HEADER_BYTES, FRAME_HEADER_BYTES + length);
  return readWhole(open(keyring, sealed, authenticated, replays));
}

/** Reads a decrypted message, which is always complete. */
function readWhole(plain: Uint8Array): StreamMessage {
  const [type] = plain;
  if (type === undefined) throw malformed('no message');
  const read = bodyReader(type);
  const message = readGossipIfComplete('a stream', () => read(plain.subarray(1)));
  if (message === undefined) throw malformed('the message is truncated');
  return message;
}

function tooLarge(bytes: number): GossipWireError {
  return new GossipWireError('too-large', `${bytes} bytes, more than ${MAX_STREAM_BYTES}`);
}
