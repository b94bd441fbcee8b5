import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  answering,
  count,
  type OwnTokenRig,
  ownTokenRig,
  statusOf,
} from '../../../../support/vault/own-token-rig.ts';

test('S30 the token of a login is renewed as long as Vault grants its full TTL', async () => {
  const rig = ownTokenRig({ source: 'approle', seconds: 20 });
  await rig.advanceMs(60_000);
  assert.equal(rig.start.outcome, 'ready');
  assert.deepEqual([rig.askedAt('log-in').length, rig.askedAt('renew').length], [1, 6]);
  assert.deepEqual([statusOf(rig), rig.isGood()], ['valid', true]);
});

test('S30 when a renewal grants less than before, is the last, or is refused, another login follows in time', async () => {
  const shorter = { auth: { lease_duration: 8, renewable: true } };
  const refusal = { errors: ['lease is not renewable'] };
  for (const [status, answer] of [
    [200, shorter],
    [200, { auth: { lease_duration: 20, renewable: false } }],
    [400, refusal],
    [403, { errors: ['permission denied'] }],
  ] as const) {
    const rig = ownTokenRig({ source: 'approle', seconds: 20 });
    await rig.advanceMs(0);
    const first = rig.keeper.token();
    answering(/renew-self$/, status, answer)(rig.vault);
    await rig.advanceMs(20_000);
    assert.equal(rig.askedAt('log-in').length, 2, `after ${status}`);
    assert.notEqual(rig.keeper.token(), first);
    assert.deepEqual([statusOf(rig), count(rig, 'lost')], ['valid', 0]);
  }
});

test('S30 a denied renewal is no failure with a service account, whose token may just have expired', async () => {
  const rig = ownTokenRig({ source: 'kubernetes', seconds: 20 });
  const tokens = [rig.newToken(), rig.newToken()];
  answering(/renew-self$/, 403, { errors: ['permission denied'] })(rig.vault);
  for (const token of tokens) {
    const auth = { client_token: token, accessor: 'a', lease_duration: 20, renewable: true };
    answering(/login$/, 200, { auth })(rig.vault);
    await rig.advanceMs(6_000);
    assert.equal(rig.keeper.token()?.reveal(), token);
  }
  assert.deepEqual(
    [statusOf(rig), count(rig, 'renewal-failed'), count(rig, 'lost')],
    ['valid', 0, 0],
  );
});

test('S30 the token of a login need not be renewable', async () => {
  const batch = { policies: ['x'], renewable: false, ttl: 20, creation_ttl: 20 };
  const body = { data: batch };
  const rig = ownTokenRig({ source: 'approle', before: answering(/lookup-self$/, 200, body) });
  await rig.advanceMs(15_000);
  assert.deepEqual([rig.start.outcome, rig.askedAt('renew').length], ['ready', 0]);
  assert.deepEqual(rig.askedAt('log-in').slice(1), [rig.clock.now() - 5_000]);
});

test('S30 if the token of a login is revoked, another login follows at once', async () => {
  const rig = ownTokenRig({ source: 'approle', seconds: 3_600 });
  await rig.advanceMs(5_000);
  rig.revoke();
  rig.keeper.recheck();
  await rig.advanceMs(0);
  assert.deepEqual([statusOf(rig), rig.isGood(), count(rig, 'lost')], ['valid', true, 1]);
});

test('S30 if the token of a login expires while Vault is unavailable, another login follows afterwards', async () => {
  const rig = ownTokenRig({ source: 'approle', seconds: 20 });
  await rig.advanceMs(0);
  rig.vault.server.seal();
  await rig.advanceMs(600_000);
  assert.equal(statusOf(rig), 'expired');
  const logins = rig.askedAt('log-in').length;
  assert.ok(logins < 200, `${logins} logins in ten minutes`);
  rig.vault.server.unseal();
  await rig.advanceMs(5_000);
  assert.deepEqual([statusOf(rig), rig.isGood()], ['valid', true]);
});

