import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseToken } from '../../../../../src/shared/wire/termination.ts';
import { messageFor } from '../../../../support/messages.ts';
import { ModelPod } from '../../../../support/secrets/model-pod.ts';
import { ModelVault } from '../../../../support/secrets/model-vault.ts';
import { aPod, CREDS, DATABASE, USER_FILE } from '../../../../support/secrets/started-pod.ts';
import { virtualClock } from '../../../../support/virtual-clock.ts';

test('a healthy pod gets no warning, through rotations of its lease and restarts of its app', async () => {
  using rig = await aPod({ env: DATABASE, restarts: true }, { lease: 1_800, maxLease: 3_600 });
  await rig.advanceSeconds(4 * 3_600);
  assert.deepEqual([rig.pod.warnings, await rig.problems(), rig.pod.isReady], [[], [], true]);
  assert.ok(rig.pod.appStarts > 3 && rig.vault.hasUser(rig.pod.variables?.['DB_USER'] ?? ''));
});

test('an output with an unusable secret keeps its last value, with a warning, while the others rotate', async () => {
  const env = 'A = secret/data/app#a\nB = secret/data/app#b';
  using rig = await aPod(
    { env, secrets: USER_FILE, restarts: true },
    { lease: 200, maxLease: 400 },
  );
  rig.vault.kv.set('app', { a: "it's", b: 'two' });
  await rig.advanceSeconds(72);
  assert.deepEqual(rig.pod.latestVariables(), { A: 'one', B: 'two' });
  assert.ok(rig.warned(messageFor('VaultSecretStale', 'unusable', /^kubernetes-vault: A: /)));
  await rig.advanceSeconds(1_000);
  assert.ok(rig.pod.isReady && rig.vault.hasUser(rig.pod.file('user') ?? ''));
  const lines = rig.pod.runs.flatMap((run) => run.lines.map((line) => JSON.stringify(line)));
  assert.equal(
    lines.filter((line) => messageFor('VaultSecretFailed', 'value-with-quote').test(line)).length,
    1,
  );
  rig.vault.kv.set('app', { a: 'three', b: 'two' });
  await rig.advanceSeconds(60);
  assert.equal(rig.pod.latestVariables()['A'], 'three');
  assert.ok(!(await rig.problems()).includes('unusable A'));
});

test('a new user is not written without its password', async () => {
  using rig = await aPod({ env: DATABASE, restarts: true }, { lease: 200, maxLease: 200 });
  rig.vault.passwordOf = () => "it's";
  await rig.advanceSeconds(120);
  assert.deepEqual(rig.pod.latestVariables(), {
    DB_USER: 'user-1',
    DB_PASSWORD: 'password-of-user-1',
  });
  assert.deepEqual(await rig.problems(), ['unusable DB_PASSWORD']);
});

test('a warning is repeated after 5 minutes and then every 30, and ends with its cause', async () => {
  using rig = await aPod({ secrets: 'a = secret/data/app#a' });
  rig.vault.kv.delete('app');
  await rig.advanceSeconds(3_900);
  const minutes = rig.pod.warnings.map(({ at }) =>
    Math.round((at - (rig.pod.warnings[0]?.at ?? 0)) / 60_000),
  );
  assert.deepEqual([...new Set(minutes)], [0, 5, 30, 60]);
  assert.deepEqual(
    [await rig.problems(), rig.pod.file('a'), rig.pod.isReady],
    [['missing a'], 'one', true],
  );
  rig.vault.kv.set('app', { a: 'two' });
  await rig.advanceSeconds(30);
  assert.deepEqual([await rig.problems(), rig.pod.file('a')], [[], 'two']);
});

test('a short outage of Vault gives no warning, and a long one does', async () => {
  using rig = await aPod({
    secrets: 'a = secret/data/app#a',
    environment: { SECRETS_REFRESH: '2s' },
  });
  for (const [seconds, isWarned] of [
    [12, false],
    [45, true],
  ] as const) {
    rig.vault.isAway = true;
    await rig.advanceSeconds(seconds);
    rig.vault.isAway = false;
    await rig.advanceSeconds(60);
    assert.equal(rig.warned(messageFor('VaultSecretStale', 'vault-unavailable', ' a: ')), isWarned);
  }
});

test('a denied secret names its rule in the log, and only its file to a neighbor', async () => {
  using rig = await aPod({ secrets: 'key = secret/data/app#a' });
  rig.vault.denied.add('secret/data/app');
  await rig.advanceSeconds(80);
  assert.deepEqual(await rig.problems(), ['denied key']);
  assert.ok(
    rig.warned(messageFor('VaultSecretStale', 'denied', 'key: ')) &&
      !rig.warned(/secret\/data|403/),
  );
  assert.match(rig.log(), / path \\"secret\/data\/app\\"/);
});

