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
    using it = await aPod({ env: `A = ${CREDS}#no-such-field`, environment }, {}, (vault) =>
      vault.failing.add(REVOKE),
    );
    await it.passes(100);
    assert.equal(it.vault.leases.size, 1);
    it.vault.failing.clear();
    await it.passes(100);
    assert.ok(it.vault.leases.size > 1);
    assert.deepEqual([it.vault.users(), it.vault.validTokens()], [[], []]);
  });
}

for (const [what, env] of Object.entries({
  'one of two roles': TWO_ROLES,
  'a field that a template reads after its lease': `A = {{(secret "${CREDS}").Data.username}}{{(secret "secret/app").Data.data.key}}`,
})) {
  test(`a pod that waits for ${what} takes its first lease once`, async () => {
    using it = await aPod({ env, environment: WAITS }, {}, (vault) => vault.missingRoles.add(LATE));
    await it.passes(300);
    it.vault.missingRoles.clear();
    it.vault.kv.set('app', { key: '' });
    await it.passes(10);
    assert.equal(it.pod.latestVariables()['A'], 'user-1');
    assert.equal(it.vault.requests.filter((path) => path === CREDS).length, 1);
  });
}

test('a lease that has aged during the wait is renewed, since a pod without a sidecar has no one else to do that', async () => {
  const environment = { ...WAITS, ...STATELESS };
  using it = await aPod({ env: TWO_ROLES, environment }, { lease: 600, maxLease: 900 }, (vault) =>
    vault.missingRoles.add(LATE),
  );
  await it.passes(490);
  it.vault.missingRoles.clear();
  await it.passes(10);
  const ttl = parseToken(it.pod.runs[0]?.termination() ?? '')?.secretTtlSeconds ?? 0;
  assert.ok(ttl >= 389 && ttl <= 400, String(ttl));
});

test('the next run revokes the lease of a sidecar that was killed while it waited', async () => {
  using it = await aPod({ env: TWO_ROLES, environment: WAITS }, {}, (vault) =>
    vault.missingRoles.add(LATE),
  );
  it.pod.killSidecar();
  await it.passes(20);
  assert.deepEqual(it.vault.users(), ['user-2']);
});

test('the next run completes a revocation that Vault has not confirmed', async () => {
  using it = await aPod({ env: DATABASE });
  it.vault.failing.add(REVOKE);
  it.pod.restartAll(30_000);
  await it.passes(10);
  it.vault.failing.clear();
  await it.passes(20);
  assert.deepEqual([it.pod.variables?.['DB_USER'], it.vault.users()], ['user-2', ['user-2']]);
});

test('a restarted sidecar that replaces one lease and fails at another piles up none', async () => {
  using it = await aPod({ env: TWO_ROLES, environment: { TIMEOUT: '5s' } });
  it.vault.missingRoles.add(LATE);
  it.pod.killSidecar();
  it.vault.revokeAll('leases');
  await it.passes(105);
  assert.ok(it.pod.runs.length > 3);
  assert.equal(it.vault.users().length, 1);
});

test("a lease that can't be used is ended before the next one is taken", async () => {
  using it = await aPod({ env: DATABASE }, { lease: 200 });
  it.vault.passwordOf = () => "it's";
  it.vault.revokeAll('leases');
  for (let checks = 0; checks < 20; checks += 1) {
    await it.passes(31);
    assert.ok(it.vault.users().length <= 1, it.vault.users().join());
  }
  assert.ok(it.vault.leases.size > 3);
});

test("a Job's init container that runs again revokes what the killed sidecar had", async () => {
  using it = await aPod({ env: DATABASE, environment: { KEEP_RENEWING: 'false' } });
  await it.passes(5);
  assert.deepEqual([it.pod.runs.length, it.vault.users()], [2, ['user-2']]);
});
