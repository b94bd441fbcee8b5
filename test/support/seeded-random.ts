import type { Random } from '../../src/shared/base/clock.ts';

/** The same numbers from 0 to 1 for the same seed, on any machine (mulberry32). */
export function seededRandom(seed: number): Random {
  let state = seed | 0;
  return () => {
    state = (state + 0x6d2b79f5) | 0;
    let mixed = Math.imul(state ^ (state >>> 15), 1 | state);
    mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed;
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32;
  };
}

/** @param dice from 0 to 1 */
export function pick<T>(items: readonly T[], dice: number): T {
  const item = items[Math.floor(dice * items.length)];
  if (item === undefined) throw new RangeError('nothing to pick from');
  return item;
}
