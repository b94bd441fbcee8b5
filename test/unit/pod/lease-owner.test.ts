/** A pod holds one lease for each request. test/simulation/leases.test.ts combines these cases. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseToken } from '../../../src/shared/wire/termination.ts';
import { aPod, CREDS, DATABASE } from '../../support/secrets/started-pod.ts';

const REVOKE = 'auth/token/revoke-self';
const LATE = 'database/creds/late';
const TWO_ROLES = `A = ${CREDS}#username\nB = ${LATE}#username`;
const WAITS = { WAIT_FOR_SECRETS: 'true', POD_UID: 'uid' };
const STATELESS = { KEEP_RENEWING: 'false', STATE_PATH: '' };

for (const [what, environment] of Object.entries({
  sidecar: {},
  'init container without STATE_PATH': STATELESS,
})) {
  test(`a failing ${what} takes no second lease until it has revoked the first`, async () => {
    using rig = await aPod({ env: `A = ${CREDS}#no-such-field`, environment }, {}, (vault) =>
      vault.failing.add(REVOKE),
    );
    await rig.advanceSeconds(100);
    assert.equal(rig.vault.leases.size, 1);
    rig.vault.failing.clear();
    await rig.advanceSeconds(100);
    assert.ok(rig.vault.leases.size > 1);
    assert.deepEqual([rig.vault.users(), rig.vault.validTokens()], [[], []]);
  });
}

for (const [what, env] of Object.entries({
  'one of two roles': TWO_ROLES,
  'a field that a template reads after its lease': `A = {{(secret "${CREDS}").Data.username}}{{(secret "secret/app").Data.data.key}}`,
})) {
  test(`a pod that waits for ${what} takes its first lease once`, async () => {
    using rig = await aPod({ env, environment: WAITS }, {}, (vault) =>
      vault.missingRoles.add(LATE),
    );
    await rig.advanceSeconds(300);
    rig.vault.missingRoles.clear();
    rig.vault.kv.set('app', { key: '' });
    await rig.advanceSeconds(10);
    assert.equal(rig.pod.latestVariables()['A'], 'user-1');
    assert.equal(rig.vault.requests.filter((path) => path === CREDS).length, 1);
  });
}

test('a lease that has aged during the wait is renewed, since a pod without a sidecar has no one else to do that', async () => {
  const environment = { ...WAITS, ...STATELESS };
  using rig = await aPod({ env: TWO_ROLES, environment }, { lease: 600, maxLease: 900 }, (vault) =>
    vault.missingRoles.add(LATE),
  );
  await rig.advanceSeconds(490);
  rig.vault.missingRoles.clear();
  await rig.advanceSeconds(10);
  const ttl = parseToken(rig.pod.runs[0]?.termination() ?? '')?.secretTtlSeconds ?? 0;
  assert.ok(ttl >= 389 && ttl <= 400, String(ttl));
});

test('the next run revokes the lease of a sidecar that was killed while it waited', async () => {
  using rig = await aPod({ env: TWO_ROLES, environment: WAITS }, {}, (vault) =>
    vault.missingRoles.add(LATE),
  );
  rig.pod.killSidecar();
  await rig.advanceSeconds(20);
  assert.deepEqual(rig.vault.users(), ['user-2']);
});

test('the next run completes a revocation that Vault has not confirmed', async () => {
  using rig = await aPod({ env: DATABASE });
  rig.vault.failing.add(REVOKE);
  rig.pod.restartAll(30_000);
  await rig.advanceSeconds(10);
  rig.vault.failing.clear();
  await rig.advanceSeconds(20);
  assert.deepEqual([rig.pod.variables?.['DB_USER'], rig.vault.users()], ['user-2', ['user-2']]);
});

test('a restarted sidecar that replaces one lease and fails at another piles up none', async () => {
  using rig = await aPod({ env: TWO_ROLES, environment: { TIMEOUT: '5s' } });
  rig.vault.missingRoles.add(LATE);
  rig.pod.killSidecar();
  rig.vault.revokeAll('leases');
  await rig.advanceSeconds(105);
  assert.ok(rig.pod.runs.length > 3);
  assert.equal(rig.vault.users().length, 1);
});

test("a lease that can't be used is ended before the next one is taken", async () => {
  using rig = await aPod({ env: DATABASE }, { lease: 200 });
  rig.vault.passwordOf = () => "it's";
  rig.vault.revokeAll('leases');
  for (let checks = 0; checks < 20; checks += 1) {
    await rig.advanceSeconds(31);
    assert.ok(rig.vault.users().length <= 1, rig.vault.users().join());
  }
  assert.ok(rig.vault.leases.size > 3);
});

test("a Job's init container that runs again revokes what the killed sidecar had", async () => {
  using rig = await aPod({ env: DATABASE, environment: { KEEP_RENEWING: 'false' } });
  await rig.advanceSeconds(5);
  assert.deepEqual([rig.pod.runs.length, rig.vault.users()], [2, ['user-2']]);
});
