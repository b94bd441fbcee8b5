import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../../test/support/until.ts';

/** A probe starts a program, and the cluster shares the machine with it. */
const PAUSE_MS = 200;

/** Like `until`, but for conditions of a cluster, which take longer and cost more to check. */
export function eventually<T>(
  what: string,
  probe: () => Promise<T>,
  withinMs = 60_000,
  pauseMs = PAUSE_MS,
): Promise<NonNullable<Exclude<T, false>>> {
  let isFirst = true;
  const unhurried = async () => {
    if (!isFirst) await sleep(pauseMs);
    isFirst = false;
    return probe();
  };
  return until(what, unhurried, withinMs);
}
