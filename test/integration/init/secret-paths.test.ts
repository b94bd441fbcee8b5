/** Which engine a path leads to, and what follows from that, on a real Vault. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fieldsOf } from '../../../src/pod/secrets/read/answer.ts';
import { isGenerated } from '../../../src/pod/secrets/read/lifetime.ts';
import { EngineChangedError } from '../../../src/pod/secrets/read/read-errors.ts';
import { secretsVault } from '../../support/init/secrets-vault.ts';
import { shared } from '../../support/installation/shared.ts';
import { messageFor } from '../../support/messages.ts';
import { realReader, wanted } from '../../support/secrets/real-reader.ts';
import { faultyProxy } from '../../support/servers/faulty-proxy.ts';
import { until } from '../../support/until.ts';

const rig = await shared(secretsVault());
const { vault } = rig;
const V = { v: 'mine' };
const CERTIFICATE = { args: { common_name: 'a.test' } };
const post = (path: string, body: object = {}) => vault.request('POST', path, body);
/** A KV engine refuses requests for a moment after it was enabled or upgraded. */
const store = (path: string, body: object) =>
  until(`${path} is stored`, () =>
    post(path, body).then(
      () => true,
      () => false,
    ),
  );
await store('secret/data/shop/app', { data: V });
await store('old/shop/app', V);

test("a user's fields are values, whatever their names", async () => {
  using pod = await realReader(vault);
  for (const [index, own] of [
    { data: { a: 1 }, metadata: { version: 3 } },
    { ttl: 0, expiration: 1 },
    { ttl: 0, last_vault_rotation: 'yesterday' },
    { token: 't', ttl: 60, expires_at: '2020-01-01T00:00:00Z' },
  ].entries()) {
    const name = `data/static-creds/${index}`;
    await Promise.all([post(`old/${name}`, own), rig.put(name, own)]);
    await pod.reader.access.vault.send({
      name,
      method: 'POST',
      path: `cubbyhole/${name}`,
      body: own,
      token: pod.reader.access.login.token,
    });
    for (const mount of ['old', 'secret/data', 'cubbyhole']) {
      const answer = (await pod.answer(`${mount}/${name}`)) ?? assert.fail();
      assert.deepEqual(
        [fieldsOf(answer), answer.lifetime.kind, isGenerated(answer)],
        [own, 'lasting', false],
        mount,
      );
    }
  }
});

test("an answer of KV version 2 saves the engine's lookup, but a copy of one proves nothing", async () => {
  const copy = { data: V, metadata: { version: 3, created_time: '2026-01-01T00:00:00Z' } };
  await post('old/data/copy', copy);
  using pod = await realReader(vault);
  const { vault: client } = pod.reader.access;
  const { send } = client;
  const sent: string[] = [];
  client.send = (request, options) => {
    sent.push(request.path);
    return send(request, options);
  };
  const first = (await pod.answer('secret/data/shop/app')) ?? assert.fail();
  await pod.answer('secret/shop/app');
  assert.deepEqual(sent, ['secret/data/shop/app', 'secret/data/shop/app']);
  assert.deepEqual(first.engine, await pod.reader.mounts.lookUp('secret/data/shop/app'));
  const copied = (await pod.answer('old/data/copy')) ?? assert.fail();
  assert.deepEqual([fieldsOf(copied), copied.engine?.kvVersion], [copy, 1]);
});

test('a copy of such an answer proves nothing if it turns off its own duration either', async () => {
  const copy = { data: V, metadata: { version: 3, created_time: '2026-01-01T00:00:00Z' }, ttl: 0 };
  await post('old/data/timeless', copy);
  using pod = await realReader(vault);
  assert.deepEqual(await pod.fields('old/data/timeless'), copy);
});

test('a token with limited uses spends none on a guess of the engine', async () => {
  await post('sys/mounts/nested/data', { type: 'kv', options: { version: '2' } });
  await store('nested/data/data/app', { data: V });
  using pod = await realReader(vault, { uses: 1 });
  assert.deepEqual(await pod.fields('nested/data/app'), V);
});

