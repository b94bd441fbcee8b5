import assert from 'node:assert/strict';
import test from 'node:test';
import { encodeMessage } from '../../../../../../src/controller/raft/gossip/wire/message-codec.ts';
import {
  decodePacket,
  type Envelope,
  encodePacket,
} from '../../../../../../src/controller/raft/gossip/wire/packet.ts';
import {
  decodeSerfMessage,
  decodeSerfState,
  decodeTags,
} from '../../../../../../src/controller/raft/gossip/wire/serf-codec.ts';
import { streamDecoder } from '../../../../../../src/controller/raft/gossip/wire/stream-decoder.ts';
import agent from './fixtures/agent.json' with { type: 'json' };
import { KEY_ONE } from './recorded.ts';

/**
 * Recorded from Debian's serf agent (0.9.4, with `-disable-compression`), which talked to one of our members on
 * loopback. We joined it by push/pull, and pinged it over TCP, UDP and indirectly. It sent an event and a query
 * (`serf event deploy v2`, `serf query uptime hello`). There is one packet of each kind.
 */
const RECORDED = [
  { ...agent.plain, what: 'plain', envelope: { label: '', keyring: undefined } },
  { ...agent.encrypted, what: 'encrypted', envelope: { label: '', keyring: [KEY_ONE] } },
] as const satisfies readonly { readonly what: string; readonly envelope: Envelope }[];

for (const { what, envelope, packets, streams } of RECORDED) {
  for (const [kinds, base64] of Object.entries(packets)) {
    test(`a packet of a serf agent is decoded, ${what}: ${kinds}`, () => {
      const { messages, faults } = decodePacket(Buffer.from(base64, 'base64'), envelope);
      assert.deepEqual(faults, []);
      assert.equal(messages.map(({ kind }) => kind).join(', '), kinds);
      for (const message of messages) {
        if (message.kind === 'user') decodeSerfMessage(message.payload);
        if (message.kind === 'alive') decodeTags(message.meta);
      }
    });
  }

  test(`the state of a serf agent is decoded, ${what}`, () => {
    const answer = Buffer.from(streams['push-pull'], 'base64');
    const message = streamDecoder(envelope, 'answerer').push(answer);
    assert.ok(message?.kind === 'push-pull');
    const [node] = message.state.nodes;
    assert.deepEqual(
      [node?.node, node?.endpoint.host, node?.state],
      ['agent', '127.0.0.1', 'alive'],
    );
    assert.deepEqual(node && decodeTags(node.meta), new Map([['version', '1.2.3']]));
    const state = decodeSerfState(message.state.userState);
    assert.deepEqual([...state.statusTimes.keys()], ['agent']);
  });

  test(`the ack of a serf agent over TCP is decoded, ${what}`, () => {
    const answer = Buffer.from(streams.ack, 'base64');
    const ack = streamDecoder(envelope, 'answerer').push(answer);
    assert.deepEqual(ack, { kind: 'ack', sequence: 42, payload: new Uint8Array(0) });
  });
}

for (const [kinds, base64] of Object.entries(agent.plain.packets)) {
  const packet = new Uint8Array(Buffer.from(base64, 'base64'));
  test(`our encoding has the same bytes as that of a serf agent: ${kinds}`, () => {
    const envelope = { label: '', keyring: undefined };
    const bodies = decodePacket(packet, envelope).messages.map(encodeMessage);
    assert.deepEqual(encodePacket(bodies, envelope, packet[0] === 12, new Uint8Array(0)), packet);
  });
}
