import assert from 'node:assert/strict';
import type { Socket } from 'node:net';
import { test } from 'node:test';
import { systemClock } from '../../../../src/shared/base/clock.ts';
import { patience } from '../../../../src/shared/base/patience.ts';
import { parseProxy } from '../../../../src/shared/base/proxy.ts';
import { Secret } from '../../../../src/shared/base/secret.ts';
import type { KubeCredentials } from '../../../../src/shared/kube/api/credentials.ts';
import {
  createKubeClient,
  type KubeRequest,
  patientKubeClient,
} from '../../../../src/shared/kube/api/kube-client.ts';
import { isKubeError, type KubeError } from '../../../../src/shared/kube/api/kube-error.ts';
import type { KubeAccess } from '../../../../src/shared/kube/api/kubeconfig.ts';
import { answeringServer, json, type Reaction } from '../../../support/servers/answering-server.ts';
import { tcpPeer } from '../../../support/servers/tls-peer.ts';
import { until } from '../../../support/until.ts';
import { virtualClock } from '../../../support/virtual-clock.ts';

const TOKEN = 'a-bearer-token-of-the-test';
const REQUEST: KubeRequest = { name: 'try the test', path: '/api/test', deadlineMs: 30_000 };

function access(origin: string): KubeAccess {
  return { server: new URL(origin), tls: {}, token: new Secret(TOKEN), headers: {} };
}

function client(origin: string, more: Partial<KubeAccess> = {}, clock = systemClock) {
  const given = { ...access(origin), ...more };
  return createKubeClient({ access: async () => given, refused: () => {} }, clock);
}

async function errorOf(promise: Promise<unknown>): Promise<KubeError> {
  const error = await promise.then(
    () => assert.fail('it succeeded'),
    (reason: unknown) => reason,
  );
  assert.ok(isKubeError(error), String(error));
  assert.ok(!String(error).includes(TOKEN));
  return error;
}

async function errorFor(reaction: Reaction): Promise<KubeError> {
  await using server = await answeringServer(() => reaction);
  return await errorOf(client(server.origin).json(REQUEST));
}

test('a request has the program’s name, its credentials and its path', async () => {
  await using server = await answeringServer(() => json({ ok: true }));
  const kube = client(`${server.origin}/k8s/c1/`, { headers: { 'Impersonate-User': 'ann' } });
  const body = { contentType: 'application/merge-patch+json', value: { a: 1 } };
  const query = { labelSelector: 'a=b,c!=d' };
  assert.deepEqual(await kube.json({ ...REQUEST, method: 'PATCH', query, body }), { ok: true });
  const [request] = server.requests;
  assert.equal(request?.method, 'PATCH');
  assert.equal(request?.path, '/k8s/c1/api/test?labelSelector=a%3Db%2Cc%21%3Dd');
  assert.equal(request?.body, '{"a":1}');
  assert.equal(request?.headers.authorization, `Bearer ${TOKEN}`);
  assert.equal(request?.headers['content-type'], 'application/merge-patch+json');
  assert.equal(request?.headers['impersonate-user'], 'ann');
  assert.equal(request?.headers.accept, 'application/json');
});

test('a request with any method can have a body, which does not disturb the next one', async () => {
  await using server = await answeringServer(() => json({}));
  const kube = client(server.origin);
  for (const method of ['POST', 'PUT', 'PATCH', 'DELETE'] as const) {
    const body = { contentType: 'application/json', value: { name: 'ü' } };
    await kube.json({ ...REQUEST, method, body });
    assert.equal(server.requests.at(-1)?.body, '{"name":"ü"}');
  }
  assert.equal(server.connections(), 1);
});

test('consecutive requests share one connection', async () => {
  await using server = await answeringServer(() => json({}), { https: true });
  const kube = client(server.origin, { tls: { ca: server.ca } });
  for (let sent = 0; sent < 20; sent++) await kube.json(REQUEST);
  assert.equal(server.connections(), 1);
  kube.close();
});

