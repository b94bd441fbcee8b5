import assert from 'node:assert/strict';
import test from 'node:test';
import type { Message } from '../../../../../../src/controller/raft/gossip/messages.ts';
import { NONCE_BYTES } from '../../../../../../src/controller/raft/gossip/wire/keyring.ts';
import { encodeMessage } from '../../../../../../src/controller/raft/gossip/wire/message-codec.ts';
import {
  decodePacket,
  type Envelope,
  encodePacket,
  labelHeader,
  packetOverhead,
} from '../../../../../../src/controller/raft/gossip/wire/packet.ts';
import { BOTH, KEY_ONE, KEY_TWO, KEYED, LABELLED, namesOf, PLAIN, recorded } from './recorded.ts';

const PING: Message = { kind: 'ping', sequence: 7, node: '10.0.0.2:45678' };
const SUSPECTS = Array.from({ length: 20 }, (_, incarnation): Message => {
  return { kind: 'suspect', incarnation, node: '10.0.0.2:45678', from: '10.0.0.1:45678' };
});

interface Sent {
  readonly envelope: Envelope;
  readonly messages: readonly Message[];
  readonly hasChecksum?: boolean;
}

const {
  'encrypted, protocol 1': ofProtocol1,
  compressed,
  'encrypted, compressed': encryptedCompressed,
  ...taken
} = recorded.packets;

const SENT: Readonly<Record<keyof typeof taken, Sent>> = {
  plain: { envelope: PLAIN, messages: [PING] },
  'plain, compound': { envelope: PLAIN, messages: SUSPECTS },
  checksum: { envelope: PLAIN, messages: [PING], hasChecksum: true },
  label: { envelope: LABELLED, messages: [PING] },
  encrypted: { envelope: KEYED, messages: [PING], hasChecksum: true },
  'encrypted, label': { envelope: BOTH, messages: SUSPECTS, hasChecksum: true },
  'encrypted, second key': {
    envelope: { label: '', keyring: [KEY_TWO, KEY_ONE] },
    messages: [PING],
    hasChecksum: true,
  },
};

/** The nonce of the recording. */
function nonceOf(packet: Uint8Array, { label }: Envelope): Uint8Array {
  const start = labelHeader(label).length + 1;
  return packet.slice(start, start + NONCE_BYTES);
}

for (const name of namesOf(taken)) {
  const packet = taken[name];
  const { envelope, messages, hasChecksum = false } = SENT[name];
  test(`${name}: the packet of memberlist is decoded`, () => {
    assert.deepEqual(decodePacket(packet, envelope), { messages, faults: [] });
  });
  test(`${name}: the encoding has the same bytes as in memberlist`, () => {
    const bodies = messages.map(encodeMessage);
    const nonce = nonceOf(packet, envelope);
    assert.deepEqual(encodePacket(bodies, envelope, hasChecksum, nonce), packet);
  });
  test(`${name}: a cut packet has faults, and no wrong message`, () => {
    for (let length = 0; length < packet.length; length += 1) {
      const contents = decodePacket(packet.subarray(0, length), envelope);
      assert.notEqual(contents.faults.length, 0);
      assert.deepEqual(contents.messages, messages.slice(0, contents.messages.length));
    }
  });
}

test('the overhead is the exact difference between a packet and its messages', () => {
  for (const envelope of [PLAIN, KEYED, LABELLED, BOTH]) {
    const body = encodeMessage(PING);
    const packet = encodePacket([body], envelope, true, new Uint8Array(NONCE_BYTES));
    assert.equal(packet.length, body.length + packetOverhead(envelope));
  }
});

test('of a compound that is cut, the complete messages are decoded', () => {
  const packet = recorded.packets['plain, compound'];
  const { messages, faults } = decodePacket(packet.subarray(0, -1), PLAIN);
  assert.deepEqual(messages, SUSPECTS.slice(0, -1));
  assert.deepEqual(faultsOf(faults), ['malformed']);
});

test('a cut message is dropped, even if the rest would be valid', () => {
  const user: Message = { kind: 'user', payload: new Uint8Array(5) };
  const bodies = [PING, user].map(encodeMessage);
  const packet = encodePacket(bodies, PLAIN, false, new Uint8Array(0));
  const { messages, faults } = decodePacket(packet.subarray(0, -1), PLAIN);
  assert.deepEqual(messages, [PING]);
  assert.deepEqual(faultsOf(faults), ['malformed']);
});

