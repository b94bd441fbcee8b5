import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { Secret } from '../../../src/shared/base/secret.ts';
import { withGrant } from '../../../src/shared/wire/grant.ts';
import type { Push } from '../../../src/shared/wire/push.ts';
import { serveHttp } from '../../embedded/http-server.ts';
import { InitContainer } from '../../support/init/init-container.ts';
import { secretsVault } from '../../support/init/secrets-vault.ts';
import { shared } from '../../support/installation/shared.ts';
import { messageFor } from '../../support/messages.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';
import { faultyProxy } from '../../support/servers/faulty-proxy.ts';
import { forwardTo } from '../../support/servers/forward.ts';
import { until } from '../../support/until.ts';
import {
  NAMESPACE_ROLE,
  namespaceRolesOn,
  tokenIssuer,
} from '../../support/vault/service-accounts.ts';

const rig = await shared(secretsVault());
const { vault } = rig;
const folder = new ScratchFolder('namespace-role');
const issuer = await namespaceRolesOn(vault);
const SHOP = { namespace: 'shop' };
await rig.put('apps/shop/db', { password: 'swordfish' });

/** Creates the role and mints a secret_id for it, as the controller does. */
async function pushFor(role: string, settings: object = {}): Promise<Push> {
  const path = `auth/pods/role/${role}`;
  await vault.request('POST', path, { ...NAMESPACE_ROLE, ...settings });
  type Wrapped = { wrap_info: { token: string } };
  const wrap = { 'x-vault-wrap-ttl': '60s' };
  const minted = await vault.request<Wrapped>('POST', `${path}/secret-id`, {}, wrap);
  const token = new Secret(minted.wrap_info.token);
  return { token, creationTime: '', ttl: 60, vaultAddr: vault.addr, role };
}

function start(environment: object = {}, jwt = issuer.token(SHOP)): Promise<InitContainer> {
  return InitContainer.listening({
    environment: {
      VAULT_ROLE_ID: undefined,
      VAULT_ROLE_ID_LOGIN: 'role-id',
      VAULT_ADDR: vault.addr,
      VAULT_APPROLE_MOUNT: 'pods',
      VAULT_LOGIN_MOUNT: 'accounts',
      VAULT_LOGIN_TOKEN_FILE: folder.write(randomUUID(), jwt),
      VAULT_KV_FOLDER: 'secret/apps',
      POD_NAMESPACE: 'shop',
      VAULT_SECRETS: 'password = secret/apps/shop/db#password',
      ...environment,
    },
  });
}

/** The answer to a push, as the Event shows it. */
async function answerOf(container: InitContainer, push: Push): Promise<string> {
  const reply = await container.push(push);
  assert.ok(reply.kind === 'answered');
  assert.ok(reply.reason.length <= 200, `an Event would cut: ${reply.reason}`);
  const text = withGrant(reply.reason, reply.diagnosis?.grant);
  return `${reply.result}, ${reply.tokenUsed ? 'used' : 'unused'}: ${text}`;
}

async function answer(environment: object, jwt?: string, push?: Push): Promise<string> {
  await using container = await start(environment, jwt);
  return await answerOf(container, push ?? (await pushFor('shop')));
}

test('the pod logs in with the push and its service account, and shows the role_id nowhere', async () => {
  const state = new ScratchFolder('state');
  await using container = await start({ WRITE_TOKEN: 'true', STATE_PATH: state.file('') });
  assert.equal(await answerOf(container, await pushFor('shop')), 'exchanged, used: ');
  assert.deepEqual([await container.ended(), container.file('password')], [0, 'swordfish']);
  type RoleId = { data: { role_id: string } };
  const { data } = await vault.request<RoleId>('GET', 'auth/pods/role/shop/role-id');
  const saved = readFileSync(state.file('token.json'), 'utf8');
  assert.ok(!(container.printed + container.file('vault-token') + saved).includes(data.role_id));
});

/** Starts a pod, and returns once Vault has answered its attempt to read the role_id. */
async function waitingPod(environment: object = {}) {
  await using stack = new AsyncDisposableStack();
  const forwarder = stack.use(forwardTo(vault.addr));
  const answered: string[] = [];
  const proxy = await serveHttp((request, responder) => {
    const end = () => {
      answered.push(request.url.replace('/v1/', ''));
      responder.end();
    };
    forwarder.handler(request, { ...responder, end });
  }, {});
  stack.defer(() => proxy.stop());
  const container = stack.use(await start({ VAULT_ADDR: proxy.url, ...environment }));
  await until('the role_id was asked for', () => answered.length === 2);
  const early = answered.splice(0);
  const started = stack.move();
  return { container, early, answered, [Symbol.asyncDispose]: () => started.disposeAsync() };
}

const ROLE_ID = ['auth/accounts/login', 'auth/pods/role/shop/role-id'];
const [LOOKUP, UNWRAP, LOGIN] = ['sys/wrapping/lookup', 'sys/wrapping/unwrap', 'auth/pods/login'];
const READ = 'secret/data/apps/shop/db';
const WITH_DATA = { VAULT_SECRETS: `password = ${READ}#password`, WRITE_TOKEN: 'true' };

test('a pod that has waited needs four requests after its push', async () => {
  const push = await pushFor('shop');
  await using pod = await waitingPod(WITH_DATA);
  assert.match(await answerOf(pod.container, push), /^exchanged/);
  assert.deepEqual([pod.early, pod.answered], [ROLE_ID, [LOOKUP, UNWRAP, LOGIN, READ]]);
});