test('S30 a rejected secret_id is sent once an hour, so that it does not lock the role, and a new one soon', async () => {
  const rig = ownTokenRig({ source: 'approle', firstSecretId: 'wrong' });
  await rig.advanceMs(3_500_000);
  assert.deepEqual([rig.start.outcome, statusOf(rig)], [undefined, 'invalid']);
  assert.equal(rig.askedAt('log-in').length, 1);
  assert.equal(count(rig, 'not-obtained'), 1);
  assert.match(rig.keeper.status().reason, /write a new secret_id to \/run\/secret-id \(/);
  await rig.advanceMs(200_000);
  assert.equal(rig.askedAt('log-in').length, 2);
  rig.writeSecretId(undefined);
  await rig.advanceMs(60_000);
  rig.writeSecretId(rig.newSecretId());
  await rig.advanceMs(30_000);
  assert.deepEqual([rig.start.outcome, statusOf(rig)], ['ready', 'valid']);
});

test('S30 a login that is refused for another reason than its secret_id is retried soon', async () => {
  const text = 'source address "10.0.0.7" unauthorized through CIDR restrictions on the secret ID';
  const body = { errors: [text] };
  const rig = ownTokenRig({ source: 'approle', before: answering(/login$/, 400, body, 2) });
  await rig.advanceMs(10_000);
  assert.deepEqual([rig.start.outcome, statusOf(rig)], ['ready', 'valid']);
});

/** Gives the role of the keeper's logins these policies from now on. */
function grant({ vault }: OwnTokenRig, ...policies: string[]): void {
  vault.asRoot('POST', 'auth/approle/role/kubernetes-vault', { token_policies: policies });
}

test('S14 after a denied request the controller logs in again, for policies that were added since', async () => {
  const rig = ownTokenRig({ source: 'approle', seconds: 3_600 });
  await rig.advanceMs(0);
  const first = rig.keeper.token();
  grant(rig, 'kubernetes-vault', 'added');
  rig.keeper.denied();
  await rig.advanceMs(0);
  assert.notEqual(rig.keeper.token(), first);
  assert.deepEqual([rig.isGood(), count(rig, 'accepted')], [true, 2]);
});

test('S14 a login without new policies changes nothing, and its token is revoked', async () => {
  const rig = ownTokenRig({ source: 'approle', seconds: 3_600 });
  await rig.advanceMs(0);
  const first = rig.keeper.token();
  rig.keeper.denied();
  await rig.advanceMs(0);
  assert.deepEqual([rig.keeper.token(), count(rig, 'accepted')], [first, 1]);
  const paths = rig.vault.requests.map(({ path }) => path);
  assert.equal(paths.filter((path) => path === 'auth/token/revoke-self').length, 1);
});

test('S14 repeatedly denied requests cause one login a minute at most', async () => {
  const rig = ownTokenRig({ source: 'approle', seconds: 3_600 });
  await rig.advanceMs(0);
  for (let second = 0; second < 300; second += 1) {
    rig.keeper.denied();
    await rig.advanceMs(1_000);
  }
  assert.equal(rig.askedAt('log-in').length, 1 + 5);
});

test('S14 a used secret_id is not tried for new policies again and again', async () => {
  const rig = ownTokenRig({ source: 'approle', seconds: 3_600 });
  await rig.advanceMs(0);
  rig.writeSecretId('used-up');
  for (let minute = 0; minute < 39; minute += 1) {
    rig.keeper.denied();
    await rig.advanceMs(60_000);
  }
  assert.equal(rig.askedAt('log-in').length, 1 + 1);
  assert.deepEqual([statusOf(rig), rig.isGood()], ['valid', true]);
});

test('S30 a login for new policies becomes the one that is needed if the token is lost meanwhile', async () => {
  const rig = ownTokenRig({ source: 'approle', seconds: 3_600 });
  await rig.advanceMs(2_000);
  rig.revoke();
  rig.keeper.denied();
  await rig.advanceMs(0);
  assert.deepEqual([statusOf(rig), rig.isGood()], ['valid', true]);
});

test('a configured token is checked when a request is denied, and stays in use', async () => {
  const rig = ownTokenRig({ source: 'fixed', seconds: 3_600 });
  await rig.advanceMs(2_000);
  const before = rig.askedAt('look-up').length;
  rig.keeper.denied();
  await rig.advanceMs(0);
  assert.deepEqual([rig.askedAt('look-up').length - before, statusOf(rig)], [1, 'valid']);
});
