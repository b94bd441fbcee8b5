import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import {
  encryptedStatusRoute,
  newStatusKey,
  readEncryptedStatus,
} from '../../../../src/controller/status/encrypted-status.ts';
import type { Status } from '../../../../src/controller/status/status.ts';
import { systemClock as clock } from '../../../../src/shared/base/clock.ts';
import type { Routes } from '../../../../src/shared/telemetry/http-server.ts';

const KEY = newStatusKey();

/** A health port that records what crosses the network, and whose status names its filter. */
async function healthPort(key: string | undefined, { replays = false } = {}) {
  const [filters, traffic]: [string[], string[]] = [[], []];
  const read = async (filter: string) => {
    filters.push(filter);
    return { source: filter } as Status;
  };
  const [route] = Object.values<Routes[string]>(encryptedStatusRoute(read, () => key));
  const answer = async (url: string, response: ServerResponse) => {
    const { status, text } =
      (await route?.(new URLSearchParams(url.split('?')[1]))) ?? assert.fail();
    traffic.push(url, String(text));
    response.writeHead(status).end(replays ? traffic[1] : text);
  };
  const server = createServer(({ url = '' }, response) => void answer(url, response));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const ask = (withKey: string) => readEncryptedStatus(address, withKey, 'pod:web', { clock });
  return { address, ask, filters, traffic, [Symbol.dispose]: () => void server.close() };
}

test('with the key of the Lease, the doctor gets the status, and the network sees no name', async () => {
  using port = await healthPort(KEY);
  assert.deepEqual(await port.ask(KEY), { source: 'pod:web' });
  assert.doesNotMatch(port.traffic.join(), /pod:web|pod%3Aweb/);
});

test('without that key, a request is refused before any status is collected', async () => {
  for (const key of [KEY, '', undefined]) {
    using port = await healthPort(key);
    for (const wrong of [newStatusKey(), ''])
      await assert.rejects(port.ask(wrong), /does not accept the key/);
    for (const query of ['', '?request=', '?request=%00', '?filter=shop'])
      assert.equal((await fetch(`http://${port.address}/status${query}`)).status, 403);
    assert.deepEqual(port.filters, []);
  }
});

test('an earlier response does not pass for the current status', async () => {
  using port = await healthPort(KEY, { replays: true });
  await port.ask(KEY);
  await assert.rejects(port.ask(KEY), /not a status/);
});
