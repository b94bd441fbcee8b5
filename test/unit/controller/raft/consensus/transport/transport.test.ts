import assert from 'node:assert/strict';
import { connect, createServer, type Socket } from 'node:net';
import { test } from 'node:test';
import { TransportError } from '../../../../../../src/controller/raft/consensus/transport/connection.ts';
import { WIRE_LIMITS } from '../../../../../../src/controller/raft/consensus/wire/readers.ts';
import { encodeRequest } from '../../../../../../src/controller/raft/consensus/wire/requests.ts';
import { messageOf } from '../../../../../../src/shared/base/errors.ts';
import { tcpPeer } from '../../../../../support/servers/tls-peer.ts';
import { until, within } from '../../../../../support/until.ts';
import { virtualClock } from '../../../../../support/virtual-clock.ts';
import { requests } from '../wire/samples.ts';
import {
  aClient,
  agreeTo,
  anAppend,
  aServer,
  aSnapshotRequest,
  CLIENT,
  failsAs,
  heartbeat,
  listenAnywhere,
  SERVER,
  sent,
} from './rig.ts';

const forever = () => new Promise(() => {});

test('every request arrives as it was sent, and its answer comes back', async (t) => {
  const { address, received } = await aServer(t);
  const client = aClient(t);
  for (const request of [...Object.values(requests), aSnapshotRequest(1_000_000)]) {
    assert.deepEqual(await sent(client, address, request), agreeTo(request));
    assert.deepEqual(received.pop(), { from: CLIENT, request });
  }
});

test('the answer names its sender, because another server may have the address by now', async (t) => {
  const { address } = await aServer(t);
  const { from } = await within('the answer', aClient(t).send(address, { kind: 'timeout-now' }));
  assert.deepEqual(from, SERVER);
});

test('answers come in the order of the appends', async (t) => {
  const held = Promise.withResolvers<void>();
  const { address, received } = await aServer(t, { delay: () => held.promise });
  const client = aClient(t);
  const appends = [2, 3, 4, 5].map(anAppend);
  const answers = appends.map((append) => sent(client, address, append));
  held.resolve();
  assert.deepEqual(await Promise.all(answers), appends.map(agreeTo));
  assert.deepEqual(
    received.map(({ request }) => request),
    appends,
  );
});

test('a server gets two appends before its first answer, and not one byte of the third', async (t) => {
  let bytes = 0;
  await using server = await tcpPeer((socket) => {
    socket.on('data', (chunk) => {
      bytes += chunk.length;
    });
  });
  const client = aClient(t);
  const address = `127.0.0.1:${server.port}`;
  const answers = [2, 3, 4].map((index) => client.send(address, anAppend(index)));
  const two = encodeRequest(CLIENT, anAppend(2)).length + encodeRequest(CLIENT, anAppend(3)).length;
  await until('two are there', () => bytes >= two);
  client[Symbol.dispose]();
  for (const answer of answers) await failsAs('closed', answer);
  await until('the connection is closed', () => server.open() === 0);
  assert.equal(bytes, two);
});

test('heartbeats and votes overtake a slow append', async (t) => {
  const held = Promise.withResolvers<void>();
  const { address } = await aServer(t, {
    delay: (request) => request.kind === 'append-entries' && request.prevIndex > 0 && held.promise,
  });
  const client = aClient(t);
  let isAnswered = false;
  const append = sent(client, address, anAppend(2)).then(() => {
    isAnswered = true;
  });
  await sent(client, address, heartbeat);
  await sent(client, address, { kind: 'timeout-now' });
  await sent(client, address, aSnapshotRequest(10));
  assert.equal(isAnswered, false);
  held.resolve();
  await append;
});

test('a request to a closed port fails at once, and later ones connect again', async (t) => {
  const server = createServer();
  const port = await listenAnywhere(server);
  server.close();
  const client = aClient(t);
  const address = `127.0.0.1:${port}`;
  await failsAs('unreachable', sent(client, address, heartbeat));
  server.on('connection', (socket: Socket) => socket.destroy());
  server.listen({ port, host: '127.0.0.1' });
  t.after(() => server.close());
  await failsAs('lost', sent(client, address, heartbeat));
});

for (const address of ['', 'host', 'host:', ':1', '[::1:5', '::1:5', 'a:99999']) {
  test(`"${address}" is not a valid address`, async (t) => {
    await failsAs('unreachable', sent(aClient(t), address, heartbeat));
  });
}

