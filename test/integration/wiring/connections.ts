import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { test } from 'node:test';
import type { KubeObject } from '../../support/chart/rendered-chart.ts';
import { periodicToken, provisionVault } from '../../support/real/provision-vault.ts';
import { createTestCa, days } from '../../support/real/test-ca.ts';
import { faultyProxy } from '../../support/servers/faulty-proxy.ts';
import { CLIENT_REFUSED, scrape } from '../../support/telemetry/scrape.ts';
import { jwtMountOn } from '../../support/vault/service-accounts.ts';
import {
  clients,
  home,
  kubeProxy,
  ownIdentity,
  pushedPod,
  servers,
  vault,
  vaultProxy,
} from './cluster.ts';
import {
  advanceSeconds,
  advanceUntil,
  type LocalController,
  localController,
  localLeader,
} from './local-controller.ts';

const ROLE = { token_policies: 'kubernetes-vault', token_period: '1h' };

async function credentialsOf(controller: LocalController): Promise<string> {
  const [own] = (await controller.status()).controllers;
  return own?.credentials.map(({ name }) => name).join(', ') ?? '';
}

/** Vault's record of the token with which a controller mints. */
async function mintingToken(source: object): Promise<KubeObject> {
  await using _leader = await localLeader(home, { vault: { token: undefined, ...source } });
  await pushedPod();
  const mint = vaultProxy.callsTo(/\/secret-id$/).at(-1);
  return await home.lookedUp(mint?.headers['x-vault-token'] ?? '');
}

async function fatalErrorOf(settings: object): Promise<string> {
  await using controller = await localController(home, { vault: settings });
  let failure = '';
  controller.failed.catch((error: unknown) => {
    failure = String(error);
  });
  return await advanceUntil('the controller gives up', () => failure);
}

test('the controller uses the token in a file', async () => {
  const tokenFile = home.write('token', await periodicToken(vault, 'in-file'));
  assert.equal((await mintingToken({ tokenFile })).role, 'in-file');
});

test('a token without a role is accepted only on request', async () => {
  const wanted = { policies: ['kubernetes-vault'], period: '1h', no_parent: true };
  const { auth } = await vault.request<KubeObject>('POST', 'auth/token/create', wanted);
  const token = auth.client_token;
  assert.match(await fatalErrorOf({ token }), /not created from a token role/);
  const used = await mintingToken({ token, skipTokenRoleNameValidation: true });
  assert.equal(used.accessor, auth.accessor);
});

test('the controller logs in with a service account', async () => {
  const issuer = await jwtMountOn(vault, 'cluster');
  const claims = { role_type: 'jwt', bound_audiences: 'kubernetes-vault', user_claim: 'sub' };
  await vault.request('POST', 'auth/cluster/role/leaders', { ...ROLE, ...claims });
  const tokenFile = home.write('jwt', issuer.token({ namespace: 'kubernetes-vault' }));
  const kubernetes = { mount: 'cluster', role: 'leaders', tokenFile };
  assert.equal((await mintingToken({ auth: { kubernetes } })).path, 'auth/cluster/login');
});

test('the controller logs in with an AppRole', async () => {
  await vault.request('POST', 'sys/auth/own', { type: 'approle' });
  await vault.request('POST', 'auth/own/role/leaders', { ...ROLE, role_id: 'id' });
  const { data } = await vault.request<KubeObject>('POST', 'auth/own/role/leaders/secret-id');
  const approle = { mount: 'own', roleId: 'id', secretIdFile: home.write('id', data.secret_id) };
  assert.equal((await mintingToken({ auth: { approle } })).path, 'auth/own/login');
});

test('the controller works in a Vault namespace, and tells the pods', async (t) => {
  if (!(await vault.hasNamespaces())) return t.skip('this Vault has no namespaces');
  await vault.request('POST', 'sys/namespaces/team');
  const request: typeof vault.request = (method, path, body) =>
    vault.request(method, `team/${path}`, body);
  const { token } = await provisionVault({ request }, { roles: ['web'] });
  await using _leader = await localLeader(home, { vault: { token, namespace: 'team' } });
  assert.equal((await pushedPod()).push.vaultNamespace, 'team');
  assert.equal(vaultProxy.callsTo(/\/secret-id$/).at(-1)?.headers['x-vault-namespace'], 'team');
  await advanceSeconds(7);
  const { headers, answer } = vaultProxy.callsTo(/^sys\/health/).at(-1) ?? assert.fail();
  assert.deepEqual(
    [headers['x-vault-namespace'], headers['x-vault-token']],
    [undefined, undefined],
  );
  assert.match(answer, /"sealed":false/);
});