test('after a failed connection, idle ones are not used either', async () => {
  await using server = await answeringServer(({ path }) =>
    path === '/reset' ? (socket) => socket.destroy() : json({}),
  );
  const kube = client(server.origin);
  await Promise.all([kube.json(REQUEST), kube.json(REQUEST)]);
  assert.equal(server.connections(), 2);
  await errorOf(kube.json({ ...REQUEST, path: '/reset' }));
  await kube.json(REQUEST);
  assert.equal(server.connections(), 3);
});

test('a refused request has its kind of error, and the server’s message without our token', async () => {
  const message = `User "x" cannot list, token ${TOKEN}`;
  const error = await errorFor(json({ kind: 'Status', message }, 403));
  assert.equal(error.kind, 'forbidden');
  assert.equal(error.message, 'try the test: 403 User "x" cannot list, token [secret]');
});

test('a refusal with text, as from a proxy, or without a body, is reported as it is', async () => {
  const proxy = await errorFor({ status: 502, body: '<h1>Bad Gateway</h1>' });
  assert.equal(proxy.kind, 'server');
  assert.equal(proxy.detail, '502 <h1>Bad Gateway</h1>');
  assert.equal((await errorFor({ status: 401 })).detail, '401 no reason given');
});

test('a redirect is not followed', async () => {
  await using other = await answeringServer(() => json({}));
  const error = await errorFor({ status: 302, headers: { location: other.origin } });
  assert.equal(error.kind, 'rejected');
  assert.equal(other.requests.length, 0);
});

test('the error has the time of Retry-After', async () => {
  const error = await errorFor({ status: 429, headers: { 'retry-after': '5' } });
  assert.ok(error.retryable);
  assert.equal(error.kind, 'throttled');
  assert.equal(error.retryAfterMs, 5_000);
});

test('an answer that is not JSON is malformed, and not repeated', async () => {
  const error = await errorFor({ status: 200, body: 'secret words' });
  assert.equal(error.kind, 'malformed');
  assert.ok(!error.message.includes('secret words'));
});

test('an answer that is JSON, but no object, is malformed', async () => {
  assert.equal((await errorFor({ status: 200, body: 'null' })).kind, 'malformed');
});

test('after a 401 the credentials are read again', async () => {
  await using server = await answeringServer(({ headers }) =>
    headers.authorization === 'Bearer the-new-token' ? json({ ok: true }) : json({}, 401),
  );
  let token = TOKEN;
  const credentials: KubeCredentials = {
    access: async () => ({ ...access(server.origin), token: new Secret(token) }),
    refused: () => {
      token = 'the-new-token';
    },
  };
  const kube = createKubeClient(credentials, systemClock);
  assert.equal((await errorOf(kube.json(REQUEST))).kind, 'unauthorized');
  assert.deepEqual(await kube.json(REQUEST), { ok: true });
});

test('credentials that cannot be read say why', async () => {
  const broken: KubeCredentials = {
    access: () => Promise.reject(new Error('ENOENT: token')),
    refused: () => {},
  };
  const error = await errorOf(createKubeClient(broken, systemClock).json(REQUEST));
  assert.equal(error.kind, 'unauthorized');
  assert.equal(error.message, 'try the test: no credentials: ENOENT: token');
});

test('a server whose certificate is of another CA gets no request', async () => {
  await using server = await answeringServer(() => json({}), { https: true });
  await using other = await answeringServer(() => json({}), { https: true });
  const error = await errorOf(client(server.origin, { tls: { ca: other.ca } }).json(REQUEST));
  assert.equal(error.kind, 'unreachable');
  assert.equal(server.requests.length, 0);
});

test('the time that a login plugin takes does not count towards the deadline', async () => {
  await using server = await answeringServer(() => json({ ok: true }));
  const clock = virtualClock();
  const slowLogin = async () => {
    clock.advance(60_000);
    return access(server.origin);
  };
  const kube = createKubeClient({ access: slowLogin, refused: () => {} }, clock);
  assert.deepEqual(await kube.json(REQUEST), { ok: true });
});

