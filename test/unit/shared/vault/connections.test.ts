import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '../../../../src/shared/base/clock.ts';
import { Secret } from '../../../../src/shared/base/secret.ts';
import { routesOf } from '../../../../src/shared/vault/client/http-agents.ts';
import {
  createVaultClient,
  type VaultClientOptions,
} from '../../../../src/shared/vault/client/vault-client.ts';
import { isVaultError } from '../../../../src/shared/vault/client/vault-error.ts';
import { freePort } from '../../../support/real/process/free-port.ts';
import { createTestCa } from '../../../support/real/test-ca.ts';
import { answeringServer, json } from '../../../support/servers/answering-server.ts';
import { tcpPeer } from '../../../support/servers/tls-peer.ts';
import { webProxyTo } from '../../../support/servers/web-proxy.ts';

const [ca, other] = await Promise.all([createTestCa(), createTestCa('other')]);
const identity = await ca.issue('vault', ['127.0.0.1']);
const own = await other.issue('controller', ['controller']);
const clientCertificate = { chain: own.certPem, key: new Secret(own.keyPem) };

async function detailOf(address: string, options: Partial<VaultClientOptions> = {}) {
  const vault = createVaultClient({ address, ca: ca.caPem, ...options }, systemClock);
  const error = await vault.send({ name: 'ask', method: 'GET', path: 'sys/health' }).then(
    () => assert.fail('it succeeded'),
    (reason: unknown) => reason,
  );
  vault.close();
  assert.ok(isVaultError(error), String(error));
  assert.doesNotMatch(error.message, /\n|EPROTO|OpenSSL|openssl/);
  return error.detail;
}

test('https to an http port: the error has the address, and says to correct the port or the scheme', async () => {
  await using server = await answeringServer(() => json({}));
  const address = server.origin.replace('http:', 'https:');
  assert.equal(
    await detailOf(address),
    `${address}: the server does not use TLS (wrong version number); correct the port or the scheme (http or https)`,
  );
});

test('http to an https port: the error has the server’s message, and says what to check', async () => {
  // The answer of Go's servers: net/http, server.go.
  const answer =
    'HTTP/1.0 400 Bad Request\r\n\r\nClient sent an HTTP request to an HTTPS server.\n';
  await using peer = await tcpPeer((socket) => socket.once('data', () => socket.end(answer)));
  assert.match(
    await detailOf(`http://127.0.0.1:${peer.port}`),
    /^HTTP 400 from http:\S+: Client sent .* HTTPS server\. \(.*; try https:.*check scheme, host, port and path\)$/,
  );
  await using silent = await tcpPeer((socket) => socket.once('data', () => socket.destroy()));
  assert.match(await detailOf(`http://127.0.0.1:${silent.port}`), /; try https:/);
  assert.doesNotMatch(await detailOf(`https://127.0.0.1:${silent.port}`), /try https:/);
});

test('a port without a listener, and one with another protocol, are explained', async () => {
  const port = await freePort();
  assert.match(
    await detailOf(`https://127.0.0.1:${port}`),
    new RegExp(
      `^https://127.0.0.1:${port}: connect ECONNREFUSED .*; check that the server is running and`,
    ),
  );
  await using ssh = await tcpPeer((socket) => socket.end('SSH-2.0-server\r\n'));
  assert.match(
    await detailOf(`http://127.0.0.1:${ssh.port}`),
    /^http:\S+: the server does not use HTTP; correct the port or the scheme/,
  );
});

test('a certificate without its intermediate CA, or of another CA, is explained', async () => {
  await using server = await answeringServer(() => json({}), { https: identity });
  assert.equal(
    await detailOf(server.origin, { ca: other.caPem }),
    `the certificate of ${server.origin} was not issued by a CA that is trusted here; check the CA certificates, and that Vault sends its intermediate certificates`,
  );
});

test('an expired certificate is reported as such', async () => {
  const old = await ca.issue('vault', ['127.0.0.1'], { fromMs: -7_200_000, untilMs: -3_600_000 });
  await using server = await answeringServer(() => json({}), { https: old });
  assert.match(await detailOf(server.origin), /^the certificate of https:\S+ has expired/);
});

