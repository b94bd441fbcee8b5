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
    using rig = await aPod(spec, lifetimes, (vault) => {
      vault.issuesBatchTokens = isBatch;
    });
    for (let seconds = 0; seconds < 2 * 3_600; seconds += 10) {
      await rig.advanceSeconds(10);
      const works = rig.vault.hasUser(rig.pod.variables?.['DB_USER'] ?? '');
      assert.ok(works && rig.pod.isReady, `after ${seconds} s`);
    }
    assert.equal(rig.pod.runs.length, 1);
    assert.ok(rig.vault.tokens.size >= 4 && rig.vault.tokens.size <= 25);
    assert.equal(rig.vault.leases.size, rig.vault.tokens.size);
    assert.ok(rig.pod.appStarts <= rig.vault.leases.size);
    assert.deepEqual(rig.pod.sidecar.saidAt('warn'), []);
    assert.doesNotMatch(rig.log(), /hvs\.token|first-jwt/);
  });
}

test('a new login replaces the token file, and restarts no app whose secrets are the same', async () => {
  const environment = { WRITE_TOKEN: 'true' };
  const spec = { env: 'A = secret/data/app#a', restarts: true, logsIn: true, environment };
  using rig = await aPod(spec, { token: 20, maxToken: 20 });
  await rig.advanceSeconds(300);
  assert.equal(rig.pod.appStarts, 1);
  const { clientToken } = JSON.parse(rig.pod.file('vault-token') ?? '');
  assert.equal(clientToken, [...rig.vault.tokens.keys()].at(-1));

  // Several logins fall into the time of this restart.
  rig.vault.kv.set('app', { a: 'two' });
  await rig.advanceSeconds(1_200);
  assert.deepEqual([rig.pod.appStarts, rig.pod.variables], [2, { A: 'two' }]);
});

test('while a new login is refused, the sidecar stays, and then takes the new token of the service account', async () => {
  using rig = await aPod({ secrets: USER_FILE, logsIn: true }, { token: 600, maxToken: 600 });
  rig.vault.acceptedJwt = 'second-jwt';
  await rig.advanceSeconds(560);
  assert.deepEqual([rig.pod.isReady, rig.vault.hasUser(rig.pod.file('user') ?? '')], [true, true]);
  await rig.advanceSeconds(100);
  assert.equal(rig.pod.isReady, false);
  const warnings = rig.pod.sidecar.saidAt('warn');
  assert.equal(warnings.filter((one) => one.startsWith('could not log in')).length, 1);

  writeFileSync(rig.pod.path('jwt'), 'second-jwt\n');
  await rig.advanceSeconds(45);
  assert.deepEqual([rig.pod.runs.length, rig.pod.isReady, await rig.problems()], [1, true, []]);
  assert.ok(rig.vault.hasUser(rig.pod.file('user') ?? ''));
});

test('the sidecar replaces a revoked token, resumes the new one after a crash, and revokes it at the end', async () => {
  using rig = await aPod({ secrets: USER_FILE, logsIn: true });
  rig.vault.revokeAll('tokens');
  await rig.advanceSeconds(65);
  assert.deepEqual([rig.pod.runs.length, rig.pod.file('user')], [1, 'user-2']);
  rig.pod.killSidecar();
  await rig.advanceSeconds(30);
  rig.vault.revokeAll('tokens');
  assert.equal(rig.vault.tokens.size, 2);
  await rig.advanceSeconds(65);
  assert.ok(rig.vault.hasUser('user-3'));
  rig.pod.sidecar.stop();
  await rig.advanceSeconds(1);
  assert.ok(!rig.vault.hasUser('user-3'));
});

test('tokens that are lost at once are replaced ever more slowly', async () => {
  using rig = await aPod({ secrets: 'a = secret/data/app#a', logsIn: true });
  for (const path of ['secret/data/app', 'auth/token/lookup-self', 'auth/token/renew-self'])
    rig.vault.denied.add(path);
  await rig.advanceSeconds(3_600);
  assert.ok(rig.vault.tokens.size > 10 && rig.vault.tokens.size < 25, `${rig.vault.tokens.size}`);
});

