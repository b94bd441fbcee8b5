/** Both ends of a reverse connection, on real sockets. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { networkInterfaces } from 'node:os';
import { PassThrough } from 'node:stream';
import { type TestContext, test } from 'node:test';
import { httpsPusher } from '../../../../../src/controller/delivery/pusher.ts';
import {
  MAX_REVERSE_CONNECTIONS,
  ReverseConnections,
} from '../../../../../src/controller/delivery/reverse-connections.ts';
import { ReverseConnector } from '../../../../../src/pod/server/reverse-connector.ts';
import { startServer, textReply } from '../../../../../src/pod/server/server.ts';
import { createLog } from '../../../../../src/shared/base/logger.ts';
import { REVERSE_IDLE_MS } from '../../../../../src/shared/wire/push.ts';
import { EXCHANGED, SETTINGS, TOKEN } from '../../../../support/delivery/pushing.ts';
import { freePort } from '../../../../support/real/process/free-port.ts';
import { silentPort } from '../../../../support/servers/stalls.ts';
import { IDENTITY, tcpPeer } from '../../../../support/servers/tls-peer.ts';
import { until } from '../../../../support/until.ts';
import { virtualClock } from '../../../../support/virtual-clock.ts';

const HOST = '127.0.0.1';
const HAS_IPV6 = networkInterfaces()['lo']?.some(({ address }) => address === '::1');

async function bothEnds(t: TestContext, host = HOST) {
  const clock = virtualClock();
  const log = createLog('error', clock, () => {});
  const stack = new DisposableStack();
  t.after(() => stack.dispose());
  const held = stack.use(new ReverseConnections(clock));
  const listener = createServer((socket) => held.add(socket)).unref();
  await once(listener.listen(0), 'listening');
  const { port } = listener.address() as AddressInfo;

  const server = stack.use(await startServer({ host, port: 0, identity: IDENTITY, log }));
  const ways: string[] = [];
  server.serve('/', ({ socket }) => {
    ways.push(socket.localPort === server.address.port ? 'direct' : 'reverse');
    return textReply(200, EXCHANGED);
  });
  const settings = { controllers: [{ host, port }], listenAddress: undefined };
  const deps = { clock, log, random: () => 1, readFile: () => '', settings };
  const connector = stack.use(new ReverseConnector(deps, server));
  const pusher = httpsPusher(() => SETTINGS, clock, held);
  return {
    ...{ clock, ways, port, listener, pusher, podPort: server.address.port },
    async podConnects() {
      connector.stayConnectedFor('push');
      await Promise.all([once(listener, 'connection'), clock.advanceAsync(250)]);
    },
    async push(directPort: number, connectsFrom = [host]) {
      const events = { signal: t.signal, onConnected() {} };
      return (await pusher.push({ ip: HOST, port: directPort, connectsFrom }, TOKEN, events)).kind;
    },
  };
}

test('the direct connection comes first', async (t) => {
  const rig = await bothEnds(t);
  await rig.podConnects();
  assert.deepEqual([await rig.push(rig.podPort), rig.ways], ['replied', ['direct']]);
});

test('a connection that arrives wins against a silent port, and another follows for the next request', async (t) => {
  await using silent = await tcpPeer(() => {});
  const rig = await bothEnds(t);
  for (const _ of [1, 2]) {
    const outcome = rig.push(silent.port);
    await rig.podConnects();
    assert.equal(await outcome, 'replied');
  }
  assert.deepEqual(rig.ways, ['reverse', 'reverse']);
  await until('the direct connections are closed', () => silent.open() === 0);
});

test('a connection is used if the port refuses, but never for another address', async (t) => {
  const rig = await bothEnds(t);
  await rig.podConnects();
  assert.deepEqual([await rig.push(await freePort(), ['127.0.0.2']), rig.ways], ['unsent', []]);
  assert.equal(await rig.push(await freePort()), 'replied');
});

test('a dual-stack pod may connect from its second address', {
  skip: !HAS_IPV6 && 'no IPv6',
}, async (t) => {
  const rig = await bothEnds(t, '::1');
  await rig.podConnects();
  assert.equal(await rig.push(await freePort(), [HOST, '0:0:0:0:0:0:0:1']), 'replied');
});

test("a dead connection from the address's last pod does not cost the attempt", async (t) => {
  await using silent = await tcpPeer(() => {});
  const rig = await bothEnds(t);
  const dead = connect(rig.port, HOST).on('data', () => dead.resetAndDestroy());
  await once(rig.listener, 'connection');
  let outcome: string | undefined;
  void rig.push(silent.port).then((kind) => {
    outcome = kind;
  });
  await Promise.all([once(dead, 'close'), rig.clock.advanceAsync(50)]);
  await rig.podConnects();
  await until('the push has ended', () => rig.clock.advanceAsync(10).then(() => outcome));
  assert.equal(outcome, 'replied');
});

for (const [direct, portOf] of [
  ['is silent', async (t: TestContext) => (await silentPort(t)).port],
  ['refuses', () => freePort()],
] as const) {
  test(`a handshake that stalls on a reverse connection is the error, though the port ${direct}`, async (t) => {
    const rig = await bothEnds(t);
    const target = { ip: HOST, port: await portOf(t), connectsFrom: [HOST] };
    const stalled = connect(rig.port, HOST).on('error', () => {});
    await once(rig.listener, 'connection');
    const outcome = rig.pusher.push(target, TOKEN, { signal: t.signal, onConnected() {} });
    await Promise.all([once(stalled, 'data'), rig.clock.advanceAsync(50)]);
    rig.clock.advance(3_000);
    assert.deepEqual(await outcome, {
      kind: 'unsent',
      timeout: 'tls-timeout',
      detail:
        'TCP connected, but the TLS handshake timed out after 3 s, on a connection that the pod had opened',
    });
  });
}

test('connections are bounded by address, in total and in time, and may send nothing', async () => {
  const clock = virtualClock();
  using held = new ReverseConnections(clock);
  const add = (remoteAddress: string) => {
    const socket = Object.assign(new PassThrough(), { remoteAddress });
    held.add(socket as unknown as Socket);
    return socket;
  };
  const [older, newer] = [add('10.0.0.1'), add('::ffff:10.0.0.1')];
  assert.deepEqual([older.destroyed, newer.destroyed], [true, false]);
  newer.write('GET');
  await once(newer, 'close');
  const many = Array.from({ length: 3_000 }, (_, index) => add(`fd00::${index}`));
  assert.equal(
    many.findIndex(({ destroyed }) => !destroyed),
    3_000 - MAX_REVERSE_CONNECTIONS,
  );
  await clock.advanceAsync(REVERSE_IDLE_MS);
  assert.ok(many.every(({ destroyed }) => destroyed));
});
