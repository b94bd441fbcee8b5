/** What a writer tells the leader about its Secrets, which decides whether workloads are rolled out. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NO_CHANGE } from '../../../src/shared/wire/secret-changes.ts';
import { WriterWorld } from '../../support/writer/writer-world.ts';

const DB = { from: ['secret/db'] };

async function aWriter(world: WriterWorld, entry = {}) {
  world.vault.kv.set('db', { password: 'one' });
  const pod = await world.start({ db: { ...DB, ...entry } });
  return { pod, change: async () => (await pod.changes())?.['shop/db'] };
}

test("a change is reported once the Secret has it, by the API server's clock", async () => {
  using world = new WriterWorld();
  const { pod, change } = await aWriter(world);
  const created = await change();
  assert.equal(created?.isNew, true);

  const time = world.clock.wallClock() + 3_600_000;
  const applied = Promise.withResolvers<void>();
  let requests = 0;
  pod.link = async (to, send) => {
    if (to === 'vault') return await send();
    if (++requests === 2) await applied.promise;
    return { ...(await send()), time };
  };
  world.vault.kv.set('db', { password: 'two' });
  await world.advanceSeconds(60);
  assert.deepEqual([requests, await change()], [2, created]);
  applied.resolve();
  await world.advanceSeconds(0);
  assert.deepEqual(await change(), { changedAt: time, isNew: false });
  assert.equal(await pod.changes({}), undefined, 'a client that does not ask gets no list');
});

test('a restart, an upgrade, a repair and a restore are no change', async () => {
  using world = new WriterWorld();
  const { pod, change } = await aWriter(world);
  world.vault.kv.set('db', { password: 'two' });
  await world.advanceSeconds(60);
  const last = await change();
  assert.equal(last?.isNew, false);
  for (const [what, disturb] of Object.entries({
    restart: () => pod.restart(),
    edit: () => world.api.edit('shop/db', 'kubectl-edit', { values: { password: 'edited' } }),
    deletion: () => world.api.secrets.delete('shop/db'),
    upgrade() {
      world.upgrade({ db: { ...DB, labels: { team: 'shop' } } });
      pod.syncVolume();
      pod.restart();
    },
  })) {
    disturb();
    await world.advanceSeconds(60);
    assert.deepEqual([world.valuesOf('db'), await change()], [{ password: 'two' }, last], what);
  }
});

for (const [password, isChange] of [
  ['one', false],
  ['other', true],
] as const) {
  test(`a takeover of ${isChange ? 'other' : 'equal'} bytes is ${isChange ? 'a' : 'no'} change`, async () => {
    using world = new WriterWorld();
    world.api.edit('shop/db', 'operator', { values: { password } });
    const { change } = await aWriter(world, { takeOver: true });
    const { changedAt = -1, isNew } = (await change()) ?? {};
    assert.deepEqual([changedAt > NO_CHANGE.changedAt, isNew], [isChange, false]);
  });
}

test('a Secret that the writer may no longer get is not reported', async () => {
  using world = new WriterWorld();
  const { pod } = await aWriter(world, { namespaces: ['shop', 'jobs'] });
  world.api.forbidden.add('jobs');
  await world.advanceSeconds(60);
  assert.deepEqual(Object.keys((await pod.changes()) ?? {}), ['shop/db']);
});
