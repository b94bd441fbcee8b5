import assert from 'node:assert/strict';
import { Agent } from 'node:https';
import type { Socket } from 'node:net';
import { test } from 'node:test';
import { systemClock } from '../../../../../src/shared/base/clock.ts';
import { Secret } from '../../../../../src/shared/base/secret.ts';
import {
  SYSTEM_TRUST,
  untrustedCertificateHandler,
} from '../../../../../src/shared/vault/ca/trust.ts';
import { vaultAgents } from '../../../../../src/shared/vault/client/http-agents.ts';
import {
  createVaultClient,
  type VaultClient,
} from '../../../../../src/shared/vault/client/vault-client.ts';
import { isVaultError, vaultFailure } from '../../../../../src/shared/vault/client/vault-error.ts';
import { createTestCa } from '../../../../support/real/test-ca.ts';
import {
  type AnsweringServer,
  answeringServer,
  json,
} from '../../../../support/servers/answering-server.ts';
import { recordedLog } from '../../../../support/telemetry/recorded-log.ts';
import { until, within } from '../../../../support/until.ts';
import { virtualClock } from '../../../../support/virtual-clock.ts';

const [old, fresh] = await Promise.all([createTestCa('old'), createTestCa('fresh')]);
const oldIdentity = await old.issue('vault', ['127.0.0.1']);
const freshIdentity = await fresh.issue('vault', ['127.0.0.1']);
const ASK = { name: 'ask', method: 'GET', path: 'sys/health' } as const;

/** A client that always uses the current CAs in `trust.pem`. */
function trusting(first: string, { origin }: AnsweringServer) {
  const trust = { pem: first };
  const agents = vaultAgents({}, () => ({ ca: trust.pem }));
  return { trust, agents, vault: createVaultClient({ address: origin, agents }, systemClock) };
}

test('S32 another CA is trusted from the next request on, over a new connection', async () => {
  await using server = await answeringServer(() => json({}), { https: oldIdentity });
  const { trust, vault } = trusting(old.caPem, server);
  await vault.send(ASK);
  server.show(freshIdentity);
  await vault.send(ASK);
  assert.equal(server.connections(), 1, 'a connection that stands is not verified again');
  trust.pem = fresh.caPem;
  await vault.send(ASK);
  await vault.send(ASK);
  assert.equal(server.connections(), 2);
  vault.close();
});

/** Leaves the answer to a request for `slow` to the test. */
async function slowServer() {
  const { promise: asked, resolve } = Promise.withResolvers<Socket>();
  const react = ({ path }: { path: string }) => (path === '/v1/slow' ? resolve : json({}));
  return { ...(await answeringServer(react, { https: oldIdentity })), asked };
}

test('S32 requests under way are not dropped when the CAs change', async () => {
  await using server = await slowServer();
  const { trust, agents, vault } = trusting(old.caPem, server);
  const slow = vault.send({ ...ASK, path: 'slow' });
  const socket = await server.asked;
  server.show(freshIdentity);
  trust.pem = fresh.caPem;
  await Promise.all([vault.send(ASK), vault.send(ASK)]);
  trust.pem = `${fresh.caPem}${old.caPem}`;
  await vault.send(ASK);
  socket.end('HTTP/1.1 200 OK\r\ncontent-length: 4\r\n\r\nslow');
  assert.equal(await slow, 'slow');
  agents.destroy();
});

test('closing also ends connections from before the CAs changed', async () => {
  await using server = await slowServer();
  const { trust, vault } = trusting(old.caPem, server);
  const slow = assert.rejects(vault.send({ ...ASK, path: 'slow' }), isVaultError);
  await server.asked;
  trust.pem = `${old.caPem}${fresh.caPem}`;
  await vault.send(ASK);
  vault.close();
  // Long before its own deadline.
  await within('it has ended', slow, 5_000);
});

test('idle connections are closed when the CAs change, so that no request uses them', async () => {
  await using server = await answeringServer(() => json({}), { https: oldIdentity });
  const { trust, agents, vault } = trusting(old.caPem, server);
  await vault.send(ASK);
  const { agent: before } = agents.requestOptions(new URL(server.origin));
  assert.ok(before instanceof Agent);
  assert.equal(Object.keys(before.freeSockets).length, 1);
  trust.pem = `${old.caPem}${fresh.caPem}`;
  await vault.send(ASK);
  // Long before the server would close them.
  await until('they are closed', () => Object.keys(before.freeSockets).length === 0, 2_000);
  vault.close();
});

test('another client certificate is used from the next request on, over a new connection', async () => {
  const https = { ...oldIdentity, clientCa: fresh.caPem };
  await using server = await answeringServer(() => json({}), { https });
  const issued = await Promise.all([old, fresh].map((ca) => ca.issue('controller', ['x'])));
  const [refused, accepted] = issued.map(({ certPem: chain, keyPem }) => ({
    chain,
    key: new Secret(keyPem),
  }));
  let clientCertificate = refused;
  const agents = vaultAgents({}, () => ({ ca: old.caPem, clientCertificate }));
  const vault = createVaultClient({ address: server.origin, agents }, systemClock);
  await assert.rejects(vault.send(ASK), isVaultError);
  clientCertificate = accepted;
  await vault.send(ASK);
  await vault.send(ASK);
  assert.deepEqual([server.requests.length, server.connections()], [2, 2]);
  vault.close();
});

test('S32 each configured certificate is trusted by itself, also an intermediate one', async () => {
  await using server = await answeringServer(() => json({}), { https: oldIdentity });
  const { vault } = trusting(oldIdentity.certPem, server);
  await vault.send(ASK);
  vault.close();
});

/** Sends a request, and returns the report about a certificate that is not accepted. */
async function toldBy(vault: VaultClient, times: number, clock = virtualClock()) {
  const { logger, lines } = recordedLog();
  const doubt = untrustedCertificateHandler(SYSTEM_TRUST, clock, logger);
  for (let sent = 0; sent < times; sent += 1) {
    doubt(await vault.send(ASK).catch(vaultFailure));
    clock.advance(10_000);
  }
  vault.close();
  return lines;
}

test('S32 a certificate that is not accepted is reported once in 30 s, and gets no request', async () => {
  await using server = await answeringServer(() => json({}), { https: freshIdentity });
  const told = await toldBy(trusting(old.caPem, server).vault, 6);
  assert.equal(told.length, 2);
  assert.match(told[0] ?? '', /^error: Vault cannot be verified: the certificate/);
  assert.equal(server.requests.length, 0);
});

test('S32 other failures cause no report about the certificate', async () => {
  await using server = await answeringServer(() => json({ errors: [] }, 500), {
    https: oldIdentity,
  });
  assert.deepEqual(await toldBy(trusting(old.caPem, server).vault, 1), []);
  await server[Symbol.asyncDispose]();
  assert.deepEqual(await toldBy(trusting(old.caPem, server).vault, 1), []);
});
