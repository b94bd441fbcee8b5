import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { connect } from 'node:tls';
import type { LocalProblem } from '../../../../src/pod/base/problems.ts';
import { PUSH_PATH, pushEndpoint } from '../../../../src/pod/login/push/push-endpoint.ts';
import { startServer } from '../../../../src/pod/server/server.ts';
import { serveProbes } from '../../../../src/pod/sidecar/probes.ts';
import { createLog } from '../../../../src/shared/base/logger.ts';
import { MAX_PUSH_BYTES } from '../../../../src/shared/wire/push.ts';
import { type Answer, encodeAnswer } from '../../../../src/shared/wire/push-answer.ts';
import { initSettings } from '../../../support/init/parts.ts';
import { post } from '../../../support/init/post.ts';
import { messageFor } from '../../../support/messages.ts';
import { IDENTITY } from '../../../support/servers/tls-peer.ts';
import { until, within } from '../../../support/until.ts';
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
  const probes = serveProbes(
    { clock, log, settings, secrets: undefined },
    server,
    {
      stayConnectedFor() {},
    },
    { recordStart() {}, recordPassedProbe() {}, recordLivenessProbe() {} },
  );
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

test('S20 large unfinished requests lose their connections, and a push still gets through', async () => {
  using rig = await aPort(async () => REFUSED);
  const head = `POST / HTTP/1.1\r\nhost: x\r\ncontent-length: ${MAX_PUSH_BYTES}\r\n\r\n`;
  const greedy = Array.from({ length: 10 }, () => {
    const socket = connect({ host: HOST, port: rig.port, rejectUnauthorized: false });
    socket.on('error', () => {}).resume();
    socket.write(`${head}{`);
    return socket;
  });
  const closed = () => greedy.filter((socket) => socket.closed);
  await until('at most two are left', () => closed().length >= 8);
  // A timeout would have been answered with 408.
  assert.ok(closed().filter(({ bytesRead }) => bytesRead === 0).length >= 8);
  assert.equal((await post({ host: HOST, port: rig.port, body: PUSH })).status, 502);
});