for (const denied of ['nothing', 'sys/leases/lookup']) {
  test(`a revoked lease is replaced within SECRETS_REFRESH, if the policy denies ${denied}`, async () => {
    using rig = await aPod({ secrets: USER_FILE });
    rig.vault.denied.add(denied);
    await rig.advanceSeconds(200);
    rig.vault.revokeAll('leases');
    await rig.advanceSeconds(60);
    assert.deepEqual([rig.pod.file('user'), rig.pod.warnings], ['user-2', []]);
  });
}

test('with a revoked lease that cannot be replaced, the pod says so, and then turns unready', async () => {
  using rig = await aPod({ secrets: USER_FILE });
  rig.vault.denied.add(CREDS);
  rig.vault.revokeAll('leases');
  await rig.advanceSeconds(80);
  assert.deepEqual(
    [rig.warned(messageFor('VaultSecretStale', 'revoked', 'user: ')), rig.pod.isReady],
    [true, false],
  );
  rig.vault.denied.clear();
  await rig.advanceSeconds(40);
  assert.deepEqual([rig.pod.file('user'), rig.pod.isReady], ['user-2', true]);
});

test('a revoked token is noticed within SECRETS_REFRESH, and the variables of its leases are named', async () => {
  using rig = await aPod({ env: DATABASE });
  rig.vault.revokeAll('tokens');
  await rig.advanceSeconds(60);
  assert.equal(rig.pod.runs[0]?.end(), 3);
  await rig.advanceSeconds(30);
  assert.deepEqual(await rig.problems(), ['variable-expired DB_USER,DB_PASSWORD']);
  assert.equal(rig.pod.latestVariables()['DB_USER'], 'user-2');
});

