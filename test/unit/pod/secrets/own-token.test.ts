import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { virtualPod } from '../../../support/init/virtual-pod.ts';
import { aPod } from '../../../support/secrets/started-pod.ts';

const TOKEN = 'auth/token/lookup-self#id';

for (const logsIn of [false, true]) {
  test(`after ${logsIn ? 'its own login' : 'a push'}, the app always has a valid token, in a file and in a variable`, async () => {
    const spec = {
      secrets: `token = ${TOKEN}`,
      env: `VAULT_TOKEN = ${TOKEN}`,
      restarts: true,
      logsIn,
    };
    using rig = await aPod(spec, { token: 600, maxToken: 1_200 });
    for (let seconds = 0; seconds < 3_000; seconds += 20) {
      await rig.advanceSeconds(20);
      for (const token of [rig.pod.file('token'), rig.pod.variables?.['VAULT_TOKEN']])
        assert.ok(
          (rig.vault.tokens.get(token ?? '')?.endsAt ?? 0) > rig.clock.now(),
          `after ${seconds} s`,
        );
    }
  });
}

test('a token that lasts causes no warning, and a revoked one is replaced', async () => {
  using rig = await aPod({ secrets: `token = ${TOKEN}`, env: `VAULT_TOKEN = ${TOKEN}` });
  const first = rig.pod.file('token') ?? '';
  rig.pod.killSidecar();
  await rig.advanceSeconds(1_000);
  assert.deepEqual(
    [rig.pod.file('token'), rig.pod.warnings, rig.pod.sidecar.saidAt('warn')],
    [first, [], []],
  );
  rig.vault.revokeAll('tokens');
  await rig.advanceSeconds(400);
  assert.notEqual(rig.pod.file('token'), first);
  assert.partialDeepStrictEqual(await rig.pod.problems(), [{ reason: 'variable-expired' }]);
});

test('a template gets the CA that came with the push', async () => {
  using rig = await aPod({ secrets: `token = ${TOKEN}` });
  const { clock, vault, pod } = rig;
  const environment = {
    VAULT_SECRETS: 'ca = {{ env "VAULT_CACERT_BYTES" }}',
    CREDENTIALS_PATH: pod.path(''),
  };
  virtualPod({ clock, vault: vault.client, environment, ca: 'the CA' }).logIn(vault.logIn());
  await rig.advanceSeconds(1);
  assert.equal(readFileSync(pod.path('ca'), 'utf8'), 'the CA');
});
