export type InTurn = <T>(work: () => Promise<T>) => Promise<T>;

/**
 * Returns a function that runs at most `max` tasks at a time, in order of arrival.
 * @param max a function if the limit can change when a task ends
 */
export function concurrencyLimit(max: number | (() => number)): InTurn {
  const waiting: (() => void)[] = [];
  let running = 0;
  const hasRoom = () => running < (typeof max === 'number' ? max : max());
  return async (work) => {
    if (waiting.length === 0 && hasRoom()) running += 1;
    else await new Promise<void>((resolve) => waiting.push(resolve));
    try {
      return await work();
    } finally {
      for (running -= 1; waiting.length > 0 && hasRoom(); running += 1) waiting.shift()?.();
    }
  };
}
