import { after } from 'node:test';
import { startCluster } from './cluster.ts';

/** The servers take long to start, so `make test-faults` runs all files in one process, on these. */
export const cluster = await startCluster();
after(() => cluster[Symbol.asyncDispose]());
