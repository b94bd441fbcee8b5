import assert from 'node:assert/strict';
import test from 'node:test';
import type {
  SerfMessage,
  SerfState,
} from '../../../../../../src/controller/raft/gossip/serf/serf-io.ts';
import {
  decodeSerfMessage,
  decodeSerfState,
  decodeTags,
  encodeSerfMessage,
  encodeSerfState,
  encodeTags,
} from '../../../../../../src/controller/raft/gossip/wire/serf-codec.ts';
import { namesOf, recorded, wireError } from './recorded.ts';

const NOTHING = new Uint8Array(0);

const MESSAGES = {
  join: { kind: 'join', time: 12, node: 'n1' },
  leave: { kind: 'leave', time: 300, node: 'n1' },
} as const satisfies Readonly<Record<string, SerfMessage>>;

for (const name of namesOf(MESSAGES)) {
  test(`${name}: the bytes of serf are decoded, and encoded in the same way`, () => {
    assert.deepEqual(decodeSerfMessage(recorded.serf[name]), MESSAGES[name]);
    assert.deepEqual(encodeSerfMessage(MESSAGES[name]), recorded.serf[name]);
  });
  test(`${name}: a cut message is malformed`, () => {
    for (let length = 0; length < recorded.serf[name].length; length += 1) {
      const cut = recorded.serf[name].subarray(0, length);
      assert.throws(() => decodeSerfMessage(cut), wireError('malformed'));
    }
  });
}

test('a leave with the prune flag is a normal leave', () => {
  const left = { kind: 'leave', time: 70_000, node: 'n1' };
  assert.deepEqual(decodeSerfMessage(recorded.serf['leave, prune']), left);
});

test('events, queries and their answers are ignored', () => {
  const { event, query, 'query response': response } = recorded.serf;
  for (const message of [event, query, response]) {
    assert.equal(decodeSerfMessage(message), undefined);
  }
});

const FULL: SerfState = { time: 40, statusTimes: new Map([['n1', 7]]), left: ['n3'] };
const EMPTY: SerfState = { time: 1, statusTimes: new Map(), left: [] };

test('a state with events is decoded without them', () => {
  assert.deepEqual(decodeSerfState(recorded.serf['state, full']), FULL);
  assert.deepEqual(decodeSerfState(recorded.serf.state), FULL);
  assert.deepEqual(decodeSerfState(recorded.serf['state, empty']), EMPTY);
});

test('a state is encoded like that of a member without events', () => {
  const written = Buffer.from(encodeSerfState(FULL)).toString('latin1');
  const numbers = (text: string) => text.replace(/<(\d+)>/g, (_, n) => String.fromCharCode(n));
  assert.equal(
    written,
    numbers(
      '<2><134><170>EventLTime<1><166>Events<144><165>LTime<40><171>LeftMembers<145><162>n3' +
        '<170>QueryLTime<1><172>StatusLTimes<129><162>n1<7>',
    ),
  );
});

test('a state that is cut or of another type is malformed', () => {
  const state = recorded.serf.state;
  for (let length = 0; length < state.length; length += 1) {
    assert.throws(() => decodeSerfState(state.subarray(0, length)), wireError('malformed'));
  }
  assert.throws(() => decodeSerfState(recorded.serf.join), wireError('malformed'));
});

test('relays and other messages between serf agents are an unknown type', () => {
  for (const message of [recorded.serf.relay, ...[2, 6, 7, 8, 10, 255].map((type) => [type])]) {
    assert.throws(() => decodeSerfMessage(Uint8Array.from(message)), wireError('unknown-type'));
  }
});

test('a Lamport time is valid if a clock can advance beyond it', () => {
  const join = (time: Buffer) =>
    Buffer.concat([bytes('\x01\x82\xa5LTime\xcf'), time, bytes('\xa4Node\xa1a')]);
  const latest = Buffer.alloc(8);
  latest.writeBigUInt64BE(2n ** 52n);
  assert.deepEqual(decodeSerfMessage(join(latest)), { kind: 'join', time: 2 ** 52, node: 'a' });
  latest.writeBigUInt64BE(2n ** 52n + 1n);
  assert.throws(() => decodeSerfMessage(join(latest)), wireError('malformed'));
  assert.throws(() => decodeSerfMessage(join(Buffer.alloc(8, 0xff))), wireError('malformed'));
});

test('tags are decoded, and encoded as in serf', () => {
  const one = new Map([['version', '1.2.3']]);
  assert.deepEqual(decodeTags(recorded.serf['tags, one']), one);
  assert.deepEqual(encodeTags(one), recorded.serf['tags, one']);
  assert.deepEqual(decodeTags(recorded.serf['tags, none']), new Map());
  assert.deepEqual(encodeTags(new Map()), recorded.serf['tags, none']);
});

test('meta without tags is a role, as in the first versions of serf', () => {
  assert.deepEqual(decodeTags(bytes('web')), new Map([['role', 'web']]));
  assert.deepEqual(decodeTags(NOTHING), new Map([['role', '']]));
});

test('damaged tags are malformed', () => {
  assert.throws(
    () => decodeTags(recorded.serf['tags, one'].subarray(0, -1)),
    wireError('malformed'),
  );
});

function bytes(text: string): Uint8Array {
  return new Uint8Array(Buffer.from(text, 'latin1'));
}
