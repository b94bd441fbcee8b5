import { type Clock, systemClock } from '../../../src/shared/base/clock.ts';

/** The real clock, for real connections, except that a server can make a request seem slow. No timer fires early. */
export function jumpingClock(): Clock & { readonly jump: (ms: number) => void } {
  let aheadMs = 0;
  return {
    now: () => systemClock.now() + aheadMs,
    wallClock: () => systemClock.wallClock(),
    callAt: (at, wake) => systemClock.callAt(at - aheadMs, wake),
    jump(ms) {
      aheadMs += ms;
    },
  };
}
