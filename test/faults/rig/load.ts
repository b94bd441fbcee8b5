import { availableParallelism } from 'node:os';
import type { Stage } from './stage.ts';

/** Pods a second. Both engines run at once, and on two slow cores, 8 each would starve the API server. */
export const ARRIVALS = availableParallelism() < 4 ? 3 : 8;
/** After this many served pods, everything clearly works. */
export const WARM = 2 * ARRIVALS;

/** Starts to create pods. Resolves when the first of them have been served. */
export async function underLoad({ crowd }: Stage): Promise<void> {
  crowd.arrive(ARRIVALS);
  await crowd.serves(WARM);
}
