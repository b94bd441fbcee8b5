/** Which tokens our container revokes when it fails or is stopped. A token takes the app's database user with it. */
import assert from 'node:assert/strict';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { Secret } from '../../../src/shared/base/secret.ts';
import { RetryableVaultError } from '../../../src/shared/vault/client/vault-error.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';
import type { ModelPod } from '../../support/secrets/model-pod.ts';
import type { ModelVault } from '../../support/secrets/model-vault.ts';
import { aPod, USER_FILE } from '../../support/secrets/started-pod.ts';

const FIRST = 'hvs.token-1';
const KV = 'a = secret/data/app#a';
const SLOW = 'slow = secret/data/slow#a';
const isFirst = (token: unknown) => token instanceof Secret && token.reveal() === FIRST;

/** No link can replace a folder, so each run of our container fails to write the file `user`. */
function blockUserFile(pod: ModelPod): void {
  rmSync(pod.path('volume/user'));
  mkdirSync(pod.path('volume/user/data'), { recursive: true });
}

function neverAnswerForSlow({ client }: ModelVault): void {
  const { send } = client;
  client.send = (request) =>
    request.path === 'secret/data/slow' ? new Promise(() => {}) : send(request);
}

test("a restarted sidecar that can't write its files leaves the running app its token and user", async () => {
  using rig = await aPod({ secrets: USER_FILE });
  blockUserFile(rig.pod);
  rig.pod.killSidecar();
  await rig.advanceSeconds(15);
  assert.match(rig.pod.sidecar.termination() ?? '', /^write-failed/);
  assert.deepEqual([rig.vault.validTokens(), rig.vault.hasUser('user-1')], [[FIRST], true]);
});

test("if a new token doesn't help and the files can't be written, the app keeps its old token", async () => {
  using rig = await aPod({ secrets: `${KV}\n${USER_FILE}` });
  blockUserFile(rig.pod);
  rig.vault.deletePolicyOf('secret/');
  rig.vault.roleLacks = ['secret/'];
  await rig.advanceSeconds(120);
  assert.match(rig.pod.runs[1]?.termination() ?? '', /^write-failed/);
  assert.deepEqual([rig.vault.tokens.size, rig.vault.validTokens()], [2, [FIRST]]);
});

for (const [REVOKE_ON_EXIT, valid] of [
  ['true', []],
  ['false', [FIRST]],
] as const) {
  test(`a restarted sidecar that is stopped before it has written its files obeys REVOKE_ON_EXIT=${REVOKE_ON_EXIT}`, async () => {
    const spec = {
      secrets: USER_FILE,
      environment: { REVOKE_ON_EXIT, STARTUP_GRACE_PERIOD: '1s' },
    };
    using rig = await aPod(spec, {}, neverAnswerForSlow);
    const annotation = rig.pod.path('annotations/pod.boostport.com/vault-secrets');
    writeFileSync(annotation, `${USER_FILE}\n${SLOW}`);
    rig.pod.killSidecar();
    await rig.advanceSeconds(15);
    rig.pod.sidecar.stop();
    await rig.advanceSeconds(11);
    assert.deepEqual([rig.pod.sidecar.end(), rig.vault.validTokens()], [143, valid]);
  });
}

test('a token that no app has used is revoked at a stop, even with REVOKE_ON_EXIT=false', async () => {
  const spec = { secrets: SLOW, environment: { REVOKE_ON_EXIT: 'false' } };
  using rig = await aPod(spec, {}, neverAnswerForSlow);
  assert.deepEqual(rig.vault.validTokens(), [FIRST]);
  rig.pod.sidecar.stop();
  await rig.advanceSeconds(1);
  assert.deepEqual(rig.vault.validTokens(), []);
});

test("a sidecar does not resume the token that it has revoked, even if Vault can't be asked", async () => {
  using rig = await aPod({ secrets: USER_FILE });
  rig.pod.sidecar.stop();
  await rig.advanceSeconds(1);
  rig.vault.isAway = true;
  await rig.advanceSeconds(30);
  assert.deepEqual([rig.pod.isWaitingForToken, rig.pod.isReady], [true, false]);
});

test('a replaced token stays valid while the app may hold it from TOKEN_FILE', async () => {
  const TOKEN_FILE = new ScratchFolder('token').file('token');
  using rig = await aPod({ secrets: KV, logsIn: true, environment: { TOKEN_FILE } });
  rig.vault.deletePolicyOf('secret/');
  await rig.advanceSeconds(120);
  assert.deepEqual(rig.vault.validTokens(), [FIRST, 'hvs.token-2']);
});

test("a token whose rights Vault can't tell is not replaced by one that may have fewer", async () => {
  using rig = await aPod({ secrets: `${KV}\n${USER_FILE}`, logsIn: true });
  const { send } = rig.vault.client;
  rig.vault.client.send = (request) =>
    request.path === 'sys/capabilities-self' && isFirst(request.token)
      ? Promise.reject(new RetryableVaultError('unreachable', request.name, 'no answer'))
      : send(request);
  rig.vault.deletePolicyOf('secret/');
  rig.vault.roleLacks = ['database/'];
  await rig.advanceSeconds(120);
  assert.ok(rig.vault.tokens.size > 1);
  assert.deepEqual(rig.vault.validTokens(), [FIRST]);
});

test('a sidecar whose token was revoked while it was down logs in at its next start', async () => {
  using rig = await aPod({ secrets: USER_FILE });
  rig.pod.killSidecar();
  rig.vault.revokeAll('tokens');
  await rig.advanceSeconds(30);
  assert.deepEqual([rig.pod.runs.length, rig.pod.file('user')], [2, 'user-2']);
});

test('a new token is tried once after a denial, and not at each later restart', async () => {
  using rig = await aPod({ secrets: KV });
  rig.vault.deletePolicyOf('secret/');
  await rig.advanceSeconds(120);
  rig.pod.killSidecar();
  await rig.advanceSeconds(30);
  assert.deepEqual([rig.pod.runs.length, rig.vault.tokens.size], [3, 2]);
});
