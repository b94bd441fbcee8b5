import assert from 'node:assert/strict';
import { test } from 'node:test';
import { HANDED_OVER, parseToken } from '../../../../src/shared/wire/termination.ts';
import { aPod, CREDS, DATABASE } from '../../../support/secrets/started-pod.ts';

for (const logsIn of [false, true]) {
  test(`a Job's sidecar renews and revokes what its init container got by ${logsIn ? 'its own login' : 'a push'}`, async () => {
    const spec = { env: DATABASE, restarts: true, isJob: true, logsIn };
    using rig = await aPod(spec, { lease: 200, token: 200 });
    await rig.advanceSeconds(1_000);
    const [first, sidecar] = rig.pod.runs;
    assert.deepEqual(
      [first?.end(), first?.termination(), first?.saidAt('warn')],
      [0, HANDED_OVER, []],
    );
    const line = 'the sidecar continues with the token and leases of the init container';
    assert.ok(sidecar?.saidAt('info').includes(line));
    assert.deepEqual([rig.vault.tokens.size, rig.vault.leases.size, rig.pod.appStarts], [1, 1, 1]);
    assert.ok(rig.vault.hasUser('user-1'));

    rig.pod.killSidecar();
    await rig.advanceSeconds(25);
    assert.match(rig.pod.sidecar.saidAt('info').join(), /token and leases of its last run/);
    rig.pod.sidecar.stop();
    await rig.advanceSeconds(1);
    assert.ok(!rig.vault.hasUser('user-1'));
  });
}

test("a Job's init container fails if it cannot get a secret, and leaves no user behind", async () => {
  using rig = await aPod({ env: `A = ${CREDS}#no-such-field`, isJob: true });
  assert.deepEqual([rig.pod.runs[0]?.end(), rig.vault.hasUser('user-1')], [1, false]);
});

test('an ordinary init container does not continue from the state of an earlier one', async () => {
  using rig = await aPod({ env: DATABASE, environment: { KEEP_RENEWING: 'false' } });
  await rig.advanceSeconds(5);
  assert.deepEqual([rig.pod.runs.length, rig.pod.latestVariables()['DB_USER']], [2, 'user-2']);
  assert.equal(rig.vault.tokens.size, 2);
});

for (const [what, env, WRITE_TOKEN, use] of [
  ['the token', 'A = secret/data/app#a', 'true', undefined],
  ['a lease', DATABASE, 'false', 'leases'],
  ['neither the token nor a lease', 'A = secret/data/app#a', 'false', 'none'],
] as const) {
  test(`an ordinary init container tells the controllers that its app has ${what}`, async () => {
    const environment = { KEEP_RENEWING: 'false', STATE_PATH: '', WRITE_TOKEN };
    using rig = await aPod({ env, environment });
    const told = parseToken(rig.pod.runs[0]?.termination() ?? '');
    assert.deepEqual([told?.accessor, told?.use], ['accessor-1', use]);
  });
}

test('a Job is warned about a database user in its variables only if it outlasts the user', async () => {
  const environment = { RUNS_TO_COMPLETION: 'true' };
  using rig = await aPod(
    { env: DATABASE, isJob: true, environment },
    { lease: 200, maxLease: 400 },
  );
  await rig.advanceSeconds(60);
  assert.deepEqual(
    [await rig.problems(), rig.pod.warnings, rig.pod.sidecar.saidAt('warn')],
    [[], [], []],
  );
  await rig.advanceSeconds(400);
  assert.deepEqual(await rig.problems(), ['variable-expired DB_USER,DB_PASSWORD']);
});
