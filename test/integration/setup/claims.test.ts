/** What docs/explanation/security.md promises for namespace roles, in a Vault that the real script has set up. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { TRIAL_ROLE } from '../../../src/shared/wire/role-name.ts';
import { commandsIn, sectionOf } from '../../support/docs/markdown.ts';
import { shared } from '../../support/installation/shared.ts';
import { AdminClient, RequestFailed } from '../../support/real/admin-client.ts';
import { startOpenBao } from '../../support/real/openbao.ts';
import { Administrator, kvOn, planFor } from '../../support/setup.ts';
import { type Account, NAMESPACE_ROLE, tokenIssuer } from '../../support/vault/service-accounts.ts';

interface Answer {
  readonly data: Record<string, string>;
  readonly auth: { readonly client_token: string; readonly accessor: string; entity_id: string };
  readonly wrap_info: { readonly token: string };
}

const ROLES = 'auth/prod-pods/role';
const SHAPE = { ...NAMESPACE_ROLE, token_policies: 'prod-own-folder' };
const CONTROLLER = { namespace: 'kubernetes-vault', name: 'kubernetes-vault' };
const OWN_AUDIENCE = 'kubernetes-vault-controllers';
const [DENIED, REFUSED] = [{ status: 403 }, { status: 400 }];
const WRAPPED = { 'x-vault-wrap-ttl': '60s' };

const vault = await shared(startOpenBao());
const cluster = tokenIssuer();
await kvOn(vault);
const administrator = new Administrator(vault);
await administrator.setsUp(planFor(vault, cluster));

const client = new AdminClient(`${vault.addr}/v1/`, {});
const read = (token: string, path: string) => vault.requestAs<Answer>(token, 'GET', path);
const write = (token: string, path: string, body = {}, headers = {}) =>
  client.request<Answer>('POST', path, body, { 'x-vault-token': token, ...headers });
const secretOf = (role: string) => `secret/data/apps/${role}/db`;

async function accountLogin(account: Account, role = 'role-id'): Promise<string> {
  const body = { role, jwt: cluster.token(account) };
  return (await client.request<Answer>('POST', 'auth/prod-accounts/login', body)).auth.client_token;
}

const controller = await accountLogin({ ...CONTROLLER, audience: OWN_AUDIENCE }, 'controllers');
for (const role of ['shop', 'shop-eu', 'shop.ledger', 'kubernetes-vault', 'kubernetes-vault.x']) {
  await write(controller, `${ROLES}/${role}`, SHAPE);
  await vault.request('POST', secretOf(role), { data: { password: `password of ${role}` } });
}

/** The secret_id in a push. */
async function pushed(role: string, body = {}): Promise<string | undefined> {
  const { wrap_info } = await write(controller, `${ROLES}/${role}/secret-id`, body, WRAPPED);
  return (await write(wrap_info.token, 'sys/wrapping/unwrap')).data['secret_id'];
}

async function roleIdFor(namespace: string, role = namespace): Promise<string | undefined> {
  return (await read(await accountLogin({ namespace }), `${ROLES}/${role}/role-id`)).data[
    'role_id'
  ];
}

async function logIn(role_id: unknown, secret_id: unknown): Promise<Answer['auth']> {
  const body = { role_id, secret_id };
  return (await client.request<Answer>('POST', 'auth/prod-pods/login', body)).auth;
}

async function podOf(namespace: string, role = namespace, mint = {}): Promise<Answer['auth']> {
  return await logIn(await roleIdFor(namespace, role), await pushed(role, mint));
}

test('with both keys, a pod reads its folder, and cannot write there', async () => {
  const { client_token: token } = await podOf('shop');
  assert.deepEqual((await read(token, secretOf('shop'))).data['data'], {
    password: 'password of shop',
  });
  await assert.rejects(write(token, secretOf('shop'), { data: {} }), DENIED);
});

