import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '../../../../src/base/clock.ts';
import { httpsPusher } from '../../../../src/delivery/pusher.ts';
import { allClosed, SETTINGS } from '../../../support/delivery/pushing.ts';
import { freePort } from '../../../support/real/process/free-port.ts';
import { tcpPeer, tlsPeer } from '../../../support/servers/tls-peer.ts';
import { until } from '../../../support/until.ts';
import { virtualClock } from '../../../support/virtual-clock.ts';

const READY = 'HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n';
const WAITING = READY.replace('200 OK', '503 Service Unavailable');

for (const [answer, kind] of [
  [READY, 'ready'],
  [WAITING, 'listening'],
  ['', 'listening'],
] as const) {
  test(`S11 a probe that is answered "${answer.slice(0, 12)}" finds ${kind}, and sends no token`, async () => {
    const pusher = httpsPusher(() => SETTINGS, systemClock);
    await using peer = await tlsPeer((socket) => socket.end(answer));
    const target = { ip: '127.0.0.1', port: peer.port };
    assert.deepEqual(await pusher.probe(target, new AbortController().signal), { kind });
    await allClosed(peer);
    assert.match(peer.received.join(), /^GET \/readyz /);
    assert.doesNotMatch(peer.received.join(), /token/);
  });
}

test('S11 a probe says why there is no TLS connection', async () => {
  const pusher = httpsPusher(() => SETTINGS, systemClock);
  const { signal } = new AbortController();
  await using plain = await tcpPeer((socket) => socket.end('no TLS here'));
  assert.deepEqual(await pusher.probe({ ip: '127.0.0.1', port: plain.port }, signal), {
    kind: 'unreachable',
    detail: 'the server does not use TLS (wrong version number)',
  });
  await allClosed(plain);
  const refused = await pusher.probe({ ip: '127.0.0.1', port: await freePort() }, signal);
  assert.ok(refused.kind === 'unreachable');
  assert.match(refused.detail, /ECONNREFUSED/);
});

test('S11 a probe ends after 3 s, or when it is aborted', async () => {
  await using peer = await tcpPeer(() => {});
  const clock = virtualClock();
  const pusher = httpsPusher(() => SETTINGS, clock);
  const abort = new AbortController();
  const target = { ip: '127.0.0.1', port: peer.port };
  const slow = pusher.probe(target, abort.signal);
  await until('it is connected', () => peer.open() === 1);
  clock.advance(3_000);
  assert.deepEqual(await slow, { kind: 'unreachable', detail: 'timed out connecting' });
  const broken = pusher.probe(target, abort.signal);
  await until('it is connected', () => peer.opened() === 2);
  abort.abort();
  assert.deepEqual(await broken, { kind: 'unreachable', detail: 'aborted' });
  await allClosed(peer);
  assert.equal(clock.nextWake(), undefined);
});
