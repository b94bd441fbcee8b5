import assert from 'node:assert/strict';
import { readdirSync, statSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { parseToken } from '../../../src/wire/termination.ts';
import { ModelPod, type ModelPodSpec } from '../../support/secrets/model-pod.ts';
import { type Lifetimes, ModelVault } from '../../support/secrets/model-vault.ts';
import { answeringServer } from '../../support/servers/answering-server.ts';
import { until } from '../../support/until.ts';
import { virtualClock } from '../../support/virtual-clock.ts';

const CREDS = 'database/creds/shop';
const DATABASE = `DB_USER = ${CREDS}#username\nDB_PASSWORD = ${CREDS}#password`;
const USER_FILE = `user = ${CREDS}#username`;

/** A pod whose app has started. SECRETS_REFRESH is a minute. */
async function aPod(
  spec: ModelPodSpec,
  lifetimes: Partial<Lifetimes> = {},
  prepare?: (vault: ModelVault) => void,
) {
  const clock = virtualClock();
  const vault = new ModelVault(clock, lifetimes);
  vault.kv.set('app', { a: 'one', b: 'one', empty: '' });
  prepare?.(vault);
  const environment = { SECRETS_REFRESH: '1m', ...spec.environment };
  const pod = new ModelPod(clock, vault, { ...spec, environment });
  const passes = (seconds: number) => clock.advanceAsync(seconds * 1_000);
  await passes(10);
  return {
    clock,
    vault,
    pod,
    passes,
    problems: async () =>
      (await pod.problems()).map(({ reason, names }) => `${reason} ${names.join()}`),
    warned: (text: RegExp) => pod.warnings.some((one) => text.test(one.text)),
    log: () => JSON.stringify(pod.runs.map(({ lines }) => lines)),
    [Symbol.dispose]: () => pod[Symbol.dispose](),
  };
}

test('a healthy pod gets no warning, through rotations of its lease and restarts of its app', async () => {
  using it = await aPod({ env: DATABASE, restarts: true }, { lease: 1_800, maxLease: 3_600 });
  await it.passes(4 * 3_600);
  assert.deepEqual([it.pod.warnings, await it.problems(), it.pod.isReady], [[], [], true]);
  assert.ok(it.pod.appStarts > 3 && it.vault.hasUser(it.pod.variables?.['DB_USER'] ?? ''));
});

test('a value that does not fit keeps its last one, with a warning, while the others rotate', async () => {
  const env = 'A = secret/data/app#a\nB = secret/data/app#b';
  using it = await aPod({ env, secrets: USER_FILE, restarts: true }, { lease: 200, maxLease: 400 });
  it.vault.kv.set('app', { a: "it's", b: 'two' });
  await it.passes(72);
  assert.deepEqual(it.pod.latestVariables(), { A: 'one', B: 'two' });
  assert.ok(it.warned(/^kubernetes-vault: A: the new value in Vault does not fit/));
  await it.passes(1_000);
  assert.ok(it.pod.isReady && it.vault.hasUser(it.pod.file('user') ?? ''));
  assert.equal(it.log().split('the value of A has a single quote').length, 2);
  it.vault.kv.set('app', { a: 'three', b: 'two' });
  await it.passes(60);
  assert.equal(it.pod.latestVariables()['A'], 'three');
  assert.ok(!(await it.problems()).includes('unusable A'));
});

test('a new user is not written without its password', async () => {
  using it = await aPod({ env: DATABASE, restarts: true }, { lease: 200, maxLease: 200 });
  it.vault.passwordOf = () => "it's";
  await it.passes(120);
  assert.deepEqual(it.pod.latestVariables(), {
    DB_USER: 'user-1',
    DB_PASSWORD: 'password-of-user-1',
  });
  assert.deepEqual(await it.problems(), ['unusable DB_PASSWORD']);
});

test('a warning is repeated after 5 minutes and then every 30, and ends with its cause', async () => {
  using it = await aPod({ secrets: 'a = secret/data/app#a' });
  it.vault.kv.delete('app');
  await it.passes(3_900);
  const minutes = it.pod.warnings.map(({ at }) =>
    Math.round((at - (it.pod.warnings[0]?.at ?? 0)) / 60_000),
  );
  assert.deepEqual([...new Set(minutes)], [0, 5, 30, 60]);
  assert.deepEqual(
    [await it.problems(), it.pod.file('a'), it.pod.isReady],
    [['missing a'], 'one', true],
  );
  it.vault.kv.set('app', { a: 'two' });
  await it.passes(30);
  assert.deepEqual([await it.problems(), it.pod.file('a')], [[], 'two']);
});

test('a short outage of Vault gives no warning, and a long one does', async () => {
  using it = await aPod({
    secrets: 'a = secret/data/app#a',
    environment: { SECRETS_REFRESH: '2s' },
  });
  for (const [seconds, isWarned] of [
    [12, false],
    [45, true],
  ] as const) {
    it.vault.isAway = true;
    await it.passes(seconds);
    it.vault.isAway = false;
    await it.passes(60);
    assert.equal(it.warned(/ a: Vault has not answered since/), isWarned);
  }
});

test('a denied secret names its rule in the log, and only its file to a neighbor', async () => {
  using it = await aPod({ secrets: 'key = secret/data/app#a' });
  it.vault.denied.add('secret/data/app');
  await it.passes(80);
  assert.deepEqual(await it.problems(), ['denied key']);
  assert.ok(it.warned(/key: Vault denies/) && !it.warned(/secret\/data|403/));
  assert.match(it.log(), /needs: path \\"secret\/data\/app\\"/);
});

for (const denied of ['nothing', 'sys/leases/lookup']) {
  test(`a revoked lease is replaced within SECRETS_REFRESH, if the policy denies ${denied}`, async () => {
    using it = await aPod({ secrets: USER_FILE });
    it.vault.denied.add(denied);
    await it.passes(200);
    it.vault.revokeAll('leases');
    await it.passes(60);
    assert.deepEqual([it.pod.file('user'), it.pod.warnings], ['user-2', []]);
  });
}

test('with a revoked lease that cannot be replaced, the pod says so, and then turns unready', async () => {
  using it = await aPod({ secrets: USER_FILE });
  it.vault.denied.add(CREDS);
  it.vault.revokeAll('leases');
  await it.passes(80);
  assert.deepEqual([it.warned(/user: the lease was revoked/), it.pod.isReady], [true, false]);
  it.vault.denied.clear();
  await it.passes(40);
  assert.deepEqual([it.pod.file('user'), it.pod.isReady], ['user-2', true]);
});

test('a revoked token is noticed within SECRETS_REFRESH, and the variables of its leases are named', async () => {
  using it = await aPod({ env: DATABASE });
  it.vault.revokeAll('tokens');
  await it.passes(60);
  assert.equal(it.pod.runs[0]?.end(), 3);
  await it.passes(30);
  assert.deepEqual(await it.problems(), ['variable-expired DB_USER,DB_PASSWORD']);
  assert.equal(it.pod.latestVariables()['DB_USER'], 'user-2');
});

test('a token that may not renew a lease gets a warning, and the log has the reason and the rule', async () => {
  using it = await aPod({ secrets: USER_FILE }, { lease: 200 });
  it.vault.denied.add('sys/leases/renew');
  await it.passes(120);
  assert.deepEqual([await it.problems(), it.pod.file('user')], [['renewal-denied user'], 'user-2']);
  assert.match(
    it.log(),
    /permission denied","rule":"path \\"sys\/leases\/renew\\" \{ capabilities = \[\\"update/,
  );
});

for (const [what, lifetimes] of [
  ['lease', { lease: 600, maxLease: 7_200 }],
  ['token', { token: 600, maxToken: 7_200 }],
] as const) {
  test(`variables that end with the max TTL of their ${what} are named at the start, and when they have ended`, async () => {
    using it = await aPod({ env: DATABASE }, lifetimes);
    const [problem] = await it.pod.problems();
    assert.equal(problem?.reason, 'variable-expires');
    assert.ok(Math.abs(problem.time - it.clock.wallClock() - 7_190_000) <= 1_000);
    assert.ok(it.warned(/DB_USER, DB_PASSWORD: the value stops working at .*vault-on-change/));
    const lives = [...it.vault.leases.values(), ...it.vault.tokens.values()];
    assert.ok(
      lives.every(({ endsAt }) => endsAt <= 3_600_000),
      'asking must not prolong a TTL',
    );
    await it.passes(7_200);
    assert.ok(!it.vault.hasUser(it.pod.variables?.['DB_USER'] ?? ''));
    await it.passes(12);
    assert.ok(it.warned(/DB_USER, DB_PASSWORD: containers that started before .* no longer works/));
  });
}

test('a variable that has changed is named if nothing restarts the app', async () => {
  using it = await aPod({ env: 'A = secret/data/app#a\nB = secret/data/app#b' });
  it.vault.kv.set('app', { a: 'two', b: 'one' });
  await it.passes(60);
  assert.deepEqual(await it.problems(), ['variable-outdated A']);
});

test('an empty variable is named unless it has a default, also by a pod without a sidecar', async () => {
  const env = 'A = secret/data/app#a\nE = secret/data/app#empty';
  using injected = await aPod({ env });
  using admitted = await aPod({ env, environment: { KEEPS_EMPTY_VALUES: 'true' } });
  using once = await aPod({ env, environment: { KEEP_RENEWING: 'false', STATE_PATH: '' } });
  assert.deepEqual(
    [await injected.problems(), await admitted.problems()],
    [['variable-empty E'], []],
  );
  const { problems } = parseToken(once.pod.runs[0]?.termination() ?? '') ?? {};
  assert.partialDeepStrictEqual(problems, [{ reason: 'variable-empty', names: ['E'] }]);
});

test('an optional variable has no default, so it is named when it is empty, but not when it is missing', async () => {
  const env = 'E [optional] = secret/data/app#empty\nM [optional] = secret/data/missing#a';
  using it = await aPod({ env, environment: { KEEPS_EMPTY_VALUES: 'true' } });
  assert.deepEqual(await it.problems(), ['variable-empty E']);
});

test('a sidecar that is killed goes on with its token and lease, and does not restart the app', async () => {
  using it = await aPod({ env: DATABASE, restarts: true }, { lease: 200, token: 200 });
  for (let kills = 0; kills < 4; kills += 1) {
    it.pod.killSidecar();
    await it.passes(170);
  }
  assert.deepEqual([it.vault.tokens.size, it.vault.leases.size, it.pod.appStarts], [1, 1, 1]);
  assert.ok(it.vault.hasUser('user-1') && it.pod.isReady);
  const modes = readdirSync(it.pod.path('state')).map(
    (name) => statSync(it.pod.path(`state/${name}`)).mode & 0o777,
  );
  assert.deepEqual(modes, [0o600, 0o600]);
  assert.doesNotMatch(it.log(), /hvs\.token|password-of/);
  it.pod.sidecar.stop();
  await it.passes(1);
  assert.ok(!it.vault.hasUser('user-1'));
});

test('a sidecar that restarts while Vault is away is ready again, and keeps the last value of what does not fit', async () => {
  using it = await aPod({ env: 'A = secret/data/app#a', secrets: USER_FILE });
  it.vault.kv.set('app', { a: "it's" });
  await it.passes(60);
  it.vault.isAway = true;
  it.pod.killSidecar();
  await it.passes(25);
  assert.deepEqual(
    [it.pod.isReady, it.pod.latestVariables(), await it.problems()],
    [true, { A: 'one' }, ['unusable A']],
  );
});

test('with a new token, one secret that is denied does not keep the others from being replaced', async () => {
  using it = await aPod({ secrets: `a = secret/data/app#a\n${USER_FILE}` });
  it.vault.denied.add('secret/data/app');
  it.vault.revokeAll('tokens');
  await it.passes(100);
  assert.deepEqual(
    [it.pod.file('a'), it.pod.file('user'), await it.problems()],
    ['one', 'user-2', ['denied a']],
  );
});

test('a damaged state costs only a new token, and is not quoted in the log', async () => {
  using it = await aPod({ secrets: USER_FILE });
  it.pod.killSidecar();
  for (const name of ['token.json', 'secrets.json'])
    writeFileSync(it.pod.path(`state/${name}`), 'hvs.token-1"');
  await it.passes(25);
  assert.deepEqual([it.pod.isReady, it.pod.file('user')], [true, 'user-2']);
  assert.match(it.log(), /it is damaged/);
  assert.doesNotMatch(it.log(), /hvs\.token/);
});

test("a neighbor that claims to be an old kubelet does not end the sidecar, even before the kubelet's first probe", async () => {
  const clock = virtualClock();
  const vault = new ModelVault(clock);
  vault.kv.set('app', { a: 'one' });
  using pod = new ModelPod(clock, vault, { env: 'A = secret/data/app#a' });
  await clock.advanceAsync(1_000);
  assert.equal((await pod.sidecar.get('/readyz', { 'user-agent': 'kube-probe/1.20' })).status, 503);
  await clock.advanceAsync(120_000);
  assert.deepEqual([pod.runs.length, pod.isReady], [1, true]);
});

test('a new user whose password does not fit is followed by another, instead of being renewed', async () => {
  using it = await aPod({ env: DATABASE, restarts: true }, { lease: 200 });
  it.vault.passwordOf = (user) => (user === 'user-2' ? "it's" : 'fits');
  it.vault.revokeAll('leases');
  await it.passes(240);
  assert.deepEqual([it.pod.variables?.['DB_USER'], it.pod.isReady], ['user-3', true]);
});

test('a template that keeps failing neither restarts the app nor makes new users', async () => {
  const both = `{{(secret "${CREDS}").Data.username}} {{(secret "secret/data/app").Data.data.a}}`;
  using it = await aPod({ secrets: `both = ${both}`, restarts: true });
  it.vault.kv.set('app', {});
  await it.passes(1_800);
  it.vault.denied.add('secret/data/app');
  await it.passes(1_800);
  assert.deepEqual(
    [it.vault.leases.size, it.pod.appStarts, it.pod.file('both')],
    [1, 1, 'user-1 one'],
  );
  assert.deepEqual(await it.problems(), ['denied both', 'unusable both']);
});

test("at the token's max TTL, the app gets its next user before the last one ends", async () => {
  using it = await aPod({ env: DATABASE, restarts: true }, { token: 1_200, maxToken: 3_600 });
  for (let seconds = 0; seconds < 3 * 3_600; seconds += 10) {
    await it.passes(10);
    assert.ok(it.vault.hasUser(it.pod.variables?.['DB_USER'] ?? ''), `after ${seconds} s`);
  }
  assert.ok(it.vault.tokens.size >= 4);
});

test('a sidecar that cannot start leaves no token and no user behind', async () => {
  using it = await aPod({ secrets: `user = ${CREDS}#no-such-field` });
  await it.passes(95);
  assert.ok(it.pod.runs.length > 5);
  assert.deepEqual(
    [...it.vault.leases.keys()].filter((user) => it.vault.hasUser(user)),
    [],
  );
});

test('a push is put off while a restarted sidecar checks its token, and declined once that has gone on', async () => {
  using it = await aPod({ secrets: USER_FILE });
  const { promise: answered, resolve: answer } = Promise.withResolvers<void>();
  const { send } = it.vault.client;
  it.vault.client.send = (request) => answered.then(() => send(request));
  it.pod.killSidecar();
  await it.passes(11);
  assert.equal(await it.pod.sidecar.push(), 'busy');
  answer();
  await it.passes(1);
  assert.equal(await it.pod.sidecar.push(), 'done');
});

test('a token that may neither look itself up nor renew itself is not taken for revoked', async () => {
  using it = await aPod({ secrets: USER_FILE }, {}, (vault) => {
    vault.lacksDefaultPolicy = true;
    for (const what of ['lookup', 'renew']) vault.denied.add(`auth/token/${what}-self`);
  });
  await it.passes(1_700);
  assert.deepEqual([it.pod.runs.length, it.pod.isReady], [1, true]);
  assert.match(it.log(), /give its role the default policy/);
});

test('a sidecar that restarts while a secret is dead passes its startup probe with a warning', async () => {
  using it = await aPod({ secrets: USER_FILE }, { lease: 100, maxLease: 100 });
  it.vault.denied.add(CREDS);
  await it.passes(200);
  it.pod.killSidecar();
  await it.passes(11);
  assert.equal((await it.pod.sidecar.get('/readyz')).status, 300);
  await it.passes(12);
  assert.equal((await it.pod.sidecar.get('/readyz')).status, 503);
});

test("lines that were changed on a running pod cannot cost the app its user at the sidecar's restart", async () => {
  using it = await aPod({ secrets: `${USER_FILE}\nb [optional] = secret/data/none#b` });
  const lines = `${USER_FILE}\nb [optional] = secret/data/app#b\nnew = secret/data/none#a`;
  writeFileSync(it.pod.path('annotations/pod.boostport.com/vault-secrets'), lines);
  it.pod.killSidecar();
  await it.passes(40);
  assert.deepEqual(
    [it.pod.runs.length, it.vault.hasUser('user-1'), it.pod.file('b')],
    [2, true, 'one'],
  );
  assert.deepEqual(await it.problems(), ['missing new']);
});

test('a revoked token that was created for the app is replaced within SECRETS_REFRESH', async () => {
  using it = await aPod({ secrets: 'child = auth/token/create#client_token ttl=1h' });
  Object.assign(it.vault.tokens.get(it.pod.file('child') ?? '') ?? {}, { endsAt: 0 });
  await it.passes(60);
  assert.equal(it.pod.file('child'), 'hvs.token-3');
});

test('a template that fails because of a KV value does not hold back the user in another file', async () => {
  const both = `{{(secret "${CREDS}").Data.username}} {{(secret "secret/data/app").Data.data.a}}`;
  using it = await aPod({ secrets: `both = ${both}\n${USER_FILE}` }, { lease: 200, maxLease: 200 });
  it.vault.kv.set('app', {});
  await it.passes(300);
  assert.ok(it.vault.hasUser(it.pod.file('user') ?? ''));
});

test('a restarted sidecar goes on telling the app of a change', async () => {
  let status = 503;
  await using app = await answeringServer(() => ({ status }));
  using it = await aPod({
    secrets: 'a = secret/data/app#a',
    environment: { NOTIFY_URL: app.origin },
  });
  it.vault.kv.set('app', { a: 'two' });
  await it.passes(90);
  assert.deepEqual(await it.problems(), ['notify-failed a']);
  it.pod.killSidecar();
  status = 204;
  await until('the app is told', async () => {
    await it.passes(1);
    return it.pod.sidecar.saidAt('info').includes('notified the app of its new files');
  });
});

test('a variable that keeps its value with the next secret is no longer said to end', async () => {
  using it = await aPod({ env: `DB_HOST = ${CREDS}#host` }, { lease: 200, maxLease: 200 });
  await it.passes(100);
  assert.deepEqual(await it.problems(), []);
});

test('a pod that is cut off from Vault says so long before its renewals, since it would not notice a revocation', async () => {
  using it = await aPod({ secrets: USER_FILE, environment: { WRITE_TOKEN: 'true' } });
  it.vault.isAway = true;
  await it.passes(90);
  assert.deepEqual(await it.problems(), ['vault-unavailable vault-token,user']);
  it.vault.isAway = false;
  await it.passes(10);
  assert.deepEqual(await it.problems(), []);
});
