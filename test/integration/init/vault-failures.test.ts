import assert from 'node:assert/strict';
import { beforeEach, test } from 'node:test';
import { appRoleOn } from '../../support/init/app-role.ts';
import { InitContainer } from '../../support/init/init-container.ts';
import { leaks, secretsIn } from '../../support/installation/secrets.ts';
import { shared } from '../../support/installation/shared.ts';
import { startOpenBao } from '../../support/real/openbao.ts';
import { type Call, faultyProxy } from '../../support/servers/faulty-proxy.ts';
import { until } from '../../support/until.ts';

const vault = await shared(startOpenBao());
// A login without an answer is repeated only if the secret_id allows another one.
const approle = await appRoleOn(vault, { roles: ['web'], logins: 0 });
const proxy = await shared(faultyProxy(vault.addr));

beforeEach(() => {
  proxy.faults.clear();
  proxy.insteadOf(undefined);
});

/** An init container that reaches Vault through the proxy. */
function listening(): Promise<InitContainer> {
  const [role, address] = [approle.roleId('web'), proxy.url];
  const environment = { VAULT_ROLE_ID: role, VAULT_ADDR: address, VAULT_APPROLE: 'web' };
  return InitContainer.listening({ environment });
}

async function exchanged(container: InitContainer): Promise<void> {
  const reply = await container.push(await approle.push('web'));
  assert.ok(reply.kind === 'answered', JSON.stringify(reply));
  assert.equal(reply.result, 'exchanged', reply.reason);
  assert.equal(await container.ended(), 0);
  assert.deepEqual(container.files(), ['vault-token']);
}

const LOOK_UP = /\/sys\/wrapping\/lookup$/;
const UNWRAP = /\/sys\/wrapping\/unwrap$/;
const LOGIN = /\/auth\/approle\/login$/;

for (const url of [LOOK_UP, UNWRAP, LOGIN]) {
  for (const [what, fault] of [
    ['breaks connections', { kind: 'drop' }],
    [
      'says that it is sealed',
      { kind: 'answer', status: 503, body: '{"errors":["Vault is sealed"]}' },
    ],
    ['is behind a gateway that finds it away', { kind: 'answer', status: 502, body: '<h1>' }],
    [
      'is behind a gateway that denies the request',
      { kind: 'answer', status: 403, body: '{"message":"Forbidden","request_id":"6d1f0c2e"}' },
    ],
    ['throttles', { kind: 'answer', status: 429, body: '{"errors":["quota"]}' }],
    ['answers with nothing', { kind: 'answer', status: 204 }],
  ] as const) {
    test(`S26 ${url} is retried while Vault ${what}`, async () => {
      await using container = await listening();
      proxy.faults.order({ fault, url, times: 2 });
      await exchanged(container);
    });
  }
}

test('S26 a push is served when Vault comes back', async () => {
  await using container = await listening();
  const push = await approle.push('web');
  await proxy.stop();
  const reply = container.push(push);
  await until('it has found Vault away', () => container.says(/^could not look up a token/));
  await proxy.start();
  const answer = await reply;
  assert.equal(answer.kind === 'answered' && answer.result, 'exchanged');
  assert.equal(await container.ended(), 0);
});

test('S26 when the TTL is over, it reports the address of the Vault that did not answer', async () => {
  await using container = await listening();
  const push = await approle.push('web', { wrappingTtlSeconds: 1 });
  await proxy.stop();
  const reply = await container.push(push);
  await proxy.start();
  assert.ok(reply.kind === 'answered' && reply.result === 'vault-unreachable');
  assert.ok(reply.reason.includes(proxy.url), reply.reason);
  assert.equal(reply.tokenUsed, false);
  await exchanged(container);
});

test('S26 after a lost answer to an unwrap, it reports the token neither as gone nor as unused', async () => {
  await using container = await listening();
  proxy.faults.order({ fault: { kind: 'lose' }, url: UNWRAP, times: 1 });
  const reply = await container.push(await approle.push('web'));
  assert.ok(reply.kind === 'answered' && reply.result === 'vault-unreachable');
  assert.deepEqual([reply.tokenUsed, /unwrap was lost/.test(reply.reason)], [true, true]);
  await exchanged(container);
});

test('S23 a token that a standby does not know yet is looked up again', async () => {
  await using container = await listening();
  const gone = '{"errors":["wrapping token is not valid or does not exist"]}';
  const fault = { kind: 'answer', status: 400, body: gone } as const;
  const before = proxy.callsTo('sys/wrapping/lookup').length;
  proxy.faults.order({ fault, url: LOOK_UP, times: 3 });
  await exchanged(container);
  assert.equal(proxy.callsTo('sys/wrapping/lookup').length - before, 4);
});

/** The answer of Vault before 0.8. */
const NO_LOOKUPS = {
  kind: 'answer',
  status: 400,
  body: '{"errors":["missing client token"]}',
} as const;

test('S23 it reports that a Vault without token lookups cannot be pinned to a role', async () => {
  await using container = await listening();
  const withdraw = proxy.faults.order({ fault: NO_LOOKUPS, url: LOOK_UP });
  const reply = await container.push(await approle.push('web'));
  assert.ok(reply.kind === 'answered' && reply.result === 'pin-mismatch');
  assert.match(reply.reason, /does not support token lookups/);
  withdraw();
  await exchanged(container);
});

test('S23 without a role, a token is unwrapped unchecked only if Vault has no token lookups', async () => {
  const environment = { VAULT_ROLE_ID: approle.roleId('web'), VAULT_ADDR: proxy.url };
  await using container = await InitContainer.listening({ environment });
  const unwraps = proxy.callsTo('sys/wrapping/unwrap').length;
  for (const [status, text] of [
    [403, 'permission denied'],
    [404, 'namespace not found'],
    [400, 'failed to parse JSON input'],
  ] as const) {
    const fault = { kind: 'answer', status, body: JSON.stringify({ errors: [text] }) } as const;
    const withdraw = proxy.faults.order({ fault, url: LOOK_UP });
    const reply = await container.push(await approle.push('web'));
    withdraw();
    assert.ok(reply.kind === 'answered');
    assert.partialDeepStrictEqual(reply, { result: 'login-refused', tokenUsed: false });
    assert.match(reply.reason, new RegExp(`^look up a wrapping token: .*${text}$`));
  }
  assert.equal(proxy.callsTo('sys/wrapping/unwrap').length, unwraps);
  proxy.faults.order({ fault: NO_LOOKUPS, url: LOOK_UP });
  await exchanged(container);
});

function echo({ headers, body, answer }: Call): string {
  return `${headers['x-vault-token']} ${body} ${answer}`;
}

test('S18 if Vault’s errors repeat all secrets, neither answers nor output contain them', async () => {
  const reasons: string[] = [];
  await using container = await listening();
  for (const path of [LOOK_UP, UNWRAP, LOGIN]) {
    const before = proxy.calls.length;
    proxy.insteadOf((call) => {
      if (!path.test(call.url)) return undefined;
      const said = proxy.calls.slice(before).map(echo);
      return { status: 400, body: JSON.stringify({ errors: said.reverse() }) };
    });
    const reply = await container.push(await approle.push('web'));
    assert.ok(reply.kind === 'answered', JSON.stringify(reply));
    reasons.push(reply.reason);
  }
  proxy.insteadOf(undefined);
  await exchanged(container);
  const printed = new Map([
    ['the container', container.printed],
    ['the answers', reasons.join('\n')],
  ]);
  const secrets = secretsIn(proxy.calls);
  assert.ok(secrets.length > 5);
  assert.deepEqual(leaks(secrets, printed), []);
});
