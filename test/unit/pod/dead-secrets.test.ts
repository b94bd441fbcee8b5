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
  using rig = await aPod({ secrets: USER_FILE });
  const users: unknown[] = [];
  rig.pod.onAppStart = () => users.push(rig.pod.file('user'));
  rig.vault.createsUserInMs = 3_000;
  rig.pod.restartAll(30_000);
  await rig.advanceSeconds(20);
  assert.deepEqual([users, rig.vault.users()], [['user-2'], ['user-2']]);
});

test('a lease that was revoked while the containers were down is replaced before the app starts', async () => {
  using rig = await aPod({ env: DATABASE });
  rig.vault.createsUserInMs = 3_000;
  rig.pod.restartAll(0);
  rig.vault.revokeAll('leases');
  await rig.advanceSeconds(20);
  assert.deepEqual([rig.pod.variables?.['DB_USER'], rig.vault.tokens.size], ['user-2', 1]);
});

for (const [signal, graceMs] of [
  ['SIGKILL', 0],
  ['SIGTERM', 30_000],
] as const) {
  test(`after ${signal} while Vault is down, the app starts again with its valid user`, async () => {
    using rig = await aPod({ env: DATABASE });
    rig.vault.isAway = true;
    rig.pod.restartAll(graceMs);
    await rig.advanceSeconds(30);
    assert.deepEqual([rig.pod.appStarts, rig.pod.variables?.['DB_USER']], [2, 'user-1']);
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
    using rig = await aPod(spec, lifetimes);
    rig.vault.isAway = true;
    await rig.advanceSeconds(200);
    rig.pod.restartAll(0);
    await rig.advanceSeconds(100);
    assert.equal(rig.pod.appStarts, 1);
    rig.vault.isAway = false;
    await rig.advanceSeconds(30);
    assert.equal(rig.pod.appStarts, 2);
  });
}

test("an app with only KV secrets starts while Vault is down, although the sidecar's token has expired", async () => {
  using rig = await aPod({ env: 'A = secret/app#a' }, { token: 100 });
  rig.vault.isAway = true;
  await rig.advanceSeconds(200);
  rig.pod.restartAll(0);
  await rig.advanceSeconds(20);
  assert.deepEqual([rig.pod.appStarts, rig.pod.variables], [2, { A: 'one' }]);
});

test('an app that restarts alone waits until its revoked user is replaced', async () => {
  using rig = await aPod({ env: DATABASE });
  rig.vault.missingRoles.add(CREDS);
  rig.vault.revokeAll('leases');
  await rig.advanceSeconds(60);
  rig.pod.restartApp();
  await rig.advanceSeconds(60);
  assert.equal(rig.pod.appStarts, 1);
  rig.vault.missingRoles.clear();
  await rig.advanceSeconds(35);
  assert.deepEqual([rig.pod.appStarts, rig.pod.variables?.['DB_USER']], [2, 'user-2']);
});

test("the variables from a chart's Secret are held back too, from the second at which they expire", async () => {
  const env = [{ container: 'app', secret: 'from-vault.db', key: 'username', optional: false }];
  const environment = {
    SECRET_REFERENCES: JSON.stringify({ folder: 'secret', env, volumes: [], readers: [] }),
  };
  using rig = await aPod(
    { asSecret: `from-vault.db/ = ${CREDS}`, volumes: [], environment },
    { lease: 100 },
  );
  rig.vault.isAway = true;
  await rig.advanceSeconds(89);
  assert.equal(rig.pod.isBlocked, false);
  await rig.advanceSeconds(1);
  assert.equal(rig.pod.isBlocked, true);
  rig.vault.isAway = false;
  await rig.advanceSeconds(30);
  assert.equal(rig.pod.isBlocked, false);
});

test('while starts are held back, a running app keeps its files, and gets their changes', async () => {
  using rig = await aPod({
    env: DATABASE,
    secrets: `${USER_FILE}\na = secret/app#a`,
    logsIn: true,
  });
  rig.vault.missingRoles.add(CREDS);
  rig.vault.revokeAll('tokens');
  await rig.advanceSeconds(65);
  rig.vault.kv.set('app', { a: 'two' });
  await rig.advanceSeconds(65);
  assert.deepEqual(
    [rig.pod.file('user'), rig.pod.file('a'), rig.pod.isBlocked],
    ['user-1', 'two', true],
  );
});

test('a sidecar that resumes its token and waits for a secret tells the controllers why', async () => {
  using rig = await aPod({ secrets: USER_FILE, environment: WAITS });
  rig.vault.missingRoles.add(CREDS);
  rig.vault.revokeAll('leases');
  rig.pod.killSidecar();
  await rig.advanceSeconds(30);
  const told = parseFailure((await rig.pod.sidecar.get('/waiting/uid')).body);
  assert.deepEqual(
    [told?.mistakes?.[0]?.kind, await rig.pod.sidecar.push()],
    ['missing-role', 'write-failed'],
  );
  rig.vault.missingRoles.clear();
  await rig.advanceSeconds(10);
  assert.deepEqual([rig.pod.file('user'), await rig.pod.sidecar.push()], ['user-2', 'done']);
});

