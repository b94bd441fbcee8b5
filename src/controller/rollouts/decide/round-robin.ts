import { FairQueue } from '../../../shared/base/fair-queue.ts';

/**
 * Picks up to `limit` items, one from each namespace in turn, so that a tenant with many items cannot delay the
 * others. The items of one namespace keep their order.
 */
export function roundRobin<Item>(
  items: readonly Item[],
  namespaceOf: (item: Item) => string,
  limit = Infinity,
): Item[] {
  // FairQueue also takes turns among roles. All items get the same role here, so only their namespaces count.
  const queue = new FairQueue<{ namespace: string; role: ''; uid: string; item: Item }>();
  for (const [index, item] of items.entries()) {
    queue.add({ namespace: namespaceOf(item), role: '', uid: String(index), item });
  }
  const length = Math.min(items.length, limit);
  return Array.from({ length }, () => queue.take(() => true)).flatMap((entry) => entry?.item ?? []);
}
