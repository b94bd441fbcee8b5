import assert from 'node:assert/strict';
import { before, test } from 'node:test';
import { until } from '../support/until.ts';
import { as, DENIED, expectErrors, type VaultFixture } from './vault-fixture.ts';

const PATH = 'secret/data/shop/web';
const POLICY = 'path "secret/data/shop/*" { capabilities = ["read"] }';

/** KV version 2, as far as an init container reads it. */
export function secrets(on: VaultFixture): void {
  let app = '';

  before(async () => {
    const engine = { type: 'kv', options: { version: '2' } };
    assert.equal((await on.asRoot('POST', 'sys/mounts/secret', engine)).status, 204);
    await on.asRoot('PUT', 'sys/policies/acl/shop', { policy: POLICY });
    app = await on.createToken({ policies: ['shop'] });
  });

  const read = (path: string, token = app) => on.ask('GET', path, undefined, as(token));

  test('a token reads the latest version of a secret that its policy allows', async () => {
    const write = (data: object) => on.asRoot('POST', PATH, { data });
    // A new mount refuses writes for a moment.
    await until('the first write', async () => (await write({ key: 'old' })).status === 200);
    const written = (await write({ key: 'new', port: 5432 })).json.data;
    const { status, json } = await read(PATH);
    assert.equal(status, 200);
    assert.deepEqual(json.data, { data: { key: 'new', port: 5432 }, metadata: written });
    assert.deepEqual([json.lease_id, json.lease_duration, json.renewable], ['', 0, false]);
    const { created_time, ...metadata } = written;
    assert.match(created_time, /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d+Z$/);
    const live = { custom_metadata: null, deletion_time: '', destroyed: false };
    assert.deepEqual(metadata, { ...live, version: 2 });
  });

  test('a missing secret, a denied one and a missing engine have different errors', async () => {
    expectErrors(await read('secret/data/shop/nope'), 404);
    expectErrors(await read('secret/data/bank/web'), 403, DENIED);
    on.expectError(await read(PATH, 'nonsense'), 403, 'permission denied');
    const noRoute = 'no handler for route "nope/data/web". route entry not found.';
    expectErrors(await read('nope/data/web', on.vault.rootToken), 404, noRoute);
  });

  test('an AppRole that is written again keeps the omitted fields', async () => {
    const role = 'auth/approle/role/kept';
    await on.asRoot('POST', role, { token_ttl: '20m', secret_id_num_uses: 1 });
    await on.asRoot('POST', role, { token_policies: ['shop'] });
    const { token_ttl, secret_id_num_uses, token_policies } = (await on.asRoot('GET', role)).json
      .data;
    assert.deepEqual([token_ttl, secret_id_num_uses, token_policies], [1200, 1, ['shop']]);
  });
}
