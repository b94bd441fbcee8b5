import { FairQueue } from '../delivery/fair-queue.ts';

/** The first `most` items, if their namespaces take turns. So a tenant with many of them delays no other. */
export function takeTurns<Item>(
  items: readonly Item[],
  namespaceOf: (item: Item) => string,
  most = Infinity,
): Item[] {
  const queue = new FairQueue<{ namespace: string; role: ''; uid: string; item: Item }>();
  for (const [at, item] of items.entries()) {
    queue.add({ namespace: namespaceOf(item), role: '', uid: String(at), item });
  }
  const length = Math.min(items.length, most);
  return Array.from({ length }, () => queue.take(() => true)).flatMap((one) => one?.item ?? []);
}
