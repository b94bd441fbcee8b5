/** `make test` and `make quick` set BRIEF, and leave most seeds and the largest inputs to `make ci` and the long tests. */
export const IS_BRIEF = process.env['BRIEF'] === '1';

/** A number of seeds or random inputs, of which a brief run takes a tenth. */
export function fewerIfBrief(count: number): number {
  return IS_BRIEF ? Math.ceil(count / 10) : count;
}

/** The options of a test that takes several seconds because of the size of its input. */
export const AT_SCALE = { skip: IS_BRIEF && 'runs in make ci, and with ALL=1' };
