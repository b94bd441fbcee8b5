/** The one way in which a command sends independent requests to Vault side by side. */
import { concurrencyLimit } from '../../../shared/base/concurrency-limit.ts';

/** With Vault 50 ms away, this allows 300 requests a second, and leaves half of the client's connections to other work. */
export const POOL_SIZE = 16;
/** Reading secrets has no other work beside it, so it takes all of the connections. */
export const READS_AT_ONCE = 2 * POOL_SIZE;

/**
 * Starts the items in their order, and returns the results in that order. After a failure, it starts no more, waits
 * for the others, and throws the first error.
 */
export async function mapInPool<T, Result>(
  items: readonly T[],
  work: (item: T) => Promise<Result>,
  size = POOL_SIZE,
): Promise<Result[]> {
  const inTurn = concurrencyLimit(size);
  const errors: unknown[] = [];
  const results: Result[] = [];
  const attempt = async (item: T, at: number) => {
    try {
      if (errors.length === 0) results[at] = await work(item);
    } catch (error) {
      errors.push(error);
    }
  };
  const running = new Set<Promise<void>>();
  for (const [at, item] of items.entries()) {
    // Only one item waits at a time, because a queue of the 100,000 tokens of a cleanup would take 200 MB.
    await new Promise<void>((hasTurn) => {
      const task: Promise<void> = inTurn(() => {
        hasTurn();
        return attempt(item, at);
      }).then(() => void running.delete(task));
      running.add(task);
    });
  }
  await Promise.all(running);
  if (errors.length > 0) throw errors[0];
  return results;
}
