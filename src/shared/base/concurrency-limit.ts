export type InTurn = <T>(work: () => Promise<T>) => Promise<T>;

/** Returns a function that runs at most `max` tasks at a time, in order of arrival. */
export function concurrencyLimit(max: number): InTurn {
  const waiting: (() => void)[] = [];
  let running = 0;
  return async (work) => {
    if (running < max) running += 1;
    else await new Promise<void>((resolve) => waiting.push(resolve));
    try {
      return await work();
    } finally {
      const next = waiting.shift();
      if (next === undefined) running -= 1;
      else next();
    }
  };
}
