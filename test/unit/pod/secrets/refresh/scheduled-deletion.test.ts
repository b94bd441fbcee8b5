import assert from 'node:assert/strict';
import { test } from 'node:test';
import { deletionWarningAt } from '../../../../../src/shared/wire/life.ts';
import { aPod } from '../../../../support/secrets/started-pod.ts';
import { WriterWorld } from '../../../../support/writer/writer-world.ts';

const WATCHERS = {
  sidecar: () => aPod({ secrets: 'a = secret/app#a' }),
  async writer() {
    const world = new WriterWorld();
    world.vault.kv.set('app', { a: 'one' });
    const pod = await world.start({ a: { from: ['secret/app'] } });
    return {
      clock: world.clock,
      vault: world.vault,
      problems: () => pod.problems(),
      [Symbol.dispose]: () => world[Symbol.dispose](),
    };
  },
};

for (const [name, start] of Object.entries(WATCHERS)) {
  test(`a ${name} warns of a deletion only if the secret isn't rewritten in time, and until it is missing`, async () => {
    using watcher = await start();
    const { clock, vault, problems } = watcher;
    const write = () => {
      const inSeconds = (seconds: number) => new Date(clock.wallClock() + seconds * 1_000);
      vault.kvMetadata = { created_time: inSeconds(0), deletion_time: inSeconds(300) };
    };
    const reportsDuring = async (seconds: number) => {
      const reports = new Set<string>();
      for (let passed = 0; passed < seconds; passed += 5) {
        await clock.advanceAsync(5_000);
        reports.add((await problems()).join().replace('entry-', '').replace('shop/', ''));
      }
      return [...reports];
    };
    // Each write comes 5 seconds before the warning is due, which is less than the refresh interval.
    for (let writes = 0; writes < 5; writes += 1) {
      write();
      assert.deepEqual(await reportsDuring(265), ['']);
    }
    assert.deepEqual(await reportsDuring(35), ['', 'deletion-scheduled a']);
    vault.kv.clear();
    assert.deepEqual(await reportsDuring(90), ['deletion-scheduled a', 'missing a']);
    vault.kv.set('app', { a: 'one' });
    write();
    assert.equal((await reportsDuring(60)).at(-1), '');
  });
}

test('the warning covers a tenth of the lifetime, and at most a week', () => {
  const DAY_MS = 86_400_000;
  const warnedOn = [30, 365].map((days) => deletionWarningAt(0, days * DAY_MS) / DAY_MS);
  assert.deepEqual(warnedOn, [27, 358]);
});
