import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { connect } from 'node:tls';
import type { LocalProblem } from '../../../../src/pod/base/problems.ts';
import { PUSH_PATH, pushEndpoint } from '../../../../src/pod/login/push/push-endpoint.ts';
import {
  type Connection,
  IdleConnectionLimit,
} from '../../../../src/pod/server/idle-connection-limit.ts';
import { startServer } from '../../../../src/pod/server/server.ts';
import { serveProbes } from '../../../../src/pod/sidecar/probes.ts';
import { createLog } from '../../../../src/shared/base/logger.ts';
import { type Answer, encodeAnswer } from '../../../../src/shared/wire/push-answer.ts';
import { initSettings } from '../../../support/init/parts.ts';
import { post } from '../../../support/init/post.ts';
import { messageFor } from '../../../support/messages.ts';
import { IDENTITY } from '../../../support/servers/tls-peer.ts';
import { within } from '../../../support/until.ts';
import { virtualClock } from '../../../support/virtual-clock.ts';

const HOST = '127.0.0.1';
const PUSH = '{"token":"hvs.x","ttl":60,"vaultAddr":"https://vault"}';
const REFUSED: Answer = { result: 'login-refused', reason: 'invalid role', tokenUsed: true };

/**
 * Starts the init container's server. With `problems`, it answers probes as a running sidecar with those problems does.
 */
async function aPort(take: () => Promise<Answer>, problems?: () => LocalProblem[]) {
  const clock = virtualClock();
  const lines: string[] = [];
  const log = createLog('warn', clock, (line) => lines.push(line));
  const identity = IDENTITY;
  const server = await startServer({ host: HOST, port: 0, identity, log });
  server.serve(PUSH_PATH, pushEndpoint(take, log));
  const settings = initSettings({ KEEP_RENEWING: String(problems !== undefined) });
  const probes = serveProbes({ clock, log, settings, secrets: undefined }, server, {
    stayConnectedFor() {},
  });
  if (problems) probes.setSidecar({ problems, expiry: () => ({}) });
  const { port } = server.address;
  return { server, port, identity, clock, lines, [Symbol.dispose]: server[Symbol.dispose] };
}

test('S21 the body contains the answer, and the status matches its result', async () => {
  using rig = await aPort(async () => REFUSED);
  const reply = await post({ host: HOST, port: rig.port, body: PUSH });
  assert.deepEqual(reply, { status: 502, body: encodeAnswer(REFUSED) });
});

test('S20 an internal error is answered with 500, without its text', async () => {
  using rig = await aPort(() => Promise.reject(new TypeError('hvs.secret')));
  const { status, body } = await post({ host: HOST, port: rig.port, body: PUSH });
  assert.deepEqual([status, body], [500, 'The push could not be processed']);
});

test('S29 a client that knows the certificate accepts it for its address', async () => {
  using rig = await aPort(async () => REFUSED);
  const socket = connect({ host: HOST, port: rig.port, ca: rig.identity.certificate });
  await once(socket, 'secureConnect');
  assert.deepEqual([socket.authorized, socket.getPeerCertificate().bits], [true, 256]);
  socket.destroy();
});

test('S21 requests under way are waited for, but not those of clients that have disconnected', async () => {
  const taken = Promise.withResolvers<void>();
  const answer = Promise.withResolvers<Answer>();
  using rig = await aPort(() => {
    taken.resolve();
    return answer.promise;
  });
  const peer = connect({ host: HOST, port: rig.port, rejectUnauthorized: false });
  peer.write(`POST / HTTP/1.1\r\nhost: x\r\ncontent-length: ${PUSH.length}\r\n\r\n${PUSH}`);
  await taken.promise;
  let drained = false;
  const done = rig.server.drained(PUSH_PATH).then(() => {
    drained = true;
  });
  peer.destroy();
  // Another complete request comes after the end of that connection.
  await post({ host: HOST, port: rig.port, path: '/other' });
  assert.equal(drained, false);
  answer.resolve(REFUSED);
  await within('the port has drained', done);
});