test('the controllers’ token, with all that they see in the cluster, reads no secret', async () => {
  await assert.rejects(read(controller, secretOf('shop')), DENIED);
  // They see names, a pod's accessor, the secret_ids that they mint, and what their policy lets them read.
  const [pod, roleId] = [await podOf('shop'), await roleIdFor('shop')];
  const { data } = await read(controller, 'sys/policies/acl/prod-controllers');
  const readable = [...String(data['policy']).matchAll(/^path "(.+)" .*"read"/gm)];
  assert.ok(readable.length > 5);
  await vault.request('PUT', 'sys/policies/acl/prod-grants.shop', { policy: '# no rules' });
  const seen = JSON.stringify([
    await write(controller, 'auth/token/lookup-accessor', { accessor: pod.accessor }),
    await write(controller, 'auth/token/renew-accessor', { accessor: pod.accessor }),
    await Promise.all(
      readable.map(([, path = '']) =>
        read(controller, path.replace('.*', '.shop').replace('*', 'shop/db').replace('+', 'shop')),
      ),
    ),
    await read(controller, `${ROLES}?list=true`),
  ]);
  for (const secret of [roleId, pod.client_token, 'password'])
    assert.ok(!seen.includes(`${secret}`));
  await assert.rejects(read(controller, `identity/entity/id/${pod.entity_id}`), DENIED);
  await assert.rejects(logIn('shop', await pushed('shop')), REFUSED);
});

test('the controllers’ own service account fetches no role_id, with any audience', async () => {
  const token = await accountLogin(CONTROLLER);
  for (const role of ['kubernetes-vault', 'kubernetes-vault.x', 'shop']) {
    await assert.rejects(read(token, `${ROLES}/${role}/role-id`), DENIED);
  }
  await assert.rejects(accountLogin({ ...CONTROLLER, audience: OWN_AUDIENCE }), REFUSED);
});

test('no other account logs in as the controllers', async () => {
  for (const account of [
    { ...CONTROLLER, namespace: 'shop', audience: OWN_AUDIENCE },
    { ...CONTROLLER, name: 'default', audience: OWN_AUDIENCE },
    { ...CONTROLLER, audience: 'https://kubernetes.default.svc' },
  ]) {
    await assert.rejects(accountLogin(account, 'controllers'), REFUSED);
  }
});

test('a service account token alone reads no secret', async () => {
  const token = await accountLogin({ namespace: 'shop' });
  await assert.rejects(read(token, secretOf('shop')), DENIED);
  for (const role of ['shop', 'shop.ledger']) {
    await assert.rejects(write(token, `${ROLES}/${role}/secret-id`, {}, WRAPPED), DENIED);
    await assert.rejects(logIn(await roleIdFor('shop', role), undefined), REFUSED);
  }
});

test('a token that is meant for the API server fetches no role_id', async () => {
  const audience = 'https://kubernetes.default.svc';
  await assert.rejects(accountLogin({ namespace: 'shop', audience }), REFUSED);
});

test('a push that reaches another namespace is useless', async () => {
  await assert.rejects(roleIdFor('shop-eu', 'shop'), DENIED);
  await assert.rejects(logIn(await roleIdFor('shop-eu'), await pushed('shop')), REFUSED);
});

test('shop reads nothing of shop-eu, nor the other way round', async () => {
  await assert.rejects(roleIdFor('shop', 'shop-eu'), DENIED);
  await assert.rejects(roleIdFor('shop-eu', 'shop.ledger'), DENIED);
  const [shop, eu] = [await podOf('shop'), await podOf('shop-eu')];
  await assert.rejects(read(shop.client_token, secretOf('shop-eu')), DENIED);
  await assert.rejects(read(eu.client_token, secretOf('shop')), DENIED);
});

test('shop.ledger has a folder of its own, and not that of shop', async () => {
  const [ledger, shop] = [await podOf('shop', 'shop.ledger'), await podOf('shop')];
  await read(ledger.client_token, secretOf('shop.ledger'));
  await assert.rejects(read(ledger.client_token, secretOf('shop')), DENIED);
  await assert.rejects(read(shop.client_token, secretOf('shop.ledger')), DENIED);
});

test('metadata of a secret_id does not choose the folder', async () => {
  const pod = await podOf('shop', 'shop', { metadata: '{"role_name": "shop-eu"}' });
  await assert.rejects(read(pod.client_token, secretOf('shop-eu')), DENIED);
  await read(pod.client_token, secretOf('shop'));
});