test('without lookups, an engine that another answer proves meanwhile is no upgrade', async () => {
  await using proxy = await faultyProxy(vault.addr);
  proxy.faults.order({ fault: { kind: 'answer', status: 403 }, url: /ui\/mounts/ });
  const { promise: released, resolve: release } = Promise.withResolvers<void>();
  proxy.faults.order({ fault: { kind: 'buffer', released }, url: /v1\/secret\/shop/ });
  using pod = await realReader(vault, { address: proxy.url });
  const short = pod.fields('secret/shop/app');
  await until('the read', () => proxy.callsTo('secret/shop/app').length > 0);
  await pod.fields('secret/data/shop/app').finally(release);
  assert.deepEqual(await short, V);
});

test("a secret can have the name of one of KV's own endpoints", async () => {
  using pod = await realReader(vault);
  for (const name of ['config', 'delete/a', 'destroy/a', 'undelete/a', 'metadata/a', 'subkeys/a']) {
    await rig.put(name, V);
    assert.deepEqual(await pod.fields(`secret/${name}`), V, name);
  }
  assert.equal((await pod.fields('secret/metadata/shop/app'))?.['current_version'], 1);
});

test('names that begin like an endpoint, and mounts with several parts, are read as meant', async () => {
  await post('sys/mounts/a/data/kv', { type: 'kv-v2' });
  await store('a/data/kv/data/dataface/app', { data: V });
  await rig.put('data/app', V);
  using pod = await realReader(vault);
  for (const path of ['a/data/kv/dataface/app', 'secret/data/data/app'])
    assert.deepEqual(await pod.fields(path), V);
});

test('a password that is new at each read is distinguished from a stored one', async () => {
  await post('sys/policies/password/p', {
    policy: 'length = 9\nrule "charset" { charset = "ab" }',
  });
  using pod = await realReader(vault);
  const password = (await pod.answer('sys/policies/password/p/generate')) ?? assert.fail();
  assert.deepEqual([password.lifetime.kind, isGenerated(password)], ['lasting', true]);
  for (const path of ['sys/policies/password/p', 'pki/cert/ca']) {
    assert.equal(isGenerated((await pod.answer(path)) ?? assert.fail()), false, path);
  }
});

test('each mount is looked up once, which spends no use of a token', async () => {
  const paths = Array.from({ length: 10 }, (_, index) => `many/${index}`);
  await Promise.all(paths.flatMap((path) => [rig.put(path, V), post(`old/${path}`, V)]));
  using pod = await realReader(vault, { uses: 20 });
  await pod.loadAll(paths.flatMap((path) => [wanted(`secret/${path}`), wanted(`old/${path}`)]));
  assert.equal(pod.sent.length, 22);
});

test('secrets are read behind a proxy that blocks the lookup', async () => {
  await using proxy = await faultyProxy(vault.addr);
  for (const [status, body] of [
    [403, '<h1>Forbidden</h1>'],
    [403, '{"errors":["permission denied"]}'],
    [404, '{"errors":[]}'],
    [502, ''],
  ] as const) {
    proxy.insteadOf(({ url }) => (url.includes('/sys/') ? { status, body } : undefined));
    using pod = await realReader(vault, { address: proxy.url });
    for (const path of ['secret/data/shop/app', 'old/shop/app'])
      assert.deepEqual(await pod.fields(path), V);
    assert.ok(pod.sent.length <= 4, pod.sent.join());
  }
});

test('without the lookup, an upgrade of KV and a missing data/ are still named', async () => {
  await post('sys/mounts/hidden', { type: 'kv' });
  await store('hidden/a', V);
  await using proxy = await faultyProxy(vault.addr);
  proxy.insteadOf(({ url }) => (url.includes('/sys/') ? { status: 403, body: '' } : undefined));
  const optional = wanted('hidden/a', { optional: true });
  using running = await realReader(vault, { address: proxy.url });
  await running.loadAll([optional]);
  await post('sys/mounts/hidden/tune', { options: { version: '2' } });
  await store('hidden/data/b', { data: V });
  await assert.rejects(running.reader.read(optional), /was upgraded to KV version 2/);
  using started = await realReader(vault, { address: proxy.url });
  await started.loadAll([optional]);
  assert.match(started.logged(), messageFor('VaultSecretFailed', 'needs-data', 'has no file'));
  assert.match(await started.refusal('hidden/a'), messageFor('VaultSecretFailed', 'needs-data'));
});

