import assert from 'node:assert/strict';
import { before, test } from 'node:test';
import { namespaceRoleParameters } from '../../src/controller/delivery/namespace-roles.ts';
import { AdminClient } from '../support/real/admin-client.ts';
import { type PreparedVault, prepareLikeSetup } from '../support/vault/like-setup.ts';
import { tokenIssuer } from '../support/vault/service-accounts.ts';
import { as, DENIED, expectErrors, type VaultFixture } from './vault-fixture.ts';

const ROLES = 'auth/prod-pods/role';

/** JWT logins and templated policies, as far as namespace roles use them. Needs the engine of `secrets`. */
export function namespaceRoles(on: VaultFixture): void {
  let prepared: PreparedVault;

  before(async () => {
    const admin = new AdminClient(`${on.vault.addr}/v1/`, { 'x-vault-token': on.vault.rootToken });
    prepared = await prepareLikeSetup(admin, 'prod');
    for (const name of ['shop', 'shop-eu', 'kubernetes-vault']) {
      const role = namespaceRoleParameters('prod-own-folder');
      await on.ask('POST', `${ROLES}/${name}`, role, as(prepared.controllersToken));
      await admin.request('POST', `secret/data/apps/${name}/db`, { data: { owner: name } });
    }
  });

  const read = (path: string, token: string) => on.ask('GET', path, undefined, as(token));
  const logIn = (jwt: string) =>
    on.ask('POST', 'auth/prod-accounts/login', { role: 'role-id', jwt });
  const accountOf = async (namespace: string): Promise<string> =>
    (await logIn(prepared.issuer.token({ namespace }))).json.auth.client_token;

  test('a JWT with another key, another audience or a past expiry is refused', async () => {
    const namespace = 'shop';
    for (const [jwt, why] of [
      [tokenIssuer().token({ namespace }), /no known key successfully validated/],
      [prepared.issuer.token({ namespace, audience: 'other' }), /does not match any expected aud/],
      [prepared.issuer.token({ namespace, expiresInSeconds: -3_600 }), /token is expired/],
    ] as const) {
      const { status, json } = await logIn(jwt);
      assert.equal(status, 400);
      assert.match(json.errors[0], why);
    }
  });

  test('one key alone reads no secret, and no role_id but that of its namespace', async () => {
    const shop = await accountOf('shop');
    for (const [token, path] of [
      [shop, 'secret/data/apps/shop/db'],
      [shop, `${ROLES}/shop-eu/role-id`],
      [prepared.controllersToken, 'secret/data/apps/shop/db'],
      [prepared.controllersToken, `${ROLES}/shop/role-id`],
      [await accountOf('kubernetes-vault'), `${ROLES}/kubernetes-vault/role-id`],
    ] as const) {
      expectErrors(await read(path, token), 403, DENIED);
    }
    assert.equal((await read('sys/internal/ui/mounts/secret/apps/shop/db', shop)).status, 403);
  });

  test('both keys make a token that finds the engine, and reads only its own folder', async () => {
    const { role_id } = (await read(`${ROLES}/shop/role-id`, await accountOf('shop'))).json.data;
    const wrapped = as(prepared.controllersToken, { 'x-vault-wrap-ttl': '60s' });
    const minted = await on.ask('POST', `${ROLES}/shop/secret-id`, {}, wrapped);
    const { secret_id } = (await on.unwrap(minted.json.wrap_info.token)).json.data;
    const login = await on.ask('POST', 'auth/prod-pods/login', { role_id, secret_id });
    const token = login.json.auth.client_token;

    const engine = (await read('sys/internal/ui/mounts/secret/apps/shop/db', token)).json.data;
    assert.deepEqual([engine.path, engine.type, engine.options.version], ['secret/', 'kv', '2']);
    assert.equal((await read('secret/data/apps/shop/db', token)).json.data.data.owner, 'shop');
    expectErrors(await read('secret/data/apps/shop-eu/db', token), 403, DENIED);
  });
}
