import { availableParallelism } from 'node:os';
import type { Stage } from './stage.ts';

/** On two slow cores, the full load would starve the API server. */
export const IS_SMALL_MACHINE = availableParallelism() < 4;

/** Pods a second. */
export const ARRIVALS = IS_SMALL_MACHINE ? 3 : 8;
/** After this many served pods, everything clearly works. */
export const WARM = 2 * ARRIVALS;

/** Starts to create pods. Resolves when the first of them have been served. */
export async function underLoad({ crowd }: Stage): Promise<void> {
  crowd.arrive(ARRIVALS);
  await crowd.serves(WARM);
}
