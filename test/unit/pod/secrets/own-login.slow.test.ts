import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { messageFor } from '../../../support/messages.ts';
import { aPod, CREDS, DATABASE, USER_FILE } from '../../../support/secrets/started-pod.ts';

const ONCE = { KEEP_RENEWING: 'false', STATE_PATH: '' };
const LOGIN = 'auth/kubernetes/login';

for (const [what, lifetimes, isBatch, STATE_PATH] of [
  ['tokens with a max TTL', { token: 600, maxToken: 600 }, false, undefined],
  ['batch tokens', { token: 600, maxToken: 600 }, true, undefined],
  ['no STATE_PATH', { token: 600, maxToken: 1_800 }, false, ''],
] as const) {
  test(`with ${what}, one run of the sidecar gives the app each user before the last one ends`, async () => {
    const environment = STATE_PATH === undefined ? {} : { STATE_PATH };
    const spec = { env: DATABASE, restarts: true, logsIn: true, environment };
    using it = await aPod(spec, lifetimes, (vault) => {
      vault.issuesBatchTokens = isBatch;
    });
    for (let seconds = 0; seconds < 2 * 3_600; seconds += 10) {
      await it.passes(10);
      const works = it.vault.hasUser(it.pod.variables?.['DB_USER'] ?? '');
      assert.ok(works && it.pod.isReady, `after ${seconds} s`);
    }
    assert.equal(it.pod.runs.length, 1);
    assert.ok(it.vault.tokens.size >= 4 && it.vault.tokens.size <= 25);
    assert.equal(it.vault.leases.size, it.vault.tokens.size);
    assert.ok(it.pod.appStarts <= it.vault.leases.size);
    assert.deepEqual(it.pod.sidecar.saidAt('warn'), []);
    assert.doesNotMatch(it.log(), /hvs\.token|first-jwt/);
  });
}

test('a new login replaces the token file, and restarts no app whose secrets are the same', async () => {
  const environment = { WRITE_TOKEN: 'true' };
  const spec = { env: 'A = secret/data/app#a', restarts: true, logsIn: true, environment };
  using it = await aPod(spec, { token: 20, maxToken: 20 });
  await it.passes(300);
  assert.equal(it.pod.appStarts, 1);
  const { clientToken } = JSON.parse(it.pod.file('vault-token') ?? '');
  assert.equal(clientToken, [...it.vault.tokens.keys()].at(-1));

  // Several logins fall into the time of this restart.
  it.vault.kv.set('app', { a: 'two' });
  await it.passes(1_200);
  assert.deepEqual([it.pod.appStarts, it.pod.variables], [2, { A: 'two' }]);
});

test('while a new login is refused, the sidecar stays, and then takes the new token of the service account', async () => {
  using it = await aPod({ secrets: USER_FILE, logsIn: true }, { token: 600, maxToken: 600 });
  it.vault.acceptedJwt = 'second-jwt';
  await it.passes(560);
  assert.deepEqual([it.pod.isReady, it.vault.hasUser(it.pod.file('user') ?? '')], [true, true]);
  await it.passes(100);
  assert.equal(it.pod.isReady, false);
  const warnings = it.pod.sidecar.saidAt('warn');
  assert.equal(warnings.filter((one) => one.startsWith('could not log in')).length, 1);

  writeFileSync(it.pod.path('jwt'), 'second-jwt\n');
  await it.passes(45);
  assert.deepEqual([it.pod.runs.length, it.pod.isReady, await it.problems()], [1, true, []]);
  assert.ok(it.vault.hasUser(it.pod.file('user') ?? ''));
});

test('the sidecar replaces a revoked token, resumes the new one after a crash, and revokes it at the end', async () => {
  using it = await aPod({ secrets: USER_FILE, logsIn: true });
  it.vault.revokeAll('tokens');
  await it.passes(65);
  assert.deepEqual([it.pod.runs.length, it.pod.file('user')], [1, 'user-2']);
  it.pod.killSidecar();
  await it.passes(30);
  it.vault.revokeAll('tokens');
  assert.equal(it.vault.tokens.size, 2);
  await it.passes(65);
  assert.ok(it.vault.hasUser('user-3'));
  it.pod.sidecar.stop();
  await it.passes(1);
  assert.ok(!it.vault.hasUser('user-3'));
});

