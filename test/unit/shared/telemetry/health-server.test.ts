import assert from 'node:assert/strict';
import { Server } from 'node:net';
import { test } from 'node:test';
import {
  type CheckState,
  type ReadinessCheck,
  startHealthServer,
} from '../../../../src/shared/telemetry/health.ts';
import { ListenError, listenOn } from '../../../../src/shared/telemetry/http-server.ts';
import { freePort } from '../../../support/real/process/free-port.ts';
import { recordedLog } from '../../../support/telemetry/recorded-log.ts';
import { scrape } from '../../../support/telemetry/scrape.ts';

async function aServer(states: Record<string, CheckState>) {
  const checks: ReadinessCheck[] = Object.keys(states).map((name) => ({
    name,
    state: () => states[name] ?? 'ok',
  }));
  const port = await freePort();
  const keys = { portKey: 'health.port', addressKey: 'health.port' };
  const endpoint = { port, address: '127.0.0.1', ...keys };
  const server = await startHealthServer(endpoint, checks, recordedLog().logger);
  return {
    url: `http://127.0.0.1:${port}`,
    endpoint,
    [Symbol.dispose]: () => server[Symbol.dispose](),
  };
}

test('if all checks pass, the controller is ready, and lists them on request', async () => {
  using server = await aServer({ config: 'ok', pods: 'ok' });
  const short = await scrape(`${server.url}/readyz`);
  assert.deepEqual([short.status, short.text], [200, 'ok']);
  const long = await scrape(`${server.url}/readyz?verbose`);
  assert.equal(long.text, '[+]config ok\n[+]pods ok\nreadyz check passed\n');
  assert.equal(long.status, 200);
});

test('if one check fails, the controller is not ready, shows the reasons, and stays alive', async () => {
  const states: Record<string, CheckState> = { config: 'ok', pods: { reason: 'no answer' } };
  using server = await aServer(states);
  const answer = await scrape(`${server.url}/readyz`);
  assert.equal(answer.status, 503);
  assert.equal(answer.text, '[+]config ok\n[-]pods failed: no answer\nreadyz check failed\n');
  assert.equal((await scrape(`${server.url}/healthz`)).status, 200);
  states['pods'] = 'ok';
  assert.equal((await scrape(`${server.url}/readyz`)).status, 200);
});

test('the port shows health and nothing else', async () => {
  using server = await aServer({});
  assert.equal((await scrape(`${server.url}/metrics`)).status, 404);
  assert.equal((await scrape(`${server.url}/readyz`, {}, { method: 'DELETE' })).status, 405);
});

test('a port in use is an error that names the key', async () => {
  using server = await aServer({});
  await assert.rejects(startHealthServer(server.endpoint, [], recordedLog().logger), {
    message: `port ${server.endpoint.port} of 127.0.0.1 is in use: set health.port to a free port`,
  });
});

const KEYS = { portKey: 'prometheus.port', addressKey: 'prometheus.address' };

const FAILURES: readonly [code: string, address: string | undefined, message: string][] = [
  ['EADDRINUSE', undefined, 'port 80 is in use: set prometheus.port to a free port'],
  [
    'EACCES',
    undefined,
    "this process doesn't have permission to listen on port 80: set prometheus.port to 1024 or higher, or set the pod's sysctl net.ipv4.ip_unprivileged_port_start to 0",
  ],
  [
    'EADDRNOTAVAIL',
    '10.0.0.9',
    '10.0.0.9 is not an address of this machine: correct prometheus.address',
  ],
  ['EMFILE', '10.0.0.9', 'cannot listen on port 80 of 10.0.0.9 (prometheus.port): listen EMFILE'],
];
for (const [code, address, message] of FAILURES) {
  test(`${code} is an error that says: ${message}`, async (t) => {
    const server = new Server();
    const error = Object.assign(new Error(`listen ${code}`), { code });
    t.mock.method(server, 'listen', () => {
      process.nextTick(() => server.emit('error', error));
      return server;
    });
    const listening = listenOn(server, { port: 80, address, ...KEYS });
    await assert.rejects(listening, { constructor: ListenError, message });
  });
}