test('a packet is decrypted with any key of the ring, until that key is removed', () => {
  const packet = recorded.packets.encrypted;
  const rings = [
    [KEY_ONE, KEY_TWO],
    [KEY_TWO, KEY_ONE],
    [KEY_TWO, KEY_TWO],
  ] as const;
  const taken = rings.map((keyring) => decodePacket(packet, { label: '', keyring }));
  assert.deepEqual(
    taken.map(({ messages, faults }) => [messages.length, ...faultsOf(faults)]),
    [[1], [1], [0, 'unreadable']],
  );
});

test('an invalid message of a compound does not affect the others', () => {
  const bodies = [encodeMessage(PING), Uint8Array.of(99), encodeMessage(PING)];
  const packet = encodePacket(bodies, PLAIN, false, new Uint8Array(0));
  const { messages, faults } = decodePacket(packet, PLAIN);
  assert.deepEqual(messages, [PING, PING]);
  assert.deepEqual(faultsOf(faults), ['unknown-type']);
});

const FAULTY: readonly (readonly [what: string, Uint8Array, Envelope, fault: string])[] = [
  ['of another cluster', taken.label, { ...LABELLED, label: 'kw' }, 'label'],
  ['of a cluster of a longer name', taken.label, { ...LABELLED, label: 'kvv' }, 'label'],
  ['labelled where no label is used', taken.label, PLAIN, 'label'],
  ['without the label', taken.plain, LABELLED, 'label'],
  ['plain where all is encrypted', taken.plain, KEYED, 'unreadable'],
  ['empty where all is encrypted', new Uint8Array(0), KEYED, 'unreadable'],
  ['of a stranger', taken.encrypted, { ...KEYED, keyring: [KEY_TWO] }, 'unreadable'],
  ['of a later way of encryption', with1st(2, taken.encrypted), KEYED, 'unreadable'],
  ['of an earlier way, in truth', ofProtocol1, KEYED, 'unreadable'],
  ['of an earlier way, claimed', with1st(0, taken.encrypted), KEYED, 'unreadable'],
  ['encrypted where nothing is', taken.encrypted, PLAIN, 'malformed'],
  ['with a bit flipped', flipped(taken.encrypted), KEYED, 'unreadable'],
  ['with a bit flipped, unencrypted', flipped(taken.checksum), PLAIN, 'checksum'],
  ['a push/pull, which is for streams', Uint8Array.of(6, 0x80), PLAIN, 'unknown-type'],
  ['a compound in a compound', compoundOf(Uint8Array.of(7, 0)), PLAIN, 'unknown-type'],
  ['compressed, as by a serf agent that is set to', compressed, PLAIN, 'unknown-type'],
  ['compressed and encrypted', encryptedCompressed, BOTH, 'unknown-type'],
];

for (const [what, packet, envelope, fault] of FAULTY) {
  test(`a packet ${what} is dropped, as ${fault}`, () => {
    const contents = decodePacket(packet, envelope);
    assert.deepEqual(contents.messages, []);
    assert.deepEqual(faultsOf(contents.faults), [fault]);
  });
}

test('a ciphertext is bound to the label', () => {
  const packet = Buffer.from(recorded.packets['encrypted, label']);
  packet.write('kw', 2);
  const { faults } = decodePacket(packet, { ...BOTH, label: 'kw' });
  assert.deepEqual(faultsOf(faults), ['unreadable']);
});

test('messages that do not fit into one packet throw an error', () => {
  const tooMany = Array.from({ length: 256 }, () => encodeMessage(PING));
  assert.throws(() => encodePacket(tooMany, PLAIN, false, new Uint8Array(0)), RangeError);
  const tooLong = [new Uint8Array(65_536), new Uint8Array(0)];
  assert.throws(() => encodePacket(tooLong, PLAIN, false, new Uint8Array(0)), RangeError);
});

function with1st(byte: number, packet: Uint8Array): Uint8Array {
  return Uint8Array.of(byte, ...packet.subarray(1));
}

function flipped(packet: Uint8Array): Uint8Array {
  const copy = new Uint8Array(packet);
  copy[copy.length - 1] = (copy[copy.length - 1] ?? 0) ^ 1;
  return copy;
}

function compoundOf(body: Uint8Array): Uint8Array {
  return Uint8Array.of(7, 1, 0, body.length, ...body);
}

function faultsOf(faults: readonly { readonly fault: string }[]): string[] {
  return faults.map(({ fault }) => fault);
}
