/** An app never starts with a secret that is known to be dead. test/simulation/leases.test.ts combines these cases. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pause } from '../../../src/shared/base/clock.ts';
import {
  FinalVaultError,
  RetryableVaultError,
} from '../../../src/shared/vault/client/vault-error.ts';
import { parseFailure } from '../../../src/shared/wire/termination.ts';
import { aPod, CREDS, DATABASE, USER_FILE } from '../../support/secrets/started-pod.ts';

const WAITS = { WAIT_FOR_SECRETS: 'true', POD_UID: 'uid' };

test('after a restart of all containers, the app waits for its new user, even if it has no variables', async () => {
  using it = await aPod({ secrets: USER_FILE });
  const users: unknown[] = [];
  it.pod.onAppStart = () => users.push(it.pod.file('user'));
  it.vault.createsUserInMs = 3_000;
  it.pod.restartAll(30_000);
  await it.passes(20);
  assert.deepEqual([users, it.vault.users()], [['user-2'], ['user-2']]);
});

test('a lease that was revoked while the containers were down is replaced before the app starts', async () => {
  using it = await aPod({ env: DATABASE });
  it.vault.createsUserInMs = 3_000;
  it.pod.restartAll(0);
  it.vault.revokeAll('leases');
  await it.passes(20);
  assert.deepEqual([it.pod.variables?.['DB_USER'], it.vault.tokens.size], ['user-2', 1]);
});

for (const [signal, graceMs] of [
  ['SIGKILL', 0],
  ['SIGTERM', 30_000],
] as const) {
  test(`after ${signal} while Vault is down, the app starts again with its valid user`, async () => {
    using it = await aPod({ env: DATABASE });
    it.vault.isAway = true;
    it.pod.restartAll(graceMs);
    await it.passes(30);
    assert.deepEqual([it.pod.appStarts, it.pod.variables?.['DB_USER']], [2, 'user-1']);
  });
}

for (const [what, spec, lifetimes] of [
  ['its lease', { secrets: USER_FILE }, { lease: 100 }],
  ['the token of its lease', { secrets: USER_FILE }, { token: 100 }],
  [
    'the token in its file',
    { secrets: 'a = secret/app#a', environment: { WRITE_TOKEN: 'true' } },
    { token: 100 },
  ],
] as const) {
  test(`while Vault is down, the app doesn't start again once ${what} has expired`, async () => {
    using it = await aPod(spec, lifetimes);
    it.vault.isAway = true;
    await it.passes(200);
    it.pod.restartAll(0);
    await it.passes(100);
    assert.equal(it.pod.appStarts, 1);
    it.vault.isAway = false;
    await it.passes(30);
    assert.equal(it.pod.appStarts, 2);
  });
}

test("an app with only KV secrets starts while Vault is down, although the sidecar's token has expired", async () => {
  using it = await aPod({ env: 'A = secret/app#a' }, { token: 100 });
  it.vault.isAway = true;
  await it.passes(200);
  it.pod.restartAll(0);
  await it.passes(20);
  assert.deepEqual([it.pod.appStarts, it.pod.variables], [2, { A: 'one' }]);
});

test('an app that restarts alone waits until its revoked user is replaced', async () => {
  using it = await aPod({ env: DATABASE });
  it.vault.missingRoles.add(CREDS);
  it.vault.revokeAll('leases');
  await it.passes(60);
  it.pod.restartApp();
  await it.passes(60);
  assert.equal(it.pod.appStarts, 1);
  it.vault.missingRoles.clear();
  await it.passes(35);
  assert.deepEqual([it.pod.appStarts, it.pod.variables?.['DB_USER']], [2, 'user-2']);
});

test("the variables from a chart's Secret are held back too, from the second at which they expire", async () => {
  const env = [{ container: 'app', secret: 'from-vault.db', key: 'username', optional: false }];
  const environment = {
    SECRET_REFERENCES: JSON.stringify({ folder: 'secret', env, volumes: [], readers: [] }),
  };
  using it = await aPod(
    { asSecret: `from-vault.db/ = ${CREDS}`, volumes: [], environment },
    { lease: 100 },
  );
  it.vault.isAway = true;
  await it.passes(89);
  assert.equal(it.pod.isHeldBack, false);
  await it.passes(1);
  assert.equal(it.pod.isHeldBack, true);
  it.vault.isAway = false;
  await it.passes(30);
  assert.equal(it.pod.isHeldBack, false);
});

test('while starts are held back, a running app keeps its files, and gets their changes', async () => {
  using it = await aPod({ env: DATABASE, secrets: `${USER_FILE}\na = secret/app#a`, logsIn: true });
  it.vault.missingRoles.add(CREDS);
  it.vault.revokeAll('tokens');
  await it.passes(65);
  it.vault.kv.set('app', { a: 'two' });
  await it.passes(65);
  assert.deepEqual(
    [it.pod.file('user'), it.pod.file('a'), it.pod.isHeldBack],
    ['user-1', 'two', true],
  );
});

test('a sidecar that resumes its token and waits for a secret tells the controllers why', async () => {
  using it = await aPod({ secrets: USER_FILE, environment: WAITS });
  it.vault.missingRoles.add(CREDS);
  it.vault.revokeAll('leases');
  it.pod.killSidecar();
  await it.passes(30);
  const told = parseFailure((await it.pod.sidecar.get('/waiting/uid')).body);
  assert.deepEqual(
    [told?.diagnosis?.mistakes?.[0]?.kind, await it.pod.sidecar.push()],
    ['missing-role', 'write-failed'],
  );
  it.vault.missingRoles.clear();
  await it.passes(10);
  assert.deepEqual([it.pod.file('user'), await it.pod.sidecar.push()], ['user-2', 'done']);
});

async function aPodWithStaticRole(ttl = 86_400) {
  const path = 'database/static-creds/shop';
  const data = { username: 'shop', password: 'first', ttl, rotation_period: 86_400 };
  const role = { answersInMs: 0 };
  const spec = { env: `U = ${path}#username\nP = ${path}#password` };
  const it = await aPod(spec, {}, ({ client }) => {
    const { send } = client;
    client.send = async (request) => {
      if (request.path !== path) return await send(request);
      if (role.answersInMs > 0) await pause(it.clock, role.answersInMs);
      return JSON.stringify({ data });
    };
  });
  return { ...it, data, role };
}

for (const [password, problems] of [
  ["it's", ['replacement-has-quote P']],
  ['a\r\nb', ['expired P', 'unusable P']],
] as const) {
  test(`a static role's old password counts as dead at once if the new one is ${JSON.stringify(password)}`, async () => {
    using it = await aPodWithStaticRole();
    const failures = async () => (await it.problems()).filter((one) => !/^variable-/.test(one));
    it.data.password = password;
    await it.passes(80);
    assert.deepEqual([await failures(), it.pod.isReady], [problems, false]);
    it.data.password = 'third';
    await it.passes(70);
    assert.deepEqual([await failures(), it.pod.latestVariables()['P']], [[], 'third']);
  });
}

test("a static role's password that was rotated while the containers were down is replaced before the app starts", async () => {
  using it = await aPodWithStaticRole();
  it.pod.restartAll(0);
  it.data.password = 'second';
  it.role.answersInMs = 1_500;
  await it.passes(20);
  assert.equal(it.pod.variables?.['P'], 'second');
});

const SEALED = new RetryableVaultError('unavailable', 'read', 'Vault is sealed', { status: 503 });
const unreachable = (code: string) =>
  new RetryableVaultError('unreachable', 'read', code, {
    cause: Object.assign(new Error(), { code }),
  });

for (const [state, error, works] of [
  ['is sealed', SEALED, true],
  ['refuses connections', unreachable('ECONNREFUSED'), true],
  ['may be running behind a firewall', unreachable('ETIMEDOUT'), false],
] as const) {
  test(`a static role's password ${works ? 'outlasts' : 'ends at'} its rotation time while Vault ${state}`, async () => {
    using it = await aPodWithStaticRole(50);
    const { send } = it.vault.client;
    it.vault.client.send = () => Promise.reject(error);
    await it.passes(200);
    assert.deepEqual([it.pod.isReady, it.pod.isHeldBack], [works, !works]);
    assert.match((await it.problems()).join(), /vault-unavailable/);
    it.pod.restartAll(0);
    await it.passes(40);
    assert.equal(it.pod.appStarts, works ? 2 : 1);
    it.data.password = 'second';
    it.vault.client.send = send;
    await it.passes(40);
    assert.equal(it.pod.latestVariables()['P'], 'second');
  });
}

test('an overdue password counts as dead once Vault is unsealed and refuses the new one', async () => {
  using it = await aPodWithStaticRole(50);
  for (const error of [SEALED, new FinalVaultError('rejected', 'read', 'HTTP 400'), SEALED]) {
    it.vault.client.send = () => Promise.reject(error);
    await it.passes(100);
  }
  assert.deepEqual([it.pod.isReady, it.pod.isHeldBack], [false, true]);
});

for (const hasCrashed of [true, false]) {
  test(`with restart, an app that ${hasCrashed ? 'was held back' : 'kept running'} starts once with its new user`, async () => {
    using it = await aPod({ env: DATABASE, restarts: true });
    it.vault.missingRoles.add(CREDS);
    it.vault.revokeAll('leases');
    await it.passes(70);
    if (hasCrashed) it.pod.restartApp();
    await it.passes(40);
    it.vault.missingRoles.clear();
    await it.passes(200);
    assert.deepEqual([it.pod.appStarts, it.pod.variables?.['DB_USER']], [2, 'user-2']);
  });
}

test('with restart, an app that was held back while its sidecar waited starts once', async () => {
  using it = await aPod({ env: DATABASE, restarts: true, environment: WAITS });
  it.vault.missingRoles.add(CREDS);
  it.pod.restartAll(30_000);
  await it.passes(60);
  it.vault.missingRoles.clear();
  await it.passes(200);
  assert.deepEqual([it.pod.appStarts, it.pod.variables?.['DB_USER']], [2, 'user-2']);
});

test("a token that Vault no longer knows at the sidecar's stop is not resumed while Vault is down", async () => {
  using it = await aPod({ env: DATABASE });
  it.vault.revokeAll('tokens');
  it.pod.restartAll(30_000);
  await it.passes(1);
  it.vault.isAway = true;
  await it.passes(60);
  assert.equal(it.pod.appStarts, 1);
});

test('after SIGTERM while Vault is sealed, the app starts again with its valid user', async () => {
  using it = await aPod({ env: DATABASE });
  const sealed = { maybeDone: true, status: 503 };
  it.vault.client.send = ({ name }) =>
    Promise.reject(new RetryableVaultError('unavailable', name, 'Vault is sealed', sealed));
  it.pod.restartAll(30_000);
  await it.passes(30);
  assert.deepEqual([it.pod.appStarts, it.pod.variables?.['DB_USER']], [2, 'user-1']);
});

for (const restarts of [true, false]) {
  test(`in a new sandbox, no app has the old user, so ${restarts ? 'none is restarted again' : 'there is no warning about it'}`, async () => {
    using it = await aPod({ env: DATABASE, restarts });
    it.pod.address = '10.0.0.2';
    it.pod.restartAll(30_000);
    await it.passes(120);
    assert.deepEqual([it.pod.appStarts, it.pod.variables?.['DB_USER']], [2, 'user-2']);
    assert.ok(!(await it.problems()).some((one) => one.startsWith('variable-expired')));
  });
}

test("if the database can't create the next user, the pod doesn't claim that Vault is silent", async () => {
  using it = await aPod({ secrets: USER_FILE });
  const { send } = it.vault.client;
  const failure = new RetryableVaultError('unavailable', 'read', 'HTTP 500 x', { status: 500 });
  it.vault.client.send = (request) =>
    request.path === CREDS ? Promise.reject(failure) : send(request);
  it.vault.revokeAll('leases');
  await it.passes(120);
  assert.deepEqual(await it.problems(), ['revoked user', 'rejected user']);
});

test("if the database can't renew a user, the log says why the user is replaced", async () => {
  using it = await aPod({ secrets: USER_FILE }, { lease: 100 });
  const { send } = it.vault.client;
  const failure = new FinalVaultError('rejected', 'renew', 'HTTP 400: syntax error');
  it.vault.client.send = (request) =>
    request.path === 'sys/leases/renew' ? Promise.reject(failure) : send(request);
  await it.passes(50);
  assert.equal(it.pod.file('user'), 'user-2');
  assert.match(it.log(), /syntax error/);
});
