/** A gateway in front of Vault answers in Vault's place. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { VaultClient } from '../../../../../src/shared/vault/client/vault-client.ts';
import { checkAnswer } from '../../../../../src/shared/vault/client/vault-error.ts';
import { aPod, USER_FILE } from '../../../../support/secrets/started-pod.ts';

const OF_KONG = '{"message":"no Route matched with those values","request_id":"6d1f0c2e"}';

function answering(status: number, body: string): VaultClient['send'] {
  return async ({ name, path }) =>
    checkAnswer(name, { status, origin: 'kong', location: undefined, body }, [], path);
}

for (const status of [403, 404]) {
  test(`after a gateway's ${status}, a pod keeps its optional file, its token and its lease`, async () => {
    using rig = await aPod({ secrets: `a [optional] = secret/app#a\n${USER_FILE}` });
    const { pod, vault } = rig;
    const { send } = vault.client;
    vault.client.send = answering(status, OF_KONG);
    await rig.advanceSeconds(600);
    assert.deepEqual([pod.file('a'), pod.isReady], ['one', true]);
    assert.deepEqual(await rig.problems(), ['vault-unavailable a']);

    vault.client.send = send;
    await rig.advanceSeconds(120);
    assert.deepEqual(await rig.problems(), []);
    assert.deepEqual([pod.runs.length, vault.tokens.size, vault.users()], [1, 1, ['user-1']]);
  });
}

test("a gateway's 404 in Vault's format deletes no optional file", async () => {
  using rig = await aPod({ secrets: 'a [optional] = secret/app#a' });
  rig.vault.client.send = answering(404, '{"errors":["Not Found"]}');
  await rig.advanceSeconds(600);
  assert.deepEqual([rig.pod.file('a'), rig.pod.isReady], ['one', true]);
  assert.deepEqual(await rig.problems(), ['vault-unavailable a']);
});
