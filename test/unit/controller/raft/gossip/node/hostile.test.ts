import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, type Socket as Stream } from 'node:net';
import { type TestContext, test } from 'node:test';
import type { Message } from '../../../../../../src/controller/raft/gossip/messages.ts';
import { VERSIONS } from '../../../../../../src/controller/raft/gossip/node/local-member.ts';
import { encodeMessage } from '../../../../../../src/controller/raft/gossip/wire/message-codec.ts';
import type { Envelope } from '../../../../../../src/controller/raft/gossip/wire/packet.ts';
import { encodeSerfMessage } from '../../../../../../src/controller/raft/gossip/wire/serf-codec.ts';
import { MAX_STREAM_BYTES } from '../../../../../../src/controller/raft/gossip/wire/stream-messages.ts';
import {
  aGossipKey,
  aLiveNode,
  type LiveNode,
  LOOPBACK,
  tagged,
} from '../../../../../support/raft/gossip/live-node.ts';
import { until, within } from '../../../../../support/until.ts';
import { virtualClock } from '../../../../../support/virtual-clock.ts';
import {
  aStranger,
  asked,
  aVictim,
  dialled,
  ENVELOPE,
  KEYS,
  ping,
  requireWell,
  sealed,
  sealedBytes,
} from './rig.ts';

const PLAIN: Envelope = { label: 'controllers', keyring: undefined };
const aDead: Message = { kind: 'dead', incarnation: 1, node: 'x', from: 'x' };
/** The state of a new serf member. */
const NO_STATE = Uint8Array.of(2, 0x80);
const longJoin = encodeSerfMessage({ kind: 'join', time: 3, node: 'x'.repeat(1_400) });
const damaged = sealedBytes(Buffer.concat([Uint8Array.of(12, 0, 0, 0, 0), encodeMessage(ping)]));

const PACKETS: readonly [what: string, bytes: Uint8Array, reason: string][] = [
  ['in plain', sealed([ping], PLAIN), 'unreadable'],
  ['by a foreign key', sealed([ping], { ...ENVELOPE, keyring: [aGossipKey(9)] }), 'unreadable'],
  ['of another cluster', sealed([ping], { ...ENVELOPE, label: 'others' }), 'label'],
  ['that is cut', sealed([ping]).subarray(0, -1), 'unreadable'],
  ['of the largest size', new Uint8Array(65_507), 'label'],
  ['of one byte', Uint8Array.of(244), 'label'],
  ['whose checksum is wrong', damaged, 'checksum'],
  ['of a type that there is not', sealedBytes(Uint8Array.of(99, 1, 2)), 'unknown-type'],
  ['with a message that is cut', sealedBytes(encodeMessage(aDead).subarray(0, -1)), 'malformed'],
  [
    'with a message that could not be passed on',
    sealed([{ kind: 'user', payload: longJoin }]),
    'too-large',
  ],
  [
    "with a message that is none of serf's",
    sealed([{ kind: 'user', payload: Uint8Array.of(77) }]),
    'unknown-type',
  ],
];

for (const [what, bytes, reason] of PACKETS) {
  test(`a packet ${what} is counted and dropped`, async (t) => {
    const victim = await aVictim(t);
    const udp = await aStranger(t);
    udp.send(bytes, victim.endpoint.port, LOOPBACK);
    await until('it is counted', () => victim.dropped().length > 0);
    await requireWell(t, victim);
    assert.deepEqual(victim.dropped(), [reason]);
    const [report] = victim.reports;
    assert.ok(report?.kind === 'dropped');
    if (report.from !== undefined) assert.equal(report.from.port, udp.address().port);
  });
}

test('a repeated packet is dropped', async (t) => {
  const victim = await aVictim(t);
  const udp = await aStranger(t);
  const answers: Buffer[] = [];
  udp.on('message', (packet) => answers.push(packet));
  const packet = sealed([ping]);
  for (let times = 0; times < 3; times += 1) udp.send(packet, victim.endpoint.port, LOOPBACK);
  await until('two are dropped', () => victim.dropped().length >= 2);
  await requireWell(t, victim);
  assert.deepEqual(victim.dropped(), ['replayed', 'replayed']);
  assert.equal(answers.length, 1);
});

test('a repeated stream has no effect, and gets no answer', async (t) => {
  const victim = await aVictim(t);
  const bytes = dialled(ping);
  const replay = async () => {
    const stream = aStream(t, victim);
    stream.write(bytes);
    await within('it is answered or closed', Promise.race([once(stream, 'data'), closed(stream)]));
    return stream.bytesRead;
  };
  assert.ok((await replay()) > 0);
  assert.equal(await replay(), 0);
  assert.deepEqual(victim.dropped(), ['replayed']);
});

function aStream(t: TestContext, victim: LiveNode): Stream {
  const stream = connect(victim.endpoint.port, LOOPBACK);
  stream.on('error', () => {});
  t.after(() => stream.destroy());
  return stream;
}

function closed(stream: Stream): Promise<unknown> {
  stream.resume();
  return new Promise((resolve) => stream.once('close', resolve));
}

