import assert from 'node:assert/strict';
import { test } from 'node:test';
import { podMaker } from '../../bench/mix/objects.ts';
import { DEFAULT_INIT_PORT } from '../../src/shared/wire/push.ts';
import { largeCluster } from '../support/large-cluster.ts';
import { liveBytes } from '../support/live-bytes.ts';

const PODS = 2_000;
/** The sizes in docs/reference/sizing.md depend on this. */
const MAX_BYTES_PER_POD = 2_600;

async function settle(cluster: ReturnType<typeof largeCluster>): Promise<void> {
  cluster.start();
  await cluster.advanceSeconds(50);
  await cluster.changeAllPods();
  await cluster.advanceSeconds(55);
  assert.ok(cluster.hasCheckedAll());
}

test('a leader that has checked everything in the usual mix keeps little for each pod', async (t) => {
  const makePod = await podMaker(DEFAULT_INIT_PORT);
  const [first, second] = [largeCluster(PODS / 2, makePod), largeCluster(PODS, makePod)];
  // The first cluster has the code compiled, which would count too.
  await settle(first);
  const before = liveBytes();
  await settle(second);
  const bytes = (liveBytes() - before) / PODS;
  const workloads = [first, second].map((one) => one.workloads()?.length);
  assert.deepEqual(workloads, [PODS / 16, PODS / 8]);
  t.diagnostic(`${Math.round(bytes)} bytes per pod`);
  assert.ok(bytes > 500 && bytes < MAX_BYTES_PER_POD, `${bytes} bytes per pod`);
});
