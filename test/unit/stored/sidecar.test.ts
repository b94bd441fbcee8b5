/** A sidecar whose image has changed finds the volumes that an earlier version has filled. */
import assert from 'node:assert/strict';
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { test } from 'node:test';
import { ModelPod } from '../../support/secrets/model-pod.ts';
import { ModelVault } from '../../support/secrets/model-vault.ts';
import { CREDS, DATABASE, USER_FILE } from '../../support/secrets/started-pod.ts';
import { storedYaml } from '../../support/stored.ts';
import { virtualClock } from '../../support/virtual-clock.ts';

function restoreVolumes(pod: ModelPod): void {
  const { files, links } = storedYaml('sidecar.yaml');
  for (const [name, text] of Object.entries<string>(files)) {
    mkdirSync(dirname(pod.path(name)), { recursive: true });
    writeFileSync(pod.path(name), text);
  }
  for (const [name, target] of Object.entries<string>(links)) symlinkSync(target, pod.path(name));
}

test('a sidecar continues with the stored token, lease and values, even while Vault is down', async () => {
  const clock = virtualClock();
  const vault = new ModelVault(clock);
  const { token } = vault.logIn();
  await vault.client.send({ name: 'create the stored user', method: 'GET', path: CREDS, token });
  await clock.advanceAsync(80_000);
  vault.isAway = true;
  using pod = new ModelPod(clock, vault, {
    env: `${DATABASE}\nA = secret/data/app#a`,
    secrets: `b = secret/data/app#b\n${USER_FILE}`,
    environment: { SECRETS_REFRESH: '1m' },
    beforeStart: restoreVolumes,
  });
  await clock.advanceAsync(10_000);
  const database = { DB_USER: 'user-1', DB_PASSWORD: 'password-of-user-1' };
  assert.deepEqual(
    { isReady: pod.isReady, variables: pod.latestVariables(), b: pod.file('b') },
    { isReady: true, variables: { ...database, A: 'two' }, b: 'two' },
  );
  // The stored state says that A has changed since the app started.
  assert.deepEqual(await pod.problems(), [
    { reason: 'variable-outdated', names: ['A'], time: Date.parse('2026-01-01T00:00:53Z') },
  ]);

  vault.isAway = false;
  vault.kv.set('app', { a: 'two', b: 'three' });
  // The token and the lease would each end after an hour.
  await clock.advanceAsync(2 * 3_600_000);
  assert.deepEqual(
    {
      tokens: [...vault.tokens.keys()],
      users: vault.users(),
      user: pod.file('user'),
      b: pod.file('b'),
    },
    { tokens: ['hvs.token-1'], users: ['user-1'], user: 'user-1', b: 'three' },
  );
});