async function aPodWithStaticRole(ttl = 86_400) {
  const path = 'database/static-creds/shop';
  const data = { username: 'shop', password: 'first', ttl, rotation_period: 86_400 };
  const role = { answersInMs: 0 };
  const spec = { env: `U = ${path}#username\nP = ${path}#password` };
  const rig = await aPod(spec, {}, ({ client }) => {
    const { send } = client;
    client.send = async (request) => {
      if (request.path !== path) return await send(request);
      if (role.answersInMs > 0) await pause(rig.clock, role.answersInMs);
      return JSON.stringify({ data });
    };
  });
  return { ...rig, data, role };
}

for (const [password, problems] of [
  ["it's", ['replacement-has-quote P']],
  ['a\r\nb', ['expired P', 'unusable P']],
] as const) {
  test(`a static role's old password counts as dead at once if the new one is ${JSON.stringify(password)}`, async () => {
    using rig = await aPodWithStaticRole();
    const failures = async () => (await rig.problems()).filter((one) => !/^variable-/.test(one));
    rig.data.password = password;
    await rig.advanceSeconds(80);
    assert.deepEqual([await failures(), rig.pod.isReady], [problems, false]);
    rig.data.password = 'third';
    await rig.advanceSeconds(70);
    assert.deepEqual([await failures(), rig.pod.latestVariables()['P']], [[], 'third']);
  });
}

test("a static role's password that was rotated while the containers were down is replaced before the app starts", async () => {
  using rig = await aPodWithStaticRole();
  rig.pod.restartAll(0);
  rig.data.password = 'second';
  rig.role.answersInMs = 1_500;
  await rig.advanceSeconds(20);
  assert.equal(rig.pod.variables?.['P'], 'second');
});

const SEALED = new RetryableVaultError('unavailable', 'read', 'Vault is sealed', {
  status: 503,
  reason: 'sealed',
});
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
    using rig = await aPodWithStaticRole(50);
    const { send } = rig.vault.client;
    rig.vault.client.send = () => Promise.reject(error);
    await rig.advanceSeconds(200);
    assert.deepEqual([rig.pod.isReady, rig.pod.isBlocked], [works, !works]);
    assert.match((await rig.problems()).join(), /vault-unavailable/);
    rig.pod.restartAll(0);
    await rig.advanceSeconds(40);
    assert.equal(rig.pod.appStarts, works ? 2 : 1);
    rig.data.password = 'second';
    rig.vault.client.send = send;
    await rig.advanceSeconds(40);
    assert.equal(rig.pod.latestVariables()['P'], 'second');
  });
}

test('an overdue password counts as dead once Vault is unsealed and refuses the new one', async () => {
  using rig = await aPodWithStaticRole(50);
  for (const error of [SEALED, new FinalVaultError('rejected', 'read', 'HTTP 400'), SEALED]) {
    rig.vault.client.send = () => Promise.reject(error);
    await rig.advanceSeconds(100);
  }
  assert.deepEqual([rig.pod.isReady, rig.pod.isBlocked], [false, true]);
});

for (const hasCrashed of [true, false]) {
  test(`with restart, an app that ${hasCrashed ? 'was held back' : 'kept running'} starts once with its new user`, async () => {
    using rig = await aPod({ env: DATABASE, restarts: true });
    rig.vault.missingRoles.add(CREDS);
    rig.vault.revokeAll('leases');
    await rig.advanceSeconds(70);
    if (hasCrashed) rig.pod.restartApp();
    await rig.advanceSeconds(40);
    rig.vault.missingRoles.clear();
    await rig.advanceSeconds(200);
    assert.deepEqual([rig.pod.appStarts, rig.pod.variables?.['DB_USER']], [2, 'user-2']);
  });
}

test('with restart, an app that was held back while its sidecar waited starts once', async () => {
  using rig = await aPod({ env: DATABASE, restarts: true, environment: WAITS });
  rig.vault.missingRoles.add(CREDS);
  rig.pod.restartAll(30_000);
  await rig.advanceSeconds(60);
  rig.vault.missingRoles.clear();
  await rig.advanceSeconds(200);
  assert.deepEqual([rig.pod.appStarts, rig.pod.variables?.['DB_USER']], [2, 'user-2']);
});

test("a token that Vault no longer knows at the sidecar's stop is not resumed while Vault is down", async () => {
  using rig = await aPod({ env: DATABASE });
  rig.vault.revokeAll('tokens');
  rig.pod.restartAll(30_000);
  await rig.advanceSeconds(1);
  rig.vault.isAway = true;
  await rig.advanceSeconds(60);
  assert.equal(rig.pod.appStarts, 1);
});

