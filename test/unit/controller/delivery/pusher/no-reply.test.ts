import assert from 'node:assert/strict';
import type { Socket } from 'node:net';
import { test } from 'node:test';
import type { TLSSocket } from 'node:tls';
import { httpsPusher } from '../../../../../src/controller/delivery/pusher.ts';
import { systemClock } from '../../../../../src/shared/base/clock.ts';
import {
  allClosed,
  answering,
  EXCHANGED,
  push,
  respond,
  SETTINGS,
  TOKEN,
} from '../../../../support/delivery/pushing.ts';
import { freePort } from '../../../../support/real/process/free-port.ts';
import { greetingPeer, reset, tcpPeer, tlsPeer } from '../../../../support/servers/tls-peer.ts';
import { until } from '../../../../support/until.ts';
import { virtualClock } from '../../../../support/virtual-clock.ts';

const UNSENT: Record<string, (socket: Socket) => void> = {
  'closes at once': (socket) => socket.destroy(),
  'resets at once': (socket) => socket.resetAndDestroy(),
  'speaks plain HTTP': (socket) => socket.end(respond('400 Bad Request')),
  'speaks rubbish': (socket) => socket.end(Buffer.alloc(300, 0x16)),
  'closes amid the handshake': (socket) => socket.once('data', () => socket.end()),
};

for (const [what, react] of Object.entries(UNSENT)) {
  test(`S13 a peer that ${what} was sent nothing`, async () => {
    await using peer = await tcpPeer(react);
    const attempt = push(peer);
    const outcome = await attempt.outcome;
    assert.equal(outcome.kind, 'unsent');
    assert.ok(outcome.detail.length > 0);
    assert.ok(!attempt.isConnected());
    await allClosed(peer);
  });
}

test('S13 if nothing listens, nothing was sent, and the reason says so', async () => {
  const outcome = await push({ port: await freePort() }).outcome;
  assert.equal(outcome.kind, 'unsent');
  assert.match(outcome.detail, /ECONNREFUSED/);
});

test('S17 a handshake that never ends is aborted after 3 s', async () => {
  const hello = Promise.withResolvers();
  await using peer = await tcpPeer((socket) => socket.once('data', hello.resolve));
  const clock = virtualClock();
  const { outcome } = push(peer, { clock });
  await hello.promise;
  clock.advance(2_999);
  assert.equal(peer.open(), 1);
  clock.advance(1);
  assert.partialDeepStrictEqual(await outcome, { kind: 'unsent', timeout: 'tls-timeout' });
  await allClosed(peer);
});

const HALF_A_BODY = respond('200 OK', EXCHANGED).slice(0, -5);
const LARGE_HEAD = respond('200 OK', '', `x: ${'y'.repeat(5_000)}\r\n`);
const UPGRADE = 'HTTP/1.1 101 Switch\r\nconnection: upgrade\r\nupgrade: x\r\n\r\n';

const UNANSWERED: readonly [what: string, typeof greetingPeer, (socket: TLSSocket) => void][] = [
  ['resets before it has read the push', greetingPeer, reset],
  ['closes before it has read the push', greetingPeer, (socket) => socket.resume().end()],
  ['resets when it has read the push', tlsPeer, reset],
  ['closes when it has read the push', tlsPeer, (socket) => socket.end()],
  ['answers no HTTP', tlsPeer, (socket) => socket.end('SSH-2.0-OpenSSH\r\n')],
  ['sends too large a head', tlsPeer, answering(LARGE_HEAD)],
  ['breaks off within the head', tlsPeer, (socket) => socket.end('HTTP/1.1 200 OK\r\ncontent-le')],
  ['breaks off within the body', tlsPeer, (socket) => socket.end(HALF_A_BODY)],
  ['resets within the body', tlsPeer, (socket) => socket.write(HALF_A_BODY, () => reset(socket))],
  ['wants another protocol', tlsPeer, answering(UPGRADE)],
];

for (const [what, listen, react] of UNANSWERED) {
  test(`S11 the outcome is unknown with a peer that ${what}`, async () => {
    await using peer = await listen(react);
    const attempt = push(peer);
    const outcome = await attempt.outcome;
    assert.equal(outcome.kind, 'unanswered', JSON.stringify(outcome));
    assert.ok(attempt.isConnected());
    await allClosed(peer);
  });
}