test('failed logins do not lock a namespace', async () => {
  const roleId = await roleIdFor('shop');
  for (let n = 0; n < 6; n += 1) await assert.rejects(logIn(roleId, 'wrong'), REFUSED);
  await podOf('shop');
});

const { token_policies: _, ...withoutPolicy } = SHAPE;
/** Each new role has its own name: once a role exists, Vault denies every request for it. */
const REFUSALS: Readonly<Record<string, readonly [path: string, body: object]>> = {
  'another policy': ['new-1', { ...SHAPE, token_policies: 'admin' }],
  'another policy in a list': ['new-2', { ...SHAPE, token_policies: ['prod-own-folder', 'admin'] }],
  'another policy after a comma': ['new-3', { ...SHAPE, token_policies: 'prod-own-folder,admin' }],
  'the old parameter policies': ['new-4', { ...withoutPolicy, policies: 'admin' }],
  'an upper-case key': ['new-5', { ...SHAPE, TOKEN_POLICIES: 'admin' }],
  'a role without secret_ids': ['new-6', { ...SHAPE, bind_secret_id: false }],
  'a missing parameter': ['new-7', withoutPolicy],
  'a role_id among the parameters': ['new-8', { ...SHAPE, role_id: 'chosen' }],
  'an existing role': ['shop', SHAPE],
  'an existing role in upper case': ['SHOP', SHAPE],
  'a change of a role’s policies': ['shop/policies', { token_policies: 'admin' }],
  'a change of a role’s period': ['shop/period', { token_period: 0 }],
  'a change of the TTL of a role’s secret_ids': ['shop/secret-id-ttl', { secret_id_ttl: 0 }],
  'a change of their number of uses': ['shop/secret-id-num-uses', { secret_id_num_uses: 0 }],
  'a secret_id of their choice': ['shop/custom-secret-id', { secret_id: 'chosen' }],
  'a role_id of their choice': ['shop/role-id', { role_id: 'chosen' }],
  'a secret_id that is not wrapped': ['shop/secret-id', {}],
};

for (const [what, [path, body]] of Object.entries(REFUSALS)) {
  test(`Vault denies the controllers ${what}`, async () => {
    await assert.rejects(write(controller, `${ROLES}/${path}`, body), DENIED);
  });
}

/** A request as it is sent, since JSON.stringify can write neither a key twice nor a form. */
interface Attempt {
  readonly body: string;
  readonly query?: string;
  readonly isForm?: true;
}

/** A policy that a role names twice counts once. */
async function stored(role: string) {
  const { data } = await read(vault.rootToken, `${ROLES}/${role}`);
  return { ...data, token_policies: [...new Set(data['token_policies'])] };
}

const asJson = (body: object): Attempt => ({ body: JSON.stringify(body) });
let attempts = 0;

/** Whether Vault has created the role. It must either refuse, or create one like that of `shop`. */
async function creates(attempt: Attempt): Promise<boolean> {
  attempts += 1;
  const isCreated = await createsAs(`attempt-${attempts}`, attempt);
  assert.equal(await createsAs(TRIAL_ROLE, attempt), isCreated);
  await vault.requestAs(controller, 'DELETE', `${ROLES}/${TRIAL_ROLE}`);
  return isCreated;
}

async function createsAs(role: string, attempt: Attempt): Promise<boolean> {
  const what = JSON.stringify(attempt);
  const type = attempt.isForm ? 'application/x-www-form-urlencoded' : 'application/json';
  const response = await fetch(`${vault.addr}/v1/${ROLES}/${role}?${attempt.query ?? ''}`, {
    method: 'POST',
    headers: { 'x-vault-token': controller, 'content-type': type },
    body: attempt.body,
  });
  await response.arrayBuffer();
  if (response.ok)
    assert.deepEqual({ what, ...(await stored(role)) }, { what, ...(await stored('shop')) });
  else await assert.rejects(stored(role), { status: 404 }, what);
  // Vault checks the types of the values (400) before the policy (403). Vault 2 answers a repeated key with 500.
  assert.ok(response.ok || [400, 403, 500].includes(response.status), what);
  return response.ok;
}