test('a lookup that fails once does not leave the settings of KV in place of a secret', async () => {
  await rig.put('config', V);
  await using proxy = await faultyProxy(vault.addr);
  proxy.faults.order({
    url: /ui\/mounts/,
    fault: { kind: 'answer', status: 502, body: '' },
    times: 1,
  });
  using pod = await realReader(vault, { address: proxy.url });
  assert.deepEqual(await pod.fields('secret/config'), V);
});

test('paths in a child namespace work as they do in the namespace of the login', async (t) => {
  if (
    !(await post('sys/namespaces/admin').then(
      () => true,
      () => false,
    ))
  ) {
    return t.skip('this Vault has no namespaces');
  }
  await post('admin/sys/namespaces/team');
  await post('admin/team/sys/namespaces/sub');
  for (const at of ['admin/team', 'admin/team/sub']) {
    await post(`${at}/sys/mounts/kv/shop`, { type: 'kv-v2' });
    await store(`${at}/kv/shop/data/app`, { data: { at } });
    await post(`${at}/sys/mounts/pki`, { type: 'pki' });
    await post(`${at}/pki/root/generate/internal`, { common_name: 'test', key_type: 'ec' });
    await post(`${at}/pki/roles/web`, {
      allow_any_name: true,
      key_type: 'ec',
      ttl: '1h',
      generate_lease: true,
    });
  }
  for (const [login, child] of [
    [{ namespace: 'admin' }, 'team/'],
    [{ namespace: 'admin' }, 'team/sub/'],
    [{ namespace: 'admin/team' }, ''],
    [{}, 'admin/team/'],
  ] as const) {
    const at = child.includes('sub') ? 'admin/team/sub' : 'admin/team';
    using pod = await realReader(vault, {
      ...login,
      allowed: [`${child}kv/shop/data/app`, `${child}pki/issue/web`],
    });
    assert.deepEqual(await pod.fields(`${child}kv/shop/app`, { optional: true }), { at });
    assert.equal((await pod.answer(`${child}pki/issue/web`, CERTIFICATE))?.namespace, child);
    assert.match(await pod.refusal(`${child}kv/shop/app`, CERTIFICATE), /would overwrite/);
    assert.ok(
      (await pod.refusal(`${child}kv/shop/other`)).includes(`path "${child}kv/shop/data/other"`),
    );
  }
});

test('after an upgrade of KV, a line follows, unless its path now means another secret, and a template does not', async () => {
  await post('sys/mounts/grown', { type: 'kv' });
  for (const name of ['line', 'template', 'config', 'data/line'])
    await store(`grown/${name}`, { name });
  const [line, config, shadowed] = [
    wanted('grown/line', { optional: true }),
    wanted('grown/config'),
    wanted('grown/data/line'),
  ];
  const template = wanted('grown/template', { inTemplate: true });
  const all = [line, config, shadowed, template];
  using first = await realReader(vault);
  await first.loadAll(all);
  const running = await Promise.all(all.map(() => realReader(vault)));
  for (const { loadAll } of running) await loadAll(all);
  await post('sys/mounts/grown/tune', { options: { version: '2' } });
  await store('grown/data/other', { data: V });
  // A restarted sidecar has the answers of its last run.
  using restarted = await realReader(vault);
  for (const [key, answer] of first.reader.answers)
    restarted.reader.answers.set(key, JSON.parse(JSON.stringify(answer)));
  for (const [index, one] of all.entries()) {
    using pod = running[index] ?? assert.fail();
    for (const { reader } of [pod, restarted]) {
      if (one === shadowed || one === template)
        await assert.rejects(reader.read(one), EngineChangedError);
      else
        assert.deepEqual(fieldsOf((await reader.read(one)) ?? assert.fail()), {
          name: one.request.path.slice('grown/'.length),
        });
    }
  }
});