test('a token that may not renew a lease gets a warning, and the log has the reason and the rule', async () => {
  using rig = await aPod({ secrets: USER_FILE }, { lease: 200 });
  rig.vault.denied.add('sys/leases/renew');
  await rig.advanceSeconds(120);
  assert.deepEqual(
    [await rig.problems(), rig.pod.file('user')],
    [['renewal-denied user'], 'user-2'],
  );
  assert.match(
    rig.log(),
    /permission denied","rule":"path \\"sys\/leases\/renew\\" \{ capabilities = \[\\"update/,
  );
});

for (const [what, lifetimes] of [
  ['lease', { lease: 600, maxLease: 7_200 }],
  ['token', { token: 600, maxToken: 7_200 }],
] as const) {
  test(`variables that end with the max TTL of their ${what} are named at the start, and when they have ended`, async () => {
    using rig = await aPod({ env: DATABASE }, lifetimes);
    const [problem] = await rig.pod.problems();
    assert.equal(problem?.reason, 'variable-expires');
    assert.ok(Math.abs(problem.time - rig.clock.wallClock() - 7_190_000) <= 1_000);
    assert.ok(
      rig.warned(
        messageFor(
          'VaultSecretStale',
          'variable-expires',
          'DB_USER, DB_PASSWORD',
          'vault-on-change',
        ),
      ),
    );
    const lives = [...rig.vault.leases.values(), ...rig.vault.tokens.values()];
    assert.ok(
      lives.every(({ endsAt }) => endsAt <= 3_600_000),
      'asking must not prolong a TTL',
    );
    await rig.advanceSeconds(7_200);
    assert.ok(!rig.vault.hasUser(rig.pod.variables?.['DB_USER'] ?? ''));
    await rig.advanceSeconds(12);
    assert.ok(
      rig.warned(messageFor('VaultSecretStale', 'variable-expired', 'DB_USER, DB_PASSWORD')),
    );
  });
}

test('with vault-on-expiry: ignore, variables are named only when they have expired', async () => {
  const environment = { ON_EXPIRY: 'ignore' };
  using rig = await aPod({ env: DATABASE, environment }, { lease: 200, maxLease: 400 });
  await rig.advanceSeconds(60);
  assert.deepEqual([await rig.problems(), rig.pod.sidecar.saidAt('warn')], [[], []]);
  await rig.advanceSeconds(400);
  assert.deepEqual(await rig.problems(), ['variable-expired DB_USER,DB_PASSWORD']);
});

test('a variable that has changed is named if nothing restarts the app', async () => {
  using rig = await aPod({ env: 'A = secret/data/app#a\nB = secret/data/app#b' });
  rig.vault.kv.set('app', { a: 'two', b: 'one' });
  await rig.advanceSeconds(60);
  assert.deepEqual(await rig.problems(), ['variable-outdated A']);
});

test('each warning about a variable advises a rollout, and a restart only where rollouts do not work', async () => {
  const env = `${DATABASE}\nA = secret/data/app#a`;
  using rig = await aPod({ env }, { lease: 600, maxLease: 7_200 });
  rig.vault.kv.set('app', { a: 'two' });
  await rig.advanceSeconds(7_212);
  const advice = /vault-on-change: rollout .*restart .*static role/;
  for (const cause of ['variable-expires', 'variable-outdated', 'variable-expired'])
    assert.ok(rig.warned(messageFor('VaultSecretStale', cause, advice)), cause);
  for (const line of rig.log().match(/these variables [^"]*/g) ?? assert.fail())
    assert.match(line, advice);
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
  using rig = await aPod({ env, environment: { KEEPS_EMPTY_VALUES: 'true' } });
  assert.deepEqual(await rig.problems(), ['variable-empty E']);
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

test('a new user whose password is unusable is replaced, not renewed', async () => {
  using rig = await aPod({ env: DATABASE, restarts: true }, { lease: 200 });
  rig.vault.passwordOf = (user) => (user === 'user-2' ? "it's" : 'fits');
  rig.vault.revokeAll('leases');
  await rig.advanceSeconds(240);
  assert.deepEqual([rig.pod.variables?.['DB_USER'], rig.pod.isReady], ['user-3', true]);
});

test('a template that keeps failing neither restarts the app nor makes new users', async () => {
  const both = `{{(secret "${CREDS}").Data.username}} {{(secret "secret/data/app").Data.data.a}}`;
  using rig = await aPod({ secrets: `both = ${both}`, restarts: true });
  rig.vault.kv.set('app', {});
  await rig.advanceSeconds(1_800);
  rig.vault.denied.add('secret/data/app');
  await rig.advanceSeconds(1_800);
  assert.deepEqual(
    [rig.vault.leases.size, rig.pod.appStarts, rig.pod.file('both')],
    [1, 1, 'user-1 one'],
  );
  assert.deepEqual(await rig.problems(), ['denied both', 'unusable both']);
});

test('a token that may neither look itself up nor renew itself is not treated as revoked', async () => {
  using rig = await aPod({ secrets: USER_FILE }, {}, (vault) => {
    vault.lacksDefaultPolicy = true;
    for (const what of ['lookup', 'renew']) vault.denied.add(`auth/token/${what}-self`);
  });
  await rig.advanceSeconds(1_700);
  assert.deepEqual([rig.pod.runs.length, rig.pod.isReady], [1, true]);
  assert.match(rig.log(), /give its role the default policy/);
});

test('a revoked token that was created for the app is replaced within SECRETS_REFRESH', async () => {
  using rig = await aPod({ secrets: 'child = auth/token/create#client_token ttl=1h' });
  Object.assign(rig.vault.tokens.get(rig.pod.file('child') ?? '') ?? {}, { endsAt: 0 });
  await rig.advanceSeconds(60);
  assert.equal(rig.pod.file('child'), 'hvs.token-3');
});

test('a template that fails because of a KV value does not hold back the user in another file', async () => {
  const both = `{{(secret "${CREDS}").Data.username}} {{(secret "secret/data/app").Data.data.a}}`;
  using rig = await aPod(
    { secrets: `both = ${both}\n${USER_FILE}` },
    { lease: 200, maxLease: 200 },
  );
  rig.vault.kv.set('app', {});
  await rig.advanceSeconds(300);
  assert.ok(rig.vault.hasUser(rig.pod.file('user') ?? ''));
});

test('a variable that keeps its value with the next secret is no longer reported as expiring', async () => {
  using rig = await aPod({ env: `DB_HOST = ${CREDS}#host` }, { lease: 200, maxLease: 200 });
  await rig.advanceSeconds(100);
  assert.deepEqual(await rig.problems(), []);
});

test('a pod that is cut off from Vault says so long before its renewals, since it would not notice a revocation', async () => {
  using rig = await aPod({ secrets: USER_FILE, environment: { WRITE_TOKEN: 'true' } });
  rig.vault.isAway = true;
  await rig.advanceSeconds(90);
  assert.deepEqual(await rig.problems(), ['vault-unavailable vault-token,user']);
  rig.vault.isAway = false;
  await rig.advanceSeconds(10);
  assert.deepEqual(await rig.problems(), []);
});