test("the controller shows its certificate to Vault, and pushes Vault's CA", async () => {
  const { addr, clientCert, clientKey } = vault.strict;
  const tls = { caCert: vault.caFile, clientCert, clientKey };
  await using leader = await localLeader(home, { vault: { addr, tls } });
  assert.equal((await pushedPod()).push.vaultCas?.trim(), vault.caPem?.trim());
  const all = /^Vault token, Vault's CA.*, Vault's certificate, Client certificate/;
  await advanceUntil('status lists them', async () => all.test(await credentialsOf(leader)));
});

test("status and the metrics warn of Vault's CA, until the bundle has its successor", async () => {
  const ca = await createTestCa('root', days(-365, 1));
  const { certPem: cert, keyPem: key } = await ca.issue('vault', ['127.0.0.1'], days(-1, 365));
  await using front = await faultyProxy(vault.addr, vault.caPem, { tls: { cert, key } });
  const tls = { caCert: home.write('old-ca.crt', ca.caPem) };
  await using leader = await localLeader(home, { vault: { addr: front.url, tls } });
  const expiresSoon = () => leader.metric('certificate_expires_soon', { certificate: 'vault-ca' });
  const warnings = async () =>
    (await leader.status()).controllers[0]?.credentials.flatMap((one) =>
      one.expiresSoon ? one.name : [],
    );
  await advanceUntil('the metric warns', async () => (await expiresSoon()) === 1);
  assert.deepEqual(await warnings(), [`Vault's CA "root"`]);

  home.write('old-ca.crt', `${ca.caPem}\n${(await ca.reissued(days(-1, 365))).caPem}`);
  await advanceUntil('the warning ends', async () => (await expiresSoon()) === 0);
  assert.deepEqual(await warnings(), []);
});

test('the client certificate follows its files', async () => {
  const write = ({ cert, key }: typeof ownIdentity) => ({
    clientCert: home.write('client.crt', cert),
    clientKey: home.write('client.key', key),
  });
  const tls = { caCert: vault.caFile, ...write(ownIdentity) };
  await using leader = await localLeader(home, { vault: { addr: vault.addr, tls } });
  const next = await servers.issue('any', 'next', '50m');
  write(next);
  const end = new X509Certificate(next.cert).validToDate.toISOString();
  await advanceUntil(
    'the next one is in use',
    async () => (await leader.status()).controllers[0]?.credentials.at(-1)?.expires === end,
  );
});

test("the controller fetches Vault's CA, if that has the right fingerprint", async () => {
  const identity = await servers.issue('any', 'vault.test');
  await using front = await faultyProxy(vault.addr, vault.caPem, { tls: identity });
  const trusting = (pem: string) => {
    const caSHA256 = [new X509Certificate(pem).fingerprint256];
    return {
      addr: front.url,
      tls: { vaultCABackends: ['servers'], serverName: 'vault.test', caSHA256 },
    };
  };
  assert.match(await fatalErrorOf(trusting(clients.caPem)), /fingerprint .* is not listed/);
  await using _leader = await localLeader(home, { vault: trusting(servers.caPem) });
  assert.equal((await pushedPod()).push.vaultCas?.trim(), servers.caPem);
});

test('the metrics are served only at their address, and show the state of Vault', async () => {
  await using leader = await localLeader(home);
  await assert.rejects(scrape(`http://127.0.0.2:${home.ports.metrics}/metrics`), /ECONNREFUSED/);
  assert.equal(await leader.metric('vault_up'), 1);
  const ttl = Number(await leader.metric('vault_token_ttl_seconds'));

  vaultProxy.faults.order({ fault: { kind: 'answer', status: 503 } });
  await advanceUntil('Vault is down', async () => (await leader.metric('vault_up')) === 0);
  assert.ok(Number(await leader.metric('vault_token_ttl_seconds')) < ttl);
});

