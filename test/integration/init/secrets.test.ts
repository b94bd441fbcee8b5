import assert from 'node:assert/strict';
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { lstatSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { FROM_LEADER_HEADER } from '../../../src/shared/wire/expiry.ts';
import { PROBE_WARNING_STATUS } from '../../../src/shared/wire/secret-problem.ts';
import { START_CLOCK, WITH_HELD_CLOCK } from '../../support/init/held-clock.ts';
import { InitContainer } from '../../support/init/init-container.ts';
import { post } from '../../support/init/post.ts';
import { secretsVault } from '../../support/init/secrets-vault.ts';
import { shared } from '../../support/installation/shared.ts';
import { messageFor } from '../../support/messages.ts';
import { answeringServer } from '../../support/servers/answering-server.ts';
import { faultyProxy } from '../../support/servers/faulty-proxy.ts';
import { until } from '../../support/until.ts';

const rig = await shared(secretsVault());
const ONE_SECRET = 'a = secret/data/shop/app#a';

function containerFor(VAULT_SECRETS: string, more = {}): Promise<InitContainer> {
  const environment = { VAULT_ROLE_ID: rig.approle.roleId('shop'), VAULT_SECRETS, ...more };
  return InitContainer.listening({ environment });
}

test('an unused token is revoked, unless the controllers have tagged it as theirs to revoke', async () => {
  await rig.put('shop/app', { a: 'one' });
  for (const [metadata, left] of [
    [{ kv_namespace: 'shop' }, 0],
    [{ kv_uid: 'uid' }, 1],
  ] as const) {
    const before = await rig.tokens();
    await using container = await containerFor(ONE_SECRET);
    await container.push(await rig.approle.push('shop', { metadata }));
    assert.deepEqual([await container.ended(), await rig.tokens()], [0, before + left]);
  }
});

test('it writes all kinds of secrets to files, but not the token', async () => {
  await rig.put('shop/app', { KEY: 'a b', PORT: 80 });
  await rig.put('shop/api', { key: 'old' });
  await rig.put('shop/api', { key: 'new' });
  await rig.vault.request('POST', 'old/shop/v1', { key: 'one' });
  const lines = `
    # all kinds
    app.env = secret/data/shop/app
    app.json = secret/shop/app
    key = secret/data/shop/api#key
    old = secret/data/shop/api?version=1#key
    v1/ = old/shop/v1
    tls.crt = pki/issue/web#certificate common_name=a.test
    tls.key [0400] = pki/issue/web#private_key common_name=a.test
    beta [optional] = secret/data/shop/beta
    url = {{with secret "secret/data/shop/app"}}http://host:{{.Data.data.PORT}}{{end}}`;
  await using container = await containerFor(lines);
  const reply = await container.push(await rig.approle.push('shop'));
  assert.deepEqual(reply, { kind: 'answered', result: 'exchanged', reason: '', tokenUsed: true });
  assert.equal(await container.ended(), 0);

  assert.equal(container.file('app.env'), "KEY='a b'\nPORT=80\n");
  assert.deepEqual(JSON.parse(container.file('app.json')), { KEY: 'a b', PORT: 80 });
  assert.deepEqual(
    ['key', 'old', 'v1/key', 'url'].map((name) => container.file(name)),
    ['new', 'old', 'one', 'http://host:80'],
  );
  const certificate = new X509Certificate(container.file('tls.crt'));
  assert.ok(certificate.checkPrivateKey(createPrivateKey(container.file('tls.key'))));
  assert.equal(statSync(join(container.credentials, 'tls.key')).mode & 0o777, 0o400);
  assert.ok(lstatSync(join(container.credentials, 'key')).isSymbolicLink());
  const names = container.files().filter((name) => !name.startsWith('..'));
  assert.deepEqual(names, ['app.env', 'app.json', 'key', 'old', 'tls.crt', 'tls.key', 'url', 'v1']);
});

test('if a path is denied, it names the line for the policy, revokes the token, and exits with 1', async () => {
  await rig.put('shop/app', { a: 1 });
  const before = await rig.tokens();
  await using container = await containerFor('a = secret/data/shop/app\nb = secret/data/other#x');
  const reply = await container.push(await rig.approle.push('shop'));
  assert.equal(reply.kind === 'answered' && reply.result, 'write-failed');
  assert.match(
    reply.kind === 'answered' ? reply.reason : '',
    /\bshop\b.* path "secret\/data\/other"/,
  );
  assert.equal(await container.ended(), 1);
  assert.deepEqual(container.files(), []);
  assert.equal(await rig.tokens(), before);
});

/** Vault answers the login, and is then unavailable for the secrets. */
async function awayForSecrets() {
  const proxy = await faultyProxy(rig.vault.addr);
  const body = '{"errors":["Vault is sealed"]}';
  proxy.faults.order({ url: /\/secret\//, fault: { kind: 'answer', status: 503, body } });
  return proxy;
}

test('it keeps asking a Vault that is unavailable for longer than a push can wait', async () => {
  await rig.put('shop/app', { a: 1 });
  await using proxy = await awayForSecrets();
  const environment = { VAULT_ADDR: proxy.url };
  await using container = await containerFor(ONE_SECRET, environment);
  const reply = await container.push(await rig.approle.push('shop', { wrappingTtlSeconds: 1 }));
  assert.deepEqual(reply, {
    kind: 'answered',
    result: 'vault-unreachable',
    reason:
      'Vault has not returned the secrets yet: the init container will retry until its TIMEOUT',
    tokenUsed: true,
  });
  const second = await container.push(await rig.approle.push('shop'));
  assert.deepEqual(second, { ...reply, tokenUsed: false });
  proxy.faults.clear();
  assert.equal(await container.ended(), 0);
  assert.equal(container.file('a'), '1');
});

test('if Vault is unavailable until TIMEOUT, it exits with 1, and no token stays valid', async () => {
  const before = await rig.tokens();
  await using proxy = await awayForSecrets();
  const environment = { VAULT_ADDR: proxy.url, TIMEOUT: '2s', ...WITH_HELD_CLOCK };
  await using container = await containerFor(ONE_SECRET, environment);
  const answered = container.push(await rig.approle.push('shop'));
  await until('Vault has refused a read', () => container.says(/^could not read a secret/));
  container.signal(START_CLOCK);
  const reply = await answered;
  assert.match(
    reply.kind === 'answered' ? reply.reason : '',
    messageFor('VaultSecretFailed', 'vault-unavailable, sealed'),
  );
  assert.equal(await container.ended(), 1);
  assert.equal(await rig.tokens(), before);
});

test('after SIGTERM while it reads secrets, it exits with 143, and no token stays valid', async () => {
  const before = await rig.tokens();
  await using proxy = await awayForSecrets();
  await using container = await containerFor(ONE_SECRET, { VAULT_ADDR: proxy.url });
  const push = await rig.approle.push('shop');
  const reply = container.push(push).catch(() => 'no answer');
  await until('it reads the secrets', () => proxy.callsTo('secret/data/shop/app').length > 0);
  assert.equal(await rig.tokens(), before + 1);
  container.signal('SIGTERM');
  assert.equal(await container.ended(), 143);
  assert.equal(await reply, 'no answer');
  assert.equal(await rig.tokens(), before);
  assert.deepEqual(container.files(), []);
});

test('the sidecar replaces a file when its secret changes, and keeps it while Vault is unavailable', async () => {
  await rig.put('shop/app', { a: 'one' });
  await using proxy = await faultyProxy(rig.vault.addr);
  await using container = await containerFor(ONE_SECRET, {
    VAULT_ADDR: proxy.url,
    KEEP_RENEWING: 'true',
    SECRETS_REFRESH: '1s',
  });
  await container.push(await rig.approle.push('shop'));
  assert.equal(container.file('a'), 'one');
  await rig.put('shop/app', { a: 'two' });
  await until('the file is replaced', () => container.file('a') === 'two');

  await proxy.stop();
  await rig.put('shop/app', { a: 'three' });
  await until('the sidecar notices', () => container.says(/^could not renew a secret/));
  const { host, port } = container;
  const probe = () => post({ host, port, path: '/readyz', method: 'GET' });
  assert.deepEqual([container.file('a'), (await probe()).status], ['two', 200]);
  await proxy.start();
  await until('the file is replaced again', () => container.file('a') === 'three');
  container.signal('SIGTERM');
  assert.equal(await container.ended(), 0);
});

test('after a restart, the sidecar tells the app about files that have changed', async () => {
  await using app = await answeringServer(() => ({ status: 200 }));
  const environment = { KEEP_RENEWING: 'true', NOTIFY_URL: `${app.origin}/reload` };
  await rig.put('shop/app', { a: 'one' });
  await using first = await containerFor(ONE_SECRET, environment);
  await first.push(await rig.approle.push('shop'));
  first.signal('SIGKILL');

  await rig.put('shop/app', { a: 'two' });
  const same = { ...environment, CREDENTIALS_PATH: first.credentials };
  await using second = await containerFor(ONE_SECRET, same);
  assert.deepEqual([first.file('a'), app.requests.length], ['one', 0]);
  await second.push(await rig.approle.push('shop'));
  assert.equal(first.file('a'), 'two');
  await until('the app is told', () => app.requests.length === 1);
});

test('a sidecar whose token was revoked stays ready until a leader polls it, and then exits with 3', async () => {
  await rig.put('shop/app', { a: 1 });
  await using container = await containerFor(ONE_SECRET, {
    KEEP_RENEWING: 'true',
    SECRETS_REFRESH: '1s',
  });
  await container.push(await rig.approle.push('shop'));
  const accessor = container.log.find((line) => 'tokenAccessor' in line)?.['tokenAccessor'];
  await rig.vault.request('POST', 'auth/token/revoke-accessor', { accessor });
  const get = (path: string, headers = {}) =>
    post({ host: container.host, port: container.port, method: 'GET', path, headers });
  await until('it warns', async () => (await get('/readyz')).status === PROBE_WARNING_STATUS);
  // The sidecar may exit before it has answered.
  await get('/expiry', { [FROM_LEADER_HEADER]: 'true' }).catch(() => {});
  assert.equal(await container.ended(), 3);
  assert.equal(container.file('a'), '1');
});

test('it exits with 2 before it listens if VAULT_SECRETS has a mistake', async () => {
  await using container = new InitContainer({ environment: { VAULT_SECRETS: 'a =\n/b = c/d' } });
  assert.equal(await container.ended(), 2);
  assert.ok(container.says(/^VAULT_SECRETS line 1: write FILE = PATH/));
  assert.ok(container.says(/^VAULT_SECRETS line 2: the file \/b is absolute/));
});
