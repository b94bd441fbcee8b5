/** What docs/explanation/security.md promises for layouts and grants, in a Vault that the real script has set up. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { SetupPlan } from '../../../../src/cli/common/access/plan.ts';
import { shared } from '../../../support/installation/shared.ts';
import { AdminClient, RequestFailed } from '../../../support/real/admin-client.ts';
import { startOpenBao } from '../../../support/real/openbao.ts';
import { Administrator, kvOn, planFor } from '../../../support/setup.ts';
import {
  type Account,
  NAMESPACE_ROLE,
  tokenIssuer,
} from '../../../support/vault/service-accounts.ts';

interface Answer {
  readonly data: Record<string, string>;
  readonly auth: { readonly client_token: string; readonly accessor: string };
  readonly wrap_info: { readonly token: string };
}

const [DENIED, REFUSED] = [{ status: 403 }, { status: 400 }];
const MAIL = 'secret/data/shared/mail';

const vault = await shared(startOpenBao());
const issuer = tokenIssuer();
const client = new AdminClient(`${vault.addr}/v1/`, {});
const read = (token: string, path: string) => vault.requestAs<Answer>(token, 'GET', path);
const write = (token: string, path: string, body = {}, headers = {}) =>
  client.request<Answer>('POST', path, body, { 'x-vault-token': token, ...headers });

/** The paths that a token may read. Vault answers 404 only after the policy has let a request pass. */
async function readable(token: string, paths: readonly string[]): Promise<string[]> {
  const statuses = await Promise.all(
    paths.map((path) =>
      read(token, path).then(
        () => 200,
        (error: unknown) =>
          error instanceof RequestFailed ? error.status : assert.fail(String(error)),
      ),
    ),
  );
  for (const status of statuses) assert.ok([200, 403, 404].includes(status), statuses.join());
  return paths.filter((_, at) => statuses[at] !== 403);
}

async function assertReads(token: string, allowed: string[], denied: string[]): Promise<void> {
  assert.deepEqual(await readable(token, [...allowed, ...denied]), allowed);
}

/** Sets up a cluster of its own in the one Vault. */
async function installation(name: string, settings: Partial<SetupPlan>) {
  const plan = { ...planFor(vault, issuer, name), ...settings };
  const administrator = new Administrator(vault);
  await administrator.setsUp(plan);
  const roles = `auth/${name}-pods/role`;
  const shape = { ...NAMESPACE_ROLE, token_policies: `${name}-own-folder` };
  const logIn = async (mount: string, body: object) =>
    (await client.request<Answer>('POST', `auth/${name}-${mount}/login`, body)).auth;
  const accountLogin = async (account: Account, role = 'role-id') =>
    (await logIn('accounts', { role, jwt: issuer.token(account) })).client_token;
  const own = { namespace: plan.namespace, name: 'kubernetes-vault' };
  const controller = await accountLogin(
    { ...own, audience: 'kubernetes-vault-controllers' },
    'controllers',
  );
  const create = (role: string, change = {}) =>
    write(controller, `${roles}/${role}`, { ...shape, ...change });
  const podOf = async (role: string, mint = {}) => {
    const account = await accountLogin({ namespace: role.replace(/\..*/, '') });
    const { role_id } = (await read(account, `${roles}/${role}/role-id`)).data;
    const wrapped = { 'x-vault-wrap-ttl': '60s' };
    const { wrap_info } = await write(controller, `${roles}/${role}/secret-id`, mint, wrapped);
    const { secret_id } = (await write(wrap_info.token, 'sys/wrapping/unwrap')).data;
    return await logIn('pods', { role_id, secret_id });
  };
  const tokenOf = async (role: string, mint = {}) => (await podOf(role, mint)).client_token;
  return { plan, administrator, roles, controller, accountLogin, create, podOf, tokenOf };
}

await kvOn(vault);
await kvOn(vault, 'legacy', 1);
await vault.request('POST', 'sys/mounts/transit', { type: 'transit' });
await vault.request('POST', 'transit/keys/shop', {});
await vault.request('POST', MAIL, { data: { password: 'shared' } });

const prod = await installation('prod', {
  folder: 'teams/{namespace}/prod',
  namespaces: ['shop', 'shop-eu', 'billing', 'blog'],
  engines: { legacy: 1 },
  grants: [
    { namespaces: ['shop', 'billing'], read: ['secret/shared/mail'], write: [] },
    {
      namespaces: ['shop'],
      read: ['legacy/pay/*', 'secret/teams/shop/prod/db', 'transit/encrypt/shop'],
      write: ['transit/encrypt/*'],
    },
    { namespaces: ['billing'], read: ['secret/teams/billing/*'], write: [] },
  ],
});
for (const role of ['shop-eu', 'blog', 'shop.ledger', 'stranger']) await prod.create(role);
const inTeams = (...paths: string[]) => paths.map((path) => `secret/data/teams/${path}`);
const ENCRYPT = ['transit/encrypt/shop', { plaintext: 'AAAA' }] as const;

test('a grant reaches its namespaces, and no other role', async () => {
  await assertReads(
    await prod.tokenOf('shop'),
    [MAIL, 'legacy/pay/card'],
    [`${MAIL}2`, `${MAIL}/x`, 'legacy/pay'],
  );
  await assertReads(await prod.tokenOf('billing'), [MAIL], ['legacy/pay/card']);
  for (const role of ['shop-eu', 'blog', 'shop.ledger']) {
    const token = await prod.tokenOf(role, { metadata: '{"role_name": "shop"}' });
    await assertReads(token, [], [MAIL, 'legacy/pay/card']);
    await assert.rejects(write(token, ...ENCRYPT), DENIED);
  }
  await assertReads(await prod.accountLogin({ namespace: 'shop' }), [], [MAIL]);
});

