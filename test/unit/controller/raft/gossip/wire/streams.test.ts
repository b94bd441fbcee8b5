import assert from 'node:assert/strict';
import test from 'node:test';
import * as fc from 'fast-check';
import type {
  NodeState,
  RemoteNode,
} from '../../../../../../src/controller/raft/gossip/messages.ts';
import { NONCE_BYTES } from '../../../../../../src/controller/raft/gossip/wire/keyring.ts';
import {
  type Envelope,
  labelHeader,
} from '../../../../../../src/controller/raft/gossip/wire/packet.ts';
import { streamDecoder } from '../../../../../../src/controller/raft/gossip/wire/stream-decoder.ts';
import {
  encodeStream,
  MAX_STREAM_BYTES,
  type StreamEnd,
  type StreamMessage,
} from '../../../../../../src/controller/raft/gossip/wire/stream-messages.ts';
import { MsgpackWriter } from '../../../../../../src/controller/raft/msgpack/writer.ts';
import { BOTH, KEY_TWO, KEYED, LABELLED, namesOf, PLAIN, recorded, wireError } from './recorded.ts';

const STATES: readonly NodeState[] = ['alive', 'suspect', 'dead', 'left'];

function aNode(index: number): RemoteNode {
  return {
    node: `10.0.0.${1 + index}:45678`,
    endpoint: { host: `10.0.0.${1 + index}`, port: 45_678 },
    meta: new Uint8Array(Buffer.from('meta')),
    incarnation: 100 * index,
    state: STATES[index % 4] ?? 'alive',
    versions: [1, 5, 2, 2, 5, 4],
  };
}

function pushPull(nodes: number, isJoin: boolean, userBytes = 200): StreamMessage {
  return {
    kind: 'push-pull',
    state: {
      isJoin,
      nodes: Array.from({ length: nodes }, (_, index) => aNode(index)),
      userState: new Uint8Array(userBytes).fill(5),
    },
    refused: 0,
  };
}

const USER: StreamMessage = { kind: 'user', payload: new Uint8Array(300).fill(3) };

interface Said {
  readonly envelope: Envelope;
  readonly message: StreamMessage;
  readonly end?: StreamEnd;
}

const {
  'push/pull, compressed': compressed,
  'push/pull, encrypted, all': encryptedCompressed,
  ...taken
} = recorded.streams;

const SAID: Readonly<Record<keyof typeof taken, Said>> = {
  'push/pull': { envelope: PLAIN, message: pushPull(5, true) },
  'push/pull, none': { envelope: PLAIN, message: pushPull(0, false, 0) },
  'push/pull, label': { envelope: LABELLED, message: pushPull(2, false) },
  'push/pull, label, answer': { envelope: LABELLED, message: pushPull(2, false), end: 'answerer' },
  'push/pull, encrypted': { envelope: KEYED, message: pushPull(5, true) },
  'push/pull, encrypted, label': { envelope: BOTH, message: pushPull(5, true) },
  'push/pull, encrypted, answer': { envelope: BOTH, message: pushPull(5, true), end: 'answerer' },
  ping: { envelope: PLAIN, message: { kind: 'ping', sequence: 7, node: 'n2' } },
  'ack, encrypted': {
    envelope: KEYED,
    message: { kind: 'ack', sequence: 7, payload: new Uint8Array(0) },
  },
  error: { envelope: PLAIN, message: { kind: 'error', words: 'no' } },
  user: { envelope: PLAIN, message: USER },
  'user, encrypted, label': { envelope: BOTH, message: USER },
};

/** The nonce of the recording. */
function nonceOf(stream: Uint8Array, { label }: Envelope, end: StreamEnd): Uint8Array {
  const start = (end === 'dialler' ? labelHeader(label).length : 0) + 6;
  return stream.slice(start, start + NONCE_BYTES);
}

for (const name of namesOf(taken)) {
  const stream = taken[name];
  const { envelope, message, end = 'dialler' } = SAID[name];
  test(`${name}: the bytes of memberlist are decoded`, () => {
    assert.deepEqual(streamDecoder(envelope, end).push(stream), message);
  });
  test(`${name}: the encoding has the same bytes as in memberlist`, () => {
    const nonce = nonceOf(stream, envelope, end);
    assert.deepEqual(encodeStream(message, envelope, end, nonce), stream);
  });
  test(`${name}: byte by byte, the message is complete at the last byte`, () => {
    const decoder = streamDecoder(envelope, end);
    for (const byte of stream.subarray(0, -1)) {
      assert.equal(decoder.push(Uint8Array.of(byte)), undefined);
    }
    assert.deepEqual(decoder.push(stream.subarray(-1)), message);
  });
}

