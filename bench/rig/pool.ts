/**
 * Does `work` for every item, `width` of them at a time.
 * @throws the first error of the work; no item is begun after it
 */
export async function forEachAtOnce<T>(
  items: readonly T[],
  width: number,
  work: (item: T) => Promise<void>,
): Promise<void> {
  const queue = items.values();
  let failed = false;
  const worker = async () => {
    for (const item of queue) {
      if (failed) return;
      await work(item);
    }
  };
  const stop = (error: unknown) => {
    failed = true;
    throw error;
  };
  await Promise.all(Array.from({ length: width }, () => worker().catch(stop)));
}

/** Work that goes on beside what is measured, at most `width` items at a time, in the order added. */
export function createBackground<T>(width: number, work: (item: T) => Promise<void>) {
  const queue: T[] = [];
  const workers = new Set<Promise<void>>();
  const failures: unknown[] = [];

  const worker = async () => {
    for (let item = queue.shift(); item !== undefined; item = queue.shift()) await work(item);
  };
  return {
    add(item: T): void {
      queue.push(item);
      if (workers.size >= width) return;
      const running: Promise<void> = worker()
        .catch((error: unknown) => void failures.push(error))
        .finally(() => workers.delete(running));
      workers.add(running);
    },
    /** Resolves when everything added so far has been done, or rejects with the first error. */
    async drained(): Promise<void> {
      while (workers.size > 0) await Promise.all(workers);
      if (failures.length > 0) throw failures[0];
    },
  };
}