const tooLong = Buffer.concat([
  dialled(ping).subarray(0, 13),
  Uint8Array.of(10, 0xff, 0xff, 0xff, 0xff),
]);

const STREAMS: readonly [what: string, bytes: Uint8Array, reason: string][] = [
  ['in plain', dialled(ping, PLAIN), 'unreadable'],
  ['by a foreign key', dialled(ping, { ...ENVELOPE, keyring: [aGossipKey(9)] }), 'unreadable'],
  ['of another cluster', dialled(ping, { ...ENVELOPE, label: 'others' }), 'label'],
  ['of a browser', Buffer.from('GET / HTTP/1.1\r\n\r\n'), 'label'],
  ['that promises too much', tooLong, 'too-large'],
];

for (const [what, bytes, reason] of STREAMS) {
  test(`a stream ${what} is counted and closed`, async (t) => {
    const victim = await aVictim(t);
    const stream = aStream(t, victim);
    stream.write(bytes);
    await within('it is closed', closed(stream));
    await requireWell(t, victim);
    assert.deepEqual(victim.dropped(), [reason]);
  });
}

test('a stream with a ping for another name is closed without an answer', async (t) => {
  const victim = await aVictim(t);
  const stream = aStream(t, victim);
  stream.write(dialled({ ...ping, node: 'another' }));
  await within('it is closed', closed(stream));
  assert.deepEqual([stream.bytesRead, victim.dropped()], [0, []]);
});

test('a stream that ends within its message is counted, an empty one is not', async (t) => {
  const victim = await aVictim(t);
  for (const leave of ['end', 'resetAndDestroy'] as const) {
    const silent = aStream(t, victim);
    await once(silent, 'connect');
    silent[leave]();
    await within('it is closed', closed(silent));
  }
  const cut = aStream(t, victim);
  cut.end(dialled(ping).subarray(0, -1));
  await until('it is counted', () => victim.dropped().length > 0);
  await requireWell(t, victim);
  assert.deepEqual(victim.dropped(), ['cut']);
});

test('a stream without a complete message in time is closed', async (t) => {
  const clock = virtualClock();
  const victim = await aLiveNode(t, { ...ENVELOPE, keyring: () => KEYS, clock });
  const stream = aStream(t, victim);
  stream.write(dialled(ping).subarray(0, -1));
  await until('it has been taken', () => clock.nextWake() === 10_000);
  clock.advance(9_999);
  await requireWell(t, victim);
  assert.deepEqual([stream.destroyed, victim.dropped()], [false, []]);
  clock.advance(1);
  await within('it is closed', closed(stream));
  assert.deepEqual(victim.dropped(), ['late']);
});

test('a peer that opens many streams or sends endless data only loses its own streams', async (t) => {
  const victim = await aVictim(t);
  const streams = Array.from({ length: 110 }, () => aStream(t, victim));
  const isClosed = () => streams.filter((stream) => stream.destroyed).length;
  for (const stream of streams) stream.resume();
  await until('the oldest ones are closed', () => isClosed() >= 10);
  await requireWell(t, victim);
  for (const stream of streams) stream.destroy();

  const label = sealedBytes(new Uint8Array()).subarray(0, 13);
  const length = Buffer.alloc(4);
  length.writeUInt32BE(MAX_STREAM_BYTES - 5);
  const almostAll = Buffer.concat([
    label,
    Uint8Array.of(10),
    length,
    Buffer.alloc(MAX_STREAM_BYTES - 50),
  ]);
  const greedy = Array.from({ length: 3 }, () => aStream(t, victim));
  for (const stream of greedy) stream.resume().write(almostAll);
  await until('one of them is closed', () => victim.dropped().includes('too-large'));
  await requireWell(t, victim);
});

test('an unchanged description is not broadcast', async (t) => {
  const victim = await aVictim(t);
  const incarnation = async () => {
    const state = { isJoin: false, nodes: [], userState: NO_STATE };
    const answer = await asked(victim, { kind: 'push-pull', state }, ENVELOPE);
    return answer.kind === 'push-pull' ? answer.state.nodes[0]?.incarnation : undefined;
  };
  victim.node.describe(tagged({ role: 'controller' }));
  assert.equal(await incarnation(), 1);
  victim.node.describe(tagged({ role: 'leader' }));
  assert.equal(await incarnation(), 2);
});

test('invalid members of a push/pull are left out', async (t) => {
  const victim = await aVictim(t);
  const endpoint = { host: LOOPBACK, port: 9 };
  const meta = new Uint8Array();
  const alive = { endpoint, meta, incarnation: 1, versions: VERSIONS, state: 'alive' } as const;
  const nodes = ['good', 'n'.repeat(1_400), ''].map((node) => ({ ...alive, node }));
  const state = { isJoin: false, nodes, userState: NO_STATE };
  await asked(victim, { kind: 'push-pull', state }, ENVELOPE);
  assert.deepEqual(
    victim.node.members().map(({ node }) => node),
    [victim.name, 'good'],
  );
  assert.deepEqual(victim.dropped(), ['too-large', 'malformed']);
});
