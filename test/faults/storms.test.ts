import { test } from 'node:test';
import { cluster } from './rig/shared-cluster.ts';
import { runSeed } from './rig/storm.ts';

/** The number of series of faults, with the seeds from 1 on. `make soak` runs others. */
const SEEDS = Number(process.env['FAULT_SEEDS'] ?? 3);

for (let seed = 1; seed <= SEEDS; seed += 1) {
  test(`S40 S41 S43 S44 after random faults of three controllers, one leads and all pods are served (seed ${seed})`, (t) =>
    runSeed(cluster, t, seed));
}
