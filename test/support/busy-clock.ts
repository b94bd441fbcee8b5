import type { Clock } from '../../src/shared/base/clock.ts';

/** Makes work take time on a virtual clock: from now on, each reading takes `ms`. */
export function chargeForReadings(clock: Clock, ms: number) {
  const { now, wallClock, callAt } = clock;
  let [spentMs, turnStartedAt, longestMs] = [0, 0, 0];
  const spend = () => {
    spentMs += ms;
    longestMs = Math.max(longestMs, spentMs - turnStartedAt);
    return spentMs;
  };
  clock.now = () => now() + spend();
  clock.wallClock = () => wallClock() + Math.round(spend());
  clock.callAt = (at, wake) =>
    callAt(at - spentMs, () => {
      turnStartedAt = spentMs;
      wake();
    });
  /** The longest time in which no timer could fire. */
  return () => longestMs;
}
