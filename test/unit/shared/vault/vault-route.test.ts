import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '../../../../src/shared/base/clock.ts';
import { routesOf } from '../../../../src/shared/vault/client/http-agents.ts';
import { createVaultClient } from '../../../../src/shared/vault/client/vault-client.ts';
import { createTestCa } from '../../../support/real/test-ca.ts';
import { answeringServer, json } from '../../../support/servers/answering-server.ts';
import { webProxyTo } from '../../../support/servers/web-proxy.ts';

/** The variable with the proxy for this address. */
function variableFor(address: string, environment: Record<string, string>): string | undefined {
  const route = routesOf(environment)(new URL(address));
  return /\((\w+)\)$/.exec(route?.proxy?.name ?? '')?.[1];
}

const BOTH = { HTTPS_PROXY: 'secure.example:3128', HTTP_PROXY: 'http://plain.example:3128' };

for (const [address, environment, variable] of [
  ['https://vault.vault:8200', BOTH, 'HTTPS_PROXY'],
  ['http://vault.vault:8200', BOTH, 'HTTP_PROXY'],
  ['https://vault.vault:8200', { HTTP_PROXY: 'plain.example' }, undefined],
  ['https://vault.vault:8200', { https_proxy: 'proxy.example' }, 'https_proxy'],
  ['https://vault.vault:8200', { ...BOTH, https_proxy: 'proxy.example' }, 'HTTPS_PROXY'],
  ['https://vault', { ...BOTH, NO_PROXY: '*', VAULT_PROXY_ADDR: 'http://own' }, 'VAULT_PROXY_ADDR'],
  ['https://vault.vault:8200', { HTTPS_PROXY: '' }, undefined],
  ['https://vault.vault:8200', { HTTPS_PROXY: 'socks5://proxy.example' }, undefined],
  ['https://vault.vault:8200', { HTTPS_PROXY: 'http://user:100%@proxy.example' }, undefined],
  ['https://localhost:8200', BOTH, undefined],
  ['https://127.0.0.2:8200', BOTH, undefined],
  ['https://[::1]:8200', BOTH, undefined],
] as const) {
  const set = Object.entries(environment).map((pair) => pair.join('='));
  test(`with ${set.join(' ')}, ${address} is reached ${variable ? `by ${variable}` : 'directly'}`, () => {
    assert.equal(variableFor(address, environment), variable);
  });
}

/** Go's clients give the same result: golang.org/x/net/http/httpproxy. */
const EXCLUDED: readonly [entry: string, hosts: readonly string[], others: readonly string[]][] = [
  ['*', ['vault.vault', '192.0.2.1'], []],
  ['vault.vault', ['vault.vault', 'a.vault.vault', 'VAULT.vault'], ['myvault.vault', 'vault']],
  ['.svc', ['vault.vault.svc'], ['svc', 'vault.svc.cluster.local']],
  ['*.svc', ['vault.vault.svc'], ['svc']],
  [' a.example , .CLUSTER.local', ['vault.vault.svc.cluster.local'], ['cluster.local']],
  ['cluster.local', ['vault.vault.svc.cluster.local', 'vault.vault.svc.cluster.local.'], []],
  ['vault.vault:8200', ['vault.vault'], []],
  ['vault.vault:443', [], ['vault.vault']],
  ['10.96.0.0/12', ['10.96.0.1', '10.111.255.255'], ['10.112.0.0', 'vault.vault', '[2001:db8::1]']],
  ['10.96.0.7/12', ['10.96.0.1'], []],
  ['10.96.0.1', ['10.96.0.1'], ['10.96.0.10', 'a.10.96.0.1.example']],
  ['10.96.0.1:443', [], ['10.96.0.1']],
  ['2001:db8::/32', ['[2001:db8:1::1]'], ['[2001:db9::1]', '10.96.0.1']],
  ['2001:db8:0::1', ['[2001:db8::1]'], ['[2001:db8::2]']],
  ['[2001:db8::1]:8200', ['[2001:db8::1]'], []],
  ['0.2.1', [], ['192.0.2.1']],
  ['10.0.0.0/33,a/8,/,:,,.', [], ['10.0.0.1', 'vault.vault']],
];

