/**
 * An init container's TIMEOUT counts from its start, so a short one can pass before a busy machine has pushed.
 * With these clocks, it counts from a moment that the test chooses.
 */
import { type Clock, systemClock } from '../../../src/shared/base/clock.ts';

interface HeldClock extends Clock {
  start(): void;
}

/** For an init container in this process. Its timers don't keep the process from ending. */
export function heldClock(): HeldClock {
  const heldAt = systemClock.now();
  const started = Promise.withResolvers<number>();
  let lagMs: number | undefined;
  return {
    now: () => (lagMs === undefined ? heldAt : systemClock.now() - lagMs),
    wallClock: systemClock.wallClock,
    callAt(at, wake) {
      const timer = started.promise.then((lag) =>
        setTimeout(wake, Math.max(0, at + lag - systemClock.now())).unref(),
      );
      return () => void timer.then(clearTimeout);
    },
    start() {
      lagMs ??= systemClock.now() - heldAt;
      started.resolve(lagMs);
    },
  };
}

export const START_CLOCK = 'SIGUSR2';

const HOLD_UPTIME = `
const { uptime } = process;
const heldAt = uptime();
process.uptime = () => heldAt;
process.once('${START_CLOCK}', () => {
  const lag = uptime() - heldAt;
  process.uptime = () => uptime() - lag;
});`;

/** The variables for an init container's own process, whose clock then stands still until the signal `START_CLOCK`. */
export const WITH_HELD_CLOCK = {
  NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(HOLD_UPTIME)}`,
};
