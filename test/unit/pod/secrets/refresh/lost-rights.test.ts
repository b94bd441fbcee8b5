import assert from 'node:assert/strict';
import { test } from 'node:test';
import { adviceFor } from '../../../../support/messages.ts';
import type { ModelVault } from '../../../../support/secrets/model-vault.ts';
import { aPod, USER_FILE } from '../../../../support/secrets/started-pod.ts';

const KV = 'a = secret/data/app#a';
const OTHER = 'b = secret/data/other#b';
const putOther = ({ kv }: ModelVault) => void kv.set('other', { b: 'one' });
const BOTH = `${KV}\n${USER_FILE}`;
const [FIRST, SECOND] = ['hvs.token-1', 'hvs.token-2'];

for (const logsIn of [true, false]) {
  const pod = logsIn ? 'a pod with vault-role' : 'a pod with an AppRole';
  const runs = logsIn ? 1 : 2;

  test(`${pod} gets a new token when its role has another policy, gives no advice, and revokes the unused one`, async () => {
    using rig = await aPod({ secrets: `${KV}\n${OTHER}`, logsIn }, {}, putOther);
    rig.vault.deletePolicyOf('secret/');
    rig.vault.kv.set('app', { a: 'two' });
    await rig.advanceSeconds(90);
    assert.deepEqual(
      [rig.pod.file('a'), rig.pod.runs.length, rig.pod.isReady],
      ['two', runs, true],
    );
    assert.deepEqual([rig.vault.tokens.size, rig.vault.validTokens()], [2, [SECOND]]);
    assert.deepEqual(rig.pod.warnings, []);
    assert.doesNotMatch(rig.log(), /advice|hvs\.token/);
  });

  for (const [what, spec] of [
    ['its leases', { secrets: BOTH }],
    ['the token', { secrets: KV, environment: { WRITE_TOKEN: 'true' } }],
  ] as const) {
    test(`${pod} whose app may hold ${what} revokes the old token only at its end, even after a crash`, async () => {
      using rig = await aPod({ ...spec, logsIn });
      rig.vault.deletePolicyOf('secret/');
      await rig.advanceSeconds(300);
      rig.pod.killSidecar();
      await rig.advanceSeconds(30);
      assert.deepEqual(rig.vault.validTokens(), [FIRST, SECOND]);
      rig.pod.sidecar.stop();
      await rig.advanceSeconds(1);
      assert.deepEqual(rig.vault.validTokens(), []);
    });
  }

  test(`${pod} revokes a token that it has replaced near its max TTL when it ends`, async () => {
    using rig = await aPod({ secrets: USER_FILE, logsIn }, { token: 600, maxToken: 600 });
    await rig.advanceSeconds(500);
    assert.deepEqual(rig.vault.validTokens(), [FIRST, SECOND]);
    rig.pod.sidecar.stop();
    await rig.advanceSeconds(1);
    assert.deepEqual(rig.vault.validTokens(), []);
  });

  for (const [what, roleLacks] of [
    ['is denied the same', ['secret/']],
    ['would lose another secret', ['database/']],
  ] as const) {
    test(`${pod} keeps its token and leases for hours if a new token ${what}`, async () => {
      using rig = await aPod({ secrets: `${BOTH}\n${OTHER}`, logsIn }, {}, putOther);
      rig.vault.deletePolicyOf('secret/');
      rig.vault.roleLacks = roleLacks;
      await rig.advanceSeconds(2 * 3_600);
      assert.deepEqual([rig.vault.validTokens(), rig.vault.leases.size], [[FIRST], 1]);
      assert.deepEqual([rig.pod.runs.length, rig.pod.isReady], [runs, true]);
      assert.deepEqual(await rig.problems(), ['denied a,b']);
      const logins = rig.vault.tokens.size - 1;
      assert.ok(logsIn ? logins >= 10 && logins <= 18 : logins === 1, `${logins}`);
    });
  }
}

test('a pod with vault-role finds a policy that its role gets long after the denial began', async () => {
  using rig = await aPod({ secrets: KV, logsIn: true });
  rig.vault.deletePolicyOf('secret/');
  rig.vault.roleLacks = ['secret/'];
  await rig.advanceSeconds(3_600);
  rig.vault.roleLacks = [];
  await rig.advanceSeconds(630);
  assert.deepEqual([await rig.problems(), rig.vault.validTokens().length], [[], 1]);
});

test('a pod with vault-role whose new login is refused keeps its token, and gives its advice', async () => {
  using rig = await aPod({ secrets: BOTH, logsIn: true });
  rig.vault.deletePolicyOf('secret/');
  rig.vault.acceptedJwt = 'another';
  await rig.advanceSeconds(90);
  assert.deepEqual([await rig.problems(), rig.vault.hasUser('user-1')], [['denied a'], true]);
});

test('a sidecar that gets no push continues with its old token, and does not exit again', async () => {
  using rig = await aPod({ secrets: BOTH });
  rig.vault.deletePolicyOf('secret/');
  rig.pod.hasController = false;
  await rig.advanceSeconds(120);
  assert.deepEqual([rig.pod.isReady, await rig.problems()], [true, ['denied a']]);
  await rig.advanceSeconds(2 * 3_600);
  assert.deepEqual([rig.pod.runs.length, rig.vault.hasUser('user-1')], [2, true]);
});

test('a sidecar does not exit for one denied path, or without STATE_PATH, and says when to recreate the pod', async () => {
  using one = await aPod({ secrets: KV });
  one.vault.denied.add('secret/data/app');
  using stateless = await aPod({ secrets: KV, environment: { STATE_PATH: '' } });
  stateless.vault.deletePolicyOf('secret/');
  for (const rig of [one, stateless]) {
    await rig.advanceSeconds(600);
    assert.deepEqual([rig.pod.runs.length, rig.vault.tokens.size], [1, 1]);
    assert.ok(rig.warned(adviceFor('VaultSecretStale', 'denied')));
  }
});