test('the role of a namespace has its policy, a period, and secret_ids for one use within ten minutes', async () => {
  assert.partialDeepStrictEqual(await stored('shop'), {
    token_policies: ['prod-own-folder'],
    token_period: 86_400,
    secret_id_num_uses: 1,
    secret_id_ttl: 600,
    bind_secret_id: true,
  });
  assert.ok(await creates(asJson(SHAPE)));
  assert.ok(await creates({ body: new URLSearchParams(SHAPE).toString(), isForm: true }));
});

for (const [key, good] of Object.entries(SHAPE)) {
  const others = Object.fromEntries(Object.entries(SHAPE).filter(([name]) => name !== key));
  const form = new URLSearchParams(others).toString();

  test(`Vault denies the controllers an empty ${key}`, async () => {
    for (const value of ['', [], null, ' ', ',', [''], [[]], [null], {}, 0, '0', false]) {
      assert.equal(await creates(asJson({ ...SHAPE, [key]: value })), false, JSON.stringify(value));
    }
    assert.equal(await creates({ body: `${form}&${key}=`, isForm: true }), false);
  });

  test(`no repeated, comma-separated or differently typed ${key} gives a role another shape`, async () => {
    const repeated = [[good], [good, good], [good, ''], [[good]], { [good]: good }];
    const separated = [`${good},${good}`, `${good},`, `,${good}`, `${good},0`, ` ${good} `];
    const typed = [good.toUpperCase(), `${good}0`, '*', true, 1, 1.5, -1, 600, 86_400];
    for (const value of [...repeated, ...separated, ...typed]) {
      await creates(asJson({ ...SHAPE, [key]: value }));
    }
  });

  test(`no other spelling or place of ${key} gives a role another shape`, async () => {
    const [upper, json] = [key.toUpperCase(), JSON.stringify(SHAPE)];
    for (const attempt of [
      asJson(others),
      asJson({ ...others, [upper]: good }),
      asJson({ ...SHAPE, [upper]: '' }),
      asJson({ ...SHAPE, [key]: '', [upper]: good }),
      { body: json.replace('{', `{"${key}":"",`) },
      { body: json.replace('}', `,"${key}":""}`) },
      { ...asJson(others), query: `${key}=${good}` },
      { body: json, query: `${key}=` },
      { body: form, query: `${key}=${good}`, isForm: true },
      { body: `${form}&${key}=${good}`, query: `${key}=`, isForm: true },
      { body: `${form}&${key}=${good}&${key}=`, isForm: true },
      { body: `${form}&${key}=&${key}=${good}`, isForm: true },
      { body: `${form}&${key}=${good}&${key}=${good}`, isForm: true },
    ] as const) {
      await creates(attempt);
    }
  });
}

// OpenBao 2.7.4 drops an older name beside the newer one, and other servers deny the request.
test('the older name of a parameter does not give a role another shape', async () => {
  for (const key of ['policies', 'period']) {
    const { [`token_${key}`]: _newer, ...others }: Record<string, string> = SHAPE;
    for (const value of ['', [], null, 0, '1h', 'admin', ['prod-own-folder', 'admin']]) {
      await creates(asJson({ ...SHAPE, [key]: value }));
      assert.equal(await creates(asJson({ ...others, [key]: value })), false, key);
    }
  }
});

test('Vault denies the controllers all further parameters, even if they are empty', async () => {
  const further = ['role_id', 'bind_secret_id', 'local_secret_ids', 'token_type'];
  for (const key of [...further, 'bound_cidr_list']) {
    for (const value of ['', [], null, '24h', 'prod-own-folder']) {
      assert.equal(await creates(asJson({ ...SHAPE, [key]: value })), false, key);
    }
  }
});

test('the parameter role_name turns no request on another role', async () => {
  const roleId = await roleIdFor('shop');
  for (const role_name of ['', [], null, 'shop']) await creates(asJson({ ...SHAPE, role_name }));
  await vault.requestAs(controller, 'DELETE', `${ROLES}/${TRIAL_ROLE}?role_name=shop`);
  assert.equal(await roleIdFor('shop'), roleId);
});