test('after many tokens that have reached their max TTL, a revoked one is still replaced at once', async () => {
  using rig = await aPod({ secrets: USER_FILE, logsIn: true }, { token: 600, maxToken: 600 });
  while (rig.vault.tokens.size < 12) await rig.advanceSeconds(10);
  rig.vault.revokeAll('tokens');
  await rig.advanceSeconds(65);
  assert.ok(rig.vault.hasUser(rig.pod.file('user') ?? ''));
});

test('without STATE_PATH, too, a secret that is denied does not end the sidecar at its next login', async () => {
  const secrets = `a = secret/data/app#a\n${USER_FILE}`;
  using rig = await aPod({ secrets, logsIn: true, environment: { STATE_PATH: '' } });
  rig.vault.denied.add('secret/data/app');
  rig.vault.revokeAll('tokens');
  await rig.advanceSeconds(100);
  assert.deepEqual(
    [rig.pod.runs.length, rig.pod.file('user'), await rig.problems()],
    [1, 'user-2', ['denied a']],
  );
});

test('earlier tokens leave no timer behind, which would keep their secrets in memory', async () => {
  using rig = await aPod({ secrets: USER_FILE, logsIn: true });
  const timersAfterNewLogins = async (logins: number) => {
    for (let done = 0; done < logins; done += 1) {
      rig.vault.revokeAll('tokens');
      await rig.advanceSeconds(200);
    }
    return rig.clock.pending();
  };
  assert.equal(await timersAfterNewLogins(1), await timersAfterNewLogins(4));
});

test('the first login waits for a Vault that is down, until TIMEOUT', async () => {
  const spec = { secrets: USER_FILE, logsIn: true, environment: { TIMEOUT: '1m' } };
  using rig = await aPod(spec, {}, (vault) => {
    vault.isAway = true;
  });
  const unready = rig.pod.sidecar.unready();
  await rig.advanceSeconds(55);
  assert.equal(await unready, 'logging in');
  const problem = 'vault-unavailable: could not log in within 1m (TIMEOUT): no answer';
  assert.equal(rig.pod.runs[0]?.termination(), problem);
  await rig.advanceSeconds(30);
  rig.vault.isAway = false;
  await rig.advanceSeconds(6);
  assert.deepEqual([rig.pod.runs.length, rig.pod.file('user')], [2, 'user-1']);
});

test('a refusal of the first login is not repeated, and a missing token file is named', async () => {
  const spec = { secrets: USER_FILE, logsIn: true, environment: { ...ONCE, SECRETS_REFRESH: '' } };
  using rig = await aPod(spec, {}, (vault) => vault.denied.add(CREDS));
  rig.vault.acceptedJwt = 'another';
  const logins = () => rig.vault.requests.filter((path) => path === LOGIN).length;
  await rig.advanceSeconds(25);
  assert.equal(logins(), rig.pod.runs.length);
  assert.match(rig.pod.sidecar.termination() ?? '', /^login-refused: by Vault's clock/);
  rmSync(rig.pod.path('jwt'));
  await rig.advanceSeconds(10);
  assert.match(rig.pod.sidecar.termination() ?? '', /^login-refused: no service account .*ENOENT/);
  assert.match(
    rig.pod.runs[0]?.termination() ?? '',
    messageFor('VaultSecretFailed', 'no-read-rule', 'shop'),
  );
});

test('a sidecar that logs in by itself takes no push', async () => {
  using rig = await aPod({ secrets: USER_FILE, logsIn: true });
  assert.equal(await rig.pod.sidecar.push(), 'pin-mismatch');
});

test('with REVOKE_ON_EXIT=false the user outlives the sidecar, whose next run keeps using it', async () => {
  using rig = await aPod({ secrets: USER_FILE, environment: { REVOKE_ON_EXIT: 'false' } });
  rig.pod.sidecar.stop();
  await rig.advanceSeconds(1);
  assert.deepEqual([rig.pod.sidecar.end(), rig.vault.hasUser('user-1')], [0, true]);
  await rig.advanceSeconds(30);
  assert.deepEqual([rig.vault.tokens.size, rig.vault.leases.size, rig.pod.isReady], [1, 1, true]);
});
