import assert from 'node:assert/strict';
import { test } from 'node:test';
import { as, DENIED, expectErrors, ROLE, UUID, type VaultFixture } from './vault-fixture.ts';

/** Policies, tokens and the seal. */
export function standing(on: VaultFixture): void {
  test('an unknown role, a denied path and an impossible role name have different errors', async () => {
    const wrapped = { 'x-vault-wrap-ttl': '60s' };
    const unknown = await on.asRoot('POST', 'auth/approle/role/nope/secret-id', {}, wrapped);
    expectErrors(unknown, 404, 'role "nope" does not exist');
    const deniedTo = await on.asController('POST', 'auth/approle/role/nope/secret-id', {}, wrapped);
    expectErrors(deniedTo, 403, DENIED);
    for (const path of ['auth/approle/role/-web/secret-id', 'auth/approle/role/a%20b/secret-id']) {
      expectErrors(
        await on.asRoot('POST', path, {}, wrapped),
        404,
        '1 error occurred:\n\t* unsupported path\n\n',
      );
    }
    const noToken = await on.ask('POST', `${ROLE}/secret-id`, {}, wrapped);
    expectErrors(noToken, 403, 'permission denied');
  });

  test('with min_wrapping_ttl in a policy, no unwrapped secret_id is returned', async () => {
    expectErrors(await on.mint({ 'x-vault-wrap-ttl': undefined }), 403, DENIED);
    const bare = await on.asRoot('POST', `${ROLE}/secret-id`, {});
    assert.match(bare.json.data.secret_id, UUID);
  });

  test('a wrapping TTL above the policy’s limit is denied, although the path is allowed', async () => {
    const limits = 'min_wrapping_ttl = "30s" max_wrapping_ttl = "2m"';
    const policy = `path "${ROLE}/secret-id" { capabilities = ["update"] ${limits} }`;
    await on.asRoot('PUT', 'sys/policies/acl/limited', { policy });
    const token = await on.createToken({ policies: ['limited'] });
    const mint = (ttl: string) =>
      on.ask('POST', `${ROLE}/secret-id`, {}, as(token, { 'x-vault-wrap-ttl': ttl }));
    for (const ttl of ['29s', '121s']) expectErrors(await mint(ttl), 403, DENIED);
    assert.equal((await mint('60s')).status, 200);
    const paths = [`${ROLE}/secret-id`];
    const { json } = await on.ask('POST', 'sys/capabilities-self', { paths }, as(token));
    assert.deepEqual(json.data[`${ROLE}/secret-id`], ['update']);
  });

  test('CIDR blocks of a secret_id that are outside of its role’s cause an error 500', async () => {
    const role = 'auth/approle/role/bound';
    await on.asRoot('POST', role, { secret_id_bound_cidrs: '10.0.0.0/8' });
    const mint = (...blocks: string[]) =>
      on.asRoot('POST', `${role}/secret-id`, { cidr_list: blocks });
    assert.equal((await mint('10.0.0.1/32')).status, 200);
    const refused = await mint('10.0.0.1/32', 'fd00::1/128');
    const error =
      /failed to verify subset relationship between CIDR blocks on the role \["10.0.0.0\/8"\]/;
    assert.equal(refused.status, 500);
    assert.match(refused.json.errors[0], error);
  });

  test('a mint accepts metadata as a JSON string, and CIDR blocks that limit the login', async () => {
    const metadata = JSON.stringify({ kv_pod: 'web-1' });
    const named = await on.asRoot('POST', `${ROLE}/secret-id`, { metadata });
    const { auth } = (await on.login(named.json.data.secret_id)).json;
    assert.deepEqual(auth.metadata, { kv_pod: 'web-1', role_name: 'web' });
    const bound = await on.asRoot('POST', `${ROLE}/secret-id`, { cidr_list: '192.0.2.1/32' });
    const elsewhere = await on.login(bound.json.data.secret_id);
    assert.equal(elsewhere.status, 400);
    // Vault says "through", OpenBao "by".
    const words =
      /^source address "127\.0\.0\.1" unauthorized \w+ CIDR restrictions on the secret ID/;
    assert.match(elsewhere.json.errors[0], words);
    assert.equal((await on.asRoot('POST', `${ROLE}/secret-id`, { cidr_list: 'x' })).status, 500);
    assert.equal((await on.asRoot('POST', `${ROLE}/secret-id`, { metadata: 'x' })).status, 400);
  });

  test('a periodic token of a token role can look up itself and its role, and renew itself', async () => {
    const self = (await on.lookUp(on.controller)).json.data;
    assert.deepEqual([self.role, self.renewable, self.creation_ttl], ['controller', true, 3600]);
    assert.deepEqual(self.policies, ['controller', 'default']);
    assert.ok(self.ttl > 3_000 && self.ttl <= 3_600);
    const role = (await on.asController('GET', 'auth/token/roles/controller')).json.data;
    assert.deepEqual([role.renewable, role.token_period], [true, 3600]);
    assert.deepEqual([role.token_explicit_max_ttl, role.orphan], [0, true]);
    const renewed = await on.asController('POST', 'auth/token/renew-self', {});
    assert.deepEqual([renewed.json.auth.lease_duration, renewed.json.auth.renewable], [3600, true]);
  });

  test('a lookup shows root tokens and tokens that are not renewable', async () => {
    const root = (await on.asRoot('GET', 'auth/token/lookup-self')).json.data;
    assert.deepEqual([root.policies, root.ttl, root.expire_time], [['root'], 0, null]);
    // Left out for the token of `operator init`.
    assert.equal(root.renewable ?? false, false);
    expectErrors(
      await on.asRoot('POST', 'auth/token/renew-self', {}),
      400,
      'lease is not renewable',
    );
    const token = await on.createToken({ ttl: '1h', renewable: false });
    const refused = await on.ask('POST', 'auth/token/renew-self', {}, as(token));
    expectErrors(refused, 400, 'lease is not renewable');
    const missing = await on.asRoot('GET', 'auth/token/roles/nope');
    assert.deepEqual([missing.status, missing.json], [404, { errors: [] }]);
  });

  test('a token with two uses is gone after the second one', async () => {
    const token = await on.createToken({ ttl: '1h', num_uses: 2, policies: ['web'] });
    const twice = [1, 2].map(() => on.lookUp(token));
    for (const answer of await Promise.all(twice)) assert.equal(answer.status, 200);
    const third = await on.lookUp(token);
    on.expectError(third, 403, 'permission denied');
  });

  test('capabilities-self shows what the smallest policy allows', async () => {
    const paths = [
      `${ROLE}/secret-id`,
      'auth/approle/role/other/secret-id',
      'auth/token/lookup-self',
    ];
    const { json } = await on.asController('POST', 'sys/capabilities-self', { paths });
    const expected = [['update'], ['deny'], ['read']];
    assert.deepEqual(
      paths.map((path) => json.data[path]),
      expected,
    );
    assert.deepEqual(
      paths.map((path) => json[path]),
      expected,
    );
  });

  test('invalid JSON, durations, paths and methods are refused as by Vault', async () => {
    const broken = await on.ask('POST', 'auth/approle/login', '{"role_id":"x"');
    // Vault 2 checks the limits of a JSON body before it parses it, and reports what it finds there as 500.
    if (on.isVault2) expectErrors(broken, 500, 'malformed JSON, unclosed containers');
    else on.expectError(broken, 400, 'failed to decode JSON input: unexpected EOF');
    const duration = await on.mint({ 'x-vault-wrap-ttl': 'soon' });
    const problem = 'error parsing X-Vault-Wrap-TTL header: time: invalid duration "soon"';
    expectErrors(duration, 400, problem);
    const noRoute = await on.asRoot('GET', 'nothing/here');
    expectErrors(noRoute, 404, 'no handler for route "nothing/here". route entry not found.');
    const noMethod = await on.asRoot('DELETE', 'auth/token/lookup-self');
    expectErrors(noMethod, 405, '1 error occurred:\n\t* unsupported operation\n\n');
    expectErrors(await on.asController('GET', 'nothing/here'), 403, DENIED);
  });

  test('while Vault is sealed, all requests but health and seal-status get 503, and afterwards they work again', async () => {
    assert.equal((await on.ask('GET', 'sys/health')).status, 200);
    await on.vault.seal();
    const health = await on.ask('GET', 'sys/health');
    assert.deepEqual(
      [health.status, health.json.initialized, health.json.sealed],
      [503, true, true],
    );
    const status = await on.ask('GET', 'sys/seal-status');
    assert.deepEqual([status.status, status.json.sealed], [200, true]);
    for (const answer of [
      await on.mint(),
      await on.login('x'),
      await on.unwrap('x'),
      await on.lookUp(on.controller),
    ]) {
      expectErrors(answer, 503, 'Vault is sealed');
    }
    await on.vault.unseal();
    assert.equal((await on.mint()).status, 200);
  });
}