test('no parameter of a mint gives a secret_id more time or more uses than its role allows', async () => {
  const values = ['', [], null, 0, '0', -1, false, 601, '1h', '1,2', [601]];
  const bodies = ['ttl', 'num_uses', 'secret_id_ttl', 'secret_id_num_uses'].flatMap((key) =>
    values.map((value) => ({ [key]: value })),
  );
  let minted = 0;
  for (const body of bodies) {
    const secret_id = await pushed('shop', body).catch((error: unknown) => {
      const isUnparsable = /Field canonicalization failed/.test(String(error));
      assert.ok(
        error instanceof RequestFailed && (error.status === 400 || isUnparsable),
        String(error),
      );
    });
    if (secret_id === undefined) continue;
    minted += 1;
    const { data } = await write(vault.rootToken, `${ROLES}/shop/secret-id/lookup`, { secret_id });
    const limits = [data['secret_id_ttl'], data['secret_id_num_uses']];
    assert.deepEqual(limits, [600, 1], JSON.stringify(body));
  }
  assert.ok(minted > 0);
});

test('the controllers can neither read a role_id nor delete a role', async () => {
  await assert.rejects(read(controller, `${ROLES}/shop/role-id`), DENIED);
  await assert.rejects(vault.requestAs(controller, 'DELETE', `${ROLES}/shop`), DENIED);
});

test('the doctor’s trial role gives nobody a role_id, and the controllers cannot change it', async () => {
  const role = `${ROLES}/${TRIAL_ROLE}`;
  await write(controller, role, SHAPE);
  for (const token of [controller, await accountLogin({ namespace: 'shop' })])
    await assert.rejects(read(token, `${role}/role-id`), DENIED);
  await assert.rejects(write(controller, role, SHAPE), DENIED);
  await assert.rejects(write(controller, `${role}/role-id`, { role_id: 'chosen' }), DENIED);
  await assert.rejects(write(controller, `${role}/policies`, { token_policies: 'admin' }), DENIED);
  await assert.rejects(write(controller, `${role}/secret-id`), DENIED);
  await vault.requestAs(controller, 'DELETE', role);
});

function follow(heading: string) {
  const page = readFileSync(
    new URL('../../../docs/how-to/named-approles.md', import.meta.url),
    'utf8',
  );
  return administrator.types(commandsIn(sectionOf(page, heading)));
}

test('with database-roles, shop gets shop.web, and not the roles of other namespaces', async () => {
  await vault.request('DELETE', 'sys/policies/acl/prod-grants.shop');
  await vault.request('POST', 'sys/mounts/database', { type: 'database' });
  await administrator.setsUp({ ...planFor(vault, cluster), databaseRoles: ['database'] });
  const { client_token: token } = await podOf('shop');
  for (const kind of ['creds', 'static-creds']) {
    // Only a request that the policy allows reaches the engine, which then reports the missing role.
    await assert.rejects(read(token, `database/${kind}/shop.web`), /unknown role/);
    for (const role of ['shop-eu.web', 'billing.web', 'shop', 'shopping.web'])
      await assert.rejects(read(token, `database/${kind}/${role}`), DENIED);
  }
  await assert.rejects(read(token, 'database/roles/shop.web'), DENIED);
  await read(token, secretOf('shop'));
});

test('the guide’s role for one app has its own policy, and not the namespace’s', async () => {
  await vault.request('DELETE', `${ROLES}/shop.ledger`);
  await follow('A role for one app');
  assert.partialDeepStrictEqual(await podOf('shop', 'shop.ledger'), {
    policies: ['default', 'ledger'],
  });
});

test('after the guide’s replacement of a role_id, the old one is useless, and pods go on', async () => {
  const [old, running] = [await roleIdFor('shop'), await podOf('shop')];
  await follow('Replace a role_id');
  await assert.rejects(logIn(old, await pushed('shop')), REFUSED);
  await write(running.client_token, 'auth/token/renew-self');
  for (const pod of [running, await podOf('shop')]) await read(pod.client_token, secretOf('shop'));
});