for (const [noProxy, direct, proxied] of EXCLUDED) {
  test(`NO_PROXY=${noProxy} excludes ${direct.join() || 'nothing'} of ${[...direct, ...proxied].join()}`, () => {
    const routes = routesOf({ ...BOTH, NO_PROXY: noProxy });
    const isDirect = (host: string) => routes(new URL(`https://${host}:8200`)) === undefined;
    assert.deepEqual([...direct, ...proxied].filter(isDirect), direct);
  });
}

test('the notice has the proxy, the variable and what to do, but no password', () => {
  const { notice, proxy } =
    routesOf({ HTTPS_PROXY: 'http://me:pa%40ss@proxy.example:3128' })(new URL('https://vault')) ??
    {};
  assert.equal(
    notice,
    'Vault is reached through the proxy http://proxy.example:3128 (HTTPS_PROXY); to reach it directly, add vault to NO_PROXY',
  );
  assert.equal(proxy?.name, 'the proxy http://proxy.example:3128 (HTTPS_PROXY)');
});

test('a proxy that cannot be used is reported as ignored', () => {
  const route = routesOf({ HTTP_PROXY: 'socks5://me:password@proxy' })(new URL('http://vault'));
  assert.equal(route?.proxy, undefined);
  assert.match(route?.notice ?? '', /^HTTP_PROXY is ignored, and Vault reached directly/);
  assert.doesNotMatch(route?.notice ?? '', /password/);
});

const ca = await createTestCa();
const identity = await ca.issue('vault', ['vault.vault']);
const ASK = { name: 'ask', method: 'POST', path: 'a/b', body: { one: 1 } } as const;

test('requests to https share a tunnel through the proxy, with its user name and password', async () => {
  await using server = await answeringServer(() => json({}), { https: identity });
  await using proxy = await webProxyTo(server.origin);
  const routes = routesOf({ HTTPS_PROXY: `me:pa%40ss@${proxy.host}` });
  const vault = createVaultClient(
    { address: 'https://vault.vault', ca: ca.caPem, routes },
    systemClock,
  );
  for (let sent = 0; sent < 3; sent += 1) await vault.send(ASK);
  assert.deepEqual([server.requests.length, proxy.asked], [3, ['CONNECT vault.vault:443']]);
  assert.deepEqual(proxy.logins, [`Basic ${btoa('me:pa@ss')}`]);
  assert.equal(server.requests[0]?.headers['proxy-authorization'], undefined);
  vault.close();
});

test('a proxy forwards requests to http addresses', async () => {
  await using server = await answeringServer(() => json({}));
  await using proxy = await webProxyTo(server.origin);
  const routes = routesOf({ HTTP_PROXY: proxy.host });
  const vault = createVaultClient({ address: 'http://vault.vault:8200', routes }, systemClock);
  await vault.send(ASK);
  assert.deepEqual(proxy.asked, ['POST http://vault.vault:8200/v1/a/b']);
  assert.equal(server.requests[0]?.body, '{"one":1}');
  vault.close();
});

test('an error status that can be the proxy’s own is reported with the proxy', async () => {
  await using server = await answeringServer(() => ({ status: 503, body: 'no such host' }));
  await using proxy = await webProxyTo(server.origin);
  const routes = routesOf({ HTTP_PROXY: proxy.host });
  const vault = createVaultClient({ address: 'http://vault.vault', routes }, systemClock);
  await assert.rejects(
    vault.send(ASK),
    /HTTP 503 from http:\S+ through the proxy http:\S+ \(HTTP_PROXY\): no such host/,
  );
  vault.close();
});

test('a proxy that refuses is reported with its message, and what to do', async () => {
  await using server = await answeringServer(() => json({}), { https: identity });
  await using proxy = await webProxyTo(server.origin, 403);
  const routes = routesOf({ HTTPS_PROXY: `me:password@${proxy.host}` });
  const vault = createVaultClient({ address: 'https://vault.vault', routes }, systemClock);
  await assert.rejects(vault.send(ASK), {
    maybeDone: false,
    detail: `https://vault.vault through the proxy http://${proxy.host} (HTTPS_PROXY): the proxy did not connect (HTTP/1.1 403 Not Here); allow the connection in the proxy, or add the host to NO_PROXY`,
  });
  vault.close();
});