test('a role that is created while the pod waits is read before the unwrap', async () => {
  await vault.request('DELETE', 'auth/pods/role/shop');
  await using pod = await waitingPod(WITH_DATA);
  assert.match(await answerOf(pod.container, await pushFor('shop')), /^exchanged/);
  assert.deepEqual(pod.answered, [LOOKUP, ...ROLE_ID, UNWRAP, LOGIN, READ]);
});

test('a role that is replaced while the pod waits needs no second push', async () => {
  await pushFor('shop');
  await using pod = await waitingPod(WITH_DATA);
  await vault.request('DELETE', 'auth/pods/role/shop');
  assert.match(await answerOf(pod.container, await pushFor('shop')), /^exchanged/);
  assert.deepEqual(pod.answered, [LOOKUP, UNWRAP, LOGIN, ...ROLE_ID, LOGIN, READ]);
});

test('a request that Vault lost while the pod waited is repeated before it times out', async () => {
  await using proxy = await faultyProxy(vault.addr);
  proxy.faults.order({ fault: { kind: 'hang' }, times: 1 });
  await using container = await start({ VAULT_ADDR: proxy.url });
  await until('the login', () => proxy.calls.length === 1);
  assert.match(await answerOf(container, await pushFor('shop')), /^exchanged/);
  assert.ok(!container.says(/Vault is unavailable/));
});

test('a secret_id that Vault refuses is tried once, because failures lock the role', async () => {
  const push = await pushFor('shop', { secret_id_bound_cidrs: '192.0.2.0/24' });
  await using pod = await waitingPod();
  assert.match(await answerOf(pod.container, push), /^login-refused, used/);
  assert.equal(pod.answered.filter((path) => path === LOGIN).length, 1);
  await vault.request('DELETE', 'auth/pods/role/shop');
});

test('a refused service account leaves the push unused, and the token file is read again', async () => {
  const VAULT_LOGIN_TOKEN_FILE = folder.write('replaced', tokenIssuer().token(SHOP));
  await using container = await start({ VAULT_LOGIN_TOKEN_FILE });
  const push = await pushFor('shop');
  assert.match(await answerOf(container, push), /^login-refused, unused: .*has rotated its keys/);
  folder.write('replaced', issuer.token(SHOP));
  assert.match(await answerOf(container, push), /^exchanged/);
});

test("the answer tells an unknown key, which every pod would meet, from the pod's own error", async () => {
  const causeWith = async (jwt: string) => {
    await using container = await start({}, jwt);
    const reply = await container.push(await pushFor('shop'));
    assert.ok(reply.kind === 'answered' && reply.result === 'login-refused');
    return reply.diagnosis?.cause;
  };
  assert.equal(await causeWith(tokenIssuer().token(SHOP)), 'untrusted-token');
  assert.equal(await causeWith(issuer.token({ ...SHOP, audience: 'api' })), undefined);
});

test('each mistake before the login is explained in the answer', async () => {
  for (const [environment, jwt, expected] of [
    [{}, issuer.token({ ...SHOP, audience: 'api' }), /does not accept the token's audience, api/],
    [{ VAULT_ROLE_ID_LOGIN: 'other' }, undefined, /auth\/accounts has no role other/],
    [{ VAULT_LOGIN_MOUNT: 'other' }, undefined, /auth\/other is not enabled/],
    [{ VAULT_LOGIN_TOKEN_FILE: '/none/token' }, undefined, /no service account token/],
    [
      {},
      issuer.token({ namespace: 'shop-eu' }),
      /cannot read auth\/pods\/role\/shop\/role-id: the policy/,
    ],
  ] as const) {
    const text = await answer(environment, jwt);
    assert.match(text, /^login-refused, unused: /);
    assert.match(text, expected);
  }
});

test("a push for another namespace's role is refused", async () => {
  assert.match(await answer({}, undefined, await pushFor('bank')), /^pin-mismatch, unused/);
});

test('a role that an administrator made for one app has its own policy, and no folder', async () => {
  const push = await pushFor('shop.ledger', { token_policies: 'shop' });
  assert.match(
    await answer({ VAULT_APPROLE: 'shop.ledger' }, undefined, push),
    messageFor(
      'VaultSecretFailed',
      'no-read-rule',
      'shop.ledger',
      'path "secret/data/apps/shop/db"',
    ),
  );
});

test('several denied paths get one grant, at the end', async () => {
  assert.match(
    await answer({ VAULT_SECRETS: 'a = secret/shared/mail\nb = secret/data/shared/api' }),
    /^[^{]*: - \{namespaces: \[shop\], read: \[secret\/shared\/api, secret\/shared\/mail\]\}$/,
  );
});

test("a pod whose group's login is gone is re-created, and nobody is told to create that role", async () => {
  const group = { VAULT_ROLE_ID_LOGIN: 'group_previews' };
  assert.match(
    await answer(group),
    /^login-refused, .*group_previews is gone .*: re-create the pod/,
  );
});

test('a denied path is explained by the folder', async () => {
  assert.match(
    await answer({ VAULT_SECRETS: 'a = secret/shop/db' }),
    messageFor(
      'VaultSecretFailed',
      'secret-denied',
      /^write-failed, used: /,
      'secret/apps/shop/db',
      '- {namespaces: [shop], read: [secret/shop/db]}',
    ),
  );
  const withoutPolicy = await pushFor('shop', { token_policies: 'deleted' });
  assert.match(
    await answer({}, undefined, withoutPolicy),
    messageFor('VaultSecretFailed', 'folder-denied', 'secret/apps/shop/db', 'doctor'),
  );
});
