import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { connectToApi, UnavailableError } from '../../../src/writer/api.ts';
import { createTestCa } from '../../support/real/test-ca.ts';
import { virtualClock } from '../../support/virtual-clock.ts';

test('the writer uses a new token and a new CA within a second', async () => {
  const ca = await createTestCa();
  const { certPem: cert, keyPem: key } = await ca.issue('api', ['127.0.0.1']);
  await using server = createServer({ cert, key }, ({ headers }, response) =>
    response.end(JSON.stringify(headers)),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const environment = {
    KUBERNETES_SERVICE_HOST: '127.0.0.1',
    KUBERNETES_SERVICE_PORT: String((server.address() as AddressInfo).port),
  };
  let [token, trusted] = ['one', ca.caPem];
  const clock = virtualClock();
  const api = connectToApi(
    environment,
    (path) => (path.endsWith('token') ? token : trusted),
    clock,
  );
  const sentAfter = async (ms: number) => {
    await clock.advanceAsync(ms);
    return (await api('shop/secrets/db')).object['authorization'];
  };
  await sentAfter(0);
  token = 'two';
  assert.deepEqual([await sentAfter(0), await sentAfter(1_000)], ['Bearer one', 'Bearer two']);
  trusted = (await createTestCa('other')).caPem;
  await assert.rejects(sentAfter(1_000), UnavailableError);
});
