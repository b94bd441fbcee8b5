import assert from 'node:assert/strict';
import { test } from 'node:test';
import { aPod, CREDS } from '../../../../support/secrets/started-pod.ts';

for (const spec of [
  { env: 'KEY = secret/app#a' },
  { env: 'KEY [optional] = secret/app#a' },
  { env: 'a, b = secret/app' },
  { secrets: 'key = secret/app#a' },
]) {
  test(`a new pod with ${JSON.stringify(spec)} waits until a null field has a value`, async () => {
    const waiting = { ...spec, environment: { WAIT_FOR_SECRETS: 'true' } };
    using rig = await aPod(waiting, {}, ({ kv }) => kv.set('app', { a: null, b: 'one' }));
    assert.equal(rig.pod.appStarts, 0);
    assert.match(rig.log(), /the field \\"a\\" of secret\/app is null: set it to a value/);
    rig.vault.kv.set('app', { a: '', b: 'one' });
    await rig.advanceSeconds(30);
    assert.deepEqual([rig.pod.runs.length, rig.pod.appStarts], [1, 1]);
  });
}

test('a running pod keeps the last value of a null field, also through a restart of the sidecar', async () => {
  using rig = await aPod({ env: 'KEY = secret/app#a', secrets: 'key = secret/app#a' });
  const { pod } = rig;
  rig.vault.kv.set('app', { a: null });
  for (const _ of ['before', 'after']) {
    await rig.advanceSeconds(100);
    assert.deepEqual([pod.file('key'), pod.latestVariables()], ['one', { KEY: 'one' }]);
    assert.deepEqual([await rig.problems(), pod.isReady], [['unusable key,KEY'], true]);
    pod.killSidecar();
  }
});

test('a null field of another engine than KV is empty, because nobody can set it', async () => {
  using rig = await aPod({ secrets: `host = ${CREDS}#host` }, {}, ({ client }) => {
    const { send } = client;
    client.send = async (request) => (await send(request)).replace('"host":"db"', '"host":null');
  });
  assert.deepEqual([rig.pod.file('host'), rig.pod.appStarts], ['', 1]);
});
