import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { connectToApi, UnavailableError } from '../../../src/writer/api.ts';
import { connectToCluster } from '../../../src/writer/cluster/connect.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';
import { createTestCa } from '../../support/real/test-ca.ts';
import { virtualClock } from '../../support/virtual-clock.ts';

const ca = await createTestCa();
const { certPem: cert, keyPem: key } = await ca.issue('api', ['127.0.0.1']);

/** Repeats each request's headers and path, and refuses the token `revoked`. */
async function echoServer() {
  const server = createServer({ cert, key }, ({ headers, url }, response) => {
    response.statusCode = headers.authorization === 'Bearer revoked' ? 401 : 200;
    response.end(JSON.stringify({ ...headers, url }));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const environment = {
    KUBERNETES_SERVICE_HOST: '127.0.0.1',
    KUBERNETES_SERVICE_PORT: String((server.address() as AddressInfo).port),
  };
  return Object.assign(server, { environment });
}

function clusterAt(environment: object, token: string) {
  const account = new ScratchFolder('account');
  account.write('ca.crt', ca.caPem);
  account.write('token', token);
  const variables = { ...environment, KUBERNETES_VAULT_SERVICE_ACCOUNT_DIR: account.path };
  return { account, ...connectToCluster(variables, virtualClock()) };
}

test('the writer uses a new token and a new CA within a second', async () => {
  await using server = await echoServer();
  const { environment } = server;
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

test("the cluster's writer uses the same connections for Secrets and VaultSecrets, and keeps one for each refresh", async () => {
  await using server = await echoServer();
  const { api, kube } = clusterAt(server.environment, 'one');
  let connections = 0;
  server.on('connection', () => connections++);
  const object = () => kube.json({ name: 'get a VaultSecret', path: '/' });
  for (const send of [() => api('shop/secrets/db'), object, object])
    await Promise.all(Array.from({ length: 32 }, send));
  assert.equal(connections, 32);
});

test("the cluster's writer reads its token again after a refusal, and sends a path as it is", async () => {
  await using server = await echoServer();
  const { api, account } = clusterAt(server.environment, 'revoked');
  assert.equal((await api('shop/secrets/db')).status, 401);
  account.write('token', 'two');
  assert.partialDeepStrictEqual((await api('shop/secrets/../../other')).object, {
    authorization: 'Bearer two',
    url: '/api/v1/namespaces/shop/secrets/../../other',
  });
});