/** The part of its reply that a peer sends before it stops. */
const SILENT: readonly [what: string, first: string][] = [
  ['says nothing', ''],
  ['sends only half a head', 'HTTP/1.1 200 OK\r\n'],
  ['sends only half a body', HALF_A_BODY],
];

for (const [what, first] of SILENT) {
  test(`S17 a push whose peer ${what} ends after 60 s`, async () => {
    await using peer = await tlsPeer((socket) => void socket.write(first));
    const clock = virtualClock();
    const { outcome } = push(peer, { clock });
    await until('the push has arrived', () => peer.received[0]?.includes('vaultNamespace'));
    clock.advance(59_999);
    assert.equal(peer.open(), 1);
    clock.advance(1);
    assert.equal((await outcome).kind, 'unanswered');
    await allClosed(peer);
  });

  test(`S9 a push that is aborted while its peer ${what} has an unknown outcome`, async () => {
    await using peer = await tlsPeer((socket) => void socket.write(first));
    const { outcome, abort } = push(peer);
    await until('the push has arrived', () => peer.received[0]?.includes('vaultNamespace'));
    abort.abort();
    assert.equal((await outcome).kind, 'unanswered');
    await allClosed(peer);
  });
}

test('S17 no timer is left when a push has ended', async () => {
  await using peer = await tlsPeer(answering(respond('200 OK')));
  const clock = virtualClock();
  await push(peer, { clock }).outcome;
  await push({ port: await freePort() }, { clock }).outcome;
  assert.equal(clock.nextWake(), undefined);
});

test('S9 a push that is aborted while it connects was not sent', async () => {
  const { outcome, abort } = push({ port: await freePort() });
  abort.abort();
  assert.equal((await outcome).kind, 'unsent');

  await using peer = await tcpPeer(() => {});
  const shaking = push(peer);
  await until('it is connected', () => peer.open() === 1);
  shaking.abort.abort();
  assert.deepEqual(await shaking.outcome, { kind: 'unsent', detail: 'aborted' });
  await allClosed(peer);
});

const pusher = httpsPusher(() => SETTINGS, systemClock);

test('S44 a push that is aborted at the moment it has connected sends nothing', async () => {
  await using peer = await tlsPeer(answering(respond('200 OK')));
  const abort = new AbortController();
  const events = { signal: abort.signal, onConnected: () => abort.abort() };
  const outcome = await pusher.push({ ip: '127.0.0.1', port: peer.port }, TOKEN, events);
  assert.deepEqual(outcome, { kind: 'unsent', detail: 'aborted' });
  await allClosed(peer);
  assert.deepEqual(peer.received.join(''), '');
});

test('S9 a push that is aborted before it starts opens no connection', async () => {
  await using peer = await tlsPeer(answering(respond('200 OK')));
  const onConnected = () => assert.fail('it connected');
  const events = { signal: AbortSignal.abort(), onConnected };
  const outcome = await pusher.push({ ip: '127.0.0.1', port: peer.port }, TOKEN, events);
  assert.equal(outcome.kind, 'unsent');
  assert.equal(peer.received.length, 0);
});

for (const [answer, kind] of [
  [respond('200 OK'), 'ready'],
  [respond('300 Multiple Choices', 'kubernetes-vault: KEY: denied'), 'ready'],
  [respond('503 Service Unavailable', 'kubernetes-vault: KEY: expired'), 'ready'],
  [respond('503 Service Unavailable', 'waiting for a push'), 'listening'],
  [respond('503 Service Unavailable'), 'listening'],
  ['', 'listening'],
] as const) {
  test(`S11 a probe that is answered "${answer.slice(0, 12)}" finds ${kind}, and sends no token`, async () => {
    await using peer = await tlsPeer((socket) => socket.end(answer));
    const target = { ip: '127.0.0.1', port: peer.port };
    assert.deepEqual(await pusher.probe(target, new AbortController().signal), { kind });
    await allClosed(peer);
    assert.match(peer.received.join(), /^GET \/readyz /);
    assert.doesNotMatch(peer.received.join(), /token/);
  });
}

test('S11 a probe says why there is no TLS connection', async () => {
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
  assert.match(JSON.stringify(await slow), /"unreachable".*timed out after 3 s/);
  const broken = pusher.probe(target, abort.signal);
  await until('it is connected', () => peer.opened() === 2);
  abort.abort();
  assert.deepEqual(await broken, { kind: 'unreachable', detail: 'aborted' });
  await allClosed(peer);
  assert.equal(clock.nextWake(), undefined);
});