test('an idle controller looks up its token once a minute, however often it is probed', async () => {
  await using _leader = await localLeader(home);
  const before = vaultProxy.calls.length;
  for (let probes = 0; probes < 13; probes += 1) {
    await scrape(`${home.endpoints.health}/readyz`);
    await advanceSeconds(5);
  }
  const urls = vaultProxy.calls.slice(before).map(({ url }) => url);
  const audited = urls.filter((url) => !url.startsWith('/v1/sys/health'));
  assert.deepEqual(audited, ['/v1/auth/token/lookup-self']);
});

test('a delivery makes the next lookup of the token unnecessary', async () => {
  await using _leader = await localLeader(home);
  const lookups = () => vaultProxy.callsTo('auth/token/lookup-self').length;
  const before = lookups();
  await advanceSeconds(30);
  await pushedPod();
  await advanceSeconds(35);
  assert.equal(lookups(), before);
});

test('Vault counts as down while only its health check passes, as with a full audit disk', async () => {
  await using leader = await localLeader(home);
  vaultProxy.faults.order({ url: /auth/, fault: { kind: 'answer', status: 500 } });
  await advanceSeconds(60);
  for (let second = 0; second < 16; second += 1) {
    assert.equal(await leader.metric('vault_up'), 0);
    await advanceSeconds(1);
  }
  assert.equal((await leader.status()).controllers[0]?.unfit?.reason, 'vault');
});

test('a rate limit shows in the metrics, until a minute after its end', async () => {
  await using leader = await localLeader(home);
  const isLimited = async () => (await leader.metric('vault_rate_limited')) === 1;
  assert.equal(await isLimited(), false);
  const end = vaultProxy.faults.order({ fault: { kind: 'answer', status: 429 } });
  await advanceUntil('the rate limit shows', isLimited);
  end();
  await advanceSeconds(80);
  assert.equal(await isLimited(), false);
});

const METRICS_TLS = {
  Vault: { vaultCertBackend: 'servers', vaultCertRole: 'any', vaultCABackends: ['clients'] },
  files: {
    certFile: home.write('tls.crt', ownIdentity.cert),
    certKey: home.write('tls.key', ownIdentity.key),
    caCert: home.write('clients.crt', clients.caPem),
  },
};

for (const [source, tls] of Object.entries(METRICS_TLS)) {
  test(`the metrics' certificate and their clients' CA come from ${source}`, async () => {
    await using leader = await localLeader(home, { prometheus: { tls } });
    assert.doesNotMatch(leader.log.join(''), /"level":"(warn|error)"/);
    const url = home.endpoints.secureMetrics;
    const trust = { ca: servers.caPem, servername: 'kubernetes-vault' };
    const { status, text } = await scrape(url, {
      ...(await clients.issue('any', 'prometheus')),
      ...trust,
    });
    assert.equal(status, 200);
    assert.match(text, /^\w+_not_before_timestamp_seconds [1-9]/m);
    await assert.rejects(scrape(url, trust), CLIENT_REFUSED);
    await assert.rejects(scrape(url, { ...ownIdentity, ...trust }), CLIENT_REFUSED);
    const ca = source === 'Vault' ? `Metrics certificate's CA "CA of servers", ` : '';
    assert.equal(await credentialsOf(leader), `Vault token, ${ca}Metrics certificate`);
  });
}

for (const [proxy, url] of [
  [vaultProxy, /token/],
  [kubeProxy, /pods/],
  [kubeProxy, /leases/],
] as const) {
  test(`the controller is not ready while its requests for ${url.source} fail`, async () => {
    const repair = proxy.faults.order({ url, fault: { kind: 'answer', status: 503 } });
    await using controller = await localController(home);
    const readiness = async () => (await scrape(`${home.endpoints.health}/readyz`)).status;
    await advanceSeconds(3);
    assert.equal(await readiness(), 503);
    assert.equal((await controller.status()).leader, null);
    repair();
    await advanceUntil('it is ready', async () => (await readiness()) === 200);
  });
}
