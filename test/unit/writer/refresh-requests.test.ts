/** The annotation vault-refresh-at, on a writer's pod. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { WriterWorld } from '../../support/writer/writer-world.ts';

const DB = { from: ['secret/db'] };

test('a request updates every Secret within 3 s, and issues no certificate', async () => {
  using world = new WriterWorld();
  world.vault.kv.set('db', { password: 'one' });
  const keys = { 'tls.crt': 'pki/issue/web#certificate common_name=a.test' };
  const pod = await world.start({ db: DB, tls: { ...DB, keys } });
  world.vault.kv.set('db', { password: 'two' });
  pod.setRefreshAt('12:00');
  await world.advanceSeconds(3);
  const passwords = ['db', 'tls'].map((name) => world.valuesOf(name)?.['password']);
  assert.deepEqual([passwords, world.certificatesIssued], [['two', 'two'], 1]);
  assert.match(pod.log, /vault-refresh-at has changed/);
});

test('a flood gets three refreshes and then one in 30 s, also with a new list', async () => {
  using world = new WriterWorld();
  world.vault.kv.set('db', { password: 'one' });
  const pod = await world.start({ old: DB });
  world.upgrade({ db: DB });
  pod.syncVolume();
  await world.advanceSeconds(10);
  world.vault.requests.length = 0;
  for (let second = 0; second < 290; second += 1) {
    pod.setRefreshAt(String(second));
    await world.advanceSeconds(1);
  }
  assert.equal(world.vault.requests.filter((path) => path === 'secret/data/db').length, 3 + 9);
});

test('a writer that reads a KV secret does not look up its token', async () => {
  using world = new WriterWorld();
  world.vault.kv.set('app', { a: '1' });
  await world.start({ app: { from: ['secret/data/app'] } });
  await world.advanceSeconds(60);
  world.vault.requests.length = 0;
  await world.advanceSeconds(600);
  assert.deepEqual([...new Set(world.vault.requests)], ['secret/data/app']);
});
