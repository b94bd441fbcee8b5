import assert from 'node:assert/strict';
import { test } from 'node:test';
import { HANDED_OVER, parseToken } from '../../../../src/shared/wire/termination.ts';
import { aPod, CREDS, DATABASE } from '../../../support/secrets/started-pod.ts';

for (const logsIn of [false, true]) {
  test(`a Job's sidecar renews and revokes what its init container got by ${logsIn ? 'its own login' : 'a push'}`, async () => {
    const spec = { env: DATABASE, restarts: true, isJob: true, logsIn };
    using it = await aPod(spec, { lease: 200, token: 200 });
    await it.passes(1_000);
    const [first, sidecar] = it.pod.runs;
    assert.deepEqual(
      [first?.end(), first?.termination(), first?.saidAt('warn')],
      [0, HANDED_OVER, []],
    );
    const line = 'the sidecar goes on with the token and leases of the init container';
    assert.ok(sidecar?.saidAt('info').includes(line));
    assert.deepEqual([it.vault.tokens.size, it.vault.leases.size, it.pod.appStarts], [1, 1, 1]);
    assert.ok(it.vault.hasUser('user-1'));

    it.pod.killSidecar();
    await it.passes(15);
    assert.match(it.pod.sidecar.saidAt('info').join(), /token and leases of its last run/);
    it.pod.sidecar.stop();
    await it.passes(1);
    assert.ok(!it.vault.hasUser('user-1'));
  });
}

test("a Job's init container fails if it cannot get a secret, and leaves no user behind", async () => {
  using it = await aPod({ env: `A = ${CREDS}#no-such-field`, isJob: true });
  assert.deepEqual([it.pod.runs[0]?.end(), it.vault.hasUser('user-1')], [1, false]);
});

test('an ordinary init container does not continue from the state of an earlier one', async () => {
  using it = await aPod({ env: DATABASE, environment: { KEEP_RENEWING: 'false' } });
  await it.passes(5);
  assert.deepEqual([it.pod.runs.length, it.pod.latestVariables()['DB_USER']], [2, 'user-2']);
  assert.equal(it.vault.tokens.size, 2);
});

for (const [what, env, WRITE_TOKEN, use] of [
  ['the token', 'A = secret/data/app#a', 'true', undefined],
  ['a lease', DATABASE, 'false', 'leases'],
  ['neither the token nor a lease', 'A = secret/data/app#a', 'false', 'none'],
] as const) {
  test(`an ordinary init container tells the controllers that its app has ${what}`, async () => {
    const environment = { KEEP_RENEWING: 'false', STATE_PATH: '', WRITE_TOKEN };
    using it = await aPod({ env, environment });
    const told = parseToken(it.pod.runs[0]?.termination() ?? '');
    assert.deepEqual([told?.accessor, told?.use], ['accessor-1', use]);
  });
}

test('a Job is warned about a database user in its variables only if it outlasts the user', async () => {
  const environment = { RUNS_TO_COMPLETION: 'true' };
  using it = await aPod({ env: DATABASE, isJob: true, environment }, { lease: 200, maxLease: 400 });
  await it.passes(60);
  assert.deepEqual(
    [await it.problems(), it.pod.warnings, it.pod.sidecar.saidAt('warn')],
    [[], [], []],
  );
  await it.passes(400);
  assert.deepEqual(await it.problems(), ['variable-expired DB_USER,DB_PASSWORD']);
});
