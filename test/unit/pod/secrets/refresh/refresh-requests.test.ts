/** The annotation vault-refresh-at, in a sidecar. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { test } from 'node:test';
import type { ModelPodSpec } from '../../../../support/secrets/model-pod.ts';
import { aPod, USER_FILE } from '../../../../support/secrets/started-pod.ts';

const KV = 'secret/data/app';

/** A pod that reads its KV secret only once an hour by itself. */
async function anIdlePod(spec: ModelPodSpec = {}) {
  const environment = { SECRETS_REFRESH: '1h', ...spec.environment };
  const it = await aPod({ secrets: `a = ${KV}#a`, refreshAt: '', ...spec, environment });
  it.vault.requests.length = 0;
  return Object.assign(it, {
    reads: () => it.vault.requests.filter((path) => path === KV).length,
    change: (a: string) => it.vault.kv.set('app', { a }),
  });
}

test('a new value updates the files within 3 s, and only looks a lease up', async () => {
  using it = await anIdlePod({ secrets: `a = ${KV}#a\n${USER_FILE}` });
  it.change('two');
  it.pod.setRefreshAt('12:00');
  await it.passes(3);
  assert.deepEqual([it.pod.file('a'), it.pod.file('user')], ['two', 'user-1']);
  await it.passes(300);
  assert.deepEqual(it.vault.requests.toSorted(), [KV, 'sys/leases/lookup']);
  assert.match(it.log(), /vault-refresh-at has changed: refreshing the secrets now/);
});

for (const what of ['leases', 'tokens'] as const) {
  test(`a request replaces a user at once after the pod's ${what} were revoked`, async () => {
    using it = await anIdlePod({ secrets: USER_FILE, logsIn: true });
    it.vault.revokeAll(what);
    it.pod.setRefreshAt('12:00');
    await it.passes(3);
    assert.equal(it.pod.file('user'), 'user-2');
  });
}

test('neither a value from the template nor its removal is a request', async () => {
  using it = await anIdlePod({ refreshAt: 'old' });
  await it.passes(60);
  it.pod.setRefreshAt('');
  await it.passes(60);
  assert.equal(it.reads(), 0);
  it.pod.setRefreshAt('old');
  await it.passes(3);
  assert.equal(it.reads(), 1);
});

for (const [minRefresh, seconds] of [
  ['', 30],
  ['2m', 120],
] as const) {
  test(`a flood gets three reads and then one in ${seconds} s, and its last request is served`, async () => {
    using it = await anIdlePod({ environment: { SECRETS_MIN_REFRESH: minRefresh } });
    for (let second = 0; second < 590; second += 1) {
      it.pod.setRefreshAt(String(second));
      await it.passes(1);
    }
    assert.equal(it.reads(), 3 + Math.floor(590 / seconds));
    it.change('last');
    await it.passes(seconds);
    assert.equal(it.pod.file('a'), 'last');
    assert.match(it.log(), /after a wait/);
  });
}

for (const moment of ['first', 'requested']) {
  test(`a request during the ${moment} read causes another one`, async () => {
    using it = await anIdlePod();
    const answered = Promise.withResolvers<void>();
    const { send } = it.vault.client;
    it.vault.client.send = async (request) => {
      const answer = await send(request);
      if (request.path === KV) await answered.promise;
      return answer;
    };
    if (moment === 'first') it.pod.reboot();
    else it.pod.setRefreshAt('1');
    await it.passes(12);
    assert.equal(it.reads(), 1);
    it.change('two');
    it.pod.setRefreshAt('2');
    await it.passes(3);
    answered.resolve();
    await it.passes(3);
    assert.equal(it.pod.file('a'), 'two');
  });
}

test('a request ends the wait before a failed read is repeated', async () => {
  using it = await anIdlePod({ environment: { SECRETS_REFRESH: '1m' } });
  it.vault.kv.delete('app');
  await it.passes(200);
  for (const reads = it.reads(); it.reads() === reads; ) await it.passes(1);
  it.change('restored');
  it.pod.setRefreshAt('2');
  await it.passes(3);
  assert.equal(it.pod.file('a'), 'restored');
});

test('a restarted sidecar serves a request that it has missed, once, and hears the next one', async () => {
  using it = await anIdlePod();
  it.pod.killSidecar();
  it.change('two');
  it.pod.setRefreshAt('1');
  await it.passes(100);
  assert.deepEqual([it.pod.file('a'), it.reads()], ['two', 1]);
  it.pod.setRefreshAt('2');
  await it.passes(3);
  assert.equal(it.reads(), 2);
});

test('a file that is missing for a moment is no request', async () => {
  using it = await anIdlePod({ refreshAt: 'old' });
  rmSync(it.pod.path('annotations/pod.boostport.com/vault-refresh-at'));
  await it.passes(10);
  it.pod.setRefreshAt('old');
  await it.passes(10);
  assert.equal(it.reads(), 0);
});