test('a stream can arrive in any pieces', async () => {
  const stream = recorded.streams['push/pull'];
  const cuts = fc.array(fc.nat(stream.length), { maxLength: 10 });
  await fc.assert(
    fc.property(cuts, (unordered) => {
      const ends = [...unordered.sort((a, b) => a - b), stream.length];
      const decoder = streamDecoder(PLAIN, 'dialler');
      const said = ends.map((end, index) =>
        decoder.push(stream.subarray(ends[index - 1] ?? 0, end)),
      );
      assert.ok(said.some((message) => message?.kind === 'push-pull'));
    }),
  );
});

test('bytes after the message are ignored', () => {
  const stream = Buffer.concat([recorded.streams.ping, Uint8Array.of(0xc1, 0xff)]);
  assert.deepEqual(streamDecoder(PLAIN, 'dialler').push(stream), SAID.ping.message);
});

test('invalid nodes are left out', () => {
  const stream = Buffer.from(recorded.streams['push/pull']);
  const port = Buffer.from('a4506f7274cdb26e', 'hex');
  const second = stream.indexOf(port, stream.indexOf(port) + 1);
  stream.fill(0, second + 6, second + 8);
  const message = streamDecoder(PLAIN, 'dialler').push(stream);
  assert.ok(message?.kind === 'push-pull');
  const nodes = [0, 2, 3, 4].map((index) => `10.0.0.${1 + index}:45678`);
  assert.deepEqual(
    message.state.nodes.map(({ node }) => node),
    nodes,
  );
  assert.equal(message.refused, 1);
});

const FAULTY: readonly (readonly [what: string, Uint8Array, Envelope, fault: string])[] = [
  ['without the label', taken.ping, LABELLED, 'label'],
  ['labelled where no label is used', taken['push/pull, label'], PLAIN, 'label'],
  ['of another cluster', Uint8Array.of(244, 3), LABELLED, 'label'],
  ['in plain where all is encrypted', taken.ping, KEYED, 'unreadable'],
  ['of a stranger', taken['ack, encrypted'], { ...KEYED, keyring: [KEY_TWO] }, 'unreadable'],
  ['encrypted where nothing is', taken['ack, encrypted'], PLAIN, 'unreadable'],
  ['with too large a frame', header(10, MAX_STREAM_BYTES), KEYED, 'too-large'],
  ['with an empty frame', header(10, 0), KEYED, 'unreadable'],
  ['of packets alone', Uint8Array.of(3), PLAIN, 'unknown-type'],
  ['compressed, as by a serf agent that is set to', compressed, PLAIN, 'unknown-type'],
  ['compressed and encrypted', encryptedCompressed, BOTH, 'unknown-type'],
  ['of too many nodes', pushPullHeader(65_537, 0), PLAIN, 'too-large'],
  ['of fewer than no nodes', pushPullHeader(-1, 0), PLAIN, 'malformed'],
  ['of too much user state', pushPullHeader(0, MAX_STREAM_BYTES + 1), PLAIN, 'too-large'],
  ['of less than no user state', pushPullHeader(0, -1), PLAIN, 'malformed'],
];

for (const [what, stream, envelope, fault] of FAULTY) {
  test(`a stream ${what} is an error: ${fault}`, () => {
    assert.throws(() => streamDecoder(envelope, 'dialler').push(stream), wireError(fault));
  });
}

test('an answer has no label, so a label there is an unknown type', () => {
  assert.throws(
    () => streamDecoder(LABELLED, 'answerer').push(recorded.streams['push/pull, label']),
    wireError('unknown-type'),
  );
});

for (const [what, before] of [
  ['a ping', Uint8Array.of(0)],
  ['a node', pushPullHeader(1, 0)],
  ['the header of a push/pull', Uint8Array.of(6)],
] as const) {
  test(`${what} with endless fields is refused long before the stream is too large`, () => {
    const decoder = streamDecoder(PLAIN, 'dialler');
    decoder.push(before);
    // A field of nested arrays.
    decoder.push(Uint8Array.of(0x81, 0xa1, 0x61));
    decoder.push(new Uint8Array(8_000).fill(0x91));
    assert.throws(() => decoder.push(new Uint8Array(1_000).fill(0x91)), wireError('too-large'));
  });
}

test('a stream without a complete message is read up to the limit', () => {
  const decoder = streamDecoder(PLAIN, 'dialler');
  const begun = pushPullHeader(0, MAX_STREAM_BYTES);
  decoder.push(begun);
  assert.equal(decoder.push(new Uint8Array(MAX_STREAM_BYTES - begun.length)), undefined);
  // One byte before its end.
  assert.throws(() => decoder.push(new Uint8Array(begun.length - 1)), wireError('too-large'));
});

function header(type: number, length: number): Uint8Array {
  const bytes = Buffer.alloc(5 + Math.min(length, 100));
  bytes.writeUInt8(type, 0);
  bytes.writeUInt32BE(length, 1);
  return bytes;
}

function pushPullHeader(nodes: number, userBytes: number): Uint8Array {
  const writer = new MsgpackWriter().byte(6).map(2);
  return writer.text('Nodes').int(nodes).text('UserStateLen').int(userBytes).bytes();
}
