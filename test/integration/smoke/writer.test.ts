/** The built writer on OpenBao, with a model of the API server behind TLS. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { dirname } from 'node:path';
import { json } from 'node:stream/consumers';
import { test } from 'node:test';
import type { Patch } from '../../../src/writer/api.ts';
import { secretsVault } from '../../support/init/secrets-vault.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';
import { createTestCa } from '../../support/real/test-ca.ts';
import { until } from '../../support/until.ts';
import { ModelApi } from '../../support/writer/model-api.ts';
import { startWriterProcess } from '../../support/writer/writer-process.ts';
import { listOf } from '../../support/writer/writer-world.ts';

test("the writer trusts an intermediate CA, keeps Vault's certificate through a restart, and names an API server that is away", async () => {
  await using vault = await secretsVault();
  const intermediate = await (await createTestCa()).intermediate('cluster');
  const { certPem: cert, keyPem: key } = await intermediate.issue('api', ['127.0.0.1']);
  const api = new ModelApi();
  const answer = async (request: IncomingMessage, response: ServerResponse) => {
    const { pathname } = new URL(request.url ?? '', 'https://api');
    const type = request.headers['content-type']?.replace('application/', '');
    const patch = type ? ({ type, body: await json(request) } as Patch) : undefined;
    const { status, object } = await api.send(pathname.replace('/api/v1/namespaces/', ''), patch);
    response.writeHead(status).end(JSON.stringify(object));
  };
  await using server = createServer({ cert, key }, (...exchange) => void answer(...exchange));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const address = server.address() as AddressInfo;

  const issued = (field: string) => `pki/issue/web#${field} common_name=a.test`;
  const keys = { 'tls.crt': issued('full_chain'), 'tls.key': issued('private_key') };
  const list = listOf('secrets', { tls: { type: 'kubernetes.io/tls', keys } });
  api.lists.set('shop/secrets-writer', list);
  const folder = new ScratchFolder('writer');
  const volume = dirname(folder.write('.kubernetes-secrets.json', list));
  folder.write('ca.crt', intermediate.caPem);
  folder.write('token', 'token');
  const written = async () => {
    await using writer = await startWriterProcess(vault.approle, volume, address);
    await writer.ready();
    return api.secrets.get('shop/tls');
  };
  const first = await written();
  assert.match(first?.values['tls.crt'] ?? '', /BEGIN CERTIFICATE/);
  assert.equal(await written(), first);

  await using writer = await startWriterProcess(vault.approle, volume, { ...address, port: 1 });
  await until('the writer names the cause', () =>
    /cannot reach the API server at 127.0.0.1, port 1: .*ECONNREFUSED/.test(writer.printed),
  );
});
