import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { test } from 'node:test';
import { asClosed, podSource } from '../../../bench/rig/pods.ts';
import { startReceiver } from '../../../bench/rig/receiver.ts';
import type { PushTarget } from '../../../src/controller/delivery/eligibility.ts';
import { connectToPod } from '../../../src/controller/delivery/pod-connection.ts';
import { ReverseConnections } from '../../../src/controller/delivery/reverse-connections.ts';
import { systemClock as clock } from '../../../src/shared/base/clock.ts';
import { freePort } from '../../support/real/process/free-port.ts';
import { until } from '../../support/until.ts';

test('a closed pod is silent at its port, and takes its push over a reverse connection', async () => {
  const port = await freePort();
  await using server = createServer();
  using reverse = new ReverseConnections(clock);
  server.on('connection', (socket) => reverse.add(socket));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  await using receiver = await startReceiver(port);
  const pushed: string[] = [];
  receiver.listen(({ ip }) => pushed.push(ip));
  const send = async (method: string, target: Omit<PushTarget, 'port'>, withinMs = 10_000) => {
    using connection = connectToPod({ ...target, port }, withinMs, { clock, reverse });
    await connection.secured;
    return (await connection.request({ method, path: '/' })).statusCode;
  };

  const open = podSource()();
  const closed = asClosed(open, (server.address() as AddressInfo).port);
  assert.equal(await send('POST', open), 200);
  await assert.rejects(send('POST', closed, 200), /timed out/);
  receiver.order(closed);
  const bothWays = { ip: closed.ip, connectsFrom: [closed.ip] };
  assert.equal(await send('GET', bothWays), 503);
  assert.equal(await send('POST', bothWays), 200);
  await until('both pushes are reported', () => pushed.length >= 2);
  assert.deepEqual(pushed, [open.ip, closed.ip]);
});