test('probes are answered with a warning that passes them, and then with why the pod is unready', async () => {
  let problems: LocalProblem[] = [];
  using rig = await aPort(
    async () => REFUSED,
    () => problems,
  );
  const probe = { host: HOST, port: rig.port, path: '/readyz?verbose', method: 'GET' };
  assert.deepEqual(await post(probe), { status: 200, body: 'ok' });
  problems = [{ reason: 'expired', name: 'db.json', reportFrom: rig.clock.now(), isFatal: true }];
  const warning = await post(probe);
  assert.equal(warning.status, 300);
  assert.match(
    warning.body,
    messageFor('VaultSecretStale', 'expired', /^kubernetes-vault: db\.json: /),
  );
  rig.clock.advance(12_000);
  assert.deepEqual(await post(probe), { ...warning, status: 503 });
  problems = [];
  assert.deepEqual(await post(probe), { status: 200, body: 'ok' });
  assert.equal((await post({ ...probe, method: 'POST', body: PUSH })).status, 405);
});

test('S20 an init container that renews nothing has only the path /', async () => {
  using rig = await aPort(async () => REFUSED);
  const probe = { host: HOST, port: rig.port, path: '/readyz', method: 'GET' };
  assert.equal((await post(probe)).status, 404);
});

test('only a sidecar that gets no probe warns that it needs restartPolicy: Always', async () => {
  const take = async () => REFUSED;
  using plain = await aPort(take);
  using probed = await aPort(take, () => []);
  using unprobed = await aPort(take, () => []);
  await post({ host: HOST, port: probed.port, path: '/readyz', method: 'GET' });
  for (const { clock } of [plain, probed, unprobed]) clock.advance(20_000);
  assert.deepEqual([...plain.lines, ...probed.lines], []);
  assert.match(unprobed.lines.join(), /needs restartPolicy: Always/);
});

/**
 * Tracks at most `max` connections, each identified by its client's port. Ports from 100 on belong to a second client.
 */
function connections(max: number, closesAtOnce = true) {
  const closed: number[] = [];
  const limit = new IdleConnectionLimit(max);
  const closers = new Map<number, () => void>();
  const connection = (port: number): Connection => ({
    localAddress: '10.0.0.1',
    remoteAddress: port < 100 ? '10.0.0.2' : '10.0.0.3',
    remotePort: port,
    once: (_event, listener) => closers.set(port, listener),
    destroy() {
      closed.push(port);
      if (closesAtOnce) closers.get(port)?.();
    },
  });
  return {
    closed,
    open: (...ports: number[]) => {
      for (const port of ports) limit.onConnection(connection(port));
    },
    request: (port: number) => limit.onRequest(connection(port)),
    close: (port: number) => closers.get(port)?.(),
  };
}

test('S20 above the limit, the connection that has waited longest for a complete request is closed', () => {
  const server = connections(3);
  server.open(1, 2, 3);
  assert.deepEqual(server.closed, []);
  server.open(4);
  server.open(5);
  assert.deepEqual(server.closed, [1, 2]);
});

test('S20 a connection with a complete request is not closed for others', () => {
  const server = connections(3);
  server.open(1, 2, 3);
  server.request(1);
  server.open(4);
  assert.deepEqual(server.closed, [2]);
});

test('S20 if every connection has a complete request, the new one is closed', () => {
  const server = connections(2);
  server.open(1, 2);
  server.request(1);
  server.request(2);
  server.open(3);
  assert.deepEqual(server.closed, [3]);
});

test('S20 when several connections arrive at once, each closes another one', () => {
  const server = connections(2, false);
  server.open(1, 2, 3, 4, 5);
  assert.deepEqual(server.closed, [1, 2, 3]);
});

test('S20 a client with many connections loses its own, whether they are idle or not', () => {
  const server = connections(3);
  server.open(100, 1, 2, 3);
  server.request(2);
  server.request(3);
  server.close(100);
  server.open(4);
  server.request(4);
  server.open(101);
  assert.deepEqual(server.closed, [1, 4]);
});

test('S20 closed connections make room', () => {
  const server = connections(2);
  server.open(1, 2);
  server.close(1);
  server.open(3);
  assert.deepEqual(server.closed, []);
  server.open(4);
  assert.deepEqual(server.closed, [2]);
});