test('a port without a listener is unreachable', async () => {
  const server = await answeringServer(() => json({}));
  await server[Symbol.asyncDispose]();
  const error = await errorOf(client(server.origin).json(REQUEST));
  assert.equal(error.kind, 'unreachable');
  assert.match(error.message, /ECONNREFUSED/);
});

const HEAD = 'HTTP/1.1 200 OK\r\ncontent-type: application/json\r\ncontent-length: 9\r\n\r\n';

test('S2 an answer that is truncated at any byte is an error, never a value', async () => {
  const whole = `${HEAD}{"a":"b"}`;
  for (let length = 0; length < whole.length; length++) {
    const error = await errorFor((socket) => socket.end(whole.slice(0, length)));
    assert.equal(error.kind, 'unreachable', `cut after ${length} bytes`);
  }
});

/** A TCP server that answers with these bytes, and leaves its connections open. */
async function rawServer(answer = '') {
  const sockets: Socket[] = [];
  const peer = await tcpPeer((socket) => {
    sockets.push(socket.once('data', () => socket.write(answer)));
  });
  return { ...peer, sockets, origin: `http://127.0.0.1:${peer.port}` };
}

const SILENCES: ReadonlyArray<[string, string]> = [
  ['says nothing', ''],
  ['stops within the head', HEAD.slice(0, 20)],
  ['stops within the body', `${HEAD}{"a"`],
];

for (const [title, said] of SILENCES) {
  test(`a request to a server that ${title} ends at its deadline`, async () => {
    await using server = await rawServer(said);
    const clock = virtualClock();
    const failure = errorOf(client(server.origin, {}, clock).json(REQUEST));
    await until('the request has come', () => (server.sockets[0]?.bytesRead ?? 0) > 0);
    clock.advance(30_000);
    const error = await failure;
    assert.equal(error.kind, 'unreachable');
    assert.match(error.detail, /the response timed out after 30 s/);
    await until('the connection is closed', () => server.sockets[0]?.destroyed);
    assert.equal(clock.nextWake(), undefined);
  });
}

test('a request for JSON that names no deadline ends after 10 s', async () => {
  await using server = await rawServer();
  const clock = virtualClock();
  const kube = client(server.origin, {}, clock);
  const failure = errorOf(kube.json({ ...REQUEST, deadlineMs: undefined }));
  await until('the request has come', () => (server.sockets[0]?.bytesRead ?? 0) > 0);
  assert.equal(clock.nextWake(), clock.now() + 10_000);
  clock.advance(10_000);
  assert.match((await failure).detail, /the response timed out after 10 s/);
});

test('a TLS handshake that does not end is aborted after 10 s, though the request has more time', async () => {
  await using server = await rawServer();
  const clock = virtualClock();
  const origin = `https://127.0.0.1:${server.port}`;
  const kube = client(origin, {}, clock);
  const failure = errorOf(kube.json(REQUEST));
  await until('the handshake has begun', () => (server.sockets[0]?.bytesRead ?? 0) > 0);
  clock.advance(10_000);
  assert.match((await failure).detail, /the TLS handshake timed out after 10 s/);
});

for (const way of ['json', 'stream'] as const) {
  test(`a command's ${way} leaves five servers that hang after 2 s each, and waits for a slow sixth`, async () => {
    await using server = await rawServer();
    const clock = virtualClock();
    const kube = patientKubeClient(
      client(`https://127.0.0.1:${server.port}`, {}, clock),
      patience('the API server', clock, assert.fail),
    );
    const failure = errorOf(way === 'json' ? kube.json(REQUEST) : kube.stream(REQUEST).next());
    for (const [before, ms] of [2_000, 2_000, 2_000, 2_000, 2_000, 10_000].entries()) {
      await until(`attempt ${before + 1} has connected`, () => server.sockets.length > before);
      clock.advance(ms);
    }
    assert.match((await failure).detail, /timed out after 10 s/);
  });
}

