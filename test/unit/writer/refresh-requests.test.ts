/** The annotation vault-refresh-at on a writer's pod, and how a team waits for the refresh. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SOURCES } from '../../../src/writer/live-secret.ts';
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

test('a removed sources annotation returns only with values that were read afterwards', async () => {
  using world = new WriterWorld();
  world.vault.kv.set('db', { password: 'one' });
  const keys = { 'tls.crt': 'pki/issue/web#certificate common_name=a.test' };
  const pod = await world.start({ db: { ...DB, keys } });
  // Vault's answer with the leaked value is still on its way when the team removes the annotation.
  world.vault.kv.set('db', { password: 'leaked' });
  const late = Promise.withResolvers<void>();
  pod.link = async (to, send) => {
    const answer = await send();
    if (to === 'vault') await late.promise;
    return answer;
  };
  pod.setRefreshAt('12:00');
  world.vault.requests.length = 0;
  await world.advanceSeconds(3);
  assert.deepEqual(world.vault.requests, ['secret/data/db']);
  world.vault.kv.set('db', { password: 'new' });
  world.api.edit('shop/db', 'kubectl-annotate', { annotations: { [SOURCES]: null } });
  const annotated: (string | undefined)[] = [];
  world.api.onChange = (_, { annotations, values }) => {
    if (SOURCES in annotations) annotated.push(values['password']);
  };
  world.vault.isAway = true;
  late.resolve();
  await world.advanceSeconds(120);
  assert.equal(annotated.length, 0);
  world.vault.isAway = false;
  await world.advanceSeconds(60);
  assert.deepEqual([annotated, world.certificatesIssued, await pod.problems()], [['new'], 1, []]);
});

test('a removed sources annotation returns without a change that would start a rollout', async () => {
  using world = new WriterWorld();
  world.vault.kv.set('db', { password: 'one' });
  const pod = await world.start({ db: DB });
  const changes = await pod.changes();
  world.api.edit('shop/db', 'kubectl-annotate', { annotations: { [SOURCES]: null } });
  await world.advanceSeconds(60);
  assert.equal(world.api.secrets.get('shop/db')?.annotations[SOURCES], 'secret/db');
  assert.deepEqual(await pod.changes(), changes);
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
