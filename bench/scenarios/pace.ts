import { forEachAtOnce } from '../rig/pool.ts';
import type { Pace } from '../rig/wave.ts';

/** All pods, `width` reports under way at a time. */
export function bursting(width: number): Pace {
  return (pods, report) => forEachAtOnce(pods, width, report);
}