test('a request ends at its deadline while a proxy does not answer', async () => {
  await using silent = await rawServer();
  const clock = virtualClock();
  const proxy = parseProxy('proxy-url', `127.0.0.1:${silent.port}`);
  const kube = client('https://kube.test', { proxy }, clock);
  const failure = errorOf(kube.json(REQUEST));
  await until('it has connected', () => silent.sockets.length > 0);
  clock.advance(30_000);
  assert.match((await failure).detail, /a connection timed out after 30 s; check the proxy/);
  assert.equal(silent.open(), 1, 'it has not waited for Node to give up on the proxy');
});

const ONE = '3\r\none\r\n';
const ACCEPTED = `HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n${ONE}`;

test('a stream is passed on in pieces, and has no deadline', async () => {
  await using server = await rawServer(ACCEPTED);
  const clock = virtualClock();
  const kube = client(server.origin, {}, clock);
  const pieces = kube.stream({ ...REQUEST, deadlineMs: undefined });
  assert.equal(String((await pieces.next()).value), 'one');
  assert.equal(clock.nextWake(), undefined);
  server.sockets[0]?.write('3\r\ntwo\r\n');
  assert.equal(String((await pieces.next()).value), 'two');
  server.sockets[0]?.destroy();
  const error = await errorOf(pieces.next());
  assert.equal(error.kind, 'unreachable');
});

for (const isSilent of [true, false]) {
  const title = isSilent
    ? 'ends a watch that has been silent'
    : 'leaves a watch that has had events';
  test(`a request without an answer ${title} since it was sent`, async () => {
    const sockets: Socket[] = [];
    await using server = await answeringServer(({ path }) => (socket) => {
      sockets.push(socket.on('error', () => {}));
      if (path === '/watch') socket.write(ACCEPTED);
    });
    const clock = virtualClock();
    const kube = client(server.origin, {}, clock);
    const events = kube.stream({ ...REQUEST, path: '/watch', deadlineMs: undefined });
    await events.next();
    clock.advance(1_000);
    const failure = errorOf(kube.json({ ...REQUEST, deadlineMs: 1_250 }));
    await until('the request has come', () => sockets.length === 2);
    clock.advance(1_000);
    if (!isSilent) {
      sockets[0]?.write(ONE);
      await events.next();
    }
    const next = events.next().then(({ value }) => String(value), String);
    clock.advance(250);
    await failure;
    sockets[0]?.write(ONE);
    assert.match(await next, isSilent ? /nothing heard since before another request/ : /^one$/);
    kube.close();
  });
}

test('a request without an answer ends a list that got none within 5 s, and not only after its own 60 s', async () => {
  const sockets: Socket[] = [];
  await using server = await answeringServer(() => (socket) => void sockets.push(socket));
  const clock = virtualClock();
  const kube = client(server.origin, {}, clock);
  const list = errorOf(kube.json({ ...REQUEST, deadlineMs: 60_000 }));
  let isOver = false;
  void list.then(() => {
    isOver = true;
  });
  await until('the list has come', () => sockets.length === 1);
  for (const sentAt of [5_000, 6_250]) {
    clock.advance(sentAt - clock.now());
    assert.equal(isOver, false);
    const failure = errorOf(kube.json({ ...REQUEST, deadlineMs: 1_250 }));
    await until('the request has come', () => sockets.length === (sentAt === 5_000 ? 2 : 3));
    clock.advance(1_250);
    await failure;
  }
  assert.match((await list).message, /nothing heard since before another request/);
  kube.close();
});

test('a caller that aborts gets its own reason, and the connection is closed', async () => {
  await using server = await rawServer();
  const abort = new AbortController();
  const kube = client(server.origin);
  const outcome = assert.rejects(kube.json({ ...REQUEST, signal: abort.signal }), /enough/);
  await until('it has connected', () => server.sockets.length > 0);
  abort.abort(new Error('enough'));
  await outcome;
  await until('the connection is closed', () => server.sockets[0]?.destroyed);
});

test('a reader that stops closes the stream’s connection', async () => {
  await using server = await rawServer(ACCEPTED);
  for await (const _ of client(server.origin).stream(REQUEST)) break;
  await until('the connection is closed', () => server.sockets[0]?.destroyed);
});