test('redirects that do not work are reported with both addresses, and the setting that Vault has them from', async () => {
  const port = await freePort();
  let location = '';
  await using server = await answeringServer(() => ({ status: 307, headers: { location } }));
  for (const [target, detail] of [
    ['', 'ORIGIN redirects to "", which is not an http or https address; check Vault\'s api_addr'],
    [
      'ftp://a/',
      'ORIGIN redirects to "ftp://a/", which is not an http or https address; check Vault\'s api_addr',
    ],
    ['/again', "ORIGIN redirects to ORIGIN, which redirects again; check Vault's api_addr"],
    [
      `http://127.0.0.1:${port}/v1/x`,
      `http://127.0.0.1:${port}: connect ECONNREFUSED 127.0.0.1:${port}; check that the server is running and listening on this port; ORIGIN redirects there: check Vault's api_addr`,
    ],
  ] as const) {
    location = target;
    assert.equal(await detailOf(server.origin), detail.replaceAll('ORIGIN', server.origin));
  }
});

test('a Vault that requires a client certificate gets it, and a missing one is explained', async () => {
  await using server = await answeringServer(() => json({ ok: true }), {
    https: { ...identity, clientCa: other.caPem },
  });
  const options = { address: server.origin, ca: ca.caPem, clientCertificate };
  const vault = createVaultClient(options, systemClock);
  assert.match(await vault.send({ name: 'ask', method: 'GET', path: 'x' }), /ok/);
  vault.close();
  assert.match(
    await detailOf(server.origin),
    /^https:\S+: tlsv13 alert certificate required; check whether the server requires a client certificate/,
  );
});

/**
 * Sends a request to a Vault at `host` with a certificate for `names`, and returns the server name in the TLS
 * handshake.
 */
async function serverNameAsked(host: string, names: readonly string[], trusted = ca.caPem) {
  const identity = await ca.issue('a common name', names);
  await using server = await answeringServer(() => json({}), { https: identity });
  // A proxy finds the host, so the test needs no DNS.
  await using proxy = await webProxyTo(server.origin);
  const routes = routesOf({ HTTPS_PROXY: proxy.host });
  const address = `https://${host}:8200`;
  const vault = createVaultClient({ address, ca: trusted, routes }, systemClock);
  try {
    await vault.send({ name: 'ask', method: 'GET', path: 'sys/health' });
    return server.requests[0]?.serverName;
  } finally {
    assert.deepEqual(new Set(proxy.asked), new Set([`CONNECT ${host}:8200`]));
    vault.close();
  }
}

for (const [host, name, asked = host] of [
  ['vault.vault', 'vault.vault'],
  ['vault.vault', '*.vault'],
  ['vault.vault', '*.VAULT'],
  ['vault', 'vault'],
  ['vault.vault.svc', '*.vault.svc'],
  ['vault-0.vault.svc', 'vault-*.vault.svc'],
  [
    'vault.vault.svc.cluster.local.',
    'vault.vault.svc.cluster.local',
    'vault.vault.svc.cluster.local',
  ],
  ['vault.vault.', '*.vault', 'vault.vault'],
] as const) {
  test(`a Vault at ${host} can have a certificate for ${name}`, async () => {
    assert.equal(await serverNameAsked(host, ['other.example', name]), asked);
  });
}

for (const [host, name] of [
  ['vault.vault', '*.other'],
  ['vault.vault', '*'],
  ['vault.vault', '*.*'],
  ['vault', '*'],
  ['vault', '*.vault'],
  ['a.vault.vault', '*.vault'],
  ['192.0.2.1', '*.0.2.1'],
  // One name that looks like two if names are separated by commas.
  ['vault.vault', 'x, DNS:*.vault, DNS:y'],
] as const) {
  test(`a Vault at ${host} cannot have a certificate for ${name}`, async () => {
    const detail = /^the certificate of \S+ through .* is for other names \(/;
    await assert.rejects(serverNameAsked(host, [name]), { detail });
  });
}

test('a wildcard does not make a certificate of another CA valid', async () => {
  const asked = serverNameAsked('vault.vault', ['*.vault'], other.caPem);
  await assert.rejects(asked, /CA that is trusted/);
});
