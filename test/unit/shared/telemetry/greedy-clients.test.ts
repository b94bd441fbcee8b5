import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import { test } from 'node:test';
import { startHealthServer } from '../../../../src/shared/telemetry/health.ts';
import { serve } from '../../../../src/shared/telemetry/http-server.ts';
import { plainMetricsServer } from '../../../../src/shared/telemetry/metrics/server.ts';
import { freePort } from '../../../support/real/process/free-port.ts';
import { recordedLog } from '../../../support/telemetry/recorded-log.ts';
import { scrape } from '../../../support/telemetry/scrape.ts';
import { until } from '../../../support/until.ts';

const HOST = '127.0.0.1';
const SCRAPE = 'GET /metrics HTTP/1.1\r\nhost: x\r\n\r\n';

async function anEndpoint() {
  return { port: await freePort(), address: HOST, portKey: 'port' };
}

async function open(port: number, localAddress = HOST) {
  const socket = connect({ host: HOST, port, localAddress }).on('error', () => {});
  await once(socket, 'connect');
  return socket.resume();
}

async function aMetricsServer() {
  const seen = { connections: 0, requests: 0, collections: 0 };
  const expose = async () => `collection ${++seen.collections}\n`;
  const server = plainMetricsServer({ expose }, recordedLog().logger)
    .on('connection', () => seen.connections++)
    .on('request', () => seen.requests++);
  const endpoint = await anEndpoint();
  return { seen, port: endpoint.port, ...(await serve(server, endpoint)) };
}

test('probes pass while a client holds idle connections, and only that client loses some', async () => {
  const endpoint = await anEndpoint();
  using _ = await startHealthServer(endpoint, [], recordedLog().logger);
  const bystander = await open(endpoint.port);
  const idle = [];
  for (let opened = 0; opened < 130; opened++) idle.push(await open(endpoint.port, '127.0.0.2'));
  assert.equal((await scrape(`http://${HOST}:${endpoint.port}/healthz`)).status, 200);
  assert.deepEqual([bystander.closed, idle.at(-1)?.closed], [false, false]);
});

for (const [what, request, handled] of [
  ['scrapes', SCRAPE, 3],
  ['requests without a host', 'GET /metrics HTTP/1.1\r\n\r\n', 3],
  ['requests with an expectation', 'GET /metrics HTTP/1.1\r\nhost: x\r\nexpect: x\r\n\r\n', 0],
] as const) {
  test(`a client that sends 1,000 ${what} at once is disconnected after ${handled}`, async () => {
    using server = await aMetricsServer();
    const greedy = await open(server.port);
    greedy.write(request.repeat(1_000));
    await until('it is disconnected', () => greedy.closed);
    assert.deepEqual([server.seen.requests, greedy.bytesRead], [handled, 0]);
    assert.equal((await scrape(`http://${HOST}:${server.port}/metrics`)).status, 200);
  });
}

test('a client that waits for each response keeps its connection, and gets current metrics', async () => {
  using server = await aMetricsServer();
  const client = await open(server.port);
  for (let sent = 1; sent <= 10; sent++) {
    client.write(SCRAPE);
    let response = '';
    while (!response.endsWith(`collection ${sent}\n`)) response += await once(client, 'data');
  }
  assert.deepEqual(server.seen, { connections: 1, requests: 10, collections: 10 });
});

test('scrapes that arrive together are answered from one collection', async () => {
  using server = await aMetricsServer();
  const clients = await Promise.all(Array.from({ length: 20 }, () => open(server.port)));
  await until('all are accepted', () => server.seen.connections === 20);
  for (const client of clients) client.write(SCRAPE);
  await until('all are answered', () => clients.every(({ bytesRead }) => bytesRead > 0));
  assert.ok(server.seen.collections <= 5, `${server.seen.collections} collections`);
});
