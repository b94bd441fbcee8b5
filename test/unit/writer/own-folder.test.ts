import assert from 'node:assert/strict';
import { test } from 'node:test';
import { WriterWorld } from '../../support/writer/writer-world.ts';

test("in an entry, ./ is the folder of the writer's namespace", async () => {
  using world = new WriterWorld();
  world.vault.kv.set('apps/shop/db', { password: 'one' });
  const keys = { line: './db#password', template: '{{ (secret "./db").Data.data.password }}' };
  await world.start({ db: { from: ['./db'], keys } });
  assert.deepEqual(world.valuesOf('db'), { password: 'one', line: 'one', template: 'one' });
});