test('a late answer ends the connection, and the next request opens a new one', async (t) => {
  const delay = t.mock.fn<() => unknown>(() => {}, forever, { times: 1 });
  const { address, received } = await aServer(t, { delay });
  const clock = virtualClock();
  const client = aClient(t, { clock, timeoutMs: 500 });
  const first = sent(client, address, anAppend(2));
  const second = sent(client, address, anAppend(3));
  await until('the server has the first', () => received.length === 1);
  clock.advance(499);
  const third = sent(client, address, anAppend(4));
  clock.advance(1);
  for (const answer of [first, second, third]) await failsAs('late', answer);
  assert.deepEqual(await sent(client, address, anAppend(5)), agreeTo(anAppend(5)));
  assert.equal(clock.nextWake(), undefined);
});

test('a larger snapshot has a longer timeout', async (t) => {
  const { address, received } = await aServer(t, { delay: forever });
  const clock = virtualClock();
  const client = aClient(t, { clock, timeoutMs: 100 });
  const answer = sent(client, address, aSnapshotRequest(600 * 1_024));
  assert.equal(clock.nextWake(), 300);
  await until('the server has it', () => received.length === 1);
  clock.advance(300);
  await failsAs('late', answer);
});

test('a client that sends much faster than it gets answers must wait', async (t) => {
  const { address } = await aServer(t, { delay: forever });
  const client = aClient(t);
  const answers = Array.from({ length: 40 }, () => sent(client, address, heartbeat));
  const problems = answers.map((answer) => answer.then(() => 'answered', problemOf));
  await failsAs('busy', answers[39] ?? sent(client, address, heartbeat));
  client[Symbol.dispose]();
  const counts = (await Promise.all(problems)).filter((problem) => problem === 'closed').length;
  assert.ok(counts >= 16 && counts <= 18, `${counts} of them were waiting`);
});

for (const [what, garbage] of [
  ['what is no answer', Buffer.from('HTTP/1.1 400 Bad Request\r\n\r\n')],
  ['an answer to nothing', Buffer.alloc(300, 0xa0)],
] as const) {
  test(`the client disconnects from a server that sends ${what}`, async (t) => {
    await using server = await tcpPeer((socket) => {
      socket.once('data', () => socket.write(garbage));
    });
    const address = `127.0.0.1:${server.port}`;
    await failsAs('malformed', sent(aClient(t), address, { kind: 'timeout-now' }));
    await until('the connection is closed', () => server.open() === 0);
  });
}

test('a request that fails in the server is refused without the reason', async (t) => {
  const handle = () => Promise.reject(new Error('an internal secret'));
  const { address, reports } = await aServer(t, { handle });
  const error = await sent(aClient(t), address, heartbeat).catch((refusal: unknown) => refusal);
  assert.equal(problemOf(error), 'refused');
  assert.match(messageOf(error), /this server cannot answer/);
  assert.deepEqual(
    reports.map(({ kind }) => kind),
    ['failed'],
  );
});

test('a client that sends no valid request is reported and disconnected, without effect on others', async (t) => {
  const { address, port, reports } = await aServer(t);
  const client = aClient(t);
  await sent(client, address, heartbeat);
  const stranger = connect(port, '127.0.0.1');
  t.after(() => stranger.destroy());
  stranger.on('error', () => {});
  stranger.write('GET / HTTP/1.1\r\n\r\n');
  stranger.resume();
  await until('the stranger is left', () => stranger.closed);
  assert.deepEqual(
    reports.map(({ kind }) => kind),
    ['malformed'],
  );
  assert.deepEqual(await sent(client, address, heartbeat), agreeTo(heartbeat));
});

test('a request above the limit is reported, and its client disconnected', async (t) => {
  const limits = { ...WIRE_LIMITS, snapshotBytes: 1_000 };
  const { address, reports } = await aServer(t, { limits });
  await failsAs('lost', sent(aClient(t), address, aSnapshotRequest(1_001)));
  assert.deepEqual(
    reports.map(({ kind }) => kind),
    ['malformed'],
  );
});

test('a closed client sends nothing more', async (t) => {
  const { address, received } = await aServer(t);
  const client = aClient(t);
  client[Symbol.dispose]();
  for (const request of [heartbeat, aSnapshotRequest(10)]) {
    await failsAs('closed', sent(client, address, request));
  }
  assert.equal(received.length, 0);
});

test('a closed server ends all open requests', async (t) => {
  const { address, received, close } = await aServer(t, { delay: forever });
  const answer = sent(aClient(t), address, heartbeat);
  await until('the request is there', () => received.length === 1);
  close();
  await failsAs('lost', answer);
});

function problemOf(error: unknown): string {
  return error instanceof TransportError ? error.problem : String(error);
}