test('tokens that are lost at once are replaced ever more slowly', async () => {
  using it = await aPod({ secrets: 'a = secret/data/app#a', logsIn: true });
  for (const path of ['secret/data/app', 'auth/token/lookup-self', 'auth/token/renew-self'])
    it.vault.denied.add(path);
  await it.passes(3_600);
  assert.ok(it.vault.tokens.size > 10 && it.vault.tokens.size < 25, `${it.vault.tokens.size}`);
});

test('after many tokens that have reached their max TTL, a revoked one is still replaced at once', async () => {
  using it = await aPod({ secrets: USER_FILE, logsIn: true }, { token: 600, maxToken: 600 });
  while (it.vault.tokens.size < 12) await it.passes(10);
  it.vault.revokeAll('tokens');
  await it.passes(65);
  assert.ok(it.vault.hasUser(it.pod.file('user') ?? ''));
});

test('without STATE_PATH, too, a secret that is denied does not end the sidecar at its next login', async () => {
  const secrets = `a = secret/data/app#a\n${USER_FILE}`;
  using it = await aPod({ secrets, logsIn: true, environment: { STATE_PATH: '' } });
  it.vault.denied.add('secret/data/app');
  it.vault.revokeAll('tokens');
  await it.passes(100);
  assert.deepEqual(
    [it.pod.runs.length, it.pod.file('user'), await it.problems()],
    [1, 'user-2', ['denied a']],
  );
});

test('earlier tokens leave no timer behind, which would keep their secrets in memory', async () => {
  using it = await aPod({ secrets: USER_FILE, logsIn: true });
  const timersAfterNewLogins = async (logins: number) => {
    for (let done = 0; done < logins; done += 1) {
      it.vault.revokeAll('tokens');
      await it.passes(200);
    }
    return it.clock.pending();
  };
  assert.equal(await timersAfterNewLogins(1), await timersAfterNewLogins(4));
});

test('the first login waits for a Vault that is down, until TIMEOUT', async () => {
  const spec = { secrets: USER_FILE, logsIn: true, environment: { TIMEOUT: '1m' } };
  using it = await aPod(spec, {}, (vault) => {
    vault.isAway = true;
  });
  const unready = it.pod.sidecar.unready();
  await it.passes(55);
  assert.equal(await unready, 'logging in');
  const problem = 'vault-unavailable: could not log in within 1m (TIMEOUT): no answer';
  assert.equal(it.pod.runs[0]?.termination(), problem);
  await it.passes(30);
  it.vault.isAway = false;
  await it.passes(6);
  assert.deepEqual([it.pod.runs.length, it.pod.file('user')], [2, 'user-1']);
});

test('a refusal of the first login is not repeated, and a missing token file is named', async () => {
  const spec = { secrets: USER_FILE, logsIn: true, environment: { ...ONCE, SECRETS_REFRESH: '' } };
  using it = await aPod(spec, {}, (vault) => vault.denied.add(CREDS));
  it.vault.acceptedJwt = 'another';
  const logins = () => it.vault.requests.filter((path) => path === LOGIN).length;
  await it.passes(25);
  assert.equal(logins(), it.pod.runs.length);
  assert.match(it.pod.sidecar.termination() ?? '', /^login-refused: by Vault's clock/);
  rmSync(it.pod.path('jwt'));
  await it.passes(10);
  assert.match(it.pod.sidecar.termination() ?? '', /^login-refused: no service account .*ENOENT/);
  assert.match(
    it.pod.runs[0]?.termination() ?? '',
    messageFor('VaultSecretFailed', 'no-read-rule', 'shop'),
  );
});

test('a sidecar that logs in by itself takes no push', async () => {
  using it = await aPod({ secrets: USER_FILE, logsIn: true });
  assert.equal(await it.pod.sidecar.push(), 'pin-mismatch');
});

test('with REVOKE_ON_EXIT=false the user outlives the sidecar, whose next run keeps using it', async () => {
  using it = await aPod({ secrets: USER_FILE, environment: { REVOKE_ON_EXIT: 'false' } });
  it.pod.sidecar.stop();
  await it.passes(1);
  assert.deepEqual([it.pod.sidecar.end(), it.vault.hasUser('user-1')], [0, true]);
  await it.passes(30);
  assert.deepEqual([it.vault.tokens.size, it.vault.leases.size, it.pod.isReady], [1, 1, true]);
});
