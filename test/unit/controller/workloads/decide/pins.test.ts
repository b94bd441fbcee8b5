/** Two rules of pins.ts that no story of test/simulation/pins.test.ts depends on. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { API, aRunningWorkload } from '../../../../support/rollouts/rollout-world.ts';

/** For each revision of the workload, oldest first, the versions that its next pod would read. */
async function pinsDuringRolloutOf(value: string, seconds: number) {
  const { world, kv, advanceSeconds } = await aRunningWorkload({ readyAfterMs: 20_000 }, 5);
  kv.put(API, value);
  await advanceSeconds(seconds);
  const { revisions } = world.followed()[0] ?? assert.fail();
  return revisions.map(({ pins }) => pins.map(({ version }) => version));
}

test('a revision that has never had a ready pod is not held to the version that it has tried', async () => {
  assert.deepEqual(await pinsDuringRolloutOf('bad', 90), [[1], []]);
});

test('a revision that is being replaced keeps its version, although one pod works with the next', async () => {
  assert.deepEqual(await pinsDuringRolloutOf('good', 45), [[1], [2]]);
});