test('an optional secret may be deleted, but its engine may not vanish unnoticed', async () => {
  await post('sys/mounts/leaving', { type: 'kv' });
  for (const name of ['a', 'b']) await store(`leaving/${name}`, V);
  const [a, b] = [wanted('leaving/a', { optional: true }), wanted('leaving/b', { optional: true })];
  using running = await realReader(vault);
  await running.loadAll([a, b]);
  await vault.request('DELETE', 'leaving/a');
  assert.deepEqual([await running.reader.read(a), running.logged()], [undefined, '']);
  await vault.request('DELETE', 'sys/mounts/leaving');
  await assert.rejects(running.reader.read(b), EngineChangedError);

  using started = await realReader(vault);
  await started.loadAll([b]);
  assert.equal(await started.reader.read(b), undefined);
  assert.equal(
    started
      .logged()
      .split('\n')
      .filter((line) => messageFor('VaultSecretFailed', 'no-engine').test(line)).length,
    1,
  );
  assert.match(
    await started.refusal('leaving/b'),
    messageFor('VaultSecretFailed', 'no-engine', /^secret-missing: /),
  );
});

test("Vault's answers for a deleted and a destroyed version are not taken for a gateway's", async () => {
  await store('secret/data/shop/gone', { data: V });
  using pod = await realReader(vault);
  for (const action of ['delete', 'destroy']) {
    await post(`secret/${action}/shop/gone`, { versions: [1] });
    assert.equal(await pod.reader.read(wanted('secret/shop/gone', { optional: true })), undefined);
  }
});

test('a path copied from the UI gets a suggestion', async () => {
  using narrow = await realReader(vault, { allowed: ['secret/data/shop/*'] });
  using wide = await realReader(vault);
  for (const path of ['secret/show/shop/app', 'secret/kv/shop%2Fapp/details']) {
    assert.match(await narrow.refusal(path), /^secret-denied: .* secret\/shop\/app\b/);
    assert.match(await wide.refusal(path), /^secret-missing: .* secret\/shop\/app\b/);
  }
  assert.match(
    await narrow.refusal('secret/metadata/shop/app'),
    / secret\/shop\/app\b.* path "secret\/metadata\/shop\/app"/,
  );
  await wide.answer('old/show/shop/app', { optional: true });
  assert.match(wide.logged(), /has no file: .* old\/shop\/app\b/);
});

test('a request that cannot give a file says why, and what to write', async () => {
  await post('sys/mounts/codes', { type: 'totp' });
  await post('codes/keys/t', { generate: true, issuer: 'shop', account_name: 'web' });
  await rig.put('big', { a: 'x'.repeat(600_000), b: 'x'.repeat(600_000) });
  using pod = await realReader(vault);
  assert.match(await pod.refusal('codes/code/t'), /^secret-unusable: .* one-time code/);
  assert.match(await pod.refusal('secret/big'), /^secret-unusable: .* larger than 1 MiB/);
  assert.match(await pod.refusal('pki/ca/pem'), /^secret-unusable: .* plain text: .*pki\/cert\/ca/);
  assert.match(
    await pod.refusal('auth/approle/role/shop/secret-id'),
    messageFor('VaultSecretFailed', 'write-only'),
  );
  assert.match(
    await pod.refusal('pki/cert/ca', CERTIFICATE),
    messageFor('VaultSecretFailed', 'read-only'),
  );
  assert.match(
    await pod.refusal('pki/issue/wbe', CERTIFICATE),
    messageFor('VaultSecretFailed', 'missing-role'),
  );
  using denied = await realReader(vault, { allowed: ['pki/cert/ca'] });
  assert.match(
    await denied.refusal('pki/issue/web'),
    messageFor('VaultSecretFailed', 'write-only'),
  );
});

test('a quota or a failing engine is named instead of the network', async () => {
  await using proxy = await faultyProxy(vault.addr);
  using pod = await realReader(vault, { address: proxy.url });
  for (const [status, error, advice] of [
    [
      429,
      'request path "database/creds/web": lease count quota exceeded',
      /sys\/quotas\/lease-count/,
    ],
    [
      429,
      'request path "database/creds/web": rate limit quota exceeded',
      /sys\/quotas\/rate-limit/,
    ],
    [500, 'dial tcp: connection refused', messageFor('VaultSecretFailed', 'engine-error')],
  ] as const) {
    const body = JSON.stringify({ errors: [error] });
    proxy.insteadOf(({ url }) => (url === '/v1/database/creds/web' ? { status, body } : undefined));
    assert.match(await pod.refusal('database/creds/web'), advice);
  }
});
