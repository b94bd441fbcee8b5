export type InTurn = <T>(work: () => Promise<T>) => Promise<T>;

/** Returns a function that runs at most `max` tasks at a time, in order of arrival. */
export function concurrencyLimit(max: number): InTurn {
  const waiting: (() => void)[] = [];
  let pending = 0;
  return async (work) => {
    if (++pending > max) await new Promise<void>((resolve) => waiting.push(resolve));
    try {
      return await work();
    } finally {
      pending -= 1;
      waiting.shift()?.();
    }
  };
}
