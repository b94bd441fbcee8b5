import { after } from 'node:test';
import { startCluster } from './cluster.ts';

/** The servers take long to start, so all files run in one process, on these. */
export const cluster = await startCluster();
after(() => cluster[Symbol.asyncDispose]());