test('a grant inside or above a folder takes nothing away, and none lets a pod write a secret', async () => {
  const [shop, billing] = [await prod.tokenOf('shop'), await prod.tokenOf('billing')];
  await assertReads(
    shop,
    inTeams('shop/prod', 'shop/prod/db', 'shop/prod/a/b'),
    inTeams('shop/test/db', 'shop/prod2', 'shop-eu/prod/db'),
  );
  await assertReads(
    billing,
    inTeams('billing/prod/db', 'billing/test/db'),
    inTeams('shop/prod/db'),
  );
  await write(shop, ...ENCRYPT);
  for (const path of [MAIL, 'legacy/pay/card']) {
    await assert.rejects(write(shop, path, { data: {} }), DENIED);
  }
});

test('the controllers’ token can neither use a grant nor pass it on', async () => {
  const { controller, roles, create } = prod;
  await assertReads(controller, [], [MAIL, 'legacy/pay/card', `${roles}/shop/role-id`]);
  await assert.rejects(write(controller, ...ENCRYPT), DENIED);
  const both = ['prod-grants.shop', 'prod-own-folder'];
  for (const token_policies of [both, both.join(), both.toReversed().join(), both[0]]) {
    for (const role of ['blog.new', 'blog', 'shop', 'blog/policies']) {
      await assert.rejects(create(role, { token_policies }), DENIED);
    }
  }
  await assert.rejects(create('shop'), DENIED);
  await assert.rejects(vault.requestAs(controller, 'DELETE', `${roles}/shop`), DENIED);
  const policy = `path "${MAIL}" { capabilities = ["read"] }`;
  for (const name of ['prod-grants.blog', 'prod-grants.shop', 'prod-own-folder']) {
    await assert.rejects(write(controller, `sys/policies/acl/${name}`, { policy }), DENIED);
  }
});

test('a namespace that is not listed gets no role_id, even if it has a role', async () => {
  for (const namespace of ['stranger', 'shop-us', 'sho']) {
    await assert.rejects(prod.accountLogin({ namespace }), REFUSED);
  }
  await vault.request('DELETE', `${prod.roles}/stranger`);
});

test('the controllers see the metadata of the listed folders and of the grants, and no other', async () => {
  const metadata = (...paths: string[]) => paths.map((path) => `secret/metadata/${path}`);
  await assertReads(
    prod.controller,
    metadata('teams/blog/prod', 'teams/blog/prod/db', 'shared/mail', 'teams/billing/test/db'),
    [
      ...metadata('teams/stranger/prod/db', 'teams/blog/test/db', 'shared/sms', 'teams?list=true'),
      'legacy/metadata/pay/card',
    ],
  );
});

test('taking a grant away works at once, and breaks no renewal', async () => {
  const [shop, billing] = [await prod.podOf('shop'), await prod.podOf('billing')];
  const grants = [{ namespaces: ['shop'], read: ['legacy/pay/*'], write: [] }];
  await prod.administrator.setsUp({ ...prod.plan, grants });
  await assertReads(shop.client_token, ['legacy/pay/card', ...inTeams('shop/prod/db')], [MAIL]);
  await assertReads(billing.client_token, inTeams('billing/prod/db'), [MAIL]);
  await assertReads(prod.controller, [], ['secret/metadata/shared/mail']);
  for (const { client_token, accessor } of [shop, billing]) {
    await write(client_token, 'auth/token/renew-self');
    await write(prod.controller, 'auth/token/renew-accessor', { accessor });
  }
  await assertReads(await prod.tokenOf('billing'), inTeams('billing/prod/db'), [MAIL]);
});

test('at the root of a KV 1 engine, a role reads only its own name, and the controllers nothing', async () => {
  const namespaces = ['shop', 'team-*'];
  const root = await installation('root', { kv: 'legacy', folder: '{namespace}', namespaces });
  for (const role of ['shop', 'shop.ledger', 'team-a']) await root.create(role);
  const of = (role: string) => [`legacy/${role}`, `legacy/${role}/db`];
  await assertReads(await root.tokenOf('shop'), of('shop'), [
    ...of('shop.ledger'),
    ...of('shop-eu'),
  ]);
  await assertReads(await root.tokenOf('shop.ledger'), of('shop.ledger'), of('shop'));
  await assertReads(await root.tokenOf('team-a'), of('team-a'), of('team-b'));
  await assertReads(root.controller, [], ['shop', 'metadata/shop', 'metadata/team-a'].flatMap(of));
  for (const namespace of ['team', 'my-team-a', 'metadata']) {
    await assert.rejects(root.accountLogin({ namespace }), REFUSED);
  }
});

test('a folder without the placeholder gives pods what it gave before layouts, and no more', async () => {
  const plain = await installation('plain', {});
  await plain.create('grafana');
  const token = await plain.tokenOf('grafana');
  const denied = ['data/apps/grafana', 'data/grafana/db', 'metadata/apps/grafana/db'];
  await assertReads(
    token,
    ['secret/data/apps/grafana/db'],
    [MAIL, ...denied.map((path) => `secret/${path}`)],
  );
  const { data } = await read(token, 'auth/token/lookup-self');
  assert.deepEqual(data['policies'], ['default', 'plain-own-folder']);
  const { policy } = (await read(vault.rootToken, 'sys/policies/acl/plain-own-folder')).data;
  assert.equal(policy?.match(/^path /gm)?.length, 1);
});