test('after SIGTERM while Vault is sealed, the app starts again with its valid user', async () => {
  using rig = await aPod({ env: DATABASE });
  const sealed = { maybeDone: true, status: 503, reason: 'sealed' } as const;
  rig.vault.client.send = ({ name }) =>
    Promise.reject(new RetryableVaultError('unavailable', name, 'Vault is sealed', sealed));
  rig.pod.restartAll(30_000);
  await rig.advanceSeconds(30);
  assert.deepEqual([rig.pod.appStarts, rig.pod.variables?.['DB_USER']], [2, 'user-1']);
});

for (const restarts of [true, false]) {
  test(`in a new sandbox, no app has the old user, so ${restarts ? 'none is restarted again' : 'there is no warning about it'}`, async () => {
    using rig = await aPod({ env: DATABASE, restarts });
    rig.pod.address = '10.0.0.2';
    rig.pod.restartAll(30_000);
    await rig.advanceSeconds(120);
    assert.deepEqual([rig.pod.appStarts, rig.pod.variables?.['DB_USER']], [2, 'user-2']);
    assert.ok(!(await rig.problems()).some((one) => one.startsWith('variable-expired')));
  });
}

test("if the database can't create the next user, the pod doesn't claim that Vault is silent", async () => {
  using rig = await aPod({ secrets: USER_FILE });
  const { send } = rig.vault.client;
  const failure = new RetryableVaultError('unavailable', 'read', 'HTTP 500 x', { status: 500 });
  rig.vault.client.send = (request) =>
    request.path === CREDS ? Promise.reject(failure) : send(request);
  rig.vault.revokeAll('leases');
  await rig.advanceSeconds(120);
  assert.deepEqual(await rig.problems(), ['revoked user', 'engine-unavailable user']);
});

test('a Vault that fails every request, as with a full audit disk, is unavailable and rejects nothing', async () => {
  using rig = await aPod({ secrets: USER_FILE }, { lease: 100 });
  const detail = 'HTTP 500: internal error';
  const failure = new RetryableVaultError('unavailable', 'read', detail, { status: 500 });
  rig.vault.client.send = () => Promise.reject(failure);
  await rig.advanceSeconds(90);
  assert.deepEqual(await rig.problems(), ['expired user', 'vault-unavailable user']);
});

test("if the database can't renew a user, the log says why the user is replaced", async () => {
  using rig = await aPod({ secrets: USER_FILE }, { lease: 100 });
  const { send } = rig.vault.client;
  const failure = new FinalVaultError('rejected', 'renew', 'HTTP 400: syntax error');
  rig.vault.client.send = (request) =>
    request.path === 'sys/leases/renew' ? Promise.reject(failure) : send(request);
  await rig.advanceSeconds(50);
  assert.equal(rig.pod.file('user'), 'user-2');
  assert.match(rig.log(), /syntax error/);
});

test('with restart, a pod whose lease was revoked stays unready until its app has the new user', async () => {
  using rig = await aPod({ env: DATABASE, restarts: true });
  const { pod, vault } = rig;
  vault.missingRoles.add(CREDS);
  vault.revokeAll('leases');
  await rig.advanceSeconds(100);
  assert.equal(pod.isReady, false);
  vault.missingRoles.clear();
  for (let seconds = 0; !pod.isReady && seconds < 300; seconds += 1) await rig.advanceSeconds(1);
  assert.deepEqual([pod.isReady, pod.variables?.['DB_USER']], [true, 'user-2']);
});

test('with restart, the startup probe passes while the app waits for its restart with a new user', async () => {
  using rig = await aPod({ env: DATABASE, restarts: true });
  rig.vault.revokeAll('tokens');
  rig.pod.killSidecar();
  await rig.advanceSeconds(11);
  const probe = async (headers: object) =>
    (await rig.pod.sidecar.get('/readyz', { 'user-agent': 'kube-probe/1.37', ...headers })).status;
  assert.deepEqual([await probe({ prefer: 'wait' }), await probe({})], [200, 503]);
});

test('with restart, a pod stays ready while it waits to replace a lease that still works', async () => {
  using rig = await aPod({ env: DATABASE, restarts: true }, { lease: 600, maxLease: 600 });
  for (let seconds = 0; seconds < 590; seconds += 5) {
    await rig.advanceSeconds(5);
    assert.ok(rig.pod.isReady);
  }
  assert.equal(rig.pod.appStarts, 2);
});

test('with restart, a problem that begins while the pod waits for its restart still gets its Warning', async () => {
  using rig = await aPod({ env: DATABASE, secrets: 'a = secret/app#a', restarts: true });
  rig.vault.revokeAll('tokens');
  rig.vault.kv.set('app', {});
  rig.pod.killSidecar();
  await rig.advanceSeconds(90);
  assert.deepEqual([rig.pod.isReady, rig.warned(/\ba: /)], [true, true]);
});
